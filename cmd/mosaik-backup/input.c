/*
 * input.c - see input.h.
 */
#include "cmd/mosaik-backup/input.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/backup/backup_check.h"
#include "client/backup/backup_stream.h"
#include "cmd/mosaik-backup/mapping.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "core/base/minmax.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define READ_SIZE (1u << 20)
#define IN_MEMORY_MAX (16u << 20)   /* bytes of a copy that need no temporary file */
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

/* The default is not /tmp, which is often in memory. */
static const char *temporary_directory(void)
{
	const char *chosen = getenv("TMPDIR");

	return chosen && chosen[0] ? chosen : "/var/tmp";
}

/* Exits unless `error`, an errno, is 0. */
static void check_copy(const char *name, int error)
{
	if (error != 0)
		fail(EXIT_IO, "backup", NULL, "cannot copy '%s' to a temporary file in '%s': %s; set TMPDIR", name,
			temporary_directory(), strerror(error));
}

/* Returns a file without a name, for a copy of this size. */
static int open_copy(const char *name, size_t size)
{
	char path[PATH_MAX];

	check_copy(name, directory_join(temporary_directory(), "mosaik-backup.XXXXXX", path));
	int copy = size < IN_MEMORY_MAX ? memfd_create("mosaik-backup", MFD_CLOEXEC) : mkostemp(path, O_CLOEXEC);

	check_copy(name, copy < 0 || (size >= IN_MEMORY_MAX && unlink(path) != 0) ? errno : 0);
	return copy;
}

/* Maps a temporary copy of a pipe. */
static void map_copy(int fd, const char *name, struct backup_input *input)
{
	int copy = open_copy(name, input->file.size);

	while (input->file.size > 0) {
		check_copy(name, file_write(copy, buffer_bytes(&input->file)));
		buffer_clear(&input->file);
		read_up_to(fd, name, READ_SIZE, &input->file);
	}
	check_copy(name, lseek(copy, 0, SEEK_SET) != 0 || !map_file(copy, input) ? errno : 0);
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
	input->is_shared = map_file(fd, input);
	if (!input->is_shared)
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
	*out = (struct backup_input){.name = name};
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

static _Noreturn void refuse_changed(const struct backup_input *input)
{
	fail(EXIT_DATA, "damaged", NULL, "the backup '%s' has changed while it was read; nothing was restored", input->name);
}

static void append_content(struct backup_input *input, struct bytes content, int copy)
{
	for (size_t done = 0, size; done < content.size; done += size) {
		size = (size_t)u64_min(content.size - done, READ_SIZE);
		int error = file_write(copy, bytes_of(content.data + done, size));

		if (error == EFAULT) /* the file was truncated */
			refuse_changed(input);
		check_copy(input->name, error);
		backup_pager_count(&input->mapping, size);
	}
}

void backup_input_detach(struct backup_input *input, const struct backup_request *request)
{
	struct backup_store *store = input->backup.store;
	size_t size = 0, offset = 0;

	for (size_t i = 0; i < input->backup.count; i++)
		size += backup_is_requested(request, &store[i]) ? store[i].content.size : 0;
	if (!input->is_shared || size == 0)
		return;
	int copy = open_copy(input->name, size);

	for (size_t i = 0; i < input->backup.count; i++) {
		if (!backup_is_requested(request, &store[i]))
			store[i].content.size = 0;
		append_content(input, store[i].content, copy);
	}
	mapping_close(&input->mapping);
	check_copy(input->name, mapping_open(copy, size, &input->mapping) ? 0 : errno);
	close(copy);
	input->is_shared = false;
	for (size_t i = 0; i < input->backup.count; offset += store[i++].content.size) {
		store[i].content.data = input->mapping.file.data + offset;
		struct id hash = backup_pager_hash(&input->mapping, store[i].content);

		if (backup_is_requested(request, &store[i]) && !id_equal(&hash, &store[i].hash))
			refuse_changed(input);
	}
}

void backup_input_close(struct backup_input *input)
{
	backup_fini(&input->backup);
	buffer_fini(&input->file);
	mapping_close(&input->mapping);
}
