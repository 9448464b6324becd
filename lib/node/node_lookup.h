/*
 * node_lookup.h - lets a client of one store ask for excerpts (discovery/excerpt.h) instead of whole entries.
 */
#ifndef NODE_NODE_LOOKUP_H
#define NODE_NODE_LOOKUP_H

#include "mesh/discovery/excerpt.h"
#include "node/node.h"

/*
 * For guests that do not call node_stay: later hellos and answers to node_ask are excerpts, unless the peer's version is older.
 * query: borrowed; NULL: whole entries again. A guest that verifies signatures must not call it.
 */
void node_lookup_set(struct node *node, const struct excerpt_query *query);
struct bytes node_lookup_query(const struct node *node); /* encoded, for our hellos; borrowed; empty: none */
/* Returns what our hello presents to a client with this query; the caller drops it. NULL: the entry of node_hello. */
struct blob *node_lookup_hello(const struct node *node, struct bytes query);

/* For a new node whose user waits for the catalog: it requests that from its first neighbour without the usual delay. */
void node_lookup_start_early(struct node *node);

/*
 * Counts a request that the guest sends later as open: NODE_LIST_FAILED waits for it, and so does node_asks_are_finished.
 * The caller must pass the result to node_lookup_resume, and then send at least one request.
 */
struct deferred_ask {
	link_id round;
};
struct deferred_ask node_lookup_defer(struct node *node);
bool node_lookup_only_deferred_is_left(const struct node *node, struct deferred_ask ask); /* all others have failed */
/* Returns whether an answer is still awaited. If so, use node_ask, and otherwise node_refresh_from. */
bool node_lookup_resume(struct node *node, struct deferred_ask ask);

#endif
