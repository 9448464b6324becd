/*
 * node_asks.h - for clients that merge the catalogs of several nodes.
 */
#ifndef NODE_NODE_ASKS_H
#define NODE_NODE_ASKS_H

#include "node/node.h"

/* Whether every node_ask has been answered or has failed. Answers after the first yield no fact, but fill the catalog too. */
bool node_asks_are_finished(const struct node *node);

/* Like node_ask, but if no answer is due, the result yields no fact and only updates the catalog. */
void node_refresh_from(struct node *node, msec now, const struct dial *dial);

#endif
