/*
 * json_field.c - a scanner that goes forward over a text, once.
 *
 *      { "a" : ... , "b" : { "c" : "value" } }        path b.c
 *            ^skip    ^enter    ^compare
 *
 * Values of no interest are skipped by counting brackets outside of strings, so depth costs nothing.
 */
#include "streams/records/json_field.h"

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/wire/json_scan.h"
#include "streams/records/decimal.h"

#include <string.h>

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

enum string_result { STRING_BAD, STRING_OTHER, STRING_SAME };

/* Reads a string, from behind its opening quote to behind its closing one. */
static enum string_result compare_string(struct json_scan *scan, struct bytes wanted)
{
	bool same = true;
	size_t at = 0;

	while (scan->at < scan->end) {
		uint8_t out[4];
		size_t size;

		out[0] = *scan->at++;
		if (out[0] == '"')
			return same && at == wanted.size ? STRING_SAME : STRING_OTHER;
		if (out[0] != '\\') {
			same = same && at < wanted.size && out[0] == wanted.data[at++];
			continue;
		}
		size = json_escape(scan, out);
		if (size == 0)
			return STRING_BAD;
		same = same && size <= wanted.size - at && memcmp(out, wanted.data + at, size) == 0;
		at += same ? size : 0;
	}
	return STRING_BAD;
}

/* Skips one value of any kind; scan is at its first byte. Returns false if there is none, or it has no end or a bad escape. */
static bool skip_value(struct json_scan *scan)
{
	const uint8_t *start = scan->at;
	struct json_skip skip = {0};
	enum json_stop stop;

	do
		stop = json_skip(scan, &skip);
	while (stop == JSON_STOP_LINE_FEED);
	return scan->at > start && (stop == JSON_STOP_END || skip.place == JSON_IN_WORD);
}

/* Inside an object: moves to the value of the member `name`. */
static bool find_member(struct json_scan *scan, struct bytes name)
{
	do {
		enum string_result result;

		if (!json_take(scan, '"'))
			return false;
		result = compare_string(scan, name);
		if (result == STRING_BAD || !json_take(scan, ':'))
			return false;
		json_skip_space(scan);
		if (result == STRING_SAME)
			return true;
		if (!skip_value(scan))
			return false;
	} while (json_take(scan, ','));
	return false;
}

/* Enters one object after the other: moves to the value at the end of the path. */
static bool follow(struct json_scan *scan, struct bytes path)
{
	while (path.size > 0)
		if (!json_take(scan, '{') || !find_member(scan, text_take(&path, ".")))
			return false;
	return true;
}

static bool find_value(struct bytes record, struct bytes path, struct json_scan *scan)
{
	ASSERT(path.size > 0);
	if (record.size == 0)
		return false;
	*scan = (struct json_scan){record.data, record.data + record.size};
	if (memchr(path.data, '.', path.size) && json_take(scan, '{') && find_member(scan, path))
		return true;
	scan->at = record.data;
	return follow(scan, path);
}

struct json_field_values json_field_values(struct bytes record, struct bytes path)
{
	struct json_field_values values = {.state = JSON_FIELD_IS_OVER};

	if (find_value(record, path, &values.rest))
		values.state = json_take(&values.rest, '[') ? JSON_FIELD_IS_ARRAY : JSON_FIELD_IS_SINGLE;
	return values;
}

/* *out: the next string or literal as it is written, with its quotes. */
static bool take_scalar(struct json_field_values *values, struct bytes *out)
{
	while (values->state != JSON_FIELD_IS_OVER) {
		json_skip_space(&values->rest);
		const uint8_t *start = values->rest.at;
		bool is_valid = skip_value(&values->rest);

		*out = bytes_of(start, (size_t)(values->rest.at - start));
		if (!is_valid || values->state == JSON_FIELD_IS_SINGLE || !json_take(&values->rest, ','))
			values->state = JSON_FIELD_IS_OVER;
		if (is_valid && *start != '{' && *start != '[')
			return true;
	}
	return false;
}

static bool is_same_literal(struct bytes text, struct bytes value)
{
	struct decimal one, other;

	return bytes_equal(text, value) ||
		(decimal_parse(value, &other) && decimal_parse(text, &one) && decimal_compare(&one, &other) == 0);
}

bool json_field_equals(struct bytes record, struct bytes path, struct bytes value)
{
	struct json_field_values values = json_field_values(record, path);
	struct bytes text;

	while (take_scalar(&values, &text)) {
		struct json_scan string = {text.data + 1, text.data + text.size};

		if (text.data[0] == '"' ? compare_string(&string, value) == STRING_SAME : is_same_literal(text, value))
			return true;
	}
	return false;
}

bool json_field_is_comparable(struct bytes record, struct bytes path)
{
	struct json_field_values values = json_field_values(record, path);
	struct bytes text;

	return (values.state == JSON_FIELD_IS_ARRAY && json_take(&values.rest, ']')) || take_scalar(&values, &text);
}

static uint64_t add_to_hash(uint64_t hash, struct bytes text, struct buffer *copy)
{
	if (copy != NULL)
		buffer_append(copy, text);
	for (size_t i = 0; i < text.size; i++)
		hash = (hash ^ text.data[i]) * FNV_PRIME;
	return hash;
}

/* text: NULL, or an empty buffer for the hashed bytes. */
static uint64_t hash_value(struct bytes record, struct bytes path, struct buffer *text)
{
	uint64_t hash = FNV_BASIS;
	struct json_scan scan;

	if (!find_value(record, path, &scan) || json_take(&scan, '{') || json_take(&scan, '['))
		return FNV_BASIS;
	if (!json_take(&scan, '"'))
		return add_to_hash(hash, json_take_value(&scan), text);
	for (size_t size = 1; size > 0 && scan.at < scan.end;) {
		uint8_t out[4] = {*scan.at++};

		if (out[0] == '"')
			return hash;
		size = out[0] == '\\' ? json_escape(&scan, out) : 1;
		hash = add_to_hash(hash, bytes_of(out, size), text);
	}
	if (text != NULL)
		buffer_clear(text);
	return FNV_BASIS;
}

uint64_t json_field_hash(struct bytes record, struct bytes path)
{
	return hash_value(record, path, NULL);
}

void json_field_decode(struct bytes record, struct bytes path, struct buffer *out)
{
	buffer_clear(out);
	(void)hash_value(record, path, out);
}

bool json_field_text(struct bytes record, struct bytes path, struct bytes *out)
{
	struct json_scan scan;

	if (!find_value(record, path, &scan))
		return false;
	const uint8_t *start = scan.at;

	if (!skip_value(&scan))
		return false;
	size_t quote = *start == '"';

	*out = bytes_of(start + quote, (size_t)(scan.at - start) - 2 * quote);
	return true;
}

/* text: has passed skip_value. */
static void resolve_escapes(struct bytes text, struct buffer *out)
{
	while (text.size > 0) {
		buffer_append(out, text_take(&text, "\\"));
		struct json_scan scan = {text.data, text.data + text.size};
		uint8_t character[4];

		if (text.size == 0)
			break;
		size_t size = json_escape(&scan, character);
		size_t used = size > 0 ? (size_t)(scan.at - text.data) : strlen("uD800");

		buffer_append(out, size > 0 ? bytes_of(character, size) : bytes_of_text("\xEF\xBF\xBD"));
		text = bytes_of(text.data + used, text.size - used);
	}
}

enum json_scalar json_field_next(struct json_field_values *values, struct buffer *scratch, struct bytes *out)
{
	if (!take_scalar(values, out))
		return JSON_SCALAR_NONE;
	if (out->data[0] != '"')
		return JSON_SCALAR_LITERAL;
	*out = bytes_of(out->data + 1, out->size - 2);
	if (text_has(*out, '\\')) {
		buffer_clear(scratch);
		resolve_escapes(*out, scratch);
		*out = buffer_bytes(scratch);
	}
	return JSON_SCALAR_STRING;
}

bool json_field_is_whole_object(struct bytes record)
{
	record = text_trim(record, TEXT_SPACE);
	if (!text_starts_with(record, "{") || !text_ends_with(record, "}"))
		return false;
	struct json_scan scan = {record.data, record.data + record.size};

	return skip_value(&scan) && scan.at == scan.end;
}
