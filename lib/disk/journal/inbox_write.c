/* inbox_write.c - the writers of inbox.h: a temporary file is filled, synced and then renamed. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/os/directory.h"
#include "io/os/host.h"
#include "io/keys/key.h"
#include "disk/journal/inbox_name.h"

#define CREATE_TRIES 10
#define IMPORT_ROOM 65536 /* bytes that a journal needs on the disk besides one batch */

struct inbox_writer {
	int directory;
	struct journal_file file;
	struct inbox_name name;
	char temporary[INBOX_NAME_SIZE]; /* empty: there is no such file */
	size_t batch_max;                /* bytes of the largest batch */
	bool is_synced;
};

/* Creates the last `levels` directories of the path, and syncs their parents. */
static int make_directories(char *path, int levels)
{
	char *slash = strrchr(path, '/');
	int error;

	if (levels == 1 || !slash)
		return directory_make(path);
	*slash = '\0';
	error = make_directories(path, levels - 1);
	*slash = '/';
	if (error == 0)
		error = directory_make(path);
	*slash = '\0';
	if (error == 0)
		error = directory_sync(path);
	*slash = '/';
	return error;
}

/* A scan may remove the file before it is locked. In that case, retry with a new file. */
static int create_temporary(struct inbox_writer *writer)
{
	for (int i = 0; i < CREATE_TRIES; i++) {
		struct stat info;

		key_entropy(&writer->name.random, sizeof writer->name.random);
		snprintf(writer->temporary, sizeof writer->temporary, "%" PRIu64 INBOX_TEMPORARY, writer->name.random);
		writer->file.fd = openat(writer->directory, writer->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		if (writer->file.fd < 0 || flock(writer->file.fd, LOCK_EX) != 0 || fstat(writer->file.fd, &info) != 0)
			return errno;
		if (info.st_nlink > 0)
			return 0;
		close(writer->file.fd);
		writer->file.fd = -1;
	}
	return EBUSY;
}

/* Only its owner and root can read the file. The owners are compared on disk, because a file system may map user ids. */
static int check_owner(const struct inbox_writer *writer)
{
	struct stat file, directory;

	if (fstat(writer->file.fd, &file) != 0 || fstat(writer->directory, &directory) != 0)
		return errno;
	return file.st_uid == directory.st_uid || directory.st_uid == 0 ? 0 : EACCES;
}

/* Orders the file after all others, even if the clock was set back. This also removes the files of killed writers. */
static int choose_order(struct inbox_writer *writer)
{
	struct queue names = {0};
	struct inbox_name other;
	int error = inbox_name_list(writer->directory, &names);

	writer->name.order = (uint64_t)msec_max(0, host_wall()) * 1000;
	while (queue_take(&names, &other, sizeof other))
		if (other.order >= writer->name.order)
			writer->name.order = other.order + 1;
	queue_fini(&names);
	return error;
}

static int publish(struct inbox_writer *writer)
{
	char name[INBOX_NAME_SIZE];
	int error = choose_order(writer);

	if (error != 0)
		return error;
	inbox_name_format(&writer->name, name);
	if (renameat(writer->directory, writer->temporary, writer->directory, name) != 0)
		return errno;
	writer->temporary[0] = '\0';
	if (fsync(writer->directory) == 0)
		return 0;
	error = errno;
	/* If the file is gone, a producer has claimed it and syncs the directory itself. */
	return unlinkat(writer->directory, name, 0) != 0 && errno == ENOENT ? 0 : error;
}

int inbox_writer_open(const char *directory, const struct id *stream, struct inbox_writer **out)
{
	struct inbox_writer *writer = memory_new(sizeof *writer);
	char path[STORE_PATH_MAX];
	int error = inbox_name_directory(directory, stream, path);

	writer->directory = -1;
	writer->file = (struct journal_file){.fd = -1, .stream = *stream};
	if (error == 0)
		error = make_directories(path, 3);
	if (error == 0 && (writer->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
		error = errno;
	if (error == 0)
		error = choose_order(writer); /* frees the space of leftovers before it is needed */
	if (error == 0)
		error = create_temporary(writer);
	if (error == 0)
		error = check_owner(writer);
	if (error != 0)
		inbox_writer_close(writer);
	else
		*out = writer;
	return error;
}

int inbox_writer_add(struct inbox_writer *writer, struct blob *records, uint64_t count, msec wall, enum record_form form)
{
	struct journal_batch batch = {records, writer->name.count, count, (msec)form, {.produced = wall}};
	int error = writer->file.size == 0 ? journal_segment_begin(&writer->file) : 0;
	size_t written;

	ASSERT(count > 0 && blob_size(records) >= count && writer->temporary[0] != '\0');
	if (blob_size(records) > writer->batch_max)
		writer->batch_max = blob_size(records);
	writer->name.count += count;
	writer->is_synced = false;
	return error != 0 ? error : journal_segment_append(&writer->file, &batch, 1, &written);
}

/* The file is deleted only after its import. If it left no room for one batch, the disk would stay full forever. */
static bool leaves_room(const struct inbox_writer *writer)
{
	struct statvfs disk;

	if (fstatvfs(writer->file.fd, &disk) != 0 || disk.f_blocks == 0)
		return true;
	return (uint64_t)disk.f_bavail * disk.f_frsize >= writer->batch_max + IMPORT_ROOM;
}

int inbox_writer_sync(struct inbox_writer *writer)
{
	if (writer->is_synced || writer->name.count == 0)
		return 0;
	if (fsync(writer->file.fd) != 0)
		return errno;
	writer->is_synced = leaves_room(writer);
	return writer->is_synced ? 0 : ENOSPC;
}

int inbox_writer_commit(struct inbox_writer *writer)
{
	int error = inbox_writer_sync(writer);

	return error != 0 || writer->name.count == 0 ? error : publish(writer);
}

void inbox_writer_close(struct inbox_writer *writer)
{
	if (!writer)
		return;
	if (writer->file.fd >= 0 && writer->temporary[0] != '\0')
		(void)unlinkat(writer->directory, writer->temporary, 0);
	if (writer->file.fd >= 0)
		close(writer->file.fd);
	if (writer->directory >= 0)
		close(writer->directory);
	memory_free(writer);
}

int inbox_put_command(const char *directory, const struct id *stream, const struct inbox_command *command)
{
	struct inbox_writer *writer = NULL;
	int error = inbox_writer_open(directory, stream, &writer);

	if (!writer)
		return error;
	writer->name.kind = INBOX_FILE_COMMAND;
	writer->name.command = *command;
	error = fsync(writer->file.fd) == 0 ? publish(writer) : errno;
	inbox_writer_close(writer);
	return error;
}

int inbox_list_commands(const char *directory, const struct id *stream, struct queue *out)
{
	char path[STORE_PATH_MAX];
	struct queue names = {0};
	struct inbox_name name;
	int error = inbox_name_directory(directory, stream, path);

	if (error != 0)
		return error;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? 0 : errno;
	error = inbox_name_list(fd, &names);
	close(fd);
	while (queue_take(&names, &name, sizeof name))
		if (name.kind == INBOX_FILE_COMMAND)
			*(struct inbox_command *)queue_put(out, sizeof name.command) = name.command;
	queue_fini(&names);
	return error;
}
