/*
 * write_pipeline.h - a client's writes in flight: what to send next, whether a retry is safe, and which input is stored.
 *
 *      sending -- a write fails --> draining -- nothing is in flight --> stopped -- write_pipeline_rewind --> sending
 *
 * Each write carries a range of the input, such as line numbers. Nothing is sent after a failure, because the log must not
 * contain a later write without an earlier one. Only the client's session (write_session.h) resends a write whose outcome
 * is unknown, even if it is idempotent: otherwise a frozen member could apply its copy later, over newer values.
 */
#ifndef CLIENT_WRITE_PIPELINE_H
#define CLIENT_WRITE_PIPELINE_H

#include "core/base/list.h"
#include "core/base/queue.h"
#include "consensus/service/client.h"

enum pipeline_mode {
	PIPELINE_SINGLE, /* there is only one write */
	PIPELINE_CHAIN,  /* a member that refuses a write also refuses the later ones */
	PIPELINE_UNIT    /* all or none (service/unit.h); add all writes, numbered from 1, before the first is sent */
};

/* A write that has not been sent counts as refused, and a write in flight as unknown. */
enum write_outcome { WRITE_REFUSED, WRITE_UNKNOWN, WRITE_STORED };

struct write_range {
	uint64_t first, last; /* inclusive; the input starts at 1 */
	enum write_outcome outcome;
};

struct pipeline_write {
	struct list link;
	struct write_range range;
	uint64_t entries; /* for the caller, to check a result against */
	uint64_t ticket;  /* of the last attempt; 0: never sent */
	size_t size;
	uint8_t command[];
};

/* The caller may read the fields. The struct must not be moved. */
struct write_pipeline {
	enum pipeline_mode mode;
	struct list writes;  /* in input order, from the first that is not stored */
	struct list *unsent; /* the next to send; &writes: none */
	size_t in_flight;
	uint64_t settled;    /* all input up to here is stored */
	enum error reason;   /* of the first failure, or of a write whose outcome is unknown; OK: sending */
	bool is_rejected;    /* see write_pipeline_on_result */
};

void write_pipeline_init(struct write_pipeline *pipeline, enum pipeline_mode mode);
void write_pipeline_fini(struct write_pipeline *pipeline); /* leaves it empty and valid */

/* Queues a copy of the command. To bound the memory, add only while write_pipeline_wants_input. */
void write_pipeline_add(struct write_pipeline *pipeline, uint64_t first, uint64_t last, uint64_t entries, struct bytes command);
bool write_pipeline_wants_input(const struct write_pipeline *pipeline); /* every write was sent, and none has failed */
bool write_pipeline_is_empty(const struct write_pipeline *pipeline);    /* every write is stored */

/* Returns the write to send now, or NULL. *request borrows its command. Call write_pipeline_sent if the client accepts it. */
const struct pipeline_write *write_pipeline_next(const struct write_pipeline *pipeline, struct client_request *request);
void write_pipeline_sent(struct write_pipeline *pipeline, uint64_t ticket);

/* Returns the write in flight with this ticket, which must exist. It is borrowed until its result is recorded. */
struct pipeline_write *write_pipeline_find(const struct write_pipeline *pipeline, uint64_t ticket);
/* Records the reason of a CLIENT_RESULT. ERROR_BAD_TEXT means that the state machine rejected the write, which is final. */
void write_pipeline_on_result(struct write_pipeline *pipeline, uint64_t ticket, enum error reason);

/* Whether the caller must retry or give up now, before it takes the client's next fact, which may close the link. */
bool write_pipeline_is_stopped(const struct write_pipeline *pipeline);
/* Whether a stopped pipeline can resend its writes without repeating or reordering any. */
bool write_pipeline_can_retry(const struct write_pipeline *pipeline);
/* Starts such a retry. Call it if group_client_retry has accepted `reason`. */
void write_pipeline_rewind(struct write_pipeline *pipeline);

/* Appends a struct write_range for each run of writes with the same outcome, in input order. */
void write_pipeline_ranges(const struct write_pipeline *pipeline, struct queue *out);
/* Returns the end of the last range with this outcome, or 0 if there is none. */
uint64_t write_pipeline_last(const struct write_pipeline *pipeline, enum write_outcome outcome);

#endif
