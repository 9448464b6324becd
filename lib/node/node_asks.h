/*
 * node_asks.h - for clients that merge the catalogs of several nodes.
 */
#ifndef NODE_NODE_ASKS_H
#define NODE_NODE_ASKS_H

#include "node/node.h"

/* Whether every node_ask has been answered or has failed. Answers after the first yield no fact, but fill the catalog too. */
bool node_asks_are_finished(const struct node *node);

#endif
