/*
 * store_commit.c - see store_commit.h.
 */
#include "disk/raftlog/store_commit.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static int open_file(const char *path, int flags)
{
	char name[PATH_MAX];

	if (snprintf(name, sizeof name, "%s/commit", path) >= (int)sizeof name)
		return -1;
	return open(name, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
}

struct chain store_commit_read(const char *path)
{
	int fd = open_file(path, O_RDONLY);
	struct chain chain = {{0}};

	if (fd < 0)
		return chain;
	if (read(fd, chain.byte, sizeof chain.byte) != (ssize_t)sizeof chain.byte)
		chain = (struct chain){{0}};
	close(fd);
	return chain;
}

void store_commit_write(const char *path, const struct chain *chain)
{
	int fd = open_file(path, O_WRONLY | O_CREAT);
	ssize_t written;

	if (fd < 0)
		return;
	written = write(fd, chain->byte, sizeof chain->byte);
	(void)written;
	close(fd);
}
