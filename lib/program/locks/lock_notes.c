/*
 * lock_notes.c - see lock_notes.h.
 */
#include "program/locks/lock_notes.h"

#include <string.h>

#include "program/locks/lock_service.h"
#include "program/options/group_name.h"
#include "node/node_card.h"

#define VISITOR "lock server: visitor"
#define HISTORY "lock server: history"
#define PAUSE "lock server: pause"
#define GRACE "lock server: grace"
#define ENDLESS "endless"
#define PEER "lock server: peer"

const char *const lock_notes_subjects[] = {VISITOR, HISTORY, PAUSE, GRACE, NULL};

static struct id note_of(const struct id *about, const char *subject)
{
	return id_derive(about, bytes_of_text(subject));
}

static const char *read_note(const struct card *card, const struct id *about, const char *subject)
{
	struct id note = note_of(about, subject);

	return card_name(card, &note);
}

void lock_notes_publish_role(struct node *node, msec now, bool is_permanent, const struct id *lineage)
{
	const struct id *self = &node_catalog(node)->self;
	struct id visitor = note_of(self, VISITOR), history = note_of(self, HISTORY);
	char text[ID_SHORT_SIZE];

	id_format_short(lineage, text);
	node_note_set(node, now, &visitor, is_permanent ? NULL : "yes");
	node_note_set(node, now, &history, id_is_zero(lineage) ? NULL : text);
}

/* The text is the peer's address in the family that NATs translate, unless it has several. */
void lock_notes_publish_peer(struct node *node, msec now, const struct dial *peer)
{
	struct id note = note_of(&peer->peer, PEER);
	char text[ADDRESS_TEXT_SIZE];
	size_t count = 0;

	for (size_t i = 0; i < peer->count; i++) {
		if (!address_is_ipv4(&peer->address[i]))
			continue;
		address_format(&peer->address[i], text);
		count++;
	}
	node_note_set(node, now, &note, count == 1 ? text : "yes");
}

void lock_notes_publish_pause(struct node *node, msec now, bool is_paused)
{
	struct id note = note_of(&node_catalog(node)->self, PAUSE);

	node_note_set(node, now, &note, is_paused ? "yes" : NULL);
}

void lock_notes_publish_grace(struct node *node, msec now, enum lock_grace grace)
{
	static const char *const text[] = {[LOCK_GRACE_FINITE] = "finite", [LOCK_GRACE_ENDLESS] = ENDLESS};
	struct id note = note_of(&node_catalog(node)->self, GRACE);

	node_note_set(node, now, &note, text[grace]);
}

enum lock_grace lock_notes_grace(const struct card *card)
{
	const char *text = read_note(card, &card->peer, GRACE);

	if (!text)
		return LOCK_GRACE_NONE;
	return strcmp(text, ENDLESS) == 0 ? LOCK_GRACE_ENDLESS : LOCK_GRACE_FINITE;
}

bool lock_notes_is_paused(const struct card *card)
{
	return read_note(card, &card->peer, PAUSE) != NULL;
}

bool lock_notes_is_server(const struct card *card)
{
	const char *types;

	for (size_t i = 0; i < card->groups.count; i++) {
		const char *listed = card_name(card, &card->groups.id[i]);

		if (listed && group_name_matches(listed, LOCK_GROUP_KIND, LOCK_GROUP_NAME, &types))
			return true;
	}
	return false;
}

bool lock_notes_is_visitor(const struct card *card)
{
	return read_note(card, &card->peer, VISITOR) != NULL;
}

bool lock_notes_is_named(const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog)
		if (lock_notes_is_server(&peer->entry->card) && read_note(&peer->entry->card, &catalog->self, PEER))
			return true;
	return false;
}

bool lock_notes_names_at(const struct card *card, const struct id *peer, const struct address *address)
{
	const char *published = read_note(card, peer, PEER);
	struct address named;

	return published && address_parse(published, &named) == OK && address_equal(&named, address);
}

bool lock_notes_is_in(const struct card *card, const struct id *lineage)
{
	const char *published = read_note(card, &card->peer, HISTORY);
	char text[ID_SHORT_SIZE];

	id_format_short(lineage, text);
	return published && strcmp(published, text) == 0;
}

bool lock_notes_is_elsewhere(const struct card *card, const struct id *lineage)
{
	return read_note(card, &card->peer, HISTORY) && !lock_notes_is_in(card, lineage);
}

bool lock_notes_has_other_history(const struct catalog *catalog, const struct id *lineage)
{
	CATALOG_EACH (peer, catalog)
		if (lock_notes_is_elsewhere(&peer->entry->card, lineage))
			return true;
	return false;
}
