/*
 * needs.c - see needs.h.
 */
#include "io/os/needs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/check.h"

#define STORE_FILES 10 /* a stream keeps 8 open, and needs more while it reads or changes segments */

/* The first loop takes one descriptor, and then needs a pipe for signals. */
void needs_loop(uv_loop_t *loop)
{
	int end[4], status;

	if (pipe2(end, O_CLOEXEC) != 0 || pipe2(end + 2, O_CLOEXEC) != 0)
		check_refused("start", errno);
	for (size_t i = 0; i < sizeof end / sizeof end[0]; i++)
		close(end[i]);
	status = uv_loop_init(loop);
	if (status != 0)
		check_refused("start", -status);
}

/* If that is not enough, the store that gets no file says so. */
void needs_stores(size_t count)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return;
	files.rlim_cur += count * STORE_FILES;
	if (files.rlim_cur > files.rlim_max)
		files.rlim_cur = files.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &files);
}
