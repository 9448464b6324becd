/*
 * framing_long.c - records over the maximum. Their rest is dropped as it arrives, so a record may be larger than the
 * memory.
 */
#include "program/formats/framing_internal.h"

#include <string.h>

#include "core/base/check.h"

#define CHARACTER_MAX 4   /* bytes of a character in UTF-8 */

static bool continues_character(uint8_t byte)
{
	return (byte & 0xC0) == 0x80;
}

/* text has more than `most` bytes. If it is not UTF-8 where it is cut, it is cut there. */
static struct bytes cut(struct bytes text, size_t most)
{
	size_t size = most;

	ASSERT(text.size > most);
	while (size > 0 && most - size < CHARACTER_MAX - 1 && continues_character(text.data[size]))
		size--;
	return (struct bytes){text.data, size < most && text.data[size] < 0xC0 ? most : size};
}

enum error framing_long(struct record_reader *reader, uint64_t size, struct found *found)
{
	bool is_known = found->rest != REST_OPEN;
	enum error error = framing_fail(reader, ERROR_FRAME_TOO_LARGE, "a record of %s%llu bytes is over the maximum of %zu",
		is_known ? "" : "at least ", (unsigned long long)size, reader->record_max);

	if (reader->on_long == LONG_FAIL)
		return error;
	found->is_whole = true;
	found->fate = reader->on_long;
	if (found->fate == LONG_CUT)
		found->record = cut(found->record, reader->record_max);
	return OK;
}

void framing_pass_long(struct record_reader *reader, const struct found *found)
{
	ASSERT(reader->rest == 0);
	reader->rest = found->rest;
	reader->long_records.last_is_cut = found->fate == LONG_CUT;
	if (found->fate == LONG_CUT)
		reader->long_records.cut++;
	else
		reader->long_records.skipped++;
}

/* Returns how much of `here` belongs to a record whose length nobody knows. */
static size_t drop_open(struct record_reader *reader, struct bytes here)
{
	const uint8_t *end = NULL;

	if (reader->framing != FRAMING_WHOLE && here.size > 0)
		end = memchr(here.data, reader->framing == FRAMING_NULL ? '\0' : '\n', here.size);
	if (end || reader->ended)
		reader->rest = 0;
	return end ? (size_t)(end - here.data) + 1 : here.size;
}

enum error framing_drop_rest(struct record_reader *reader)
{
	struct bytes here = framing_here(reader);

	if (reader->rest == REST_OPEN) {
		framing_skip(reader, drop_open(reader, here));
		return OK;
	}
	if (here.size > reader->rest)
		here.size = (size_t)reader->rest;
	framing_skip(reader, here.size);
	reader->rest -= here.size;
	if (reader->rest > 0 && reader->ended)
		return framing_fail(reader, ERROR_MALFORMED, "the input ends inside a record: %llu bytes are missing",
			(unsigned long long)reader->rest);
	return OK;
}
