/* dead_letters.c - see dead_letters.h. */
#include "cmd/mosaik-produce/dead_letters.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "program/options/options.h"
#include "core/base/check.h"
#include "node/node.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define PENDING_MAX (512 * 1024)

/* The loop runs a turn after every callback, which is all that is needed. */
static void on_ready(void *self)
{
	(void)self;
}

/* Returns a descriptor, or -1 and sets errno. */
static int open_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0)
		(void)directory_sync_parent(path); /* fails for devices, and in a directory that is not readable */
	return fd;
}

void dead_letters_open(struct dead_letters *letters, struct uv_loop_s *loop, const char *path, enum framing framing)
{
	*letters = (struct dead_letters){.path = path, .framing = framing, .loop = loop, .fd = open_file(path)};
	if (letters->fd < 0)
		fail(EXIT_IO, "undelivered", NULL, "cannot open '%s': %s", path, strerror(errno));
	letters->output = output_open(loop, letters->fd, on_ready, letters);
	int error = uv_sem_init(&letters->append.has_run, 0);
	ASSERT(error == 0);
}

/* ---- appending to a file ---- */

static int follow_rotation(const struct dead_letters *letters)
{
	if (file_check_name(letters->fd, AT_FDCWD, letters->path) != ENOENT)
		return 0;
	int fd = open_file(letters->path);

	if (fd < 0)
		return errno;
	int error = dup3(fd, letters->fd, O_CLOEXEC) < 0 ? errno : 0;

	close(fd);
	return error;
}

/* Half a record would merge with the first one of the next run. It is cut off unless another process has appended too. */
static int write_whole(int fd, struct letters_append *append)
{
	struct file_inode before = {0}, after = {0};
	int error = file_inode_at(fd, "", &before);
	size_t written = 0;

	while (error == 0 && written < append->data.size) {
		ssize_t size = write(fd, append->data.data + written, append->data.size - written);

		if (size > 0)
			written += (size_t)size;
		else if (size == 0 || errno != EINTR)
			error = size == 0 ? ENOSPC : errno;
	}
	if (file_inode_at(fd, "", &after) != 0)
		return error;
	if (error != 0 && written > 0 && after.size == before.size + (off_t)written && ftruncate(fd, before.size) != 0)
		append->failure = FAILED_TO_TRUNCATE;
	return error == 0 && after.links == 0 ? ENOENT : error;
}

static void run_append(void *self)
{
	struct dead_letters *letters = self;
	struct letters_append *append = &letters->append;

	append->error = follow_rotation(letters);
	append->failure = append->error != 0 ? FAILED_TO_REOPEN : FAILED_TO_WRITE;
	if (append->error == 0)
		append->error = write_whole(letters->fd, append);
	if (append->error == 0)
		append->error = stdio_sync(letters->fd);
	uv_sem_post(&append->has_run);
}

static void on_appended(void *self)
{
	struct letters_append *append = &((struct dead_letters *)self)->append;

	if (append->state == APPEND_RUNNING)
		append->state = APPEND_DONE;
}

static void prepare_append(struct dead_letters *letters)
{
	output_take(letters->output, &letters->append.data);
	letters->append.ticket = letters->put;
	letters->append.state = APPEND_RUNNING;
}

/* Blocks while an append is running. Returns false if it has failed. */
static bool finish_append(struct dead_letters *letters)
{
	struct letters_append *append = &letters->append;

	if (append->state == APPEND_NONE)
		return true;
	uv_sem_wait(&append->has_run);
	append->state = APPEND_NONE;
	buffer_fini(&append->data);
	if (append->error == 0)
		letters->stored = append->ticket;
	else if (append->failure == FAILED_TO_REOPEN)
		report("output", NULL, "cannot reopen %s after its rotation: %s", letters->path, strerror(append->error));
	else
		report("output", NULL, "cannot write to %s: %s", letters->path, strerror(append->error));
	if (append->failure == FAILED_TO_TRUNCATE)
		warn("%s may end with an incomplete record", letters->path);
	return append->error == 0;
}

static void close_file(struct dead_letters *letters)
{
	(void)finish_append(letters);
	uv_sem_destroy(&letters->append.has_run);
	output_close(letters->output);
	letters->output = NULL;
	close(letters->fd);
}

/* ---- records ---- */

/* Only the null framing can refuse a record, and it does not need `origin`. */
static void put_each(struct dead_letters *letters, struct bytes rest, const struct record_origin *origin)
{
	struct bytes record;

	while (records_next(&rest, &record)) {
		if (record_write_one(FRAMING_NULL, letters->output, record, origin) == OK)
			continue;
		if (letters->unwritable++ == 0 && !letters->needs_all)
			warn("a record contains a NUL byte, so it cannot be written to '%s' with this framing", letters->path);
	}
}

static void warn_of_line_feed(struct dead_letters *letters, struct bytes rest)
{
	struct bytes record;

	while (!letters->has_split && records_next(&rest, &record)) {
		letters->has_split = record.size > 0 && memchr(record.data, '\n', record.size) != NULL;
		if (letters->has_split)
			warn("a record contains a line feed, so it takes several lines in '%s'; -F json keeps it whole",
				letters->path);
	}
}

/* A framing that delimits any bytes keeps every record exact, so it stays. */
static enum framing framing_of(const struct dead_letters *letters, enum record_form form)
{
	if (framing_form(letters->framing) == RECORD_FORM_DELIMITED)
		return letters->framing;
	if (form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE)
		return FRAMING_RAW;
	return form == RECORD_FORM_NULL ? FRAMING_NULL : letters->framing;
}

void dead_letters_put(struct dead_letters *letters, const struct record_batch *batch, const struct record_origin *origin,
	enum record_form form, uint64_t ticket)
{
	enum framing framing = framing_of(letters, form);

	if (!letters->output)
		return;
	if (framing == FRAMING_LINES)
		warn_of_line_feed(letters, batch->records);
	if (framing == FRAMING_NULL)
		put_each(letters, batch->records, origin);
	else if (record_write(framing, letters->output, batch, origin) != OK)
		letters->unwritable += batch->most;
	letters->records += batch->most;
	letters->put = ticket > letters->put ? ticket : letters->put;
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
	return (struct spool_writes){letters->appends, .finished = letters->appends - (letters->append.state != APPEND_NONE)};
}

/* Returns STDIO_OK when everything is stored. */
static enum stdio_status write_queued(struct dead_letters *letters)
{
	enum stdio_status status = STDIO_OK;

	if (!output_is_file(letters->output)) {
		status = output_flush(letters->output);
		if (status == STDIO_FAILED)
			report("output", NULL, "cannot write to %s: %s", letters->path, strerror(errno));
	} else if (letters->append.state == APPEND_RUNNING) {
		status = STDIO_AGAIN;
	} else if (!finish_append(letters)) {
		status = STDIO_FAILED;
	} else if (output_pending(letters->output) > 0) {
		prepare_append(letters);
		letters->appends++;
		thread_pool_submit(letters->loop, &letters->append.task, run_append, on_appended, letters);
		status = STDIO_AGAIN;
	}
	if (status == STDIO_OK)
		letters->stored = letters->put;
	return status;
}

enum stdio_status dead_letters_turn(struct dead_letters *letters)
{
	if (!letters->output)
		return letters->has_failed ? STDIO_FAILED : STDIO_OK;
	enum stdio_status status = write_queued(letters);

	if (status == STDIO_FAILED || status == STDIO_END)
		close_file(letters);
	return status == STDIO_AGAIN ? STDIO_OK : status;
}

bool dead_letters_close(struct dead_letters *letters)
{
	if (!letters->output)
		return letters->path == NULL;
	bool is_stored = finish_append(letters);

	if (is_stored && output_is_file(letters->output) && output_pending(letters->output) > 0) {
		prepare_append(letters);
		run_append(letters);
		is_stored = finish_append(letters);
	}
	is_stored = is_stored && write_queued(letters) == STDIO_OK;
	close_file(letters);
	return is_stored;
}
