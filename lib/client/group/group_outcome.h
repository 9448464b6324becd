/*
 * group_outcome.h - why a request or a client of a group (group_client.h) has ended, and what that means for its writes.
 *
 * Each program maps the cause to its own messages and statuses. None derives a cause or an effect from the client's fields.
 */
#ifndef CLIENT_GROUP_OUTCOME_H
#define CLIENT_GROUP_OUTCOME_H

#include "client/group/group_client.h"

enum outcome_cause {
	CAUSE_NONE,

	/* The search has found no member; client.found has the details. */
	CAUSE_NO_PEER, /* no node has sent its catalog */
	CAUSE_UNLISTED,
	CAUSE_OTHER_GROUP, /* only a group of this name with other types or another id is listed */
	CAUSE_SUPERSEDED, /* the same, and the pool has destroyed the group that the client was using */
	CAUSE_AMBIGUOUS,
	CAUSE_OTHER_HISTORY, /* no member of the wanted or the serving history has answered */
	CAUSE_TURNED_AWAY, /* a member without a leader or a disk has sent the client to the others */
	CAUSE_NO_ANSWER,
	CAUSE_FULL,

	/* Credentials were refused. */
	CAUSE_WRONG_KEY,
	CAUSE_TICKET, /* see client.refusal */
	CAUSE_DENIED, /* this host's certificate */
	CAUSE_BARRED, /* the member's certificate */

	/* A member was connected. */
	CAUSE_NO_LEADER,
	CAUSE_TIMEOUT,
	CAUSE_INDETERMINATE,
	CAUSE_MALFORMED,
	CAUSE_READ_ONLY,
	CAUSE_TICKET_EXPIRED,
	CAUSE_OLDER_MEMBER,
	CAUSE_NO_MEMORY, /* see member/group_memory.h */
	CAUSE_MEMBER_FAILED,
	OUTCOME_CAUSES
};

enum outcome_effect {
	OUTCOME_NOT_APPLIED, /* it is in no log, and never will be; also for a read */
	OUTCOME_APPLIED,
	OUTCOME_UNKNOWN
};

struct group_outcome {
	enum outcome_cause cause;
	enum outcome_effect effect;
	enum error reason; /* the detail of CAUSE_NO_ANSWER, CAUSE_DENIED, CAUSE_BARRED and CAUSE_MEMBER_FAILED */
	bool has_conflict; /* a member has reported conflicting histories */
};

/* Of one request. reason: its result. */
struct group_outcome group_outcome_of_request(const struct group_client *client, enum error reason, bool is_write);
/* Of a client that has failed, or that its driver gives up. The effect covers all writes since the last successful request. */
struct group_outcome group_outcome_of_client(const struct group_client *client);

enum write_traits {
	WRITES_IDEMPOTENT = 1, /* they are safe to repeat, and the caller reports how far it came */
	WRITES_EXPIRE = 2 /* they take or renew a lease */
};

/*
 * Whether a failure must be reported as an unknown outcome, because its own status would promise that nothing was written.
 * cause: the one that the program has reported. traits: a set of enum write_traits.
 */
bool group_outcome_is_indeterminate(enum outcome_effect effect, enum outcome_cause cause, unsigned traits);

#endif
