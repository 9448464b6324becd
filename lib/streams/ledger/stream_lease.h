/*
 * stream_lease.h - leases on the records of a consumer group, for callers that have no link to the stream's leader.
 *
 * A request is the body of a replica/stream_request.h. All forms are CBOR arrays.
 *
 *      CLAIM            [kind, group, holder, replaced, label, count, wait, start, start value, criteria, mode, host]
 *      CANCEL           [kind, group, holder]
 *      RENEW, ACK, FAIL, RELEASE     [kind, leases, status + 1, is_rejected, delay or null, error]
 *      answer           [verdict, run, epoch, waited, count, items]
 *
 * `items` is a byte string. It has one byte for each lease of the request, or for a claim a CBOR sequence of
 * [offset, attempts, is_again, produced, origin, content].
 *
 * `host` is left out if it is empty. The answer to a claim without records has an enum idle_reason in place of `run`.
 *
 * Every request may arrive more than once. A holder belongs to one claim, so each new claim needs a new holder.
 */
#ifndef LEDGER_STREAM_LEASE_H
#define LEDGER_STREAM_LEASE_H

#include "core/base/id.h"
#include "core/work/idle_reason.h"
#include "streams/ledger/group_mode.h"

#define STREAM_LEASES_MAX 1000 /* in one claim, or in one other request */
#define STREAM_LEASE_TTL_MIN 1000 /* msec */
#define STREAM_LEASE_TTL_MAX 3600000
#define STREAM_CLAIM_WAIT_MAX 3000 /* msec; a longer wait is a series of claims */
#define STREAM_CLAIMS_MAX 4096 /* that wait in all groups of a stream */
#define STREAM_CLAIM_BYTES_MAX (COLLECTION_ANSWER_MAX - 128u) /* of the items; any one record fits */
#define STREAM_LEASE_SIZE ID_SIZE /* bytes: the four numbers, big-endian */

struct stream_lease {
	uint64_t run; /* of the stream */
	uint64_t epoch; /* identifies the group, until it is rewound */
	uint64_t offset;
	uint64_t holder;
};

uint64_t stream_holder_new(uint64_t random, msec ttl); /* ttl: within the limits above */
msec stream_holder_ttl(uint64_t holder); /* 0: it is no valid holder */
/* Returns the same holder with another ttl. A renewal under a longer one extends the lease; the leader needs SKILL_V0_9. */
uint64_t stream_holder_with_ttl(uint64_t holder, msec ttl);
uint64_t stream_holder_identity(uint64_t holder); /* equal for every ttl */

void stream_lease_put(struct buffer *leases, const struct stream_lease *lease); /* appends */
struct stream_lease stream_lease_at(struct bytes leases, size_t n);
void stream_lease_format(const struct stream_lease *lease, char text[ID_TEXT_SIZE]);
MUST_CHECK bool stream_lease_parse(const char *text, struct stream_lease *out);

/* The numbers of these enums are on the wire. The kinds differ from those of group_operation.h. */
enum stream_lease_kind {
	STREAM_LEASE_CLAIM = 32,
	STREAM_LEASE_CANCEL, /* ends a claim whose caller gets no answer. Its records return without an attempt */
	STREAM_LEASE_RENEW,
	STREAM_LEASE_ACK,
	STREAM_LEASE_FAIL,
	STREAM_LEASE_RELEASE
};

enum claim_start {
	CLAIM_FROM_OLDEST,
	CLAIM_FROM_END,
	CLAIM_FROM_OFFSET,
	CLAIM_FROM_AGE, /* msec before now */
	CLAIM_FROM_DATE /* msec since 1970 */
};

struct stream_claim {
	struct id group;
	uint64_t holder;
	uint64_t replaced; /* a holder that is cancelled first; 0: none */
	uint64_t count; /* at most so many records; from 1 */
	msec wait; /* for the first record */
	struct bytes host; /* the holder's name, which is only displayed; empty: none. The leader needs SKILL_V0_9 for one */
	/* The rest creates a missing group. Otherwise only the filter and the order count; if set, they must match. */
	struct bytes label; /* the group's name as text */
	enum claim_start start;
	uint64_t start_value;
	struct bytes criteria; /* see criteria.h; empty: none */
	struct group_mode mode; /* without a backoff */
};

struct stream_lease_request { /* its bytes are borrowed */
	enum stream_lease_kind kind;
	struct stream_claim claim; /* CLAIM; CANCEL: only `group` and `holder` */
	struct bytes leases; /* the other kinds: at least one, from stream_lease_put */
	struct work_failure failure; /* FAIL: of a batch, if it ends several leases of such claims. RELEASE: only `delay` */
};

enum stream_lease_verdict {
	STREAM_LEASE_ANSWERED,
	STREAM_LEASE_MALFORMED, /* also: the leases belong to several groups */
	STREAM_LEASE_NO_GROUP, /* CLAIM: the stream lets no claim create one. Otherwise: every lease is lost */
	STREAM_LEASE_CONFLICT, /* CLAIM: the group has another filter or order */
	STREAM_LEASE_NO_ROOM, /* for another group, for another request that waits, or in memory for another lease */
	STREAM_LEASE_REPEATED, /* CLAIM: it was woken, lost its answer or came too early. Claim again, with `replaced` set */
	STREAM_LEASE_MISSED, /* CLAIM: a new group would start at records that may have been deleted */
	STREAM_LEASE_PAST_END /* CLAIM: it would start after the end */
};

enum stream_lease_outcome {
	STREAM_LEASE_APPLIED,
	STREAM_LEASE_LOST, /* it has ended, or has never existed */
	STREAM_LEASE_FINISHED /* ACK: it has ended, and the group is done with its record */
};

struct stream_lease_answer {
	enum stream_lease_verdict verdict;
	uint64_t run, epoch; /* of the leases of a claim */
	msec waited; /* the leases are valid until their ttl and this time have passed since the request was first sent */
	uint64_t count; /* of the items; a claim has none if no record became ready */
	struct bytes items; /* borrowed */
};

struct claimed_record { /* its bytes are borrowed */
	uint64_t offset;
	uint64_t attempts; /* that have failed */
	bool is_again; /* it may have been delivered before */
	msec produced; /* these two are as in stamp.h */
	struct bytes origin;
	struct bytes content;
};

/* The encoders append. What a decoder returns borrows from its input. */
void stream_lease_request_encode(const struct stream_lease_request *request, struct buffer *out);
MUST_CHECK enum error stream_lease_request_decode(struct bytes encoded, struct stream_lease_request *out);
void stream_lease_answer_encode(const struct stream_lease_answer *answer, struct buffer *out);
/* Also checks that the items answer this request. */
MUST_CHECK enum error stream_lease_answer_decode(struct bytes encoded, const struct stream_lease_request *request,
	struct stream_lease_answer *out);
enum idle_reason stream_lease_answer_reason(const struct stream_lease_answer *answer); /* of a claim without records */

/* As the four items status + 1, is_rejected, delay or null, and error. */
void stream_failure_put(struct buffer *out, const struct work_failure *failure);
struct work_failure stream_failure_get(struct cbor *in); /* malformed input fails `in` */

void claimed_record_put(struct buffer *items, const struct claimed_record *record);
bool claimed_record_next(struct bytes *items, struct claimed_record *out); /* false: at the end, or malformed */

/*
 * Returns what happened to lease `n` of a request, given an answer that is ANSWERED or NO_GROUP: APPLIED, or LOST.
 * was_resent: an earlier copy may have had an effect. Returns false if the result is unknown for that reason.
 */
MUST_CHECK bool stream_lease_result(const struct stream_lease_request *request, const struct stream_lease_answer *answer,
	size_t n, bool was_resent, enum stream_lease_outcome *out);

#endif
