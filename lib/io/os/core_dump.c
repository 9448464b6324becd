/*
 * core_dump.c - see core_dump.h.
 *
 * If core_pattern is a pipe, the kernel ignores every RLIMIT_CORE except 1. A limit of 1 byte thus disables
 * both files and pipes. PR_SET_DUMPABLE is not used, because under hidepid it also hides the process from its own user, and
 * os/descendants.c must see every process that a command has started.
 */
#include "io/os/core_dump.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "io/os/file.h"

static struct rlimit inherited;
static bool is_disabled;

/* A hard limit of 0 cannot be raised to 1. A pipe then still receives a dump, but one without memory. */
static void exclude_memory(void)
{
	int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)file_write(fd, bytes_of_text("0"));
	close(fd);
}

void core_dump_disable(void)
{
	if (is_disabled || getrlimit(RLIMIT_CORE, &inherited) != 0)
		return;
	is_disabled = setrlimit(RLIMIT_CORE, &(struct rlimit){.rlim_cur = 1, .rlim_max = inherited.rlim_max}) == 0;
	if (!is_disabled)
		exclude_memory();
}

void core_dump_restore(void)
{
	if (is_disabled)
		(void)setrlimit(RLIMIT_CORE, &inherited);
}
