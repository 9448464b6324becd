/*
 * checkpoint.h - the committed state of one consumer group of a replicated stream.
 *
 *      [1, label, criteria, cursor, exposed, missed, epoch, members, records]
 *      [2, the same fields, the stored mode of group_mode.h]     only with a mode or lessees; it needs the gate
 *      [3, the fields of format 2, backoff, is_on_hold, errors, receipts]
 *                                                                only if one of these is set, or a record waits or is leased
 *      [4, the fields of format 3, hosts]                        only with hosts, or a record with shared runs
 *      [5, the fields of format 4, [target, run, offset, origin, revision, holder]]     only for a stage
 *
 * Format 3 needs version 0.8, and later ones 0.9. The criteria may need a gate too; see criteria_needs.
 * `records` is a byte string with the unfinished records below the cursor, as ascending runs of equal records:
 * offset [8], holder [8], count [4], attempts [4], status [1], state [1]. Its numbers are big-endian.
 * A run with the count 0 has `lost` as its holder, and as its attempts the distance from the cursor to `rewound_from`.
 * Version 0.4 ignores that run, and 0.8 its attempts, so neither needs a gate.
 *
 * Many scattered records can wait behind one key, so later formats pack each run. It has two CBOR numbers: the distance
 * from the previous run, and twice the count. If 1 is added to that, the holder, attempts, status and state follow as CBOR
 * numbers. A waiting record has its due time in place of the holder. Format 4 adds 8 times the shared runs to the state.
 */
#ifndef LEDGER_CHECKPOINT_H
#define LEDGER_CHECKPOINT_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "streams/ledger/failure_texts.h"
#include "streams/ledger/group_mode.h"
#include "streams/ledger/stage_wire.h"

#define CHECKPOINT_RECORDS_MAX 32768 /* keeps a checkpoint below the size limit of a command */
#define CHECKPOINT_RECEIPTS_MAX 1024 /* bytes */

enum checkpoint_state { CHECKPOINT_OPEN, CHECKPOINT_SUSPECT, CHECKPOINT_FAILED, CHECKPOINT_WAITING, CHECKPOINT_LEASED };

/* The fields are those of struct open_record. */
struct checkpoint_record {
	uint64_t offset;
	union {
		uint64_t holder; /* the key of a member; CHECKPOINT_LEASED: as in stream_lease.h */
		uint64_t due; /* CHECKPOINT_WAITING: of its next attempt, in msec since 1970 */
	};
	uint32_t attempts;
	uint8_t status;
	uint8_t state; /* enum checkpoint_state */
	uint8_t shared;
};

/* Sorted by offset. Zero-initialised is empty and valid. */
struct checkpoint_records {
	struct checkpoint_record *record;
	size_t count, capacity;
};

/* What the group of a stage adds. Such a group is totally ordered, and has at most one record, directly below its cursor. */
struct checkpoint_stage {
	struct bytes target; /* borrowed; empty: the group is no stage's */
	struct stage_mark confirmed; /* the last mark that the stage has reported */
	uint64_t origin; /* the offset at which a target without a mark starts */
	uint64_t revision; /* from 1; see struct stage_report */
	uint64_t holder; /* of the lease; 0: none */
};

/* The fields are those of struct account. The bytes are borrowed, and may be empty. */
struct group_checkpoint {
	struct bytes label, criteria, lessees;
	struct bytes errors; /* see failure_texts.h; those of finished or requeued records are not encoded */
	struct bytes receipts; /* of the latest operations, so that a resent one is not repeated; opaque here */
	struct bytes hosts; /* of the lessees; see member_hosts.h */
	struct group_mode mode;
	struct checkpoint_stage stage;
	bool is_on_hold;
	uint64_t cursor;
	uint64_t exposed; /* no record from this offset on is delivered before the next checkpoint; it may exceed the end */
	/*
	 * The group had finished the records before this offset, and is being rewound. Only the commit of this checkpoint
	 * makes a work queue retain them, so those that it lacks are not lost. The next checkpoint has 0 again.
	 */
	uint64_t rewound_from;
	uint64_t missed, lost;
	uint64_t epoch;
	uint64_t members; /* connected at that time */
	struct checkpoint_records records;
};

struct checkpoint_summary {
	uint64_t offset; /* of the first record that is neither acknowledged nor failed */
	uint64_t backlog; /* the number of such records; with a filter, an upper bound */
	uint64_t waiting; /* of the backlog: records with a due time, which may have passed */
	uint64_t failed; /* in an ordered group, each blocks its key */
	uint64_t lost; /* unfinished or failed records that were deleted; with a filter, an upper bound */
};

bool checkpoint_record_equal(const struct checkpoint_record *a, const struct checkpoint_record *b);
void checkpoint_records_add(struct checkpoint_records *records, struct checkpoint_record record); /* its offset must be new */
const struct checkpoint_record *checkpoint_records_find(const struct checkpoint_records *records,
	uint64_t offset); /* or NULL */
size_t checkpoint_records_below(const struct checkpoint_records *records, uint64_t offset); /* their number */
failure_test checkpoint_records_keep_error; /* whether a checkpoint with these records stores that error */
/* Removes those below `first`, and returns their number. */
size_t checkpoint_records_expire(struct checkpoint_records *records, uint64_t first);
void checkpoint_records_fini(struct checkpoint_records *records);

bool checkpoint_is_filter(struct bytes encoded); /* it is valid as `criteria` */
bool checkpoint_has_mode(struct bytes stored); /* it has format 2 or later; the rest is not checked */
uint64_t checkpoint_needs(struct bytes stored); /* the capabilities that its format and its filter need */
void checkpoint_select_errors(const struct group_checkpoint *checkpoint, struct buffer *out); /* those that are encoded */
void checkpoint_encode(const struct group_checkpoint *checkpoint, struct buffer *out);
/* *out borrows from `stored`, and the caller frees out->records. ERROR_MALFORMED. */
MUST_CHECK enum error checkpoint_decode(struct bytes stored, struct group_checkpoint *out);
/* Reads the next number of a CBOR sequence. Clears *is_valid if there is none up to `max`. */
uint64_t checkpoint_take_number(struct bytes *rest, uint64_t max, bool *is_valid);

/* The retained records are those from `first` up to `next`. */
struct checkpoint_summary checkpoint_summarize(const struct group_checkpoint *checkpoint, uint64_t first, uint64_t next);
/* Moves the group forward to `end`, as if it had finished every record before that. */
void checkpoint_finish_before(struct group_checkpoint *checkpoint, uint64_t end);

#endif
