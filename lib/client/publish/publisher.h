/*
 * publisher.h - the lifetime of a stream at its source: when input is admitted, when the stream ends, and what a stop stores.
 *
 *      WAITING <--> RUNNING --> ENDING --> FINISHING --> CLOSED
 *         |            |          |          ^
 *         +------------+----------+--> BROKEN
 *
 * The publisher does no I/O and reads no clock. It reaches the journal through its spool, and everything else through
 * publisher_ops. After publisher_close, every accepted record is acknowledged, stored, dead-lettered or counted as lost.
 */
#ifndef PUBLISHER_PUBLISHER_H
#define PUBLISHER_PUBLISHER_H

#include "core/base/queue.h"
#include "client/publish/input_gate.h"

#define PUBLISHER_FINISH_WITHIN 1000 /* msec for the rest of the current record at a stop */

enum publisher_phase {
	PUBLISHER_WAITING, /* for consumers; the input is not read */
	PUBLISHER_RUNNING,
	PUBLISHER_ENDING, /* the end record is sent, and consumers acknowledge */
	PUBLISHER_BROKEN, /* consumers still get what was written, but no end record, because the stream is incomplete */
	PUBLISHER_FINISHING, /* reads only the rest of the current record; reachable from every earlier phase */
	PUBLISHER_CLOSED /* reachable from every phase */
};

/* Why a publisher closes. */
enum publisher_cause {
	PUBLISHER_DONE, /* the stream has ended, so producer_outcome decides the result */
	PUBLISHER_STOPPED,
	PUBLISHER_TIMED_OUT,
	PUBLISHER_NO_CONSUMER,
	PUBLISHER_BAD_INPUT,
	PUBLISHER_IO_ERROR,
	PUBLISHER_NO_INPUT, /* the stream that it collects was destroyed */
	PUBLISHER_REFUSED /* by the network */
};

enum publisher_input {
	PUBLISHER_INPUT_EMPTY, /* everything that was read is written */
	PUBLISHER_INPUT_BUFFERED, /* records, or a part of one, were read and not written */
	PUBLISHER_INPUT_INCOMPLETE, /* the same, and more input may complete a record; a turn follows when it arrives */
	PUBLISHER_INPUT_FAILED /* empty, and the rest cannot be read */
};

enum publisher_fed {
	PUBLISHER_FED_SOME,
	PUBLISHER_FED_ALL, /* every whole record is written, and no more follow */
	PUBLISHER_FED_CUT /* the same, but a stop came before the end of the input, so the stream gets no end record */
};

enum input_extent {
	EXTENT_OPEN,
	EXTENT_PIPE_END,
	EXTENT_FILE_END,
	EXTENT_ENDLESS /* followed files, or a collected stream: more may be waiting at any time */
};

/* What a signal makes of an input. PUBLISHER_FED_SOME: the current record may still be completed. The same signal may have
 * ended the writer of a pipe, so only the end of a file completes the input. */
static inline enum publisher_fed publisher_judge_stop(enum record_form form, enum input_extent extent)
{
	if (extent == EXTENT_FILE_END)
		return PUBLISHER_FED_ALL;
	return extent != EXTENT_OPEN || form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE ? PUBLISHER_FED_CUT
											     : PUBLISHER_FED_SOME;
}

enum publisher_event {
	PUBLISHER_NEEDS_TURN,
	PUBLISHER_AWAITS_CONSUMERS, /* in every turn that waits */
	PUBLISHER_LOST_CONSUMERS,
	PUBLISHER_WAIT_EXPIRED,
	PUBLISHER_LINGERS, /* long after the end, without a consumer */
	PUBLISHER_BROKE /* the owner must stop reading */
};

struct publisher_ops {
	/* Reads and writes as far as publisher.input allows, and may call publisher_fail. */
	enum publisher_fed (*feed)(void *self, msec now);
	enum publisher_input (*input)(void *self);
	bool (*is_exhausted)(void *self); /* the input is empty and at its end; consumes no record */
	bool (*is_flushed)(void *self); /* the owner's output is written; if not, a turn follows */
	void (*notify)(void *self, msec now, enum publisher_event event);
	/* The following are called only from PUBLISHER_FINISHING on. */
	void (*pull_facts)(void *self); /* handles the node's facts, including dead letters */
	bool (*take_rest)(void *self, struct spool_batch *out); /* records that were read and not written; false: none now */
	bool (*dead_letter)(void *self, struct spool_batch batch, uint64_t offset); /* borrowed; false: none are kept */
	bool (*sync_dead_letters)(void *self, uint64_t *ticket); /* sets the last synced ticket; false: some are not stored */
};

/* Pointers are borrowed until publisher_close. A time or span of MSEC_NEVER means no limit. */
struct publisher_options {
	const struct publisher_ops *ops;
	void *self;
	size_t consumers_min; /* before the input is read */
	struct peer_rule counted; /* the consumers that count for that */
	msec wait; /* for those consumers, each time */
	msec linger; /* as in producer_options */
	msec deadline;
	struct rate rate;
	enum record_form form; /* of the input */
	bool follows; /* the stream continues after the end of the input, with records from the inbox */
	bool is_read_ahead; /* the owner reads input even before the publisher first runs */
};

/* The owner may read the fields. The struct must not be moved. */
struct publisher {
	struct publisher_options options;
	struct spool spool;
	enum publisher_phase phase;
	enum publisher_cause cause;
	struct input_gate input; /* imports count only as its records */
	msec waiting_since;
	msec roll_call_until; /* see producer_call_roll */
	msec drained_at; /* BROKEN: since when only acknowledgements are missing; MSEC_NEVER: more is missing */
	uint64_t unacknowledged; /* BROKEN: records, at that time */
	msec finish_by; /* deadline for the rest of the current record; MSEC_NEVER: no stop has begun */
	struct queue rest; /* struct spool_batch: from take_rest */
	msec pause_at; /* when delivery pauses */
	msec warn_at; /* when PUBLISHER_LINGERS is due */
	bool was_found; /* by a consumer */
	bool has_accepted; /* input may have been read, so a stop has to account for it */
	bool is_stopping;
	bool is_paused;
};

struct publisher_closed {
	enum publisher_cause cause;
	struct unwritten unwritten; /* for producer_outcome */
	uint64_t synced; /* offset after the last record of the journal */
};

void publisher_init(struct publisher *publisher, msec now, const struct publisher_options *options, struct spool spool);
void publisher_fini(struct publisher *publisher);

void publisher_write(struct publisher *publisher, msec now, struct spool_batch batch); /* see input_gate_write */
void publisher_on_fact(struct publisher *publisher, msec now, const struct streams_fact *fact); /* borrowed */
void publisher_fail(struct publisher *publisher, msec now, enum publisher_cause cause); /* the first cause counts */
void publisher_fail_storage(struct publisher *publisher, msec now); /* dead letters cannot be stored */

/* These two return false if the owner must now call publisher_close with publisher->cause. */
MUST_CHECK bool publisher_turn(struct publisher *publisher, msec now);
/* Delivers or stores the accepted records until `deadline`. The owner ends its input after the current record. */
MUST_CHECK bool publisher_stop(struct publisher *publisher, msec now, msec deadline);
msec publisher_deadline(const struct publisher *publisher, msec now);

/* Disconnects the consumers, stores everything and closes the journal. The owner frees the producer afterwards. */
struct publisher_closed publisher_close(struct publisher *publisher, msec now, enum publisher_cause cause);

#endif
