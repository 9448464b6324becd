/*
 * node_lookup.c - see node_lookup.h.
 */
#include "node/node_lookup.h"

#include "node/node_internal.h"

void node_lookup_set(struct node *node, const struct excerpt_query *query)
{
	struct buffer encoded = {0};

	if (query)
		excerpt_encode_query(query, &encoded);
	exchange_set_query(node->exchange, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

struct bytes node_lookup_query(const struct node *node)
{
	return exchange_query(node->exchange);
}

struct blob *node_lookup_hello(const struct node *node, struct bytes query)
{
	const struct catalog_peer *own = catalog_find(&node->catalog, &node->catalog.self);
	struct excerpt *excerpt = own ? excerpt_new(&node->catalog, query) : NULL;
	struct blob *hello = excerpt ? excerpt_of(excerpt, own->entry) : NULL;

	excerpt_free(excerpt);
	return hello;
}

void node_lookup_start_early(struct node *node)
{
	exchange_start_early(node->exchange);
}

struct deferred_ask node_lookup_defer(struct node *node)
{
	node->asks++;
	node->unfinished_asks++;
	return (struct deferred_ask){node->asks_from};
}

/* An answer ends the round, and with it all requests that count in `asks`. */
static bool is_awaited(const struct node *node, struct deferred_ask ask)
{
	return node->asks > 0 && node->asks_from == ask.round;
}

bool node_lookup_only_deferred_is_left(const struct node *node, struct deferred_ask ask)
{
	return is_awaited(node, ask) && node->asks == 1;
}

bool node_lookup_resume(struct node *node, struct deferred_ask ask)
{
	bool awaits = is_awaited(node, ask);

	node->asks -= awaits;
	node->unfinished_asks -= node->unfinished_asks > 0;
	return awaits;
}
