/*
 * node_gate.c - see node_gate.h.
 */
#include "node/node_gate.h"

#include "consensus/member/group_gate.h"
#include "node/node_internal.h"
#include "consensus/service/groups.h"

static bool shows_upgrade(const struct card *card)
{
	return card->groups.count > 0 && (card->skills & (SKILL_GATE | SKILL_GATE_CLOSED)) != SKILL_GATE;
}

static const struct group *hosted_at(const struct node *node, size_t n)
{
	const struct id *id = groups_at(node->groups, n);

	return id ? groups_find(node->groups, id) : NULL;
}

void node_gate_review(struct node *node, msec now)
{
	struct card *card = announce_card(node->announce);
	const struct catalog_peer *peer;
	bool is_upgrading = false;
	const struct group *group;

	for (size_t n = 0; !is_upgrading && (group = hosted_at(node, n)) != NULL; n++)
		is_upgrading = group_gate(group) == GATE_CLOSED;
	if (is_upgrading != ((card->skills & SKILL_GATE_CLOSED) != 0)) {
		card->skills ^= SKILL_GATE_CLOSED;
		announce_changed(node->announce, now);
	}
	for (size_t at = 0; !is_upgrading && (peer = catalog_next(&node->catalog, &at)) != NULL;)
		is_upgrading = !id_equal(&peer->entry->card.peer, &node->catalog.self) && shows_upgrade(&peer->entry->card);
	groups_set_upgrading(node->groups, is_upgrading);
}

void node_gate_on_card(struct node *node, msec now, const struct card *card, bool departed)
{
	const struct group *group = hosted_at(node, 0);

	if (group && group_gate_is_upgrading(group) != (!departed && shows_upgrade(card)))
		node_gate_review(node, now);
}

void node_gate_on_fact(struct node *node, msec now, const struct group_fact *fact)
{
	if (fact->kind == GROUP_GATE_OPENED || fact->kind == GROUP_VOTERS || fact->kind == GROUP_ONLINE)
		node_gate_review(node, now);
}
