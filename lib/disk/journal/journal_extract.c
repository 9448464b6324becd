/* journal_extract.c - see journal_extract.h. */
#include "disk/journal/journal_extract.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "disk/journal/journal_walk.h"
#include "io/os/directory.h"

struct extraction {
	int directory;
	struct journal_file file; /* fd -1: no segment is open */
	uint64_t next; /* the offset that continues the segment */
	uint64_t records; /* copied */
	int error;
};

static int delete_files(const struct extraction *copy, const char *path)
{
	DIR *list = opendir(path);
	int error = list ? 0 : errno;

	for (const struct dirent *entry; list && (entry = readdir(list)) != NULL;)
		if (entry->d_name[0] != '.' && unlinkat(copy->directory, entry->d_name, 0) != 0)
			error = errno;
	if (list)
		closedir(list);
	return error;
}

static void close_segment(struct extraction *copy)
{
	if (copy->file.fd < 0)
		return;
	if (copy->error == 0 && fsync(copy->file.fd) != 0)
		copy->error = errno;
	close(copy->file.fd);
	copy->file.fd = -1;
}

static void open_segment(struct extraction *copy, uint64_t first)
{
	char name[JOURNAL_NAME_SIZE];

	journal_segment_name(first, name);
	copy->file.first = first;
	copy->file.fd = openat(copy->directory, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	copy->error = copy->file.fd < 0 ? errno : journal_segment_begin(&copy->file);
}

static void copy_batch(void *self, const struct journal_head *head, struct bytes records)
{
	struct extraction *copy = self;
	size_t written;

	if (head->sequence != copy->next)
		close_segment(copy); /* the offsets of a segment have no gaps */
	if (copy->error == 0 && copy->file.fd < 0)
		open_segment(copy, head->sequence);
	if (copy->error != 0)
		return;
	struct blob *origin = head->origin_size > 0 ? blob_copy(bytes_of(head->origin, head->origin_size)) : NULL;
	struct journal_batch batch = {blob_copy(records), head->sequence, head->count, head->wall,
		(struct stamp){head->produced, origin, .again = head->again}};

	copy->error = journal_segment_append(&copy->file, &batch, 1, &written);
	copy->next = head->sequence + head->count;
	copy->records += head->count;
	blob_drop(batch.records);
	stamp_drop(&batch.stamp);
}

static void count_records(void *self, const struct journal_head *head, struct bytes records)
{
	(void)records;
	*(uint64_t *)self += head->count;
}

static int read_back(const char *path, const struct id *stream, uint64_t expected)
{
	uint64_t found = 0;
	int error = journal_walk(&(struct journal_walk){path, *stream, count_records, .self = &found});

	return error == 0 && found != expected ? EIO : error;
}

int journal_extract(const char *from, const char *to, const struct id *stream, uint64_t first)
{
	struct extraction copy = {.file = {.fd = -1, .stream = *stream}};
	char id[ID_TEXT_SIZE], path[PATH_MAX];

	id_format(stream, id);
	int error = directory_join(to, id, path);

	if (error == 0)
		error = directory_make_all(path);
	if (error != 0)
		return error;
	copy.directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (copy.directory < 0)
		return errno;
	error = delete_files(&copy, path);
	if (error == 0)
		error = journal_walk(&(struct journal_walk){from, *stream, copy_batch, &copy, first});
	close_segment(&copy);
	if (error == 0 || error == EBADMSG) /* damaged batches cannot be saved */
		error = copy.error;
	if (error == 0)
		error = directory_sync(path);
	if (error == 0)
		error = read_back(to, stream, copy.records);
	if (error != 0)
		(void)delete_files(&copy, path);
	close(copy.directory);
	return error;
}
