/*
 * encoding.c - see encoding.h.
 */
#include "core/base/encoding.h"

#include <errno.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"

struct encoding_mark {
	const char *bytes;
	size_t size;
	const char *name; /* for iconv_open; NULL: no conversion */
};

/* The mark of UTF-32LE begins with that of UTF-16LE. The last row matches every input. */
static const struct encoding_mark marks[] = {
	{"\xFF\xFE\0\0", 4, "UTF-32LE"},
	{"\0\0\xFE\xFF", 4, "UTF-32BE"},
	{"\xFF\xFE", 2, "UTF-16LE"},
	{"\xFE\xFF", 2, "UTF-16BE"},
	{"\xEF\xBB\xBF", 3, NULL},
	{"", 0, NULL},
};

static void refuse(struct encoding_reader *reader, enum error error, const char *problem)
{
	reader->error = error;
	reader->problem = problem;
}

/* Returns NULL if further bytes could change the result. */
static const struct encoding_mark *find_mark(struct bytes head, bool is_whole)
{
	for (const struct encoding_mark *mark = marks;; mark++) {
		if (memcmp(head.data, mark->bytes, head.size < mark->size ? head.size : mark->size) != 0)
			continue;
		if (head.size >= mark->size)
			return mark;
		if (!is_whole)
			return NULL;
	}
}

bool encoding_has_mark(struct bytes file)
{
	return file.size > 0 && find_mark(file, true)->size > 0;
}

/* Returns the number of bytes at the end of the input that begin a character. */
static size_t convert(struct encoding_reader *reader, struct bytes input, struct buffer *out)
{
	size_t start = out->size, left = input.size, room = input.size / 2 * 3;
	char *from, *to;

	if (!reader->converter) {
		buffer_append(out, input);
		return 0;
	}
	if (room == 0)
		return left;
	memcpy((void *)&from, (const void *)&input.data, sizeof from); /* iconv does not write to it, but lacks the const */
	to = (char *)buffer_extend(out, room);
	if (iconv(reader->converter, &from, &left, &to, &room) == (size_t)-1 && errno != EINVAL)
		refuse(reader, ERROR_BAD_TEXT,
			"the text is not in the encoding that its byte-order mark names; save it as UTF-8");
	out->size -= room;
	const uint8_t *nul = memchr(out->data + start, '\0', out->size - start);

	if (nul) {
		size_t at = (size_t)(nul - out->data);

		memory_wipe(out->data + at, out->size - at); /* it may be a secret */
		out->size = at;
		refuse(reader, ERROR_BAD_TEXT, "the text contains a NUL character after its conversion; save it as UTF-8");
	}
	return reader->error == OK ? left : 0;
}

static void hold(struct encoding_reader *reader, struct bytes input, size_t last)
{
	ASSERT(last < ENCODING_UNIT_MAX);
	if (last > 0)
		memmove(reader->held, input.data + input.size - last, last);
	reader->held_size = last;
}

/* Processes the held bytes, which stay held if they are incomplete. */
static void take_held(struct encoding_reader *reader, bool is_whole, struct buffer *out)
{
	struct bytes held = bytes_of(reader->held, reader->held_size);

	if (!reader->mark) {
		reader->mark = find_mark(held, is_whole);
		if (!reader->mark)
			return;
		held = bytes_of(held.data + reader->mark->size, held.size - reader->mark->size);
		reader->converter = reader->mark->name ? iconv_open("UTF-8", reader->mark->name) : NULL;
	}
	if ((intptr_t)reader->converter != -1) {
		hold(reader, held, convert(reader, held, out));
		return;
	}
	reader->converter = NULL;
	refuse(reader, ERROR_SYSTEM, "iconv cannot load its converter for the text's encoding; save it as UTF-8");
}

enum error encoding_reader_put(struct encoding_reader *reader, struct bytes input, bool is_last, struct buffer *out)
{
	while (reader->error == OK && input.size > 0 && (!reader->mark || reader->held_size > 0)) {
		reader->held[reader->held_size++] = input.data[0];
		input = bytes_of(input.data + 1, input.size - 1);
		take_held(reader, false, out);
	}
	if (reader->error == OK && input.size > 0)
		hold(reader, input, convert(reader, input, out));
	if (reader->error == OK && is_last && !reader->mark)
		take_held(reader, true, out);
	if (reader->error == OK && is_last && reader->held_size > 0)
		refuse(reader, ERROR_BAD_TEXT, "the text ends inside a character; save it as UTF-8");
	return reader->error;
}

bool encoding_reader_has_mark(const struct encoding_reader *reader)
{
	return reader->mark && reader->mark->size > 0;
}

void encoding_reader_fini(struct encoding_reader *reader)
{
	if (reader->converter)
		iconv_close(reader->converter);
	memory_wipe(reader, sizeof *reader);
}

enum error encoding_decode(struct bytes file, struct buffer *out, const char **problem)
{
	struct encoding_reader reader = {0};
	size_t start = out->size;

	/* A buffer that grew later would leave a copy of a secret in freed memory. */
	(void)buffer_extend(out, file.size / 2 * 3 + ENCODING_UNIT_MAX);
	out->size = start;
	enum error error = encoding_reader_put(&reader, file, true, out);

	if (problem)
		*problem = reader.problem;
	encoding_reader_fini(&reader);
	return error;
}
