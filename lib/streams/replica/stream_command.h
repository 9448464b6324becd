/*
 * stream_command.h - the commands of a replicated stream, and their results. Each is a CBOR array.
 *
 * The APPEND commands and DECLARE need the permission `write`, PUT_GROUP needs `work`, and `serve` allows all.
 * A stream grants no client sessions.
 *
 * A replica may refuse a batch before it reaches the log. ERROR_NO_CAPACITY means that no quorum has disk space, or that the
 * quota or the limit of ids is reached. ERROR_BUSY means that the stream is starting or being restored. Retry after both.
 *
 * A client may compress the batches of the APPEND commands and RESTORE_PAGE. The replica that admits the command refuses
 * a bad frame with ERROR_MALFORMED. It then sets `is_verified`. An unverified one, as in the logs of 0.5, is STREAM_INVALID.
 * So is a compressed batch of which the stream has a part, because applying a command never decompresses.
 * The client then resends it plain.
 */
#ifndef REPLICATED_STREAM_COMMAND_H
#define REPLICATED_STREAM_COMMAND_H

#include "consensus/state/stream_retention.h"
#include "streams/records/record_id.h"
#include "streams/replica/stream_batch.h"
#include "streams/replica/stream_mark.h"

#define STREAM_PUBLISHERS_MAX 16384
#define STREAM_CHECKPOINT_MAX (1000u * KIB) /* bytes for one consumer group */
#define STREAM_CHECKPOINTS_MAX (64u * MIB) /* bytes for all of them; no further group is created beyond that */
#define STREAM_COMMAND_IDS_MAX 65536
#define STREAM_ANY_VERSION UINT64_MAX
#define STREAM_ATTEMPTS_DEFAULT 5 /* for each record of a consumer group */

/* Bounds on the current time, in msec since 1970, which hold if a quorum of the voters has correct clocks. */
struct stream_time {
	msec earliest, latest;
};

enum stream_command_kind {
	/*
	 * id: the publisher. batch: its `first` is the publisher's number for the first record, and its origin has no source.
	 * confirmed: the publisher will not send the numbers below this one again. offset: the stream's next offset at some
	 * time before these records were first sent. The stream expects the greater of `confirmed` and the number after the
	 * last record that it has, and drops the records before that. An empty batch only requests the result.
	 */
	STREAM_APPEND = 1,
	/*
	 * id: the consumer group. term: 0 for any. expected: its version, 0 if absent. version. bytes: empty deletes it.
	 * With `deletes_finished`, it also deletes records, and a new group may be rejected; see stream_state_floor.c.
	 */
	STREAM_PUT_GROUP,
	STREAM_KEEP, /* retention */
	STREAM_TRIM, /* offset: the records before it are deleted. Rejected if it is beyond the next offset */
	STREAM_START_RUN, /* id: the history. term. retention: applies only in the first run */
	/* term. offset, time: lowers the dates before the offset to `latest`, and applies the retention at `earliest`. */
	STREAM_EXPIRE,
	STREAM_RESTORE_BEGIN, /* id: identifies the backup. offset: its first. Repeating it resumes the restore */
	STREAM_RESTORE_PAGE, /* id. bytes: a page. Records that the stream has are dropped */
	STREAM_RESTORE_ITEMS, /* id. bytes: items of the saved state, each as a CBOR byte string */
	STREAM_RESTORE_END, /* id. offset: the backup's next */
	/* id: the publisher. version: the enum record_form of its records, which applies until another publisher appends. */
	STREAM_DECLARE,
	/*
	 * If the publisher's mark is `expected`, stores the whole batch and sets `mark`, which must be higher.
	 * The batch is as in APPEND, but must not be empty, and its `first` has no meaning.
	 */
	STREAM_APPEND_NUMBERED,
	STREAM_SET_MARK, /* mark: the number 0 deletes it */
	STREAM_RESTORE_FORMS, /* id. bytes: the form_span of the saved records, which it follows. Needs SKILL_V0_9 */
	/*
	 * As APPEND_NUMBERED, for a stage. `expected_history` must be the stream_mark_history of the stored mark. The new one
	 * needs a run, and the batch may be empty. id, version: unless the version is 0, a DECLARE that precedes the records.
	 * Needs SKILL_V0_9.
	 */
	STREAM_APPEND_STAGED,
	/*
	 * As APPEND, for records with `ids`. A single id covers the whole batch. Otherwise each record has one, and the batch
	 * lacks the records in the mask `omitted`, which still have their ids and numbers. The batch is stored only if the mask
	 * has exactly the ids that the stream knows or that the command repeats. If it knows all, only the numbers advance.
	 * The stream must have all of the numbers or none. Needs SKILL_V0_9.
	 */
	STREAM_APPEND_ONCE,
	/* term. expected: the clock of the ids. offset: msec since it got that value. version: the window. Needs SKILL_V0_9. */
	STREAM_AGE_IDS,
	/*
	 * As PUT_GROUP, for a group that exists with exactly the version `expected`. bytes: as in ledger/checkpoint_patch.h.
	 * Rejected if the stored checkpoint is malformed, or the result could be too large. Needs SKILL_V0_9.
	 */
	STREAM_PATCH_GROUP,
	/*
	 * expected, expected_history: as in APPEND_STAGED. Sets `mark`, which needs a run, if a stored mark has its value,
	 * or if the expected one has its number and no run. Needs SKILL_V0_9.
	 */
	STREAM_COPY_MARK
};

#define STREAM_COMMAND_LAST STREAM_COPY_MARK

/* Each kind uses only the fields that its comment names. The bytes are borrowed. */
struct stream_command {
	enum stream_command_kind kind;
	struct id id;
	uint64_t term, offset, confirmed, expected, version, expected_history;
	struct stream_retention retention;
	struct stream_time time;
	struct stream_mark mark;
	struct stream_batch batch;
	struct bytes bytes;
	struct bytes ids, omitted; /* a list and a mask of record_id.h; the mask must not end with a zero byte */
	bool is_verified; /* the command has compressed batches, and a replica has checked them; adds 32 to the encoded kind */
};

enum stream_result_kind {
	STREAM_APPLIED, /* APPEND: every record is stored, by this command or an earlier one */
	STREAM_INVALID,
	STREAM_REJECTED, /* a condition of the command does not hold. APPEND: retry, because the stream is not open */
	STREAM_OUT_OF_ORDER, /* an earlier record is missing, or the mark is not the expected one */
	STREAM_EVICTED, /* the publisher may have been evicted, so the records may already be stored */
	STREAM_OVER_LIMIT, /* there are too many consumer groups, marks or ids */
	STREAM_OTHER_IDS /* APPEND_ONCE: send it again with `known` as its mask */
};

struct stream_result {
	enum stream_result_kind kind;
	uint64_t first, next; /* the retained offsets after the command */
	uint64_t added; /* the number of records that it has stored; they end at `next` */
	uint64_t run, run_first; /* the number and the first offset of the current run */
	/* APPEND: the publisher's next number before and after the command; 0: unknown. Only a new run lowers it. */
	uint64_t number_before, number;
	uint64_t evicted; /* no evicted publisher has a record from this offset on */
	struct bytes known; /* APPEND_ONCE, with OTHER_IDS and OUT_OF_ORDER: the mask of its known ids. Borrowed */
};

void stream_command_encode(const struct stream_command *command, struct buffer *out); /* appends */
MUST_CHECK enum error stream_command_decode(struct bytes encoded, struct stream_command *out); /* does not check records */
bool stream_command_has_compressed(const struct stream_command *command);
bool stream_command_is_append(const struct stream_command *command);
/* Makes an APPEND with a plain batch an APPEND_ONCE, which borrows the bytes. The batch may then point into `room`. */
void stream_command_add_ids(struct stream_command *append, struct bytes ids, struct bytes known, struct buffer *room);
bool stream_command_changes_group(const struct stream_command *command);
bool stream_command_may_delete(const struct stream_command *command); /* records */
/* As `needs` of state/state.h. */
uint64_t stream_command_capabilities(const void *state, struct bytes encoded);
bool stream_command_needs_serve(struct bytes encoded);
bool stream_command_needs_work(struct bytes encoded);

void stream_result_encode(const struct stream_result *result, struct buffer *out);
MUST_CHECK enum error stream_result_decode(struct bytes encoded, struct stream_result *out);
/* Whether this outcome of a command with compressed batches means that the client must resend it plain. */
bool stream_result_refuses_compression(enum error reason, struct bytes encoded);

#endif
