/*
 * consume_driver.h - the effects of a consumer (consume.h), which the program or a simulator carries out.
 *
 * Each function gets consume_options.self, and borrows its arguments unless it says otherwise. Only `intercept` and `exit` may
 * change the machine. The effects are calls and not queued values, so that a batch reaches the output without a copy.
 */
#ifndef CONSUME_CONSUME_DRIVER_H
#define CONSUME_CONSUME_DRIVER_H

#include "client/consume/output_batch.h"
#include "node/node.h"

struct consume_source;

/* What the user should learn. The comments name the members of struct consume_notice that are set. */
enum consume_notice_kind : uint8_t {
	/* With `source` and `fact`: */
	CONSUME_SUBSCRIBED, /* source->has_producer does not include it yet */
	CONSUME_QUEUED,
	CONSUME_ENDED,
	CONSUME_LOST, /* number: 1 if the subscription was running */
	CONSUME_LEADER_REFUSES,
	CONSUME_IGNORED,
	CONSUME_FLAWED, /* consume.flaw has been set */
	CONSUME_SKIPPED, /* an oversized record */
	CONSUME_ROLLED_BACK, /* a replicated stream */
	/* The same, and the consumer fails: */
	CONSUME_OVERSIZED,
	CONSUME_DAMAGED,
	CONSUME_DENIED,
	CONSUME_SECOND_PRODUCER, /* beside consume.counted */
	CONSUME_SPOOL_SPARED,
	CONSUME_MODE_CONFLICT,
	CONSUME_GROUP_MISSING,
	CONSUME_GROUP_GATED,
	CONSUME_AMBIGUOUS,
	CONSUME_NEVER_ENDS,
	CONSUME_NO_REPLIES,
	CONSUME_NO_RUNS,
	/* With `source`: */
	CONSUME_LEADER_OVERDUE,
	CONSUME_LEFT_LEADERLESS, /* the last acknowledgements of a member may be lost */
	CONSUME_BLOCKING, /* more keys are blocked, or the group has lost records */
	CONSUME_NOT_EMPTY, /* --for ends, although records may wait */
	/* The same, and the consumer fails: */
	CONSUME_ONE_SOURCE,
	CONSUME_DESTROYED,
	CONSUME_NO_LEADER,
	CONSUME_BLOCKED,
	CONSUME_WITHHELD,
	CONSUME_UNSERVED,
	CONSUME_UNREAD, /* peer */
	/* With `slot`, `offset`, `number` (of records) and `status`: */
	CONSUME_LEASE_ENDED,
	CONSUME_TIMED_OUT,
	CONSUME_COMMAND_FAILED,
	/* The rest: */
	CONSUME_SEARCHING, /* in every turn until a producer is found */
	CONSUME_SLOWED, /* the breaker has opened */
	CONSUME_DRAIN_STARTED,
	CONSUME_DRAIN_EXPIRED,
	CONSUME_LEAVING,
	CONSUME_DRAINED, /* number: the acknowledged records of batches with `is_counted` */
	/* The same, and the consumer fails: */
	CONSUME_INCOMPLETE, /* see consume.flaw */
	CONSUME_VANISHED,
	CONSUME_TOO_FEW_PRODUCERS,
	CONSUME_STOPPED_BY_FAILURE,
	CONSUME_EXPIRED, /* number: 1 if commands are killed */
	CONSUME_OUTPUT_STALLED
};

struct consume_notice {
	enum consume_notice_kind kind;
	const struct consume_source *source;
	const struct streams_fact *fact;
	const struct id *peer;
	size_t slot;
	uint64_t offset, number;
	int status;
};

/* The results of enum stdio_status. The driver prints the reason of a failure. */
enum consume_io : uint8_t { CONSUME_IO_DONE, CONSUME_IO_AGAIN, CONSUME_IO_CLOSED, CONSUME_IO_FAILED };

struct consume_written {
	struct batch_format format; /* taken */
	bool is_cut; /* the framing cannot hold one of the records; those before it are queued, and the error is printed */
	bool is_counted; /* see CONSUME_DRAINED */
};

/*
 * Stdout, as in io/os/stdio.h. Sizes are bytes. After CONSUME_IO_AGAIN, the driver calls consume_on_writable. A consumer with
 * commands queues nothing, but syncs what they have printed.
 */
struct consume_output_ops {
	struct consume_written (*write)(void *self, const struct streams_fact *batch, uint64_t count); /* only queues */
	framed_size_of *framed_size;
	enum consume_io (*flush)(void *self);
	enum consume_io (*settle)(void *self);
	void (*keep_pending)(void *self, size_t size);
	void (*retract)(void *self, size_t size);
	void (*release_reserve)(void *self);
	size_t (*pending)(void *self);
	size_t (*unread)(void *self);
	uint64_t (*unsynced)(void *self);
	bool (*is_settled)(void *self);
	bool (*has_lost_reader)(void *self);
	bool (*is_byte_stream)(void *self); /* the last batch was written without separators */
};

struct consume_record {
	const struct batch_format *format;
	uint64_t offset;
	struct bytes data;
};

/* One record or one batch for a command. */
struct consume_run {
	const struct batch_format *format; /* NULL: it is a batch */
	uint64_t offset; /* of a single record */
	struct bytes input;
	bool is_redelivered;
	bool may_spare; /* processes may outlive a command that succeeds */
	msec stop_at; /* MSEC_NEVER: it has neither a lease nor a timeout */
};

struct consume_start {
	int status; /* not 0: no command can run, and this is the exit status; the error is printed */
	bool is_refused; /* the record cannot be an argument, which is a failed attempt; the warning is printed */
	int reply; /* a handle for take_reply; -1: none */
};

struct consume_run_end {
	int status;
	bool was_not_started;
	bool lease_was_over; /* it was stopped at `stop_at` */
};

/* The slots of -P, as in program/lease/command_slot.h. Times are by `boot_time`. */
struct consume_command_ops {
	struct batch_format (*describe)(void *self, const struct streams_fact *batch); /* the caller takes the result */
	/* Both append to `out`. The first prints its error; the second returns NULL, or the reason as static text. */
	bool (*frame)(void *self, const struct consume_record *record, struct buffer *out);
	const char *(*frame_batched)(void *self, const struct consume_record *record, struct buffer *out);
	bool (*follow_output)(void *self); /* before a start; false: stdout cannot be reopened, and the error is printed */
	struct consume_start (*start)(void *self, size_t slot, const struct consume_run *run);
	void (*append)(void *self, size_t slot, const struct consume_run *run);
	void (*refuse)(void *self, size_t slot, const char *reason);
	bool (*poll)(void *self, size_t slot, msec stop_at, struct consume_run_end *out);
	bool (*sweep)(void *self, size_t slot, bool spares);
	void (*renew)(void *self, size_t slot, msec stop_at);
	void (*poll_idle)(void *self, size_t slot);
	void (*signal)(void *self, size_t slot, int number);
	msec (*deadline)(void *self, size_t slot);
	struct work_failure (*failure)(void *self, size_t slot, int status);
	/* Releases the handle, after it has appended the command's output to `out`, which may be NULL. false: unreadable. */
	bool (*take_reply)(void *self, int reply, struct buffer *out);
	bool (*has_lost_reader)(void *self); /* of the stdout or stderr that commands inherit */
	void (*close)(void *self); /* ends persistent commands */
	msec (*boot_time)(void *self); /* advances while the host is suspended */
	msec (*loop_time)(void *self); /* a fresh reading of the clock of `now` */
};

struct consume_driver {
	const struct consume_output_ops *output;
	const struct consume_command_ops *commands;
	void (*notify)(void *self, const struct consume_notice *notice);
	/* Sees every fact first, and may call the functions that consume.h lists for it. true: it has taken the fact. */
	bool (*intercept)(void *self, const struct node_fact *fact);
	/* Precedes `write` or `describe`. consume.records does not include the batch yet. */
	void (*prepare)(void *self, const struct consume_source *source, const struct streams_fact *batch);
	/* Prints why this stream has not answered, or with NULL, why none was found. Returns a status above 1. */
	int (*diagnose)(void *self, const struct consume_source *source);
	int (*review)(void *self, int status); /* before the exit; may replace 0 or 1 with an error that it prints */
	void (*exit)(void *self, int status); /* once; call consume_confirm from then on */
	bool (*is_refused)(void *self); /* the network refuses this host */
	bool (*is_silent)(void *self, const struct id *peer); /* its connection acknowledges no packets */
	msec (*recovers_until)(void *self); /* while our own network is being restored; otherwise in the past */
};

#endif
