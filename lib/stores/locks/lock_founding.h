/*
 * lock_founding.h - keeps a new lock server from bootstrapping a second lock group.
 *
 * A server without a history cannot tell a new network from one that it is cut off from, and any node that it has not reached
 * may be in a group with holders. It therefore vetoes the bootstrap until it has reached every node that its options imply.
 * A history that it began alone may predate its peer options, so it is suspended until they answer or a merge is due.
 */
#ifndef LOCKS_LOCK_FOUNDING_H
#define LOCKS_LOCK_FOUNDING_H

#include "stores/locks/lock_server.h"

#define LOCK_FOUNDING_CHECK_EVERY 200 /* msec; well below the time for which the candidates of a bootstrap settle */

enum founding_stage { FOUNDING_NEW, FOUNDING_SUSPENDED, FOUNDING_OVER };

struct founding_options {
	uint8_t replicas; /* the largest --expect of the node and its stores; 0: the bootstrap was not requested */
	bool requires_expect; /* without a request, the server only joins */
	bool has_other_secret; /* it only joins, because the host has the lock group of another secret */
	bool only_discovers; /* it names no peer, but searches for some */
};

struct founding_evidence {
	struct founding_options options;
	size_t nodes; /* in the catalog that are in any group, including this one */
	bool has_silent_peer; /* a peer that the server names has not answered */
	bool has_unreached_server; /* the catalog has a lock server with a history, which is not connected */
	bool has_met_other; /* another host or lock server */
	bool has_rival; /* the catalog has a lock server with another history than ours */
};

enum founding_verdict {
	FOUNDING_CLEAR,
	FOUNDING_AWAITS_REQUEST, /* no veto, because other servers may have been asked to bootstrap */
	/* The remaining verdicts are vetoes. */
	FOUNDING_AWAITS_PEER,
	FOUNDING_AWAITS_SERVER,
	FOUNDING_AWAITS_NODES,
	FOUNDING_AWAITS_DISCOVERY
};

enum founding_verdict lock_founding_judge(enum founding_stage stage, const struct founding_evidence *evidence);

struct lock_founding {
	struct lock_server *server; /* borrowed, as is the next */
	struct group *group;
	enum founding_verdict verdict; /* readable: that of the last check */
};

/* Call it for each new group, and then lock_founding_check, both before the group's first tick. */
void lock_founding_init(struct lock_founding *founding, struct lock_server *server, struct group *group);
enum founding_stage lock_founding_stage(const struct lock_founding *founding);
/* Applies the verdict to the server and the group. At FOUNDING_OVER, only the options of the evidence are read. */
void lock_founding_check(struct lock_founding *founding, msec now, const struct founding_evidence *evidence);

#endif
