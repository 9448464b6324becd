/*
 * node_access.c - keeps the state of access control that reports show.
 */
#include "node/node_access.h"

#include "core/base/check.h"
#include "node/node_internal.h"

const struct access *node_access(const struct node *node)
{
	return node->options.access;
}

void node_saw_peer(struct node *node, const struct sighting *sighting)
{
	if (!node->options.guest)
		sightings_add(&node->sightings, sighting);
}

void node_count_refusal(struct node *node, bool is_by_peer)
{
	node->refusals_received += is_by_peer;
	node->refusals_sent += !is_by_peer;
}

void node_set_stored_policy(struct node *node, size_t ca, uint64_t version)
{
	ASSERT(ca < ACCESS_CAS_MAX);
	node->stored_policy[ca] = version;
}

void node_update_policy_wait(const struct node *node, const struct policy_answer *answer, struct policy_wait *wait)
{
	for (size_t i = 0; i < node->bootstraps; i++) {
		const struct node_seed *seed = &node->seed[i];

		if (answer)
			policy_wait_answer(wait, i, &seed->dial, answer);
		/* With more addresses than one of each family, a failure may concern only one of several hosts. */
		if (id_equal(&seed->dial.peer, &node->catalog.self) || (seed->failure != OK && seed->dial.count <= 2))
			policy_wait_skip(wait, i);
	}
}

bool node_member_may_serve(const struct node *node, const struct id *group, const struct id *peer,
	const struct access_target *target)
{
	if (id_equal(peer, &node->catalog.self))
		return access_may(node->options.access, ACCESS_SERVE, target);
	return permit_member_may_serve(node->groups, group, peer, target);
}
