/*
 * duplicate.c - see duplicate.h.
 */
#include "io/keys/duplicate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/one_line.h"
#include "io/os/file.h"

#define FILE_MAX 256 /* bytes */

bool duplicate_path(const char *directory, const struct id *node, enum duplicate_side side, char out[PATH_MAX])
{
	char id[ID_SHORT_SIZE];

	id_format_short(node, id);
	return snprintf(out, PATH_MAX, "%s/%s-%s", directory, side == DUPLICATE_REFUSED ? "refused" : "duplicate", id) <
		PATH_MAX;
}

int duplicate_write(const char *directory, const struct id *node, enum duplicate_side side, const struct address *other)
{
	char path[PATH_MAX], temporary[NAME_MAX], address[ADDRESS_TEXT_SIZE], line[ADDRESS_TEXT_SIZE + 1];

	if (!duplicate_path(directory, node, side, path))
		return ENAMETOOLONG;
	const char *name = strrchr(path, '/') + 1;
	snprintf(temporary, sizeof temporary, "%.64s.new", name);
	address_format(other, address);
	snprintf(line, sizeof line, "%s\n", address);
	const struct file_replacement file = {.name = name,
		.temporary = temporary,
		.mode = 0600,
		.is_synced = true,
		.content = bytes_of_text(line)};
	int error = file_replace(directory, &file);

	if (error != ENOSPC && error != EDQUOT)
		return error;
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600); /* an empty file needs no data block */
	return fd >= 0 && close(fd) == 0 ? 0 : error;
}

bool duplicate_read(const char *directory, const struct id *node, enum duplicate_side side, struct address *other)
{
	char path[PATH_MAX], text[ADDRESS_TEXT_SIZE] = "";
	struct buffer content = {0};

	*other = (struct address){.port = 0};
	if (!duplicate_path(directory, node, side, path) || access(path, F_OK) != 0)
		return false;
	if (file_read_path(path, FILE_MAX, &content) == 0 && content.size > 0) {
		struct bytes line = one_line(content.data, content.size);

		if (line.size < sizeof text)
			memcpy(text, line.data, line.size);
	}
	buffer_fini(&content);
	if (address_parse(text, other) != OK)
		*other = (struct address){.port = 0};
	return true;
}

/*
 * A registration is a read lock on one byte of the directory. It needs no file, and is independent of flock(2).
 * The offsets begin at 2^32, because program/host/drain_marker.c counts the locks at lower ones.
 */
static struct flock byte_of(const struct id *node, short type)
{
	uint32_t offset;

	memcpy(&offset, node->byte, sizeof offset);
	return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = ((off_t)1 << 32) + offset, .l_len = 1};
}

int duplicate_register(const char *directory, const struct id *node)
{
	struct flock lock = byte_of(node, F_RDLCK);
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0 || fcntl(fd, F_OFD_SETLK, &lock) == 0)
		return fd;
	close(fd);
	return -1;
}

bool duplicate_is_shared(int registration, const struct id *node)
{
	struct flock lock = byte_of(node, F_WRLCK);

	return registration >= 0 && fcntl(registration, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}
