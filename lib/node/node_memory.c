/*
 * node_memory.c - see node_memory.h.
 */
#include "node/node_memory.h"

#include "consensus/service/client_growth.h"
#include "consensus/service/memory_overflow.h"
#include "node/node_internal.h"

void node_memory_set_limit(struct node *node, uint64_t limit)
{
	memory_budget_set_limit(node->groups, limit);
}

void node_memory_set_quota(struct node *node, const struct id *group, uint64_t quota)
{
	memory_budget_set_quota(node->groups, group, quota);
}

uint64_t node_memory_quota(const struct node *node, const struct id *group)
{
	return memory_budget_quota(node->groups, group);
}

struct memory_totals node_memory_totals(const struct node *node)
{
	return memory_budget_totals(node->groups);
}

struct memory_account *node_memory_account(const struct node *node)
{
	return memory_budget_account(node->groups);
}

void node_memory_remind(struct node *node, link_id link)
{
	memory_budget_remind(node->groups, link, node_outbox(node, PROTOCOL_GROUPS));
}

uint64_t node_memory_kept_room(const struct node *node, uint64_t limit, uint64_t freed)
{
	return memory_overflow_room(memory_budget_account(node->groups), limit, freed);
}

void node_memory_review(struct node *node)
{
	memory_budget_divide(node->groups);
}

void node_memory_repack(struct node *node)
{
	memory_budget_repack(node->groups);
}

/* Links between members have fixed limits, so growth would only use up the budget. A peer without an entry is a client. */
bool node_memory_lets_grow(const struct node *node, enum protocol protocol, const struct link *link)
{
	if (protocol != PROTOCOL_GROUPS)
		return protocol == PROTOCOL_STREAMS;
	return node_groups_port(node, link->id).ops == &client_ops || !catalog_find(&node->catalog, &link->peer);
}

/* The answers of a member have their own limits; see serve_memory.c. */
void node_memory_on_growth(struct node *node, enum protocol protocol, link_id link, size_t bytes)
{
	struct port port = node_groups_port(node, link);

	if (protocol == PROTOCOL_STREAMS)
		node_set_link_growth(node, link, bytes);
	else if (port.ops == &client_ops)
		client_set_growth(port.self, link, bytes);
}
