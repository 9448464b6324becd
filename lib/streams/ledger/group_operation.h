/*
 * group_operation.h - an operator's change to a consumer group of a replicated stream, and its result. All are CBOR arrays.
 *
 *      operation   [kind, group, after, offset, is_for_all, offsets, attempts, first delay, last delay, flags, target]
 *      result      [verdict, records, lost, running, is_on_hold, lost members, hosts]
 *      receipts    [count, request, records, lost, request, records, lost ...]       the newest first
 *
 * An empty target or list of hosts is omitted.
 *
 * A client resends an operation until it has the result. The group's checkpoint has the receipts of its latest operations, so
 * a copy only repeats the result. A copy whose receipt may have been dropped is refused.
 */
#ifndef LEDGER_GROUP_OPERATION_H
#define LEDGER_GROUP_OPERATION_H

#include "core/base/id.h"
#include "core/work/retry_policy.h"
#include "streams/ledger/checkpoint.h"
#include "streams/ledger/member_hosts.h"
#include "streams/ledger/ranges.h"

#define GROUP_RECEIPTS_MAX 16
#define GROUP_OFFSETS_MAX 65536 /* in one operation */

/* The numbers are on the wire. */
enum group_operation_kind {
	OPERATION_INSPECT = 1, /* changes nothing, and leaves no receipt */
	OPERATION_PAUSE,
	OPERATION_RESUME,
	OPERATION_EDIT,
	OPERATION_RETRY, /* gives failed records all their attempts again */
	OPERATION_RETRY_NOW, /* ends the delay of waiting records */
	OPERATION_DISMISS, /* removes failed records; with is_for_all, also the count of lost ones */
	OPERATION_REWIND,
	OPERATION_END_LEASES /* of stream_lease.h, without an attempt. The leader needs SKILL_V0_9 */
};

enum group_operation_flag {
	OPERATION_ASSUMES_DEAD = 1, /* PAUSE: the lost members (member_roster.h) run no command */
	OPERATION_SPARES_FAILED = 1, /* DISMISS with is_for_all: only the count is cleared. A leader of 0.8 ignores this */
	OPERATION_CLEARS_ATTEMPTS = 2, /* EDIT: the stream's value applies again */
	OPERATION_CLEARS_BACKOFF = 4,
	OPERATION_NAMES_HOSTS = 8, /* the result may have `hosts`. The leader needs SKILL_V0_9 */
	OPERATION_FLAGS = 15
};

struct group_operation {
	enum group_operation_kind kind;
	struct id group;
	uint64_t after; /* group_receipts_count of a checkpoint that was committed before the first copy was sent */
	uint64_t offset; /* REWIND */
	bool is_for_all; /* RETRY, RETRY_NOW, DISMISS and END_LEASES; otherwise they apply to `offsets` */
	struct bytes offsets; /* ascending, as big-endian numbers of 8 bytes; borrowed */
	struct retry_policy retry; /* EDIT: its unset parts do not change */
	unsigned flags;
	struct bytes target; /* EDIT of a stage's group, which then follows the mark there; empty: no change; borrowed */
};

static inline bool group_operation_spares_failed(const struct group_operation *operation)
{
	return operation->kind == OPERATION_DISMISS && (operation->flags & OPERATION_SPARES_FAILED);
}

enum group_verdict {
	OPERATION_DONE,
	OPERATION_NO_GROUP,
	OPERATION_MALFORMED,
	OPERATION_OUTDATED, /* too many operations have followed `after`. Only an earlier copy may have had an effect */
	OPERATION_FOLLOWS_MARK /* a backward REWIND of a stage's group is refused */
};

struct group_result {
	enum group_verdict verdict;
	uint64_t records; /* that it has changed. REWIND: the unfinished records that it has skipped */
	uint64_t lost; /* DISMISS. REWIND: the records from its offset on that were deleted before it took effect */
	/* These three describe the group when the result is sent. A record runs until its outcome is committed. */
	uint64_t running; /* records that members may be processing; at least 1 if that is unknown */
	bool is_on_hold;
	uint64_t lost_members; /* they have not reported their commands since a link ended; each counts 1 in `running` */
	char hosts[HOST_LIST_SIZE]; /* of the members that count in `running`, as far as they are known */
};

/* The encoders append. */
void group_operation_encode(const struct group_operation *operation, struct buffer *out);
MUST_CHECK enum error group_operation_decode(struct bytes encoded, struct group_operation *out); /* *out borrows */
void group_result_encode(const struct group_result *result, struct buffer *out);
MUST_CHECK enum error group_result_decode(struct bytes encoded, struct group_result *out);

/* Returns ERROR_MALFORMED, ERROR_INDETERMINATE, or OK: the operation is done, or has had no effect and may start again. */
enum error group_result_error(const struct group_result *result, bool was_resent);
void group_operation_sort_offsets(struct buffer *offsets); /* for group_operation.offsets; also removes duplicates */
bool group_operation_takes_policy(struct retry_policy retry); /* a group can store it */
struct retry_policy group_operation_edit_policy(const struct group_operation *edit, struct retry_policy present);
bool group_operation_selects(const struct group_operation *operation, uint64_t offset);

/* Empty or malformed receipts are those of a group without operations. */
uint64_t group_receipts_count(struct bytes receipts); /* of all operations so far */
/* Returns false if the request is certainly new. Otherwise *out is its result, or OPERATION_OUTDATED. */
bool group_receipts_find(struct bytes receipts, uint64_t request, uint64_t after, struct group_result *out);
void group_receipts_add(struct buffer *receipts, uint64_t request, const struct group_result *result);

#endif
