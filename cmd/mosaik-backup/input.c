/*
 * input.c - see input.h.
 */
#include "cmd/mosaik-backup/input.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/backup/backup_check.h"
#include "client/backup/backup_stream.h"
#include "cmd/mosaik-backup/mapping.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/options.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define READ_SIZE (1u << 20)
#define IN_MEMORY_MAX (16u << 20)   /* bytes of a piped backup that need no temporary file */
#define START_SIZE 64   /* bytes that suffice to recognise a backup */

static _Noreturn void refuse(const char *name, enum error error)
{
	if (error == ERROR_NEWER_RELEASE)
		fail(EXIT_DATA, "newer-format", NULL, "the backup '%s' was written by a newer version; upgrade mosaik", name);
	if (error == ERROR_BAD_SIGNATURE)
		fail(EXIT_DATA, "damaged", NULL, "the backup '%s' is truncated or damaged; use another copy", name);
	fail(EXIT_DATA, "not-a-backup", NULL,
		"'%s' is not a file of 'mosaik-backup save'; decompress or decrypt it first, or use 'load' for a dump", name);
}

/* Appends until the buffer has `size` bytes, or the file ends. */
static void read_up_to(int fd, const char *name, size_t size, struct buffer *file)
{
	ssize_t got = 1;

	while (got != 0 && file->size < size) {
		size_t wanted = size - file->size < READ_SIZE ? size - file->size : READ_SIZE;

		got = read(fd, buffer_extend(file, wanted), wanted);
		file->size -= wanted - (got > 0 ? (size_t)got : 0);
		if (got < 0 && errno == EAGAIN)
			(void)poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
		else if (got < 0 && errno != EINTR)
			fail(EXIT_IO, "backup", NULL, "cannot read '%s': %s", name, strerror(errno));
	}
}

static bool map_file(int fd, struct backup_input *input)
{
	struct stat about;

	return fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && lseek(fd, 0, SEEK_CUR) == (off_t)input->file.size &&
		mapping_open(fd, (size_t)about.st_size, &input->mapping);
}

/* Maps a temporary copy of a pipe. The default directory is not /tmp, which is often in memory. */
static void map_copy(int fd, const char *name, struct backup_input *input)
{
	const char *chosen = getenv("TMPDIR"), *directory = chosen && chosen[0] ? chosen : "/var/tmp";
	char path[PATH_MAX];
	int error = directory_join(directory, "mosaik-backup.XXXXXX", path);
	int copy = error == 0 ? mkostemp(path, O_CLOEXEC) : -1;

	if (error == 0 && (copy < 0 || unlink(path) != 0))
		error = errno;
	while (error == 0 && input->file.size > 0) {
		error = file_write(copy, buffer_bytes(&input->file));
		buffer_clear(&input->file);
		read_up_to(fd, name, READ_SIZE, &input->file);
	}
	if (error == 0 && copy >= 0 && (lseek(copy, 0, SEEK_SET) != 0 || !map_file(copy, input)))
		error = errno;
	if (error != 0 || copy < 0)
		fail(EXIT_IO, "backup", NULL, "cannot copy '%s' to a temporary file in '%s': %s; set TMPDIR, or name a file",
			name, directory, strerror(error));
	close(copy);
	buffer_fini(&input->file);
}

/* Also counts the records of a stream. */
static bool check_content(struct backup_store *store)
{
	struct saved_stream stream;
	struct state state;

	if (store->shape.kind != BACKUP_STREAM)
		return backup_check_collection(store);
	if (backup_stream_read(store, &stream, &state) != OK)
		return false;
	store->entries = stream.records.end - stream.records.first;
	state.ops->free(state.self);
	return true;
}

/* The start is checked first, so that a large file of another kind is refused at once. */
static void read_backup(int fd, const char *name, struct backup_input *input)
{
	enum error error;

	read_up_to(fd, name, START_SIZE, &input->file);
	error = backup_open(buffer_bytes(&input->file), NULL, &input->backup);
	if (error == ERROR_MALFORMED || error == ERROR_NEWER_RELEASE)
		refuse(name, error);
	backup_fini(&input->backup);
	if (!map_file(fd, input))
		read_up_to(fd, name, IN_MEMORY_MAX, &input->file);
	if (input->file.size == IN_MEMORY_MAX)
		map_copy(fd, name, input);
	error = input->mapping.file.size > 0 ? backup_open(input->mapping.file, &input->mapping, &input->backup)
					     : backup_open(buffer_bytes(&input->file), NULL, &input->backup);
	if (error != OK)
		refuse(name, error);
}

void backup_input_open(const char *path, struct backup_input *out)
{
	bool is_stdin = strcmp(path, "-") == 0;
	const char *name = is_stdin ? "stdin" : path;
	int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		fail(EXIT_IO, "backup", NULL, "cannot read '%s': %s", name, strerror(errno));
	*out = (struct backup_input){.backup.count = 0};
	read_backup(fd, name, out);
	if (!is_stdin)
		close(fd);
	for (size_t i = 0; i < out->backup.count; i++) {
		struct backup_store *store = &out->backup.store[i];

		if (!check_content(store))
			fail(EXIT_DATA, "damaged", NULL,
				"%s '%s' in the backup '%s' has an entry that this version cannot read",
				backup_kind_name(store->shape.kind), store->name, name);
	}
}

void backup_input_close(struct backup_input *input)
{
	backup_fini(&input->backup);
	buffer_fini(&input->file);
	mapping_close(&input->mapping);
}
