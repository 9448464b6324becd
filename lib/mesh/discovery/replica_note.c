/* replica_note.c - see replica_note.h. */
#include "mesh/discovery/replica_note.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "mesh/discovery/group_name.h"

struct id replica_note_id(const struct id *stream)
{
	return id_derive(stream, bytes_of_text("replica"));
}

void replica_note_text(const struct id *group, uint64_t term, char out[REPLICA_NOTE_SIZE])
{
	char id[ID_TEXT_SIZE];

	id_format(group, id);
	(void)snprintf(out, REPLICA_NOTE_SIZE, "%s%016" PRIx64, id, term);
}

bool replica_note_read(const struct card *card, const struct id *stream, struct replica_note *out)
{
	uint8_t fields[ID_SIZE + 8];

	if (!id_set_has(&card->streams, stream))
		return false;
	struct id id = replica_note_id(stream);
	const char *text = card_name(card, &id);
	if (text == NULL || strlen(text) != 2 * sizeof fields || !bytes_get_hex(bytes_of_text(text), fields))
		return false;
	*out = (struct replica_note){.peer = card->peer, .term = bytes_get_be64(fields + ID_SIZE)};
	memcpy(out->group.byte, fields, ID_SIZE);
	return true;
}

bool replica_note_is_listed(const struct catalog *catalog, const struct id *stream)
{
	struct replica_note note;

	CATALOG_EACH (peer, catalog)
		if (replica_note_read(&peer->entry->card, stream, &note))
			return true;
	return false;
}

void replica_note_find_group(const struct catalog *catalog, const struct id *peer, const char *name, struct id *group)
{
	const struct catalog_peer *listed = catalog_find(catalog, peer);
	struct replica_note note;
	struct id stream;

	if (listed && id_from_text(name, &stream) == OK && replica_note_read(&listed->entry->card, &stream, &note))
		*group = note.group;
}

const char *replica_note_stream_name(const struct card *card, const struct id *stream)
{
	const char *name = card_name(card, stream);
	struct replica_note note;

	if (name || !replica_note_read(card, stream, &note))
		return name;
	name = card_name(card, &note.group);
	return name ? (const char *)group_name_read(name).name.data : NULL; /* a stream is listed without types */
}
