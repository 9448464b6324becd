/*
 * pool_note.h - the notes in the card of a daemon with a pool. Each has the id H(peer id || subject), so excerpts can carry it.
 *
 *      "pool"          "RUN FREE STATE INCOMING ZONE": see struct pool_note. RUN is hexadecimal, and FREE is in MiB
 *      "pool fields"   its optional fields (core/wire/fields.h), which 0.7 does not read
 *      "destroyed"     the first POOL_NOTE_ID_DIGITS of the ids of destroyed stores and replaced daemons, the latest first
 */
#ifndef DISCOVERY_POOL_NOTE_H
#define DISCOVERY_POOL_NOTE_H

#include "mesh/discovery/catalog.h"

#define POOL_NOTE_SUBJECT "pool"
#define POOL_FIELDS_SUBJECT "pool fields"
#define POOL_DESTROYED_SUBJECT "destroyed"
#define POOL_NOTE_SIZE (ENTRY_NAME_MAX + 1)
#define POOL_NOTE_ID_DIGITS 10
#define POOL_NOTE_IDS_MAX (ENTRY_NAME_MAX / POOL_NOTE_ID_DIGITS)

enum pool_standing {
	STANDING_OPEN, /* it takes new replicas */
	STANDING_FULL,
	STANDING_DRAINED,
	STANDING_TIGHT = 4 /* it takes new stores, but no copies of existing ones */
};

struct pool_note {
	uint64_t run;
	uint64_t free_disk; /* bytes, in whole MiB */
	enum pool_standing standing;
	uint64_t incoming; /* replicas that are being moved to this daemon */
	char zone[ENTRY_HOST_MAX + 1];
	/* Optional fields. */
	uint64_t tombstones; /* a digest of those that the daemon has */
	uint64_t requests_repair; /* 1: it is new, and is not ready until the absent hosts are replaced */
};

struct id pool_note_id(const struct id *peer, const char *subject);
void pool_note_format(const struct pool_note *note, char out[POOL_NOTE_SIZE]);
void pool_note_format_fields(const struct pool_note *note, char out[POOL_NOTE_SIZE]);
bool pool_note_read(const struct card *card, struct pool_note *out); /* false: the node has no pool */
uint64_t pool_note_incoming(const struct card *card); /* 0 if the node has no pool */

/* Adds a group to the text of a "destroyed" note, which may be empty. */
void pool_note_add_destroyed(char text[POOL_NOTE_SIZE], const struct id *group);
void pool_note_remove_destroyed(char text[POOL_NOTE_SIZE], const struct id *id);
bool pool_note_names_destroyed(const char *text, const struct id *group); /* text may be NULL */
const char *pool_note_destroyed(const struct card *card); /* borrowed; NULL: it has none */
bool pool_note_is_destroyed(const struct catalog *catalog, const struct id *group); /* according to any node */

#endif
