/*
 * node_probe.h - finds out whether a peer that lists one of our groups may serve it, where no bond would show that.
 *
 * A catalog entry proves no permission. So the node opens a link, reads the peer's certificate and closes the link again.
 * The result holds until the peer restarts. A silent peer is dialled at intervals.
 */
#ifndef NODE_NODE_PROBE_H
#define NODE_NODE_PROBE_H

#include "node/node.h"

#define PROBE_INTERVAL 5000   /* msec */

enum probe_verdict {
	PROBE_PENDING,     /* the first dial has not ended */
	PROBE_SILENT,
	PROBE_MAY_SERVE,   /* always, if this node has no host file */
	PROBE_BARRED
};

/* Starts a probe if one is needed. The node reviews its groups and their names when a probe ends. */
enum probe_verdict node_probe(struct node *node, msec now, const struct id *group, const struct card *card);

void node_probe_on_linked(struct node *node, msec now, const struct link *link);
void node_probe_on_unlinked(struct node *node, msec now, link_id link, enum error reason);
void node_probe_tick(struct node *node, msec now);
msec node_probe_deadline(const struct node *node);

#endif
