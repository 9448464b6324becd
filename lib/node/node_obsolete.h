/*
 * node_obsolete.h - refuses nodes of version 0.7 or earlier.
 *
 * Such a node, or one that it knows, may have a history of one of our groups. So no group bootstraps here until the refusals
 * have ended. Entries of these nodes that arrive by gossip stay in the catalog, which makes the groups dial them.
 */
#ifndef NODE_NODE_OBSOLETE_H
#define NODE_NODE_OBSOLETE_H

#include "node/node.h"

/* entry: from the hello of a peer that is otherwise admitted; borrowed. If it returns true, the caller must refuse the peer. */
bool node_refuses_entry(struct node *node, msec now, struct bytes entry);

/* For the node's own files. */
void node_obsolete_met(struct node *node, msec now);
bool node_obsolete_is_near(const struct node *node);
void node_obsolete_tick(struct node *node, msec now);
msec node_obsolete_deadline(const struct node *node);

#endif
