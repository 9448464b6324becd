/*
 * node_memory.h - the memory limit and the quotas of a node's groups. Units and defaults are those of service/memory_budget.h.
 */
#ifndef NODE_NODE_MEMORY_H
#define NODE_NODE_MEMORY_H

#include "consensus/service/memory_budget.h"
#include "node/node.h"

void node_memory_set_limit(struct node *node, uint64_t limit);
void node_memory_set_quota(struct node *node, const struct id *group, uint64_t quota);
uint64_t node_memory_quota(const struct node *node, const struct id *group);
struct memory_totals node_memory_totals(const struct node *node);
struct memory_account *node_memory_account(const struct node *node); /* borrowed */
void node_memory_remind(struct node *node, link_id link); /* see memory_budget_remind */
uint64_t node_memory_kept_room(const struct node *node, uint64_t limit, uint64_t freed); /* see memory_overflow_room */
void node_memory_review(struct node *node); /* see memory_budget_divide */
void node_memory_repack(struct node *node); /* see memory_budget_repack */
/* Whether the windows of a new link may grow on a long path (links_allow_growth). */
bool node_memory_lets_grow(const struct node *node, enum protocol protocol, const struct link *link);
void node_memory_on_growth(struct node *node, enum protocol protocol, link_id link, size_t bytes); /* of its send window */

#endif
