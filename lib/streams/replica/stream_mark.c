/* stream_mark.c - see stream_mark.h. */
#include "streams/replica/stream_mark.h"

#include "core/base/text.h"
#include "core/wire/cbor.h"

bool stream_mark_is_name(struct bytes name)
{
	return name.size > 0 && name.size <= STREAM_MARK_NAME_MAX && text_is_printable(name);
}

struct id stream_mark_key(struct bytes name)
{
	return id_hash(name);
}

void stream_mark_put(struct buffer *out, struct stream_mark mark)
{
	cbor_put_array(out, 2);
	cbor_put_bytes(out, mark.name);
	cbor_put_uint(out, mark.number);
}

struct stream_mark stream_mark_get(struct cbor *in)
{
	struct stream_mark mark;

	cbor_array_of(in, 2);
	mark.name = cbor_bytes(in);
	mark.number = cbor_uint_up_to(in, NUMBERING_MAX);
	if (mark.name.size > STREAM_MARK_NAME_MAX)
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
