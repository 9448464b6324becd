/*
 * lock_probe.c - see lock_probe.h.
 */
#include "io/os/lock_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "io/os/directory.h"

bool lock_probe_is_held(const char *directory, const char *name)
{
	char path[PATH_MAX];
	int fd = directory_join(directory, name, path) == 0 ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;

	if (fd < 0)
		return false;
	bool is_held = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	(void)flock(fd, LOCK_UN); /* a child of another thread may share the descriptor */
	close(fd);
	return is_held;
}
