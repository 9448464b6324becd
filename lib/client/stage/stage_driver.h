/*
 * stage_driver.h - the effects of a stage (stage.h), which the program or a simulator carries out.
 *
 * Each function gets stage_options.self, borrows its arguments, and must not call the machine.
 */
#ifndef STAGE_STAGE_DRIVER_H
#define STAGE_STAGE_DRIVER_H

#include "consensus/service/client.h"
#include "streams/ledger/stage_wire.h"
#include "streams/protocol/streams.h"

/* In a notice with STAGE_FORKED: a changed record has shown the fork, and no leader has named its offset. */
static constexpr uint64_t STAGE_OFFSET_UNKNOWN = UINT64_MAX;

enum stage_side : uint8_t { STAGE_SOURCE, STAGE_TARGET, STAGE_SIDES };

/* What the user should learn. The comments name the members of struct stage_notice that are set. */
enum stage_notice_kind : uint8_t {
	STAGE_NOTICE_VERDICT, /* answer: its verdict has changed */
	STAGE_NOTICE_WENT_BACK, /* offset: the target has lost the output from there on, or its mark was reset */
	STAGE_NOTICE_COPIES_MARK, /* mark, offset: of the source's earlier name */
	STAGE_NOTICE_RECORD_FAILED, /* offset, failure */
	STAGE_NOTICE_TARGET_FULL,
	STAGE_NOTICE_OUTAGE, /* side */
	/* With the rest, the stage fails: */
	STAGE_NOTICE_REFUSED, /* answer: its verdict is final */
	STAGE_NOTICE_WITHHELD, /* answer: `idle` has passed, but the group is paused, delayed or blocked */
	STAGE_NOTICE_DAMAGED, /* offset */
	STAGE_NOTICE_UNCLEAR_MARK, /* mark, offset: see STAGE_CHOICE_UNCLEAR */
	STAGE_NOTICE_MARKS_FULL,
	STAGE_NOTICE_STILL_FULL, /* `run_for` has passed, and the target has no space */
	STAGE_NOTICE_UNREACHABLE, /* side */
	STAGE_NOTICE_REQUEST_FAILED, /* side, error: ERROR_OLDER_MEMBER, ERROR_NO_PERMISSION or ERROR_MALFORMED */
	STAGE_NOTICE_EXPIRED
};

struct stage_notice {
	enum stage_notice_kind kind;
	enum stage_side side;
	enum error error;
	uint64_t offset;
	struct bytes mark; /* its name */
	const struct stage_answer *answer;
	const struct work_failure *failure;
};

struct stage_record {
	void *metadata; /* from `describe` */
	uint64_t offset;
	struct bytes data;
};

enum stage_run_result : uint8_t {
	STAGE_RUN_SUCCEEDED,
	STAGE_RUN_FAILED, /* also if the output does not have the framing */
	STAGE_RUN_NOT_STARTED, /* no command can run; failure.status is the exit status, and the error is printed */
	STAGE_RUN_OVERFLOWED /* the output exceeds STREAM_BATCH_MAX bytes of encoded records */
};

struct stage_run_end {
	enum stage_run_result result;
	uint64_t count; /* SUCCEEDED: the records of the output */
	struct work_failure failure; /* FAILED; its text is valid until the next call */
};

/* A slot is a number below stage_options.parallel, and runs one command at a time. */
struct stage_command_ops {
	/* Returns what `frame` needs for the records of a CONSUMER_BATCH, or NULL. The caller releases it with memory_free. */
	void *(*describe)(void *self, const struct streams_fact *batch);
	/* Appends a record to an input. Returns NULL, or the reason why the framing cannot hold it, as static text. */
	const char *(*frame)(void *self, const struct stage_record *record, struct buffer *input);
	int (*start)(void *self, size_t slot, struct bytes input); /* returns 0, or the exit status if no command can run */
	/* Returns true once, when the command has ended. It appends the output, as in records.h, unless `records` is NULL. */
	bool (*poll)(void *self, size_t slot, struct buffer *records, struct stage_run_end *out);
	void (*signal)(void *self, size_t slot, int number);
};

struct stage_driver {
	const struct stage_command_ops *commands; /* unused by a copy */
	uint64_t (*send)(void *self, enum stage_side side, const struct client_request *request); /* as group_client_send */
	void (*move)(void *self, enum stage_side side, enum error reason); /* as group_client_retry */
	/* A plain consumer of the source. No fact of it may follow `unsubscribe`. */
	void (*subscribe)(void *self, const struct consumer_options *options);
	void (*unsubscribe)(void *self);
	void (*credit)(void *self, link_id link, size_t bytes, uint64_t next); /* as node_consumed and node_taken */
	msec (*wall)(void *self); /* since 1970 */
	void (*notify)(void *self, const struct stage_notice *notice);
};

#endif
