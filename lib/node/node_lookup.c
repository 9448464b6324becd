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
