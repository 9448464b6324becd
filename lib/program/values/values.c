/*
 * values.c - see values.h.
 *
 * A json value is stored as document.h says. Of keys and priorities, equal ones have equal bytes, because bytes are what
 * a store looks for; a value keeps its numbers as they were given.
 */
#include "program/values/values.h"

#include <stdio.h>
#include <string.h>

#include "core/base/base64.h"
#include "core/base/check.h"
#include "core/base/text.h"
#include "core/wire/json_scan.h"
#include "program/formats/jsontext.h"
#include "stores/values/document.h"
#include "stores/collections/result.h"

#define NUMBER_WHOLE_MAX (INT64_C(1) << 53)      /* RFC 8259 section 6: all readers keep integers up to here exactly */

const char *values_part_name(enum part part)
{
	static const char *const names[PARTS] = {[PART_PRIORITY] = "priority", [PART_KEY] = "key", [PART_VALUE] = "value"};

	return names[part];
}

/* ---- texts ---- */

enum error values_parse_part(enum part part, enum type type, struct bytes text, struct buffer *out)
{
	struct document_fault fault;

	if (type != TYPE_JSON)
		return type_from_text(type, text, out);
	return document_read(text, part == PART_VALUE ? DOCUMENT_AS_GIVEN : DOCUMENT_ONE_FORM, out, &fault) ? OK : ERROR_BAD_TEXT;
}

enum error values_parse(enum type type, struct bytes text, struct buffer *out)
{
	return values_parse_part(PART_VALUE, type, text, out);
}

struct bytes values_trimmed(enum type type, struct bytes text)
{
	return type == TYPE_BYTES || type == TYPE_STR ? text : text_trim(text, TEXT_SPACE);
}

struct bytes values_shown(enum part part, enum type type, struct bytes stored, struct buffer *room)
{
	if (type != TYPE_JSON || part == PART_VALUE)
		return stored;
	buffer_clear(room);
	document_print(stored, room);
	return buffer_bytes(room);
}

/* Returns the size of a prefix that needs no escape. Stored JSON has no control characters, but many quotes. */
static size_t plain_size(enum type type, struct bytes text)
{
	if (type != TYPE_JSON)
		return json_plain_size(text);
	const uint8_t *backslash = memchr(text.data, '\\', text.size);

	return backslash ? (size_t)(backslash - text.data) : text.size;
}

static void escape(enum type type, struct bytes text, struct buffer *out)
{
	static const char letter[] = {['\0'] = '0', ['\t'] = 't', ['\n'] = 'n', ['\r'] = 'r', ['\\'] = '\\'};
	size_t start = 0;

	for (size_t i = 0; i < text.size; i++) {
		i += plain_size(type, bytes_of(text.data + i, text.size - i));
		if (i == text.size || !letter[text.data[i]])
			continue;
		buffer_append(out, bytes_of(text.data + start, i - start));
		memcpy(buffer_extend(out, 2), (char[]){'\\', letter[text.data[i]]}, 2);
		start = i + 1;
	}
	if (start < text.size)
		buffer_append(out, bytes_of(text.data + start, text.size - start));
}

void values_field(enum type type, struct bytes stored, struct buffer *out)
{
	ASSERT(type_holds(type, stored));
	if (type_size(type) == 0)
		escape(type, stored, out);
	else
		type_print(type, stored, out);
}

/* ---- writing JSON ---- */

/* Returns whether every JSON reader keeps this number exactly. */
static bool is_safe_number(enum type type, struct bytes stored)
{
	if (type == TYPE_U64)
		return type_get_u64(stored.data) <= (uint64_t)NUMBER_WHOLE_MAX;
	if (type == TYPE_I64)
		return type_get_i64(stored.data) <= NUMBER_WHOLE_MAX && type_get_i64(stored.data) >= -NUMBER_WHOLE_MAX;
	return type == TYPE_F64 && !__builtin_isinf(type_get_f64(stored.data));
}

static void put_base64(struct bytes data, struct buffer *out)
{
	size_t size = base64_size(data.size);

	buffer_append(out, bytes_of_text("\""));
	base64_encode(buffer_extend(out, size), data);
	buffer_append(out, bytes_of_text("\""));
}

void values_member(const char *name, enum type type, struct bytes stored, struct buffer *out)
{
	bool is_binary = type == TYPE_BYTES && !bytes_are_utf8(stored);

	ASSERT(type_holds(type, stored));
	buffer_append(out, bytes_of_text("\""));
	buffer_append(out, bytes_of_text(name));
	buffer_append(out, bytes_of_text(is_binary ? "_b64\":" : "\":"));
	if (is_binary) {
		put_base64(stored, out);
	} else if (type == TYPE_BYTES || type == TYPE_STR) {
		jsontext_quote(out, stored);
	} else if (type == TYPE_JSON) {
		buffer_append(out, stored);
	} else {
		struct bytes quote = bytes_of_text(type == TYPE_BOOL || is_safe_number(type, stored) ? "" : "\"");

		buffer_append(out, quote);
		type_print(type, stored, out);
		buffer_append(out, quote);
	}
}

void values_entry_open(const struct collection_shape *shape, const struct bytes part[PARTS], struct buffer *out)
{
	const char *before = "{";
	struct buffer room = {0};

	for (unsigned i = 0; i < PARTS; i++) {
		if (!collection_has(shape->kind, (enum part)i))
			continue;
		buffer_append(out, bytes_of_text(before));
		values_member(values_part_name((enum part)i), shape->type[i],
			values_shown((enum part)i, shape->type[i], part[i], &room), out);
		before = ",";
	}
	buffer_fini(&room);
}

/* ---- listed names ---- */

void values_listed(const struct collection_shape *shape, struct bytes name, struct buffer *out)
{
	char capacity[24];

	buffer_append(out, bytes_of_text(collection_kind_name(shape->kind)));
	buffer_append(out, bytes_of_text(" "));
	buffer_append(out, name);
	buffer_append(out, bytes_of_text(" "));
	collection_types_print(shape, out);
	if (shape->capacity == 0)
		return;
	snprintf(capacity, sizeof capacity, " %llu", (unsigned long long)shape->capacity);
	buffer_append(out, bytes_of_text(capacity));
}

enum error values_read_listed(struct bytes text, struct collection_shape *shape, struct bytes *name)
{
	const uint8_t *first = text.size > 0 ? memchr(text.data, ' ', text.size) : NULL, *last;
	struct collection_shape read = {0};
	struct buffer capacity = {0};

	if (!first || collection_kind_from_name(bytes_of(text.data, (size_t)(first - text.data)), &read.kind) != OK)
		return ERROR_BAD_TEXT;
	last = memrchr(text.data, ' ', text.size);
	if (read.kind == COLLECTION_PQUEUE &&
		type_from_text(TYPE_U64, bytes_of(last + 1, text.size - 1 - (size_t)(last - text.data)), &capacity) == OK) {
		read.capacity = type_get_u64(capacity.data);
		text.size = (size_t)(last - text.data);
		last = text.size > 0 ? memrchr(text.data, ' ', text.size) : first;
	}
	buffer_fini(&capacity);
	if (!last || last <= first + 1 ||
		collection_types_from_text(bytes_of(last + 1, text.size - 1 - (size_t)(last - text.data)), &read) != OK)
		return ERROR_BAD_TEXT;
	*shape = read;
	*name = bytes_of(first + 1, (size_t)(last - first) - 1);
	return OK;
}

void values_limit(enum collection_kind kind, char text[VALUES_LIMIT_SIZE])
{
	static const char *const subject[COLLECTION_KINDS] = {[COLLECTION_MAP] = "an entry", [COLLECTION_VEC] = "a value",
		[COLLECTION_SET] = "a key", [COLLECTION_CELL] = "a value", [COLLECTION_ONCE] = "a value", [COLLECTION_PQUEUE] = "an entry"};
	static const char *const together[COLLECTION_KINDS] = {[COLLECTION_MAP] = ", key and value together",
		[COLLECTION_PQUEUE] = ", priority, key and value together"};

	snprintf(text, VALUES_LIMIT_SIZE, "%s is limited to %u bytes%s", subject[kind], COLLECTION_ENTRY_MAX,
		together[kind] ? together[kind] : "");
}
