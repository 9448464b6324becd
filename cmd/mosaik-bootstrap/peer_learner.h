/*
 * peer_learner.h - --learned-peers: stores the addresses of the other members of the registry, and dials those that are absent.
 *
 * The addresses are only hints. They are no named peers, so they count neither for a bootstrap nor for a quorum.
 */
#ifndef BOOTSTRAP_PEER_LEARNER_H
#define BOOTSTRAP_PEER_LEARNER_H

#include "consensus/member/group.h"
#include "io/local/learned_peers.h"
#include "node/node.h"

struct peer_learner {
	const char *path; /* borrowed; NULL: the daemon learns nothing */
	struct learned_peers peers;
	enum { LEARNED_STORED, LEARNED_CHANGED, LEARNED_UNWRITABLE } file;
	msec review_at, dial_at;
};

void peer_learner_init(struct peer_learner *learner, const char *path); /* reads the file, and blocks */
/* registry: our member; NULL: there is none yet. */
void peer_learner_turn(struct peer_learner *learner, msec now, struct node *node, const struct group *registry);
msec peer_learner_deadline(const struct peer_learner *learner);

#endif
