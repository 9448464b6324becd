/*
 * node_gate.h - tells the groups of this node whether the network is in an upgrade (member/group_gate.h).
 *
 * It is while any node hosts a group and either runs 0.4 or older, or announces SKILL_GATE_CLOSED.
 */
#ifndef NODE_NODE_GATE_H
#define NODE_NODE_GATE_H

#include "node/node.h"

/* Updates our card and our groups. Takes time in proportion to the groups and the catalog. */
void node_gate_review(struct node *node, msec now);
/* These two call node_gate_review if the event can change its result. */
void node_gate_on_card(struct node *node, msec now, const struct card *card, bool departed);
void node_gate_on_fact(struct node *node, msec now, const struct group_fact *fact);

#endif
