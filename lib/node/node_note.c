/*
 * node_note.c - see node_note.h.
 */
#include "node/node_note.h"

#include <string.h>

#include "node/node_internal.h"

void node_note_set(struct node *node, msec now, const struct id *id, const char *text)
{
	struct card *card = announce_card(node->announce);
	const char *before = card_name(card, id);

	if (before && text ? strcmp(before, text) == 0 : before == text)
		return;
	card_set_name(card, id, text);
	announce_changed(node->announce, now);
}
