/*
 * json.c - a scanner that reads forward once. Nested values are only checked, not decoded.
 *
 * Strings can be decoded in place, because the text of an escape is never longer than the escape itself.
 */
#include "core/wire/json.h"

#include "core/wire/json_scan.h"

#include <stdlib.h>
#include <string.h>

/* ---- strings ---- */

/* What to do with a string while it is read. */
struct json_reading {
	uint8_t *into;             /* where to decode to; NULL: only compare */
	size_t size;               /* of the decoded text so far */
	struct bytes wanted;
	bool same;                 /* equal to `wanted` so far */
};

/* Reads from behind the opening quote to behind the closing one. */
static bool read_string(struct json_scan *scan, struct json_reading *reading)
{
	while (scan->at < scan->end) {
		uint8_t out[4];
		size_t size = 1;

		out[0] = *scan->at++;
		if (out[0] == '"')
			return true;
		if (out[0] < 0x20)
			return false;
		if (out[0] == '\\')
			size = json_escape(scan, out);
		if (size == 0)
			return false;
		reading->same = reading->same && size <= reading->wanted.size - reading->size &&
			memcmp(out, reading->wanted.data + reading->size, size) == 0;
		if (reading->into != NULL)
			memcpy(reading->into + reading->size, out, size);
		reading->size += size;
	}
	return false;
}

/* ---- values ---- */

static bool is_at(const struct json_scan *scan, const char *one_of)
{
	return scan->at < scan->end && *scan->at != '\0' && strchr(one_of, *scan->at) != NULL;
}

static bool skip_name(struct json_scan *scan)
{
	struct json_reading reading = {.same = false};

	return json_take(scan, '"') && read_string(scan, &reading) && json_take(scan, ':');
}

static bool skip_scalar(struct json_scan *scan)
{
	struct json_reading reading = {.same = false};

	if (json_take_here(scan, '"'))
		return read_string(scan, &reading);
	return scan->at < scan->end && (json_word(scan) || json_number(scan) == NULL);
}

/* Skips a value, and checks its grammar. */
static bool skip_value(struct json_scan *scan)
{
	uint8_t closing[JSON_DEPTH_MAX]; /* for each open bracket */
	size_t depth = 0;

	do {
		if (depth > 0 && closing[depth - 1] == '}' && !skip_name(scan))
			return false;
		json_skip_space(scan);
		if (is_at(scan, "{[")) {
			if (depth == JSON_DEPTH_MAX)
				return false;
			closing[depth] = *scan->at++ == '{' ? '}' : ']';
			if (!json_take(scan, closing[depth])) {
				depth++;
				continue;
			}
		} else if (!skip_scalar(scan)) {
			return false;
		}
		while (depth > 0 && !json_take(scan, ','))
			if (!json_take(scan, closing[--depth]))
				return false;
	} while (depth > 0);
	return true;
}

static enum json_kind kind_of(uint8_t first)
{
	switch (first) {
	case '{':
		return JSON_OBJECT;
	case '[':
		return JSON_ARRAY;
	case 't':
	case 'f':
	case 'n':
		return JSON_LITERAL;
	default:
		return JSON_NUMBER;
	}
}

/* ---- the object ---- */

/* Begins behind the opening quote. Decodes the string in place; `text` is the writable text that is being scanned. */
static bool take_string(struct json_scan *scan, uint8_t *text, struct bytes *out)
{
	struct json_reading reading = {.into = text + (scan->at - text)};

	if (!read_string(scan, &reading))
		return false;
	*out = bytes_of(reading.into, reading.size);
	return true;
}

static int compare_names(const void *a, const void *b)
{
	return bytes_compare(((const struct json_member *)a)->name, ((const struct json_member *)b)->name);
}

static bool has_unique_names(struct json_object *object)
{
	qsort(object->member, object->count, sizeof *object->member, compare_names);
	for (size_t i = 1; i < object->count; i++)
		if (bytes_equal(object->member[i - 1].name, object->member[i].name))
			return false;
	return true;
}

static bool read_member(struct json_scan *scan, uint8_t *text, struct json_object *out)
{
	struct json_member *member = &out->member[out->count];
	const uint8_t *from;

	if (out->count == JSON_MEMBERS_MAX || !json_take(scan, '"') || !take_string(scan, text, &member->name))
		return false;
	if (!json_take(scan, ':'))
		return false;
	json_skip_space(scan);
	if (is_at(scan, "\"")) {
		scan->at++;
		member->value.kind = JSON_STRING;
		if (!take_string(scan, text, &member->value.text))
			return false;
	} else {
		from = scan->at;
		if (!skip_value(scan))
			return false;
		member->value.kind = kind_of(*from);
		member->value.text = bytes_of(from, (size_t)(scan->at - from));
	}
	out->count++;
	return true;
}

bool json_read(uint8_t *text, size_t size, struct json_object *out)
{
	struct json_scan scan = {text, text + size};

	out->count = 0;
	if (!bytes_are_utf8(bytes_of(text, size)) || !json_take(&scan, '{'))
		return false;
	if (!json_take(&scan, '}')) {
		do {
			if (!read_member(&scan, text, out))
				return false;
		} while (json_take(&scan, ','));
		if (!json_take(&scan, '}'))
			return false;
	}
	json_skip_space(&scan);
	return scan.at == scan.end && has_unique_names(out);
}

const struct json_value *json_find(const struct json_object *object, const char *name)
{
	for (size_t i = 0; i < object->count; i++)
		if (bytes_equal(object->member[i].name, bytes_of_text(name)))
			return &object->member[i].value;
	return NULL;
}

bool json_is_text(const struct json_value *value, struct bytes text)
{
	return value != NULL && value->kind == JSON_STRING && bytes_equal(value->text, text);
}

bool json_array_has(const struct json_value *value, struct bytes text)
{
	if (value == NULL || value->kind != JSON_ARRAY)
		return false;
	for (struct bytes rest = value->text, item; json_next_element(&rest, &item);) {
		struct json_scan scan = {item.data, item.data + item.size};
		struct json_reading reading = {.wanted = text, .same = true};

		if (json_take_here(&scan, '"') && read_string(&scan, &reading) && reading.same && reading.size == text.size)
			return true;
	}
	return false;
}
