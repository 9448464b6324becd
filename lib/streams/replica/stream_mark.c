/* stream_mark.c - see stream_mark.h. */
#include "streams/replica/stream_mark.h"

#include <string.h>

#include "core/base/minmax.h"
#include "core/base/text.h"
#include "core/wire/cbor.h"

#define HASH_DIGITS 16 /* at the end of a shortened name */

bool stream_mark_is_name(struct bytes name)
{
	return name.size > 0 && name.size <= STREAM_MARK_NAME_MAX && text_is_printable(name);
}

struct bytes stream_mark_name_of_stage(struct bytes source, struct bytes group, char room[STREAM_MARK_NAME_MAX])
{
	struct buffer name = {0};

	buffer_append(&name, group);
	buffer_append(&name, bytes_of_text("@"));
	buffer_append(&name, source);
	size_t size = name.size;

	memcpy(room, name.data, u64_min(size, STREAM_MARK_NAME_MAX));
	if (size > STREAM_MARK_NAME_MAX) {
		struct id hash = id_hash(buffer_bytes(&name));
		char digits[ID_TEXT_SIZE];

		for (size = STREAM_MARK_NAME_MAX - HASH_DIGITS; size > 0 && (name.data[size] & 0xc0) == 0x80;)
			size--; /* to the start of a UTF-8 character */
		id_format(&hash, digits);
		memcpy(room + size, digits, HASH_DIGITS);
		size += HASH_DIGITS;
	}
	buffer_fini(&name);
	return bytes_of(room, size);
}

struct bytes stream_mark_source_of(struct bytes name, struct bytes group)
{
	if (name.size <= group.size || name.data[group.size] != '@' || !bytes_equal(bytes_of(name.data, group.size), group))
		return bytes_of(NULL, 0);
	return bytes_of(name.data + group.size + 1, name.size - group.size - 1);
}

struct id stream_mark_key(struct bytes name)
{
	return id_hash(name);
}

static size_t field_count(struct stream_mark mark)
{
	return mark.run == 0 ? 2 : mark.first_run != 0 ? 5 : mark.checksum != 0 ? 4 : 3;
}

void stream_mark_put(struct buffer *out, struct stream_mark mark)
{
	size_t fields = field_count(mark);

	cbor_put_array(out, fields);
	cbor_put_bytes(out, mark.name);
	cbor_put_uint(out, mark.number);
	if (fields >= 3)
		cbor_put_uint(out, mark.run);
	if (fields >= 4)
		cbor_put_uint(out, mark.checksum);
	if (fields == 5)
		cbor_put_uint(out, mark.first_run);
}

struct stream_mark stream_mark_get(struct cbor *in)
{
	size_t fields = cbor_array(in, 5);
	struct stream_mark mark;

	mark.name = cbor_bytes(in);
	mark.number = cbor_uint_up_to(in, NUMBERING_MAX);
	mark.run = fields >= 3 ? cbor_uint(in) : 0;
	mark.checksum = fields >= 4 ? cbor_uint(in) : 0;
	mark.first_run = fields == 5 ? cbor_uint(in) : 0;
	if (mark.name.size > STREAM_MARK_NAME_MAX || fields != field_count(mark))
		cbor_fail(in);
	return mark;
}

enum error stream_mark_decode(struct bytes encoded, struct stream_mark *out)
{
	struct cbor in;

	cbor_init(&in, encoded);
	struct stream_mark mark = stream_mark_get(&in);

	if (cbor_end(&in) != OK || mark.name.size == 0 || mark.number == 0)
		return ERROR_MALFORMED;
	*out = mark;
	return OK;
}

void stream_marks_encode(struct stream_marks marks, struct buffer *out)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, marks.next);
	cbor_put_bytes(out, marks.rest);
}

enum error stream_marks_decode(struct bytes encoded, struct stream_marks *out)
{
	struct stream_marks marks;
	struct cbor in;

	cbor_init_array(&in, encoded, 2);
	marks.next = cbor_uint(&in);
	marks.rest = cbor_bytes(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	for (struct stream_marks unchecked = marks; unchecked.rest.size > 0;)
		if (stream_marks_take(&unchecked).number == 0)
			return ERROR_MALFORMED;
	*out = marks;
	return OK;
}

struct stream_mark stream_marks_take(struct stream_marks *marks)
{
	struct stream_mark mark;
	struct bytes encoded;

	if (!cbor_bytes_next(&marks->rest, &encoded) || stream_mark_decode(encoded, &mark) != OK)
		return (struct stream_mark){.number = 0};
	return mark;
}
