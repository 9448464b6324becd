/*
 * fault_note.c - see fault_note.h.
 */
#include "node/fault_note.h"

#include <stdio.h>
#include <string.h>

#include "node/node_card.h"
#include "node/node_internal.h"

static struct id note_of(const char *kind, const char *name)
{
	struct id faults = id_hash(bytes_of_text("fault")), of_kind = id_derive(&faults, bytes_of_text(kind));

	return id_derive(&of_kind, bytes_of_text(name));
}

void fault_note_publish(struct node *node, const char *kind, const char *name)
{
	const struct node_trouble *fault = NULL;

	if (!kind || !name || node->options.no_names)
		return;
	struct id note = note_of(kind, name);

	for (const struct node_trouble *one = node->troubles; one; one = one->next)
		if (strcmp(one->kind, kind) == 0 && strcmp(one->name, name) == 0 && (!fault || one->code == FAULT_DISK))
			fault = one;
	node_note_set(node, node->now, &note, fault ? fault->text : NULL);
	card_set_rank(announce_card(node->announce), &note, RANK_OF_FAULT);
}

bool fault_note_find(const struct catalog *catalog, const char *kind, const char *name, char out[FAULT_NOTE_SIZE])
{
	const struct id note = note_of(kind, name);
	char id[ID_SHORT_SIZE];

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		const char *text = card_name(card, &note);

		if (!text)
			continue;
		id_format_short(&card->peer, id);
		snprintf(out, FAULT_NOTE_SIZE, "%s: %s", card->host ? card->host : id, text);
		return true;
	}
	return false;
}
