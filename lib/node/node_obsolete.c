/*
 * node_obsolete.c - see node_obsolete.h.
 */
#include "node/node_obsolete.h"

#include "core/wire/skill.h"
#include "node/node_internal.h"
#include "node/node_refusal.h"

bool node_refuses_entry(struct node *node, msec now, struct bytes entry)
{
	struct entry *decoded;

	if (entry_decode(entry, node->options.crypto, &decoded) != OK)
		return false; /* an excerpt, or a peer that counts as a client */
	bool is_obsolete = skills_are_obsolete(decoded->card.skills);

	entry_drop(decoded);
	if (is_obsolete)
		node_obsolete_met(node, now);
	return is_obsolete;
}

void node_obsolete_met(struct node *node, msec now)
{
	node->obsolete_until = now + REFUSAL_COUNTS_FOR;
	node_refusal_review(node, now);
}

bool node_obsolete_is_near(const struct node *node)
{
	return node->obsolete_until != 0;
}

static bool lists_obsolete_member(const struct node *node)
{
	CATALOG_EACH (peer, &node->catalog)
		if (peer->entry->card.groups.count > 0 && skills_are_obsolete(peer->entry->card.skills))
			return true;
	return false;
}

void node_obsolete_tick(struct node *node, msec now)
{
	if (now >= node_obsolete_deadline(node))
		node->obsolete_until = lists_obsolete_member(node) ? now + REFUSAL_COUNTS_FOR : 0;
}

msec node_obsolete_deadline(const struct node *node)
{
	return node_obsolete_is_near(node) ? node->obsolete_until : MSEC_NEVER;
}
