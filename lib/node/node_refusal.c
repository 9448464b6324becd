/*
 * node_refusal.c - see node_refusal.h.
 */
#include "node/node_refusal.h"

#include "node/node_internal.h"

struct node_refusal node_refusal(const struct node *node)
{
	return (struct node_refusal){node->refusal, node->is_refusal_confirmed, node->was_admitted};
}

void node_refusal_on_unlinked(struct node *node, msec now, enum error reason)
{
	if (node->options.guest || !(error_refuses_us(reason) || error_refuses_peer(reason)) || node_neighbours(node) > 0)
		return;
	if (!error_refuses_us(node->refusal))
		node->refusal = reason;
	if (reason == ERROR_NO_CERTIFICATE)
		node->refusal_passed_until = now + REFUSAL_PASSED_FOR;
	if (node->refusal_due == 0)
		node->refusal_due = now + (node->bootstraps > 1 ? REFUSAL_GRACE_SEVERAL : REFUSAL_GRACE);
	permit_set_excluded(node->groups, now, error_refuses_us(node->refusal));
}

bool node_refusal_passes_on(const struct node *node, msec now)
{
	return node->is_refusal_confirmed && now < node->refusal_passed_until;
}

void node_refusal_on_gossip(struct node *node, msec now)
{
	/* We may have dialled another process of this host. It proves nothing, because it has no certificate either. */
	if (node_refusal_passes_on(node, now) && node->bootstraps > 0 && node_bootstraps_reached(node) == 0)
		return;
	node->was_admitted = true;
	node->refusal = OK;
	node->is_refusal_confirmed = false;
	node->refusal_due = node->refusal_passed_until = 0;
	permit_set_excluded(node->groups, now, false);
}

void node_refusal_tick(struct node *node, msec now)
{
	if (now < node_refusal_deadline(node))
		return;
	node->refusal_due = 0;
	node->is_refusal_confirmed = true;
	node_fact_put(node, &(struct node_fact){.kind = NODE_REFUSED, .reason = node->refusal});
}

msec node_refusal_deadline(const struct node *node)
{
	return node->refusal_due != 0 ? node->refusal_due : MSEC_NEVER;
}
