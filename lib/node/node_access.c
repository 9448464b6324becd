/*
 * node_access.c - keeps the state of access control that reports show.
 */
#include "node/node_access.h"

#include "base/check.h"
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
