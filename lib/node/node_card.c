/*
 * node_card.c - see node_card.h.
 */
#include "node/node_card.h"

#include <string.h>

#include "node/node_internal.h"

static bool is_among(const struct id *id, const char *const *tag, size_t count)
{
	struct id other;

	for (size_t i = 0; i < count; i++)
		if (id_from_text(tag[i], &other) == OK && id_equal(id, &other))
			return true;
	return false;
}

void node_card_set_tags(struct node *node, msec now, const char *const *tag, size_t count)
{
	struct id_set *tags = &announce_card(node->announce)->tags;
	struct id id;

	for (size_t i = tags->count; i-- > 0;) {
		id = tags->id[i];
		if (!is_among(&id, tag, count))
			node_card_remove(node, now, tags, &id);
	}
	for (size_t i = 0; i < count; i++)
		if (id_from_text(tag[i], &id) == OK && !id_set_has(tags, &id))
			node_add_tag(node, now, tag[i]);
}

void node_card_set_machine(struct node *node, msec now, const struct id *group, bool runs)
{
	struct card *card = announce_card(node->announce);

	if (runs == id_set_has(&card->machines, group) || !id_set_has(&card->groups, group))
		return;
	if (runs)
		id_set_add(&card->machines, group);
	else
		id_set_remove(&card->machines, group);
	announce_changed(node->announce, now);
}

void node_note_set(struct node *node, msec now, const struct id *id, const char *text)
{
	struct card *card = announce_card(node->announce);
	const char *before = card_name(card, id);

	if (before && text ? strcmp(before, text) == 0 : before == text)
		return;
	card_set_name(card, id, text);
	announce_changed(node->announce, now);
}
