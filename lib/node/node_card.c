/*
 * node_card.c - see node_card.h.
 */
#include "node/node_card.h"

#include <string.h>

#include "node/node_internal.h"

#define ENTRY_IS_FULL(effect) "the catalog entry of this node is full, so " effect ". Serve fewer stores, or use shorter names"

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

void node_card_review(struct node *node, msec now)
{
	const struct catalog_peer *own = catalog_find(&node->catalog, &node->catalog.self);
	unsigned left_out = own ? own->entry->left_out : 0;
	static const char hides_stores[] = ENTRY_IS_FULL("clients cannot find some of its stores");
	static const char hides_origins[] = ENTRY_IS_FULL("status may not notice that a store has lost its data");
	const char *fault = NULL;

	if (left_out & 1u << RANK_OF_STORE)
		fault = hides_stores;
	else if (left_out & 1u << RANK_OF_ORIGIN)
		fault = hides_origins;
	if (fault == node->entry_fault)
		return;
	node->entry_fault = fault;
	node_set_trouble(node, "catalog entry", fault);
	if (fault)
		log_event(node->options.log, LOG_WARN, now, "catalog", "%s", fault);
}
