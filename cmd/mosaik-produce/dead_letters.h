/*
 * dead_letters.h - the dead-letter file (--undelivered). A record counts as dead-lettered only when the file is synced.
 */
#ifndef PRODUCE_DEAD_LETTERS_H
#define PRODUCE_DEAD_LETTERS_H

#include "client/publish/spool_journal.h"
#include "cmd/shared/formats/framing.h"
#include "io/os/stdio.h"

/* Zero-initialised: there is no file, and every function does nothing. */
struct dead_letters {
	const char *path;
	enum framing framing;
	struct uv_loop_s *loop;
	int fd;
	struct output *output;   /* NULL: closed, also after a failure */
	uint64_t records;        /* given to the file */
	bool needs_all;          /* set by the owner: a record that the framing cannot hold is a failure of the file */
	uint64_t unwritable;     /* of these: left out, because the framing cannot hold them */
	/* Tickets of the producer (protocol/streams.h): the last one appended, the last one being synced, and the last one
	 * synced. */
	uint64_t put, syncing, stored;
	uint64_t syncs;          /* that were started in the background */
	bool has_split;          /* a record with a line feed was written as lines */
	bool has_failed;         /* in dead_letters_put */
	bool is_syncing;
	bool is_dirty;           /* records were put since the last sync began */
	int64_t whole_size;      /* of the file before the pending records; negative: it is not a regular file */
	uint64_t since_whole;    /* bytes that were put since then */
};

/* Exits with status 74 if the file cannot be opened. path: borrowed. */
void dead_letters_open(struct dead_letters *letters, struct uv_loop_s *loop, const char *path, enum framing framing);
/* Reopens the path if the file was rotated. ticket: 0 for records that the producer never had. */
void dead_letters_put(struct dead_letters *letters, const struct record_batch *batch, const struct record_origin *origin,
	uint64_t ticket);
bool dead_letters_are_full(const struct dead_letters *letters); /* backpressure: the input should wait */
struct spool_writes dead_letters_writes(const struct dead_letters *letters);
/* Writes and syncs without blocking; returns STDIO_OK also while in progress. A failure is printed, and closes the file. */
enum stdio_status dead_letters_turn(struct dead_letters *letters);
/* Writes what it can without waiting for a reader, syncs and closes. Returns false if a record that was put is not stored. */
bool dead_letters_close(struct dead_letters *letters);

#endif
