/*
 * node_refusal.h - notices that host certificates keep a node out of its network.
 *
 * A close code is not signed, so one refusal proves nothing. It counts only while the node has no neighbour, and is forgotten
 * as soon as any peer gossips with the node. NODE_REFUSED follows if that does not happen within the grace time.
 *
 * A node without a certificate then passes the refusal on to the processes that connect to it. They would otherwise see a
 * network without stores or streams, and not learn why.
 */
#ifndef NODE_NODE_REFUSAL_H
#define NODE_NODE_REFUSAL_H

#include "node/node.h"

#define REFUSAL_GRACE 500            /* msec, with at most one bootstrap peer */
#define REFUSAL_GRACE_SEVERAL 3000   /* msec; the path to another bootstrap peer may be slow */
#define REFUSAL_PASSED_FOR 25000     /* msec after the last refusal; longer than the backoff of bootstrap peers */

struct node_refusal {
	enum error reason;   /* see error_refuses_us, which takes precedence, and error_refuses_peer; OK: none */
	bool is_confirmed;   /* it has outlasted the grace time */
	bool was_admitted;   /* a peer has gossiped with the node at some time */
};

struct node_refusal node_refusal(const struct node *node);

/* For the node's own files. */
void node_refusal_on_unlinked(struct node *node, msec now, enum error reason);
bool node_refusal_passes_on(const struct node *node, msec now);
void node_refusal_on_gossip(struct node *node, msec now);
void node_refusal_tick(struct node *node, msec now);
msec node_refusal_deadline(const struct node *node);

#endif
