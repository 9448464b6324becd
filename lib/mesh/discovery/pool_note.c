/* pool_note.c - see pool_note.h. */
#include "mesh/discovery/pool_note.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/minmax.h"
#include "core/base/text.h"
#include "core/wire/fields.h"

#define MIB_SHIFT 20
#define RUN_SIZE 8 /* bytes */
#define DESTROYED_SIZE_MAX (POOL_NOTE_IDS_MAX * POOL_NOTE_ID_DIGITS)

static const struct field_row note_fields[] = {
	FIELD_NUMBER(1, struct pool_note, tombstones, UINT64_MAX),
	FIELD_NUMBER(2, struct pool_note, requests_repair, 1),
	FIELDS_END,
};

struct id pool_note_id(const struct id *peer, const char *subject)
{
	return id_derive(peer, bytes_of_text(subject));
}

void pool_note_format(const struct pool_note *note, char out[POOL_NOTE_SIZE])
{
	snprintf(out, POOL_NOTE_SIZE, "%016" PRIx64 " %" PRIu64 " %u %" PRIu64 " %s", note->run, note->free_disk >> MIB_SHIFT,
		(unsigned)note->standing, note->incoming, note->zone);
}

void pool_note_format_fields(const struct pool_note *note, char out[POOL_NOTE_SIZE])
{
	fields_format(note_fields, note, out, POOL_NOTE_SIZE);
}

static struct bytes text_of(const struct card *card, const char *subject)
{
	struct id id = pool_note_id(&card->peer, subject);
	const char *text = card_name(card, &id);

	return bytes_of_text(text ? text : "");
}

bool pool_note_read(const struct card *card, struct pool_note *out)
{
	struct bytes rest = text_of(card, POOL_NOTE_SUBJECT), run = text_take(&rest, " ");
	uint64_t mebibytes = 0, standing = 0, incoming = 0;
	uint8_t number[RUN_SIZE];

	if (run.size != 2 * sizeof number || !bytes_get_hex(run, number) ||
		!text_number(text_take(&rest, " "), UINT64_MAX >> MIB_SHIFT, &mebibytes) ||
		!text_number(text_take(&rest, " "), STANDING_TIGHT, &standing) ||
		!text_number(text_take(&rest, " "), UINT32_MAX, &incoming) || rest.size >= sizeof out->zone)
		return false;
	*out = (struct pool_note){.run = bytes_get_be64(number),
		.free_disk = mebibytes << MIB_SHIFT,
		.standing = (enum pool_standing)standing,
		.incoming = incoming};
	(void)bytes_move_to(&rest, (uint8_t *)out->zone);
	fields_parse(text_of(card, POOL_FIELDS_SUBJECT), note_fields, out);
	return true;
}

uint64_t pool_note_incoming(const struct card *card)
{
	struct pool_note note;

	return pool_note_read(card, &note) ? note.incoming : 0;
}

/* Returns the offset of the id in the text, or SIZE_MAX. */
static size_t find_id(const char *text, const struct id *id)
{
	size_t size = text ? strlen(text) : 0;
	char digits[POOL_NOTE_ID_DIGITS];

	bytes_put_hex(digits, bytes_of(id->byte, sizeof digits / 2));
	for (size_t at = 0; at + sizeof digits <= size; at += sizeof digits)
		if (memcmp(text + at, digits, sizeof digits) == 0)
			return at;
	return SIZE_MAX;
}

bool pool_note_names_destroyed(const char *text, const struct id *group)
{
	return find_id(text, group) != SIZE_MAX;
}

void pool_note_remove_destroyed(char text[POOL_NOTE_SIZE], const struct id *id)
{
	size_t at = find_id(text, id);

	if (at != SIZE_MAX)
		memmove(text + at, text + at + POOL_NOTE_ID_DIGITS, strlen(text) - at - POOL_NOTE_ID_DIGITS + 1);
}

void pool_note_add_destroyed(char text[POOL_NOTE_SIZE], const struct id *group)
{
	size_t kept = u64_min(strlen(text), DESTROYED_SIZE_MAX - POOL_NOTE_ID_DIGITS);

	if (pool_note_names_destroyed(text, group))
		return;
	memmove(text + POOL_NOTE_ID_DIGITS, text, kept);
	bytes_put_hex(text, bytes_of(group->byte, POOL_NOTE_ID_DIGITS / 2));
	text[POOL_NOTE_ID_DIGITS + kept] = '\0';
}

const char *pool_note_destroyed(const struct card *card)
{
	struct id id = pool_note_id(&card->peer, POOL_DESTROYED_SUBJECT);

	return card_name(card, &id);
}

bool pool_note_is_destroyed(const struct catalog *catalog, const struct id *group)
{
	CATALOG_EACH (peer, catalog)
		if (pool_note_names_destroyed(pool_note_destroyed(&peer->entry->card), group))
			return true;
	return false;
}
