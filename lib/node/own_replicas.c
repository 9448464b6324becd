/*
 * own_replicas.c - see own_replicas.h.
 */
#include "node/own_replicas.h"

#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "node/node_internal.h"

static struct own_replica *find_running(const struct node *node, const struct id *group)
{
	struct own_replica *own = id_table_get(&node->replicas.table, group);

	return own && own->item.phase == REPLICA_RUNS ? own : NULL;
}

static void put(struct node *node, const struct id *group, enum replica_phase phase, struct sole_period sole)
{
	const struct own_replica own = {{*group, announce_card(node->announce)->version.start, phase, sole},
		++node->replicas.serial};

	memory_free(id_table_remove(&node->replicas.table, group));
	id_table_put(&node->replicas.table, group, memory_copy(&own, sizeof own));
	node->replicas.changes++;
	known_stores_merge_replica(&node->known_stores, catalog_wall(&node->catalog, node->now), &own.item);
}

void own_replicas_review(struct node *node, const struct id *group)
{
	const struct group *member = groups_find(node->groups, group);
	const struct own_replica *own = find_running(node, group);
	msec wall = catalog_wall(&node->catalog, node->now);
	struct group_status status;
	struct group_hello hello;
	struct chain chain;

	if (!member || wall == MSEC_NEVER)
		return;
	group_hello(member, &hello);
	group_status_unhashed(member, &status);
	if (!hello.durable || status.voters != 1 || !group_leads(member) || !group_committed(member, &chain))
		memory_free(id_table_remove(&node->replicas.table, group));
	else if (!own || !id_equal(&own->item.sole.history, &status.lineage))
		put(node, group, REPLICA_RUNS,
			(struct sole_period){status.lineage, (uint64_t)wall, status.log_last, status.commit});
}

void own_replicas_advance(struct node *node, const struct id *group)
{
	struct own_replica *own = find_running(node, group);
	const struct raft *raft = own ? group_raft(groups_find(node->groups, group)) : NULL;

	if (!own || raft_commit(raft) <= own->item.sole.reached || !id_equal(raft_lineage(raft), &own->item.sole.history))
		return;
	own->item.sole.reached = raft_commit(raft);
	own->serial = ++node->replicas.serial;
}

void own_replicas_end(struct node *node, const struct id *group, enum replica_phase phase)
{
	const struct own_replica *own = find_running(node, group);

	own_replicas_advance(node, group);
	if (own || phase == REPLICA_HAS_FAILED)
		put(node, group, phase, own ? own->item.sole : (struct sole_period){.since = 0});
}
