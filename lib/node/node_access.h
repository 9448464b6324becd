/*
 * node_access.h - what the driver tells a node about access control, so that the node can report it.
 */
#ifndef NODE_NODE_ACCESS_H
#define NODE_NODE_ACCESS_H

#include "mesh/access/policy_wait.h"
#include "node/node.h"
#include "node/sightings.h"

/* Records a peer whose credentials were checked, whether or not it was admitted. */
void node_saw_peer(struct node *node, const struct sighting *sighting);
/* Counts a connection that this node refused, or that the peer refused. */
void node_count_refusal(struct node *node, bool is_by_peer);
/* The version of this CA's policy that is on disk; 0: none. ca: an index into node_access. */
void node_set_stored_policy(struct node *node, size_t ca, uint64_t version);
/* Updates the wait from the node's bootstrap peers. answer: the hello of a node that has just arrived, or NULL. */
void node_update_policy_wait(const struct node *node, const struct policy_answer *answer, struct policy_wait *wait);

/* Whether this node, or a connected member of one of its groups, may serve the target. */
bool node_member_may_serve(const struct node *node, const struct id *group, const struct id *peer,
	const struct access_target *target);

#endif
