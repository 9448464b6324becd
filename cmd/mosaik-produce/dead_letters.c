/* dead_letters.c - see dead_letters.h. */
#include "cmd/mosaik-produce/dead_letters.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/options.h"
#include "node/node.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define PENDING_MAX (512 * 1024)

/* The loop runs a turn after every callback, which is all that is needed. */
static void on_ready(void *self)
{
	(void)self;
}

static void close_file(struct dead_letters *letters)
{
	output_close(letters->output);
	letters->output = NULL;
	close(letters->fd);
}

/* Replaces the open file, if there is one. Returns 0 or errno. */
static int open_file(struct dead_letters *letters)
{
	int fd = open(letters->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return errno;
	(void)directory_sync_parent(letters->path); /* fails for devices, and in a directory that is not readable */
	if (letters->output)
		close_file(letters);
	letters->fd = fd;
	letters->output = output_open(letters->loop, fd, on_ready, letters);
	letters->is_syncing = false;
	output_require_name(letters->output);
	return 0;
}

void dead_letters_open(struct dead_letters *letters, struct uv_loop_s *loop, const char *path, enum framing framing)
{
	*letters = (struct dead_letters){.path = path, .framing = framing, .loop = loop};
	int error = open_file(letters);
	if (error != 0)
		fail(EXIT_IO, "undelivered", NULL, "cannot open '%s': %s", path, strerror(error));
}

static int64_t size_of(int fd)
{
	struct stat about;

	return fstat(fd, &about) == 0 && S_ISREG(about.st_mode) ? about.st_size : -1;
}

/* Only the null framing can refuse a record, and it does not need `origin`. */
static void put_each(struct dead_letters *letters, struct bytes rest, const struct record_origin *origin)
{
	struct bytes record;

	while (records_next(&rest, &record)) {
		if (record_write_one(letters->framing, letters->output, record, origin) == OK)
			continue;
		if (letters->unwritable++ == 0 && !letters->needs_all)
			warn("a record contains a NUL byte, so it cannot be written to '%s' with this framing", letters->path);
	}
}

static void warn_of_line_feed(struct dead_letters *letters, struct bytes rest)
{
	struct bytes record;

	while (letters->framing == FRAMING_LINES && !letters->has_split && records_next(&rest, &record)) {
		letters->has_split = record.size > 0 && memchr(record.data, '\n', record.size) != NULL;
		if (letters->has_split)
			warn("a record contains a line feed, so it takes several lines in '%s'; -F json keeps it whole",
				letters->path);
	}
}

/* Call it with nothing pending. The next sync confirms all earlier tickets, so the old file is synced first. */
static void follow_rotation(struct dead_letters *letters)
{
	int error;

	if (size_of(letters->fd) < 0 || file_check_name(letters->fd, AT_FDCWD, letters->path) != ENOENT)
		return;
	error = output_flush(letters->output) == STDIO_FAILED ? errno : stdio_sync(letters->fd);
	if (error == 0)
		error = open_file(letters);
	if (error == 0)
		return;
	report("output", NULL, "cannot reopen %s after its rotation: %s", letters->path, strerror(error));
	letters->has_failed = true;
	close_file(letters);
}

void dead_letters_put(struct dead_letters *letters, const struct record_batch *batch, const struct record_origin *origin,
	uint64_t ticket)
{
	size_t before;

	if (letters->output && output_pending(letters->output) == 0)
		follow_rotation(letters);
	if (!letters->output)
		return;
	warn_of_line_feed(letters, batch->records);
	before = output_pending(letters->output);
	if (before == 0) {
		letters->whole_size = size_of(letters->fd);
		letters->since_whole = 0;
	}
	if (letters->framing == FRAMING_NULL)
		put_each(letters, batch->records, origin);
	else if (record_write(letters->framing, letters->output, batch, origin) != OK)
		letters->unwritable += batch->most;
	letters->since_whole += output_pending(letters->output) - before;
	letters->records += batch->most;
	letters->put = ticket > letters->put ? ticket : letters->put;
	letters->is_dirty = true;
	if (letters->needs_all && letters->unwritable > 0) {
		report("output", NULL, "cannot write a record to %s with this framing; it stays in --data", letters->path);
		letters->unwritable = 0;
		letters->has_failed = true;
		close_file(letters);
	}
}

bool dead_letters_are_full(const struct dead_letters *letters)
{
	return letters->output && output_pending(letters->output) >= PENDING_MAX;
}

struct spool_writes dead_letters_writes(const struct dead_letters *letters)
{
	return (struct spool_writes){letters->syncs, .finished = letters->syncs - (letters->output && letters->is_syncing)};
}

/* Half a record would merge with the first one of the next run. It is cut off unless another process has appended too. */
static void fail_file(struct dead_letters *letters, int reason)
{
	uint64_t pending = output_pending(letters->output);

	report("output", NULL, "cannot write to %s: %s", letters->path, strerror(reason));
	if (pending > 0 && letters->whole_size >= 0 &&
		size_of(letters->fd) == letters->whole_size + (int64_t)(letters->since_whole - pending) &&
		ftruncate(letters->fd, letters->whole_size) != 0)
		warn("%s may end with an incomplete record", letters->path);
	close_file(letters);
}

static enum stdio_status sync_written(struct dead_letters *letters)
{
	enum stdio_status status = STDIO_OK;

	while (status == STDIO_OK && (letters->is_syncing || (letters->is_dirty && output_pending(letters->output) == 0))) {
		if (!letters->is_syncing) {
			letters->syncing = letters->put;
			letters->syncs++;
			letters->is_dirty = false;
		}
		status = output_settle(letters->output);
		letters->is_syncing = status != STDIO_OK;
		if (status == STDIO_OK)
			letters->stored = letters->syncing;
	}
	return status;
}

enum stdio_status dead_letters_turn(struct dead_letters *letters)
{
	enum stdio_status status = letters->output ? output_flush(letters->output) : STDIO_OK;

	if (letters->has_failed)
		return STDIO_FAILED;
	if (letters->output && (status == STDIO_OK || status == STDIO_AGAIN))
		status = sync_written(letters);
	if (status == STDIO_FAILED)
		fail_file(letters, errno);
	else if (status == STDIO_END)
		close_file(letters);
	return status == STDIO_AGAIN ? STDIO_OK : status;
}

bool dead_letters_close(struct dead_letters *letters)
{
	enum stdio_status status;
	int reason = 0;

	if (!letters->output)
		return letters->path == NULL;
	status = output_flush(letters->output);
	if (status == STDIO_FAILED)
		reason = errno;
	else if (status == STDIO_OK && (letters->is_dirty || letters->is_syncing))
		reason = stdio_sync(letters->fd);
	if (reason != 0) {
		fail_file(letters, reason);
		return false;
	}
	if (status == STDIO_OK)
		letters->stored = letters->put;
	close_file(letters);
	return status == STDIO_OK;
}
