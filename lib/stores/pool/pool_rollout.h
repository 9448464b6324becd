/*
 * pool_rollout.h - decides when a daemon that has never been ready lets a rollout stop the next host.
 *
 * Such a daemon probably replaces a host that is absent. While it waits, its note makes the leader of the registry skip the
 * rest of the repair time. It waits only for work that can end, so a store that is beyond repair does not hold it forever.
 */
#ifndef POOL_POOL_ROLLOUT_H
#define POOL_POOL_ROLLOUT_H

#include "stores/pool/pool_moves.h"

/* Both are in msec. */
#define ROLLOUT_REPAIR_AFTER 3000 /* what remains of the repair time; longer than a reconnection */
#define ROLLOUT_PROBE_FOR 10000 /* until a repair counts as impossible; longer than an election, or than meeting all hosts */

/* In ascending order of precedence. */
enum rollout_verdict {
	ROLLOUT_CLEAR,
	ROLLOUT_JOINING, /* the daemon does not know all voters yet, or is due to become one */
	ROLLOUT_PROBING, /* a host is absent, and no repair seems possible */
	ROLLOUT_AWAITS_DEPARTURE, /* of a replaced host from the registry or the lock group */
	ROLLOUT_AWAITS_REPAIR,
	ROLLOUT_IS_PAUSED, /* a repair that could use this daemon needs `node remove`, because too many hosts are absent */
	ROLLOUT_NEVER_REPAIRS /* likewise, because the repair time is infinite */
};

/* The registry or the lock group, as this daemon sees it. Zero-initialised: it is no member. */
struct rollout_group {
	struct id_set silent_voters;
	size_t up; /* members that vote, or may */
};

enum { ROLLOUT_REGISTRY, ROLLOUT_LOCKS, ROLLOUT_GROUPS };

struct rollout_input { /* everything is borrowed */
	const struct registry *registry; /* it must have a planner */
	const struct id *self;
	msec repair_after; /* a span; MSEC_NEVER: never */
	struct rollout_group group[ROLLOUT_GROUPS];
	bool is_joining; /* one of those groups */
};

/* Only the functions below change it. */
struct pool_rollout {
	enum rollout_verdict verdict;
	struct pool_spec store; /* from ROLLOUT_AWAITS_REPAIR on: one that the verdict is about */
	char host[ENTRY_HOST_MAX + 1]; /* likewise, its absent host; empty: it only lacks a replica */
	struct id_set replaced; /* absent hosts that no record lists; the owner announces them, so that they lose their votes */
	struct pool_absences absences;
	msec probing_since; /* MSEC_NEVER: it is not probing */
};

void pool_rollout_init(struct pool_rollout *rollout); /* as ROLLOUT_JOINING */
void pool_rollout_fini(struct pool_rollout *rollout);
/* Call it several times per second. ROLLOUT_CLEAR counts only right after a linearizable read of the registry. */
void pool_rollout_judge(struct pool_rollout *rollout, msec now, const struct rollout_input *input);
bool pool_rollout_requests_repair(const struct pool_rollout *rollout); /* for the daemon's note */

/* For the leader of the registry: returns the span after which an absent host is lost. configured: may be MSEC_NEVER. */
msec pool_rollout_repair_after(const struct registry *registry, msec configured);

#endif
