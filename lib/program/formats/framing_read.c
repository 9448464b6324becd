/*
 * framing_read.c - finds one record at the front of the input, for the framings that hold records unchanged.
 *
 * Every length is compared with record_max before more input is awaited, so a hostile or mistaken length costs
 * nothing.
 */
#include "program/formats/framing_internal.h"

#include <string.h>

#include "core/base/check.h"

#define U32_SIZE 4

static enum error scan_until(struct record_reader *reader, uint8_t separator, struct found *found)
{
	struct bytes here = framing_here(reader);
	const uint8_t *at = NULL;
	size_t size = here.size;

	ASSERT(reader->searched <= here.size);
	if (reader->searched < here.size)
		at = memchr(here.data + reader->searched, separator, here.size - reader->searched);
	if (at)
		size = (size_t)(at - here.data);
	else
		reader->searched = here.size;
	found->is_whole = at || (reader->ended && size > 0);
	found->record = (struct bytes){here.data, size};
	found->size = size + (at != NULL);
	if (size <= reader->record_max)
		return OK;
	found->rest = at ? 0 : REST_OPEN;
	return framing_long(reader, size, found);
}

enum error framing_scan_lines(struct record_reader *reader, struct found *found)
{
	return scan_until(reader, '\n', found);
}

enum error framing_scan_null(struct record_reader *reader, struct found *found)
{
	return scan_until(reader, '\0', found);
}

enum error framing_scan_whole(struct record_reader *reader, struct found *found)
{
	struct bytes here = framing_here(reader);

	found->is_whole = reader->ended && !reader->whole_done;
	found->record = here;
	found->size = here.size;
	if (here.size <= reader->record_max)
		return OK;
	found->rest = reader->ended ? 0 : REST_OPEN;
	return framing_long(reader, here.size, found);
}

static enum error ends_inside(struct record_reader *reader, size_t size, uint64_t length)
{
	return framing_fail(reader, ERROR_MALFORMED, "the input ends inside a record: got %zu of %llu bytes", size,
		(unsigned long long)length);
}

/* The same as take_sized for a record over record_max. To be cut, it must be here as far as it is wanted. */
static enum error take_long(struct record_reader *reader, size_t head, uint64_t length, struct found *found)
{
	struct bytes here = framing_here(reader);
	size_t size = here.size - head < length ? here.size - head : (size_t)length;

	if (reader->on_long == LONG_CUT && size <= reader->record_max && !reader->ended)
		return OK;
	if (reader->on_long == LONG_CUT && size <= reader->record_max)
		return ends_inside(reader, size, length);
	found->record = (struct bytes){here.data + head, size};
	found->size = head + size;
	found->rest = length - size;
	return framing_long(reader, length, found);
}

/* A head of `head` bytes promises `length` more. */
static enum error take_sized(struct record_reader *reader, size_t head, uint64_t length, struct found *found)
{
	struct bytes here = framing_here(reader);

	if (length > reader->record_max)
		return take_long(reader, head, length, found);
	if (here.size - head < length)
		return reader->ended ? ends_inside(reader, here.size - head, length) : OK;
	found->is_whole = true;
	found->record = (struct bytes){here.data + head, (size_t)length};
	found->size = head + (size_t)length;
	return OK;
}

/* The head itself is incomplete. */
static enum error wait_for_head(struct record_reader *reader, size_t here)
{
	if (reader->ended && here > 0)
		return framing_fail(reader, ERROR_MALFORMED, "the input ends inside the length of a record");
	return OK;
}

enum error framing_scan_u32(struct record_reader *reader, struct found *found)
{
	struct bytes here = framing_here(reader);

	if (here.size < U32_SIZE)
		return wait_for_head(reader, here.size);
	return take_sized(reader, U32_SIZE, bytes_get_be32(here.data), found);
}

/*
 * Other writers need not use the shortest head, so any definite length is accepted (RFC 8949 section 3). Strings of
 * indefinite length are refused, because their division into chunks would be lost.
 */
enum error framing_scan_cbor(struct record_reader *reader, struct found *found)
{
	struct bytes here = framing_here(reader);
	uint8_t info;
	uint64_t length = 0;
	size_t head;

	if (here.size == 0)
		return OK;
	info = here.data[0] & 0x1F;
	if (here.data[0] >> 5 != 2 || info > 27)
		return framing_fail(reader, ERROR_MALFORMED, "0x%02x does not begin a CBOR byte string", here.data[0]);
	head = info < 24 ? 1 : 1 + ((size_t)1 << (info - 24));
	if (here.size < head)
		return wait_for_head(reader, here.size);
	if (info < 24)
		length = info;
	for (size_t i = 1; i < head; i++)
		length = length << 8 | here.data[i];
	return take_sized(reader, head, length, found);
}
