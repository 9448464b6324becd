/*
 * node_gate.c - see node_gate.h.
 */
#include "node/node_gate.h"

#include "consensus/member/group_gate.h"
#include "node/node_internal.h"
#include "consensus/service/groups.h"
#include "core/base/minmax.h"
#include "core/wire/level.h"

static unsigned level_of(const struct card *card)
{
	bool is_upgraded = level_is_upgraded(card->skills) && (card->skills & level_closed_bit(level_latest())) == 0;

	return card->groups.count == 0 || is_upgraded ? level_latest() : level_previous();
}

static const struct group *hosted_at(const struct node *node, size_t n)
{
	const struct id *id = groups_at(node->groups, n);

	return id ? groups_find(node->groups, id) : NULL;
}

static unsigned own_level(const struct node *node)
{
	const struct group *group;

	for (size_t n = 0; (group = hosted_at(node, n)) != NULL; n++)
		if (group_gate(group, level_latest()) == GATE_CLOSED)
			return level_previous();
	return level_latest();
}

static unsigned lower_to_peers(const struct node *node, unsigned level)
{
	CATALOG_EACH (peer, &node->catalog)
		if (!id_equal(&peer->entry->card.peer, &node->catalog.self))
			level = (unsigned)u64_min(level, level_of(&peer->entry->card));
	return level;
}

void node_gate_review(struct node *node, msec now)
{
	struct card *card = announce_card(node->announce);
	unsigned level = own_level(node);
	uint64_t closed = level_closed_bit(level_latest());
	uint64_t skills = level < level_latest() ? card->skills | closed : card->skills & ~closed;

	node->gate_review = GATE_REVIEWED;
	if (skills != card->skills) {
		card->skills = skills;
		announce_changed(node->announce, now);
	}
	groups_set_network_level(node->groups, lower_to_peers(node, level));
}

void node_gate_on_card(struct node *node, msec now, const struct card *card, bool departed)
{
	const struct group *group = hosted_at(node, 0);

	if (group && group_gate_network_level(group) != (departed ? level_latest() : level_of(card)))
		node_gate_review(node, now);
}

/* A review visits every group, so the facts of one turn share it. */
void node_gate_on_fact(struct node *node, msec now, const struct group_fact *fact)
{
	if (fact && (fact->kind == GROUP_GATE_OPENED || fact->kind == GROUP_VOTERS || fact->kind == GROUP_ONLINE))
		node->gate_review = GATE_REVIEW_DUE;
	if (node->gate_review == GATE_REVIEW_DUE && !groups_has_fact(node->groups))
		node_gate_review(node, now);
}
