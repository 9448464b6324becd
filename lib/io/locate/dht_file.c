/*
 * dht_file.c - see dht_file.h. The file is rewritten in place, because the lock belongs to it. Its hash reveals a torn write.
 */
#include "io/locate/dht_file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "io/local/local.h"
#include "io/os/file.h"

#define NAME ".dht"
#define LOCK_TRIES 50 /* one per millisecond; the holder may be a stopped process */

static bool lock(int fd)
{
	for (int i = 0; i < LOCK_TRIES; i++) {
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			return true;
		if (errno != EWOULDBLOCK)
			break;
		(void)poll(NULL, 0, 1);
	}
	return false;
}

bool dht_file_open(struct dht_file *file, const struct id *network, const struct id *scope)
{
	int directory = local_folder(network);
	struct buffer data = {0};

	if (directory < 0)
		return false;
	*file = (struct dht_file){.fd = openat(directory, NAME, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600),
		.scope = *scope};
	close(directory);
	if (file->fd < 0)
		return false;
	if (!lock(file->fd)) {
		close(file->fd);
		return false;
	}
	if (file_read(file->fd, DHT_CACHE_SIZE_MAX, &data) == 0)
		(void)dht_cache_decode(buffer_bytes(&data), scope, &file->cache);
	buffer_fini(&data);
	return true;
}

void dht_file_close(struct dht_file *file)
{
	struct buffer data = {0};

	dht_cache_encode(&file->cache, &file->scope, &data);
	if (ftruncate(file->fd, (off_t)data.size) == 0 && lseek(file->fd, 0, SEEK_SET) == 0)
		(void)file_write(file->fd, buffer_bytes(&data));
	buffer_fini(&data);
	close(file->fd);
}
