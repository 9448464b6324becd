/* For LD_PRELOAD. While the symbolic link $SLOW_DISK exists, its target is the delay of each sync in milliseconds. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int slow_sync(long call, int fd)
{
	const char *link = getenv("SLOW_DISK");
	char delay[16] = "";
	int saved = errno;

	if (link && readlink(link, delay, sizeof delay - 1) > 0) {
		/* One byte for each delayed sync shows the test that the library takes effect. */
		int counter = open("delayed-syncs", O_WRONLY | O_APPEND | O_CLOEXEC);

		if (counter >= 0) {
			if (write(counter, ".", 1) != 1)
				abort();
			close(counter);
		}
		poll(NULL, 0, (int)strtol(delay, NULL, 10));
	}
	errno = saved;
	return (int)syscall(call, fd);
}

int fsync(int fd)
{
	return slow_sync(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	return slow_sync(SYS_fdatasync, fd);
}
