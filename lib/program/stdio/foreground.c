/*
 * foreground.c - see foreground.h. What a process has as its stdout is told by /proc.
 */
#include "program/stdio/foreground.h"

#include <ctype.h>
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_SIZE 300

/* Returns 0 if the process is gone or hidden. */
static pid_t parent_of(pid_t pid)
{
	char text[PATH_SIZE];

	snprintf(text, sizeof text, "/proc/%d/stat", (int)pid);
	FILE *file = fopen(text, "re");
	if (!file)
		return 0;
	text[fread(text, 1, sizeof text - 1, file)] = '\0';
	fclose(file);
	const char *name_end = strrchr(text, ')'); /* a name may contain blanks and brackets */
	return name_end ? (pid_t)strtol(name_end + strlen(") S"), NULL, 10) : 0;
}

static bool is_ancestor(pid_t pid)
{
	pid_t above = getppid();

	while (above > 0 && above != pid)
		above = parent_of(above);
	return above == pid;
}

static bool prints_on(int processes, const char *pid, const struct stat *terminal)
{
	char path[PATH_SIZE];
	struct stat output;

	snprintf(path, sizeof path, "%s/fd/1", pid);
	return fstatat(processes, path, &output, 0) == 0 && output.st_dev == terminal->st_dev && output.st_ino == terminal->st_ino;
}

static bool is_shared(const struct stat *terminal)
{
	DIR *folder = opendir("/proc");
	struct dirent *entry;
	bool found = !folder;   /* nobody can tell */

	while (!found && (entry = readdir(folder)) != NULL) {
		pid_t pid = isdigit((unsigned char)entry->d_name[0]) ? (pid_t)atoi(entry->d_name) : 0;

		found = pid != 0 && pid != getpid() && prints_on(dirfd(folder), entry->d_name, terminal) && !is_ancestor(pid);
	}
	if (folder)
		closedir(folder);
	return found;
}

bool foreground_is_ours(void)
{
	struct stat terminal;

	return tcgetpgrp(STDERR_FILENO) == getpgrp() && fstat(STDERR_FILENO, &terminal) == 0 && !is_shared(&terminal);
}
