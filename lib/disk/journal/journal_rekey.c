/* journal_rekey.c - see journal_rekey.h. */
#include "disk/journal/journal_rekey.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "disk/journal/inbox_name.h"
#include "disk/journal/journal_offsets.h"
#include "disk/journal/journal_scan.h"
#include "disk/journal/journal_survey.h"
#include "io/os/directory.h"
#include "io/os/file.h"
#include "io/os/lock_probe.h"

#define TEMPORARY "rekey.new"
#define FIRST_ID_PREFIX "first-id."
#define COPY_SIZE ((size_t)1 << 20) /* bytes */

struct segment_copy {
	struct journal_scan *scan;
	struct id to;
};

/* Appends the part of the source file before `end` that `out` does not have yet. at: where `out` begins in that file. */
static int read_up_to(int source, uint64_t at, uint64_t end, struct buffer *out)
{
	if (at + out->size >= end)
		return 0;
	size_t size = (size_t)(end - at) - out->size;
	off_t position = (off_t)(at + out->size);
	ssize_t got = pread(source, buffer_extend(out, size), size, position);

	return got < 0 ? errno : (size_t)got == size ? 0 : EIO;
}

/* Copies the file in windows. Each window ends where no header is cut, so that the headers can be replaced in memory. */
static int write_copy(int fd, const void *context)
{
	const struct segment_copy *copy = context;
	struct journal_scan *scan = copy->scan;
	const struct journal_file file = {.stream = copy->to, .first = scan->file.first};
	struct buffer window = {0};
	struct journal_head head;
	bool has_head = scan->format != 1 && journal_scan_find(scan, &head); /* the checksums of format 1 omit the id */
	int error = 0;

	for (uint64_t at = 0; error == 0 && at < scan->file.size; at += window.size) {
		buffer_clear(&window);
		error = read_up_to(scan->file.fd, at, u64_min(at + COPY_SIZE, scan->file.size), &window);
		if (at == 0 && !scan->has_bad_header && window.size >= JOURNAL_SEGMENT_HEAD)
			journal_segment_header(&file, scan->format, window.data);
		while (error == 0 && has_head && head.position < at + window.size) {
			error = read_up_to(scan->file.fd, at, head.position + head.length, &window);
			journal_segment_seal(&file, &head, window.data + (head.position - at));
			journal_scan_skip(scan, &head);
			has_head = journal_scan_find(scan, &head);
		}
		if (error == 0)
			error = file_write(fd, buffer_bytes(&window));
	}
	buffer_fini(&window);
	return error != 0 ? error : scan->error;
}

/* ids: the old one and the new one. */
static int rekey_segment(int directory, const char *name, uint64_t first, const struct id ids[2])
{
	struct journal_scan scan;
	int error = journal_scan_open(&scan, directory, name, &ids[0], first);

	if (error != 0)
		return error == EINVAL ? 0 : error; /* an earlier call has rewritten it */
	error = file_replace_at(directory,
		&(struct file_replacement){.name = name,
			.temporary = TEMPORARY,
			.mode = 0600,
			.is_synced = true,
			.prepare = write_copy,
			.context = &(struct segment_copy){&scan, ids[1]}});
	journal_scan_close(&scan);
	return error;
}

static int rekey_segments(const char *path, const struct id ids[2])
{
	DIR *listing = opendir(path);
	const struct dirent *entry;
	int error = 0;

	if (!listing)
		return errno;
	for (errno = 0; error == 0 && (entry = readdir(listing)) != NULL; errno = 0) {
		uint64_t first = strtoull(entry->d_name, NULL, 10);
		char segment[JOURNAL_NAME_SIZE];
		struct inbox_name name;

		journal_segment_name(first, segment);
		if (strcmp(entry->d_name, segment) == 0)
			error = rekey_segment(dirfd(listing), segment, first, ids);
		else if (inbox_name_parse(entry->d_name, &name) && name.kind != INBOX_FILE_COMMAND)
			error = rekey_segment(dirfd(listing), entry->d_name, 0, ids);
	}
	error = error != 0 ? error : errno;
	closedir(listing);
	return error;
}

/* The offsets file comes first: from then on, a producer with the old secret refuses the journal instead of repairing it. */
int journal_rekey(const char *path, const struct id *from, const struct id *to)
{
	const struct id ids[2] = {*from, *to};
	int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char inbox[PATH_MAX];

	if (directory < 0)
		return errno;
	int error = journal_offsets_rekey(directory, from, to);

	close(directory);
	if (error == 0)
		error = rekey_segments(path, ids);
	if (error == 0)
		error = directory_join(path, "inbox", inbox);
	return error != 0 || (access(inbox, F_OK) != 0 && errno == ENOENT) ? error : rekey_segments(inbox, ids);
}

/* ---- ids ---- */

static bool find_id(const char *path, const char *prefix, struct id *out)
{
	DIR *journal = opendir(path);
	const struct dirent *entry;
	size_t length = strlen(prefix);
	bool is_found = false;

	while (journal && !is_found && (entry = readdir(journal)) != NULL)
		is_found = strncmp(entry->d_name, prefix, length) == 0 && id_from_hex(entry->d_name + length, out) == OK;
	if (journal)
		closedir(journal);
	return is_found;
}

bool journal_rekey_read_stream(const char *path, struct id *stream)
{
	return find_id(path, "stream.", stream);
}

struct id journal_rekey_id(const struct id *network, const struct id *stream)
{
	return id_derive(network, bytes_of(stream->byte, ID_SIZE));
}

int journal_rekey_keep_first_id(const char *path, const struct id *id)
{
	char text[ID_TEXT_SIZE], name[PATH_MAX];
	struct id first;

	id_format(id, text);
	if (snprintf(name, sizeof name, "%s/" FIRST_ID_PREFIX "%s", path, text) >= PATH_MAX)
		return ENAMETOOLONG;
	if (!find_id(path, FIRST_ID_PREFIX, &first)) {
		int fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

		if (fd < 0)
			return errno;
		close(fd);
	}
	return directory_sync(path);
}

struct id journal_rekey_first_id(const struct journal_label *label)
{
	char name[ID_TEXT_SIZE], path[PATH_MAX];
	struct id first;

	id_format(&label->journal, name);
	bool has_first = directory_join(label->directory, name, path) == 0 && find_id(path, FIRST_ID_PREFIX, &first);

	return has_first ? first : label->journal;
}

/* ---- finding journals ---- */

static bool inbox_has(const char *path, bool (*matches)(const char *inbox, const char *name))
{
	char inbox[PATH_MAX];
	DIR *listing = directory_join(path, "inbox", inbox) == 0 ? opendir(inbox) : NULL;
	const struct dirent *entry;
	bool is_found = false;

	while (listing && !is_found && (entry = readdir(listing)) != NULL)
		is_found = matches(inbox, entry->d_name);
	if (listing)
		closedir(listing);
	return is_found;
}

static bool is_being_written(const char *inbox, const char *name)
{
	return strstr(name, INBOX_TEMPORARY) && lock_probe_is_held(inbox, name);
}

static bool is_complete(const char *inbox, const char *name)
{
	(void)inbox;
	return inbox_name_parse(name, &(struct inbox_name){0});
}

bool journal_rekey_is_enqueuing(const char *path)
{
	return inbox_has(path, is_being_written);
}

bool journal_rekey_has_writes(const char *directory, const struct id *id)
{
	char name[ID_TEXT_SIZE], path[PATH_MAX];
	struct journal_survey survey;
	int error = journal_survey(directory, id, MSEC_NEVER, &survey);

	if (error != 0)
		return error != ENOENT;
	id_format(id, name);
	return survey.next > 0 || (directory_join(directory, name, path) == 0 && inbox_has(path, is_complete));
}

bool journal_rekey_find_other(const struct journal_label *label, char out[STORE_PATH_MAX])
{
	DIR *listing = opendir(label->directory);
	const struct dirent *entry;
	bool is_found = false;
	struct id id, stream;

	while (listing && !is_found && (entry = readdir(listing)) != NULL)
		is_found = id_from_hex(entry->d_name, &id) == OK && !id_equal(&id, &label->journal) &&
			directory_join(label->directory, entry->d_name, out) == 0 && journal_rekey_read_stream(out, &stream) &&
			id_equal(&stream, &label->stream) && !lock_probe_is_held(out, "lock") &&
			journal_rekey_has_writes(label->directory, &id);
	if (listing)
		closedir(listing);
	return is_found;
}
