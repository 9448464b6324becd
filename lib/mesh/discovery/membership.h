/*
 * membership.h - HyParView's passive view, and its constants (Leitao, Pereira, Rodrigues: HyParView, DSN 2007).
 * The active view is the set of links of announce; this is the memory of whom else to try.
 *
 * The paper fills the passive view from random walks because no node knows the members. Here the catalog lists all of
 * them, so anybody can be drawn at any time; what the catalog cannot say is who was reachable a moment ago. That is what
 * the view holds: peers that shuffles, joins and ended links spoke of lately. A dial is drawn from the view
 * first and from the catalog when the view has nobody left, so that neither a poor walk nor a stale view isolates a node.
 */
#ifndef DISCOVERY_MEMBERSHIP_H
#define DISCOVERY_MEMBERSHIP_H

#include "core/base/id.h"
#include "core/base/rng.h"

#define MEMBERSHIP_PASSIVE_MAX 30
#define MEMBERSHIP_ARWL 6              /* hops of a joining walk (FORWARDJOIN) and of a shuffle */
#define MEMBERSHIP_PRWL 3              /* hops left at which a joining walk also fills a passive view */
#define MEMBERSHIP_SHUFFLE_PASSIVE 4   /* passive peers in the sample of a shuffle: k_p */
#define MEMBERSHIP_SHUFFLE_ACTIVE 3    /* active ones: k_a */

/* Zero-initialised is empty and valid. */
struct membership {
	struct id passive[MEMBERSHIP_PASSIVE_MAX];
	size_t count;
};

bool membership_has(const struct membership *membership, const struct id *peer);
/* When the passive view is full, a random peer makes room, as in HyParView. */
void membership_add(struct membership *membership, const struct id *peer, struct rng *rng);
void membership_remove(struct membership *membership, const struct id *peer);
/* Copies up to `most` different peers, drawn at random. Returns how many. */
size_t membership_sample(const struct membership *membership, struct rng *rng, struct id *out, size_t most);
void membership_check(const struct membership *membership);

#endif
