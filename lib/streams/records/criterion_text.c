/* criterion_text.c - see criterion_text.h. */
#include "streams/records/criterion_text.h"

#include <stdio.h>
#include <string.h>

#include "core/base/minmax.h"
#include "core/base/text.h"
#include "core/wire/json_scan.h"
#include "streams/records/decimal.h"
#include "streams/records/wildcard.h"

#define OPERATOR_BYTES "=<>~"
#define SHOWN_MAX 160 /* bytes of a condition in a message */
#define SHOWN(text) (int)u64_min((text).size, SHOWN_MAX), (const char *)(text).data

/* An operator comes before those that are a part of it. */
static const struct {
	const char *text;
	enum criterion_kind kind;
} operators[] = {
	{"!=", CRITERION_NOT_EQUAL},
	{"<=", CRITERION_AT_MOST},
	{">=", CRITERION_AT_LEAST},
	{"=", CRITERION_FIELD},
	{"<", CRITERION_LESS},
	{">", CRITERION_GREATER},
	{"~", CRITERION_WILDCARD},
};

/* ---- bare text ---- */

static bool skip_digits(struct bytes *rest, const char *separator, size_t digits)
{
	return text_skip(rest, separator) && text_span(rest, TEXT_DIGITS).size == digits;
}

/* Accepts 2026-01, 2026-01-31 and 2026-01-31T12, and after the hour the characters of a time and its zone. */
static bool is_iso_date(struct bytes text)
{
	if (!skip_digits(&text, "", 4) || !skip_digits(&text, "-", 2))
		return false;
	if (text.size > 0 && !skip_digits(&text, "-", 2))
		return false;
	if (text.size > 0 && !skip_digits(&text, text.data[0] == ' ' ? " " : "T", 2))
		return false;
	return text_trim(text, TEXT_DIGITS ":.+-Z").size == 0;
}

static bool is_bound(enum criterion_kind kind)
{
	return kind >= CRITERION_LESS && kind <= CRITERION_AT_LEAST;
}

/* The functions below return why a text needs quotes, or NULL. */
static const char *flaw_of_field(struct bytes field)
{
	bool is_name = text_trim(field, TEXT_SPACE "'").size == field.size && !text_starts_with(field, ".") &&
		!text_starts_with(field, "$.") && !text_ends_with(field, "!");

	return is_name ? NULL : "has more than a name such as a.b before its operator (= != < <= > >= ~)";
}

static const char *flaw_of_value(enum criterion_kind kind, struct bytes value)
{
	struct bytes start = value, later = value;
	struct decimal number;

	if (value.size == 0)
		return "has no value";
	if (text_span(&start, "\"'").size > 0)
		return "has a quote that does not enclose its value as a JSON string";
	if (text_trim(value, TEXT_SPACE).size < value.size)
		return "has spaces around its value";
	text_take(&later, " ,;&|");
	size_t later_size = later.size;

	if (text_span(&start, OPERATOR_BYTES).size > 0 || text_take(&later, OPERATOR_BYTES).size < later_size)
		return "has more than one operator (= != < <= > >= ~)";
	if (is_bound(kind) && !decimal_parse(value, &number) && !is_iso_date(value))
		return "has neither a number such as 5000 nor a date such as 2026-01-31";
	return NULL;
}

/* ---- quotes ---- */

/* Removes a JSON string from the front of *rest, and appends its content. If there is none, it changes nothing. */
static bool take_string(struct bytes *rest, struct buffer *out)
{
	if (!text_starts_with(*rest, "\""))
		return false;
	struct json_scan scan = {rest->data + 1, rest->data + rest->size};
	size_t before = out->size;

	if (json_string(&scan, out) != NULL) {
		out->size = before;
		return false;
	}
	*rest = bytes_of(scan.at, (size_t)(scan.end - scan.at));
	return true;
}

/* The single quote is escaped too, so that the advice can be pasted into a shell. */
static void put_string(struct bytes text, struct buffer *out)
{
	buffer_append(out, bytes_of_text("\""));
	for (size_t i = 0; i < text.size; i++) {
		uint8_t byte = text.data[i];
		char escaped[sizeof "\\u0000"];

		if (byte < ' ' || byte == '\'')
			snprintf(escaped, sizeof escaped, "\\u%04x", byte);
		else
			snprintf(escaped, sizeof escaped, "%s%c", byte == '"' || byte == '\\' ? "\\" : "", byte);
		buffer_append(out, bytes_of_text(escaped));
	}
	buffer_append(out, bytes_of_text("\""));
}

/* bare: the part of the text that needs quotes, or NULL. Returns false. */
static bool refuse(struct bytes text, const char *flaw, const struct bytes *bare, char out[CRITERION_MISTAKE_SIZE])
{
	struct buffer quoted = {0};

	if (bare) {
		size_t start = (size_t)(bare->data - text.data), end = start + bare->size;

		buffer_append(&quoted, bytes_of(text.data, start));
		put_string(*bare, &quoted);
		buffer_append(&quoted, bytes_of(text.data + end, text.size - end));
	}
	if (bare && quoted.size <= SHOWN_MAX)
		snprintf(out, CRITERION_MISTAKE_SIZE, "'%.*s' %s; if that text is meant, write '%.*s'", SHOWN(text), flaw,
			SHOWN(quoted));
	else
		snprintf(out, CRITERION_MISTAKE_SIZE, "'%.*s' %s%s", SHOWN(text), flaw,
			bare ? "; if that text is meant, write it as a JSON string" : "");
	buffer_fini(&quoted);
	return false;
}

/*
 * An encoded bound that spells a number is compared as one. This turns the bound at the end of *room into an adjacent string
 * that selects the same UTF-8 texts by their bytes: >"5" into >="5\0", and >="5" into >="4\xff". Returns the new operator.
 */
static enum criterion_kind force_byte_order(enum criterion_kind kind, struct buffer *room)
{
	if (kind == CRITERION_GREATER || kind == CRITERION_AT_MOST) {
		*buffer_extend(room, 1) = '\0';
		return kind == CRITERION_GREATER ? CRITERION_AT_LEAST : CRITERION_LESS;
	}
	room->data[room->size - 1]--;
	*buffer_extend(room, 1) = UINT8_MAX;
	return kind;
}

/* ---- conditions ---- */

static struct bytes take_bare_field(struct bytes *rest)
{
	struct bytes after = *rest, field = text_take(&after, OPERATOR_BYTES);

	if (field.size < rest->size && rest->data[field.size] == '=' && text_ends_with(field, "!"))
		field.size--;
	if (field.size > 0)
		*rest = bytes_of(rest->data + field.size, rest->size - field.size);
	return field;
}

static bool take_operator(struct bytes *rest, enum criterion_kind *out)
{
	for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
		if (text_skip(rest, operators[i].text)) {
			*out = operators[i].kind;
			return true;
		}
	}
	return false;
}

static bool has_named_class(struct bytes pattern)
{
	return memmem(pattern.data, pattern.size, "[[:", 3) || memmem(pattern.data, pattern.size, ":]]", 3);
}

bool criterion_parse(struct bytes text, struct buffer *room, struct criterion *out, char mistake[CRITERION_MISTAKE_SIZE])
{
	struct bytes rest = text, field = {0};
	enum criterion_kind kind;
	struct decimal number;
	const char *flaw;

	buffer_clear(room);
	if (!take_string(&rest, room)) {
		field = take_bare_field(&rest);
		buffer_append(room, field);
	}
	size_t path_size = room->size;

	if (!take_operator(&rest, &kind) || path_size == 0)
		return refuse(text, "is not FIELD=VALUE, nor a field with one of the operators != < <= > >= ~", NULL, mistake);
	if ((flaw = flaw_of_field(field)) != NULL)
		return refuse(text, flaw, &field, mistake);
	struct bytes value = rest;

	if (!take_string(&rest, room) || rest.size > 0) {
		if ((flaw = flaw_of_value(kind, value)) != NULL)
			return refuse(text, flaw, &value, mistake);
		if (kind == CRITERION_WILDCARD && has_named_class(value))
			return refuse(text, "has a named class, which patterns lack; use a range such as [0-9]", NULL, mistake);
		buffer_append(room, value);
	} else if (is_bound(kind) && decimal_parse(bytes_of(room->data + path_size, room->size - path_size), &number)) {
		kind = force_byte_order(kind, room);
	}
	if (kind == CRITERION_WILDCARD && room->size - path_size > WILDCARD_SIZE_MAX)
		return refuse(text, "has a pattern of more than 256 bytes", NULL, mistake);
	*out = (struct criterion){kind, bytes_of(room->data, path_size),
		bytes_of(room->data + path_size, room->size - path_size)};
	return true;
}

bool criterion_check_together(const struct criterion *criterion, size_t count, char out[CRITERION_MISTAKE_SIZE])
{
	const struct criterion *conflict = criteria_find_conflict(criterion, count);

	if (conflict == NULL)
		return true;
	if (conflict->kind == CRITERION_PREFIX)
		snprintf(out, CRITERION_MISTAKE_SIZE, "a condition needs a JSON object, and none starts with the prefix '%.*s'",
			SHOWN(conflict->value));
	else if (conflict->kind == CRITERION_NOT_EQUAL)
		snprintf(out, CRITERION_MISTAKE_SIZE, "'%.*s' cannot both have and lack the value '%.*s'",
			SHOWN(conflict->path), SHOWN(conflict->value));
	else
		snprintf(out, CRITERION_MISTAKE_SIZE,
			"every condition must hold, but '%.*s' has two values; use one consumer or group for each, "
			"or exclude the other values with '%.*s!=VALUE'",
			SHOWN(conflict->path), SHOWN(conflict->path));
	return false;
}
