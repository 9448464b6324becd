/*
 * dead_letters.h - the dead-letter file (--undelivered). A record counts as dead-lettered only when the file is synced.
 *
 * A file is reopened, written and synced in the thread pool, so a hung disk does not block the loop. A pipe or terminal is
 * written on the loop.
 */
#ifndef PRODUCE_DEAD_LETTERS_H
#define PRODUCE_DEAD_LETTERS_H

#include "client/publish/spool_journal.h"
#include "program/formats/framing.h"
#include "io/os/stdio.h"
#include "io/os/thread_pool.h"

/* One synced write to the file. While it is running, the thread owns `data` and the result. */
struct letters_append {
	enum { APPEND_NONE, APPEND_RUNNING, APPEND_DONE } state;
	struct thread_pool_task task;
	uv_sem_t has_run;
	struct buffer data;
	uint64_t ticket; /* the last one in `data` */
	int error;
	enum { FAILED_TO_WRITE, FAILED_TO_REOPEN, FAILED_TO_TRUNCATE } failure; /* if there is an error */
};

/* Zero-initialised: there is no file, and every function does nothing. It must live until the loop has ended. */
struct dead_letters {
	const char *path;
	enum framing framing;
	struct uv_loop_s *loop;
	int fd; /* keeps its number in a rotation */
	struct output *output; /* NULL: closed, also after a failure. For a file, it only queues the next append */
	uint64_t records; /* given to the file */
	bool needs_all; /* set by the owner: a record that the framing cannot hold is a failure of the file */
	uint64_t unwritable; /* of these: left out, because the framing cannot hold them */
	uint64_t put, stored; /* tickets of the producer (protocol/streams.h): the last one queued, and the last one synced */
	uint64_t appends; /* that were started in the background */
	bool has_split; /* a record with a line feed was written as lines */
	bool has_failed; /* in dead_letters_put */
	struct letters_append append;
};

/* Exits with status 74 if the file cannot be opened. path: borrowed. */
void dead_letters_open(struct dead_letters *letters, struct uv_loop_s *loop, const char *path, enum framing framing);
/* form: as the journal knows it; the records may be from another input. ticket: 0 for records that the producer never had. */
void dead_letters_put(struct dead_letters *letters, const struct record_batch *batch, const struct record_origin *origin,
	enum record_form form, uint64_t ticket);
bool dead_letters_are_full(const struct dead_letters *letters); /* backpressure: the input should wait */
struct spool_writes dead_letters_writes(const struct dead_letters *letters);
/*
 * Writes and syncs without blocking, and reopens the path if the file was rotated. Returns STDIO_OK also while in progress.
 * A failure is printed, and closes the file.
 */
enum stdio_status dead_letters_turn(struct dead_letters *letters);
/* Writes what it can without waiting for a reader, syncs and closes. Returns false if a record that was put is not stored. */
bool dead_letters_close(struct dead_letters *letters);

#endif
