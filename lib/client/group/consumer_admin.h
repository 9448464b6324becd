/*
 * consumer_admin.h - lists, creates, changes or deletes the consumer groups of a replicated stream, without I/O.
 *
 *      INFO --> TIME --> GROUP --> SCAN --+--> LEADER      an operation (group_operation.h)
 *                          ^              +--> PUT         a creation or a deletion
 *                          +------------------- after a conflict
 *
 * The driver calls consumer_admin_next until it returns ADMIN_HAS_ENDED, and has one request open at a time.
 * If it withholds the failure of an idempotent request, the next call returns the same request again.
 */
#ifndef CLIENT_CONSUMER_ADMIN_H
#define CLIENT_CONSUMER_ADMIN_H

#include "consensus/service/client.h"
#include "core/base/rng.h"
#include "streams/ledger/group_operation.h"
#include "streams/protocol/consumer.h"
#include "streams/replica/stream_query.h"

enum admin_action { ADMIN_LIST, ADMIN_LOCATE /* only finds the offset */, ADMIN_CREATE, ADMIN_OPERATE, ADMIN_DELETE };

/* The bytes are borrowed until consumer_admin_fini. */
struct admin_order {
	enum admin_action action;
	struct bytes name; /* of the group; with ADMIN_LIST, empty selects all */
	struct id id; /* of that name */
	bool is_local; /* the reads need no quorum */
	struct origin position; /* LOCATE, CREATE and a rewind; an age counts from consumer_admin_init */
	msec date; /* as in stream_query_offset_at */
	struct group_operation operation; /* without `group`, `after` and `offset` */
	msec idle_until; /* a pause waits until nothing runs, at most until this time; 0: it does not wait */
	bool is_upgraded; /* all replicas have SKILL_V0_9; for OPERATION_SPARES_FAILED, OPERATION_END_LEASES and result.hosts */
	/* CREATE */
	struct group_mode mode;
	struct bytes criteria;
	struct bytes target; /* of a stage, which needs ORDER_TOTAL and `is_upgraded`; empty: none */
	bool hides_name;
	bool accepts_policy; /* of a group that exists */
};

/* Unless the comment says otherwise, nothing was changed. */
enum admin_verdict {
	ADMIN_DONE,
	ADMIN_FAILED, /* `error` is the result of a request, which decides whether it had an effect */
	ADMIN_MALFORMED, /* an answer was; the effect is unknown */
	ADMIN_REJECTED, /* the stream is being restored or recovered */
	ADMIN_NO_GROUP,
	ADMIN_PAST_END,
	ADMIN_MISSED, /* records from the offset or time on may have been deleted */
	ADMIN_IN_USE, /* the group has members */
	ADMIN_OTHER_SHAPE, /* it exists with another filter, order or target */
	ADMIN_OTHER_POLICY,
	ADMIN_NOT_OLDEST, /* the first group of a stream that deletes finished records must start at the oldest */
	ADMIN_FULL,
	ADMIN_NO_STAGE, /* the operation sets a target, but the group is no stage's */
	ADMIN_FOLLOWS_MARK, /* a stage's group cannot be rewound backward */
	ADMIN_STILL_RUNNING, /* the group is on hold, but `idle_until` has passed */
	ADMIN_RESUMED /* the pause was committed, but another client has ended it during the wait */
};

enum admin_step {
	ADMIN_SENDS, /* pass the result of the request to consumer_admin_on_answer */
	ADMIN_WAITS, /* until `resume_at` */
	ADMIN_LISTS, /* `group` is the next one */
	ADMIN_HAS_ENDED
};

struct consumer_admin { /* the driver only reads */
	struct admin_order order;
	enum admin_verdict verdict;
	enum error error;
	msec resume_at;
	struct stream_info info;
	uint64_t offset; /* of order.position; it is retained, or the next one */
	struct group_result result; /* OPERATE */
	bool has_changed; /* the stream; a later failure does not undo that */
	struct stream_checkpoint stored; /* the last group that was read, and its content */
	struct group_checkpoint group;

	enum {
		ADMIN_AT_INFO,
		ADMIN_AT_TIME,
		ADMIN_AT_GROUP,
		ADMIN_AT_SCAN,
		ADMIN_AT_LISTED,
		ADMIN_AT_LEADER,
		ADMIN_AT_PUT,
		ADMIN_AT_END
	} phase;
	msec started_at;
	uint64_t wanted; /* `offset` before it was limited to the retained records */
	unsigned puts;
	uint64_t request; /* the id for the leader; it changes with each result */
	struct blob *answer; /* that `stored` and `group` borrow from */
	struct rng rng;
};

void consumer_admin_init(struct consumer_admin *admin, msec now, const struct admin_order *order, uint64_t seed);
void consumer_admin_fini(struct consumer_admin *admin); /* accepts a zeroed one */

/* With ADMIN_SENDS, *request borrows from *bytes, which must be empty. */
enum admin_step consumer_admin_next(struct consumer_admin *admin, msec now, struct buffer *bytes,
	struct client_request *request);
/* answer: borrowed; only its reason and bytes are read. was_resent: the call was sent more than once. */
void consumer_admin_on_answer(struct consumer_admin *admin, msec now, const struct client_fact *answer, bool was_resent);

#endif
