/*
 * descendants.c - see descendants.h. The process tree is read from /proc/PID/task/TID/children; see proc(5).
 */
#include "io/os/descendants.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/memory.h"

#define DESCENDANTS_MAX 65536    /* ends the search even if processes fork faster than they are read */

struct pid_list {
	pid_t *pid;
	size_t count, capacity;
};

/* A /proc of another PID namespace would list ids that mean other processes here. */
static bool proc_is_ours(void)
{
	char target[24] = "";

	return readlink("/proc/self", target, sizeof target - 1) > 0 && strtol(target, NULL, 10) == getpid();
}

/* This is much cheaper than reading /proc. */
static bool may_have_children(void)
{
	siginfo_t info;

	return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0 || errno != ECHILD;
}

static void add_listed(const char *path, struct pid_list *list)
{
	FILE *file = fopen(path, "re");
	char word[24];

	if (!file)
		return;
	while (list->count < DESCENDANTS_MAX && fscanf(file, "%23s", word) == 1) {
		pid_t pid = (pid_t)strtol(word, NULL, 10);

		list->pid = memory_grow(list->pid, &list->capacity, list->count + 1, sizeof pid);
		if (pid > 0)
			list->pid[list->count++] = pid;
	}
	fclose(file);
}

static void add_children(pid_t parent, struct pid_list *list)
{
	const struct dirent *thread;
	char path[64];
	DIR *threads;

	snprintf(path, sizeof path, "/proc/%d/task", (int)parent);
	threads = opendir(path);
	if (!threads)
		return;
	while ((thread = readdir(threads)) != NULL) {
		snprintf(path, sizeof path, "/proc/%d/task/%.16s/children", (int)parent, thread->d_name);
		if (thread->d_name[0] != '.')
			add_listed(path, list);
	}
	closedir(threads);
}

size_t descendants_signal(pid_t group, int signal_number)
{
	struct pid_list list = {0};
	size_t signalled = 0;

	if (may_have_children() && proc_is_ours())
		add_children(getpid(), &list);
	for (size_t i = 0; i < list.count; i++) {
		pid_t pid = list.pid[i];

		if (getsid(pid) != getsid(0))
			continue;
		add_children(pid, &list);      /* before the signal, which may orphan them */
		if (getpgid(pid) != group && kill(pid, signal_number) == 0)
			signalled++;
	}
	memory_free(list.pid);
	return signalled;
}
