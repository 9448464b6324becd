/*
 * stage_wire.h - what a stage reports to the leader of its source, and the answer. protocol/leader_stages.c has the rules.
 *
 * A report is the body of a replica/stream_request.h, and needs SKILL_V0_9. It may arrive late, or more than once.
 *
 *      report   [48, group, holder, label, start, start value, criteria, mode, backoff, target, revision, run, offset,
 *                activity, failed offset, status + 1, is_rejected, delay or null, error, checked in, source run, network,
 *                target's runs, mark's first run]
 *      answer   [verdict, revision, run, offset, attempts, wait, first, next, tenure, first run, criteria, target]
 *
 * Only the mark in the target (STREAM_APPEND_STAGED) prevents duplicates. The lease merely saves the work of a second copy.
 */
#ifndef LEDGER_STAGE_WIRE_H
#define LEDGER_STAGE_WIRE_H

#include "streams/ledger/stream_lease.h"

#define STAGE_LEASE 5000 /* msec after the holder's last report */
#define STAGE_REPORT_EVERY 1000 /* msec; at least this often, also as a standby */
#define STAGE_TARGET_MAX 255 /* bytes */

/* The value of a stage's mark. All zero: the target has none. */
struct stage_mark {
	uint64_t run; /* of the source, in which the records were read; 0: it is from `reset-mark`, and not yet bound */
	uint64_t offset; /* in the source, of the first record whose output the target lacks */
};

static inline bool stage_mark_equal(struct stage_mark a, struct stage_mark b)
{
	return a.run == b.run && a.offset == b.offset;
}

/* The numbers of these enums are on the wire. */
enum stage_activity {
	STAGE_IS_BUSY, /* a command or an append may be in flight, so `pause -w` waits */
	STAGE_IS_IDLE, /* none is, and none starts before an answer with STAGE_PROCEED */
	STAGE_HAS_FAILED, /* the same, and the record at `failed_offset` has failed alone */
	STAGE_LEAVES /* as STAGE_IS_IDLE, and the lease ends */
};

struct stage_report { /* its bytes are borrowed */
	/* `holder` is random and not 0, for the life of the process. `replaced`, `count`, `wait` and the order are unused. */
	struct stream_claim claim;
	struct bytes target; /* printable; it must equal the group's */
	uint64_t network; /* of the target: a part of its public id */
	struct bytes target_runs; /* from stream_runs_put */
	uint64_t revision; /* of the last answer; 0: none */
	uint64_t run; /* of the last answer. The stage needs it to choose its mark, so another run gets STAGE_REPEAT */
	/* Read from the target after that answer. If that answer accepted a mark, also that mark or a later own append. */
	struct stage_mark mark;
	uint64_t mark_first_run; /* as in struct stream_mark */
	uint64_t checked_in; /* the tenure in which a subscription has shown that the source has the mark's records; 0: none */
	enum stage_activity activity;
	/* STAGE_HAS_FAILED. It counts only at the group's offset, so first move the mark over the records before it. */
	uint64_t failed_offset;
	struct work_failure failure;
};

enum stage_verdict {
	/* With these five, the report's mark is accepted. Unless it is unchecked, it is also committed. */
	STAGE_PROCEED, /* at `offset`, unless the stage is already beyond it */
	STAGE_PAUSED,
	STAGE_DELAYED, /* the record at `offset` has its next attempt after `wait` */
	STAGE_BLOCKED, /* it has failed, until `retry` or `dismiss` */
	STAGE_MISSED, /* the source has deleted it, which is final unless the stage is beyond `first`. `dismiss` skips it */
	STAGE_READ_MARK, /* read the mark again, and report it with this revision */
	STAGE_STANDBY, /* another copy has the lease, or this one has left. Read the mark again before the next report */
	STAGE_FORKED, /* the source lacks the mark's run, or that run ended before it. The remedy is `reset-mark` to `offset` */
	/* The rest has only `run`, `first_run`, `first`, `next`, `target` if there is one, and what its comment names. */
	STAGE_OTHER_GROUP, /* the group is no stage's, or has another target or filter */
	STAGE_OTHER_NETWORK, /* the copy that has the lease writes into another one */
	STAGE_SHARED, /* a backup gave both streams the records before `offset`, but the stage would start elsewhere */
	STAGE_NO_GROUP, /* the stream lets no consumer create one */
	STAGE_NO_ROOM, /* for another group */
	STAGE_BAD_START, /* a new group would start at a deleted record, or after the end */
	STAGE_REPEAT, /* send a new report */
	STAGE_GATED, /* the source's upgrade has not ended */
	STAGE_MALFORMED
};

struct stage_answer { /* its bytes are borrowed */
	enum stage_verdict verdict;
	uint64_t revision;
	uint64_t run; /* the source's present one, for new marks. Records that were read in another run must not be used */
	uint64_t first_run; /* of the source, as in struct stream_mark */
	uint64_t offset; /* of the next record. It exceeds the mark after `dismiss`, `rewind` or `--from` */
	uint64_t attempts; /* that this record has failed; if there are any, it runs alone */
	msec wait;
	uint64_t first, next; /* the source's retained offsets */
	uint64_t tenure; /* random and not 0, and new with each leader. Unlike a term, it does not recur after a rollback */
	struct bytes criteria; /* the group's filter, which the stage applies; empty: none */
	struct bytes target; /* the group's */
};

bool stage_report_is(struct bytes body);
bool stage_target_is_valid(struct bytes target);

/* The encoders append. What a decoder returns borrows from its input. */
void stage_report_encode(const struct stage_report *report, struct buffer *out);
MUST_CHECK enum error stage_report_decode(struct bytes encoded, struct stage_report *out);
void stage_answer_encode(const struct stage_answer *answer, struct buffer *out);
MUST_CHECK enum error stage_answer_decode(struct bytes encoded, struct stage_answer *out);

#endif
