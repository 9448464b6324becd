/*
 * intake.h - the producer's input: reads stdin or -m, copies it to --tee, and splits it into batches.
 *
 * Backpressure: it reads only after the whole records of the last read were taken, so the excess stays in the pipe.
 */
#ifndef PRODUCE_INTAKE_H
#define PRODUCE_INTAKE_H

#include "cmd/mosaik-produce/aside.h"
#include "cmd/mosaik-produce/settings.h"
#include "client/publish/publisher.h"

struct record_intake {
	const struct produce_settings *settings;
	struct aside *tee;
	struct record_reader *reader;
	struct input *input;    /* NULL: nothing more is read */
	bool has_ended;         /* at the end of the input, or after a stop */
	bool is_readable;       /* false until the input is ready again */
	bool has_read;
	bool is_cut;            /* stopped before the end of the input, so the stream is incomplete */
	msec stop_by;           /* after a stop: deadline for the rest of the current record; MSEC_NEVER otherwise */
	bool is_routed;         /* the input is `queue` instead of stdin */
	struct buffer queue;    /* records in FRAMING_U32, of which `queue_at` bytes were read */
	size_t queue_at;
	enum stdio_status queue_end; /* what follows the queue: STDIO_AGAIN, STDIO_END or STDIO_FAILED */
	uint64_t long_warned;   /* see too_long_next_batch */
};

/* With --collect or --file there is no input, and it ends only through intake_stop. tee: borrowed; NULL: none. */
void intake_open(struct record_intake *intake, struct uv_loop_s *loop, const struct produce_settings *settings,
	struct aside *tee);
/* An input that a router fills with intake_put. Its records have already been read from stdin, so a stop keeps them. */
void intake_open_routed(struct record_intake *intake, const struct produce_settings *settings);
void intake_put(struct record_intake *intake, struct bytes record);
void intake_put_end(struct record_intake *intake, bool is_complete); /* only the first call counts */
enum publisher_input intake_state(const struct record_intake *intake);
size_t intake_queued(const struct record_intake *intake);           /* bytes */

void intake_close(struct record_intake *intake); /* stops reading; the records that were read can still be taken */
void intake_free(struct record_intake *intake);

/* Takes the next batch of at most `most` records; the caller owns it. If *batch is NULL, call intake_read first. Returns false
 * if the input is invalid; the error is printed. */
MUST_CHECK bool intake_take(struct record_intake *intake, uint64_t most, struct blob **batch, uint64_t *count);
/* Like intake_take, for use at the exit; errors are ignored. Completes the last record from input that is already available.
 * Returns NULL if no whole record is left now. If `is_readable` is still set, more input is available. */
struct blob *intake_take_rest(struct record_intake *intake, uint64_t *count);
void intake_warn_of_cut(const struct record_intake *intake); /* if a part of a record was read */

/* Reads up to `most` bytes, and adds the work done to *work. STDIO_END: nothing more follows. A failure is printed. */
enum stdio_status intake_read(struct record_intake *intake, msec now, size_t most, size_t *work);
/* Returns whether every record was taken and the input is at its end. Reads the end if that has not happened yet. */
bool intake_is_exhausted(struct record_intake *intake);

/* After a signal: reads only the rest of the current record, so that a later reader of the input starts with a whole one. */
void intake_stop(struct record_intake *intake, msec now);

#endif
