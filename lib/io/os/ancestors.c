/* ancestors.c - see ancestors.h. */
#include "io/os/ancestors.h"

#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TEXT_SIZE 512
#define PIPELINE_MAX 16 /* processes that are examined */
#define SHELLS "?(*/|-)@(sh|ash|bash|dash|ksh|mksh|zsh|fish|csh|tcsh)"
#define WRAPPERS "?(*/)@(sudo|doas|runuser|timeout|time|env|nice|ionice|stdbuf|strace)"

enum caller_kind { CALLER_SCRIPT, CALLER_WRAPPER, CALLER_SHELL };

static bool matches(const char *pattern, const char *word)
{
	return fnmatch(pattern, word, FNM_EXTMATCH) == 0;
}

/* The text ends with two NUL bytes. It is empty if the process is gone or hidden. */
static void read_proc(pid_t pid, const char *name, char text[TEXT_SIZE])
{
	snprintf(text, TEXT_SIZE, "/proc/%d/%s", (int)pid, name);
	FILE *file = fopen(text, "re");
	size_t size = file ? fread(text, 1, TEXT_SIZE - 2, file) : 0;

	memset(text + size, 0, TEXT_SIZE - size);
	if (file)
		fclose(file);
}

static pid_t parent_of(pid_t pid)
{
	char text[TEXT_SIZE];

	read_proc(pid, "stat", text);
	const char *name_end = strrchr(text, ')'); /* a name may contain blanks and brackets */
	return name_end ? (pid_t)strtol(name_end + strlen(") S"), NULL, 10) : 0;
}

static enum caller_kind kind_of(pid_t pid, char command[TEXT_SIZE])
{
	read_proc(pid, "cmdline", command);
	if (matches(WRAPPERS, command) || strcmp(command, program_invocation_name) == 0) /* this process may be a fork */
		return CALLER_WRAPPER;
	if (!matches(SHELLS, command))
		return CALLER_SCRIPT;
	for (const char *last = command, *word; *(word = last + strlen(last) + 1); last = word) {
		if (matches("-*([a-z])c*", word))
			return CALLER_WRAPPER;
		if (word[0] != '-' && !matches("@(--rcfile|--init-file|-o)", last))
			return CALLER_SCRIPT;
	}
	return CALLER_SHELL;
}

bool ancestors_include(pid_t pid)
{
	pid_t above = getppid();

	while (above > 0 && above != pid)
		above = parent_of(above);
	return above == pid;
}

bool ancestors_are_interactive(void)
{
	const char *typed = getenv("_");
	pid_t job = getpid(), caller = getppid();
	char command[TEXT_SIZE];
	enum caller_kind kind;

	if (tcgetpgrp(STDERR_FILENO) < 0 && tcgetpgrp(STDIN_FILENO) < 0)
		return false;
	for (; (kind = kind_of(caller, command)) == CALLER_WRAPPER; caller = parent_of(caller))
		job = caller;
	if (getsid(job) == job)
		return true;
	/* A script that ends with exec is no ancestor, but these shells leave its name in $_. */
	if (typed && (job == getpid() || !matches(SHELLS, typed)) && matches("*@(bash|zsh)", command) &&
		!matches(WRAPPERS, typed) && !matches("?(*/)mosaik?(-+([a-z]))", typed))
		return false;
	/* A shell that reads a script from stdin has no job control. */
	return kind == CALLER_SHELL && getpgid(caller) != getpgid(job);
}

/* Returns a process whose stdin is the pipe on the stdout of `writer`, or 0. */
static pid_t reader_of(pid_t writer)
{
	char path[TEXT_SIZE], output[TEXT_SIZE], input[TEXT_SIZE];
	pid_t reader = 0;
	glob_t all;

	snprintf(path, sizeof path, "/proc/%d/fd/1", (int)writer);
	ssize_t size = readlink(path, output, sizeof output);
	if (size <= 0 || output[0] == '/' || glob("/proc/[0-9]*/fd/0", GLOB_NOSORT, NULL, &all) != 0)
		return 0;
	for (char **link = all.gl_pathv; *link; link++)
		if (readlink(*link, input, sizeof input) == size && memcmp(input, output, (size_t)size) == 0)
			reader = (pid_t)strtol(*link + strlen("/proc/"), NULL, 10);
	globfree(&all);
	return reader;
}

const char *ancestors_find_reader(const char *const *programs)
{
	char command[TEXT_SIZE] = "";
	pid_t pid = getpid();

	for (int i = 0; i < PIPELINE_MAX && strcmp(basename(command), "tee") != 0 && (pid = reader_of(pid)) > 0; i++) {
		read_proc(pid, "cmdline", command);
		for (const char *const *program = programs; *program; program++)
			if (strcmp(basename(command), *program) == 0)
				return *program;
	}
	return NULL;
}
