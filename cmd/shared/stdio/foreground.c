/*
 * foreground.c - see foreground.h. What a process has as its stdout is told by /proc.
 */
#include "cmd/shared/stdio/foreground.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_SIZE 300
#define STAT_SIZE 512

/* Returns 0 if it has none, or is gone. */
static pid_t parent_of(int processes, pid_t pid)
{
	char path[PATH_SIZE], text[STAT_SIZE];
	const char *behind_name;
	ssize_t size;
	int fd, parent;

	snprintf(path, sizeof path, "%d/stat", (int)pid);
	fd = openat(processes, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	size = read(fd, text, sizeof text - 1);
	close(fd);
	text[size > 0 ? size : 0] = '\0';
	behind_name = strrchr(text, ')');   /* a name may have blanks and brackets */
	return behind_name && sscanf(behind_name, ") %*c %d", &parent) == 1 ? parent : 0;
}

static bool waits_for_us(int processes, pid_t pid)
{
	pid_t above = getppid();

	while (above > 0 && above != pid)
		above = parent_of(processes, above);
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

		found = pid != 0 && pid != getpid() && prints_on(dirfd(folder), entry->d_name, terminal) && !waits_for_us(dirfd(folder), pid);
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
