/*
 * node_gate.h - gives the groups of this node the feature level of the network (member/group_gate.h).
 *
 * That is the lowest level that any node with a group announces: the level of its release, or of a group in which it votes.
 */
#ifndef NODE_NODE_GATE_H
#define NODE_NODE_GATE_H

#include "node/node.h"

/* Updates our card and our groups. Takes time in proportion to the groups and the catalog. */
void node_gate_review(struct node *node, msec now);
/* These two call node_gate_review if the event can change its result. */
void node_gate_on_card(struct node *node, msec now, const struct card *card, bool departed);
/* Call it for every fact of the groups. fact: NULL for a request to persist. */
void node_gate_on_fact(struct node *node, msec now, const struct group_fact *fact);

#endif
