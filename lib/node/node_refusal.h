/*
 * node_refusal.h - notices that host certificates keep a node out of its network.
 *
 * A close code is not signed, so one refusal proves nothing. It counts only on a link that we opened, and only while the node
 * has no neighbour. It is forgotten when a peer gossips with the node, or when it is not repeated. NODE_REFUSED follows if it
 * outlasts the grace time. Meanwhile no group bootstraps, but the node serves everyone who connects.
 *
 * A node that is cut off records that in its catalog entry. Other processes of its host would otherwise see a network without
 * stores, streams or lock servers, and take that for the truth.
 */
#ifndef NODE_NODE_REFUSAL_H
#define NODE_NODE_REFUSAL_H

#include "node/node.h"

#define REFUSAL_GRACE 500            /* msec, with at most one bootstrap peer */
#define REFUSAL_GRACE_SEVERAL 3000   /* msec; the path to another bootstrap peer may be slow */
#define REFUSAL_COUNTS_FOR 25000     /* msec; longer than the backoff of bootstrap peers */

struct node_refusal {
	enum error reason;   /* see error_refuses_us, which takes precedence, and error_refuses_peer; OK: none */
	bool is_confirmed;   /* it has outlasted the grace time */
	bool was_admitted;   /* the node has had a connection with a peer at some time */
};

struct node_refusal node_refusal(const struct node *node);

/*
 * Why a node says that it is cut off: ERROR_NO_CERTIFICATE or ERROR_REVOKED if it is refused, and ERROR_UNREACHABLE if its
 * policy is enforcing and it reaches none of its bootstrap peers. OK: it does not say so, or is not in the catalog.
 */
enum error node_cut_off_reason(const struct catalog *catalog, const struct id *peer);
#define NODE_CUT_OFF_SUBJECT "cut off" /* of that note; see excerpt.h */

/* Returns whether the keys of `peers` include every producer that node_producers_listed counts. */
bool node_producers_are_among(const struct node *node, const struct consumer *consumer, const struct id_table *peers);

/* For the node's own files. */
void node_refusal_on_hint(struct node *node, const struct id *peer);
void node_refusal_on_contact(struct node *node, msec now, const struct id *peer);
void node_refusal_on_unlinked(struct node *node, msec now, link_id link, enum error reason);
void node_refusal_on_gossip(struct node *node);
void node_refusal_review(struct node *node, msec now);   /* updates our entry, and whether groups may bootstrap */
void node_refusal_tick(struct node *node, msec now);
msec node_refusal_deadline(const struct node *node);
struct dial node_silent_addresses(const struct node *node); /* see announce_silent_addresses */

#endif
