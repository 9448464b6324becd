/* criterion_text.c - see criterion_text.h. */
#include "streams/records/criterion_text.h"

#include <stdio.h>
#include <string.h>

#include "core/base/minmax.h"
#include "core/base/text.h"
#include "streams/records/decimal.h"
#include "streams/records/wildcard.h"

#define SHOWN_MAX 128 /* bytes of a condition in a message */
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

const char *criterion_parse(struct bytes text, struct criterion *out)
{
	struct bytes value = text;

	text_take(&value, text_has(text, '=') ? "=" : "<>~");
	struct bytes head = bytes_of(text.data, text.size - value.size);

	for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
		if (!text_ends_with(head, operators[i].text))
			continue;
		head.size -= bytes_of_text(operators[i].text).size;
		*out = (struct criterion){operators[i].kind, head, value};
		if (out->kind == CRITERION_WILDCARD && value.size > WILDCARD_SIZE_MAX)
			return "has a pattern of more than 256 bytes";
		if (out->kind == CRITERION_LESS && text_starts_with(value, ">"))
			return "has <>, which is not an operator; write != for 'not equal'";
		return head.size > 0 ? NULL : "has no field before its operator";
	}
	return "is not FIELD=VALUE, and has none of the operators != < <= > >= ~";
}

/* ---- quotes ---- */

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

/* Such a value is more often an unset variable or a mistyped number, and would then match nothing. */
static bool needs_quotes(enum criterion_kind kind, struct bytes value)
{
	struct decimal number;

	return value.size == 0 ||
		(kind >= CRITERION_LESS && kind <= CRITERION_AT_LEAST && !decimal_parse(value, &number) && !is_iso_date(value));
}

static bool is_quoted(struct bytes text)
{
	return text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') && text.data[text.size - 1] == text.data[0];
}

static struct bytes unquoted(struct bytes text)
{
	return bytes_of(text.data + 1, text.size - 2);
}

static bool has_needed_quotes(const struct criterion *criterion)
{
	struct bytes value = criterion->value;

	return is_quoted(value) && value.data[0] == '"' && !text_has(unquoted(value), '"') &&
		needs_quotes(criterion->kind, unquoted(value));
}

/* ---- mistakes ---- */

static void put_condition(const struct criterion *criterion, struct buffer *out)
{
	buffer_append(out, criterion->path);
	for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
		if (operators[i].kind == criterion->kind)
			buffer_append(out, bytes_of_text(operators[i].text));
	buffer_append(out, criterion->value);
}

/* Turns =>, =< and =~ around. Without an operand, the second character cannot be meant as an operator. */
static bool reverse_operator(struct criterion *criterion)
{
	if (criterion->kind != CRITERION_FIELD || criterion->value.size < 2)
		return false;
	if (text_skip(&criterion->value, ">"))
		criterion->kind = CRITERION_AT_LEAST;
	else if (text_skip(&criterion->value, "<"))
		criterion->kind = CRITERION_AT_MOST;
	else if (text_skip(&criterion->value, "~"))
		criterion->kind = CRITERION_WILDCARD;
	return criterion->kind != CRITERION_FIELD;
}

/* Removes one mistake, and returns what it was; NULL: none is left. */
static const char *correct_one(struct criterion *criterion)
{
	struct bytes path = criterion->path, value = criterion->value;

	criterion->path = text_trim(path, TEXT_SPACE);
	if (criterion->path.size < path.size)
		return "spaces around the field";
	if (is_quoted(path)) {
		criterion->path = unquoted(path);
		return "quotes around the field";
	}
	if (text_skip(&criterion->path, ".") || text_skip(&criterion->path, "$."))
		return "a dot before the field";
	if (text_skip(&criterion->value, "="))
		return "a second =";
	if (reverse_operator(criterion))
		return "a reversed operator";
	criterion->value = text_trim(value, TEXT_SPACE);
	if (criterion->value.size < value.size)
		return "spaces around the value";
	if (!is_quoted(value) || has_needed_quotes(criterion))
		return NULL;
	criterion->value = unquoted(value);
	return "quotes around the value";
}

/* Appends the pattern with ranges in place of named classes. Returns whether it had one. */
static bool expand_classes(struct bytes pattern, struct buffer *out)
{
	static const char *const classes[][2] = {{"[:digit:]", "0-9"}, {"[:lower:]", "a-z"}, {"[:upper:]", "A-Z"},
		{"[:alpha:]", "a-zA-Z"}, {"[:alnum:]", "a-zA-Z0-9"}, {"[:xdigit:]", "0-9a-fA-F"}, {"[:blank:]", " \t"},
		{"[:space:]", " \t"}, {"[:print:]", " -~"}, {"[:graph:]", "\\!-~"}, {"[:cntrl:]", "! -~"},
		{"[:punct:]", "\\!-/:-@[-`{-~"}};
	const size_t count = sizeof classes / sizeof *classes;
	bool has_class = false;

	while (pattern.size > 0) {
		size_t i = 0, size = pattern.data[0] == '\\' && pattern.size > 1 ? 2 : 1;

		while (i < count && !text_skip(&pattern, classes[i][0]))
			i++;
		has_class |= i < count;
		buffer_append(out, i < count ? bytes_of_text(classes[i][1]) : bytes_of(pattern.data, size));
		if (i == count)
			pattern = bytes_of(pattern.data + size, pattern.size - size);
	}
	return has_class;
}

/* Whether the value continues with a separator and another operator, as in a=1,b=2 or a=1 and b=2. */
static bool has_second_condition(struct bytes value)
{
	text_take(&value, " ,;&|");
	return text_has(value, '=') || text_has(value, '<') || text_has(value, '>') || text_has(value, '~');
}

/* Returns the mistake of a value that needs quotes. Appends the condition with them, if the value has none inside. */
static const char *add_quotes(const struct criterion *criterion, struct buffer *out)
{
	if (!text_has(criterion->value, '"')) {
		put_condition(&(struct criterion){criterion->kind, criterion->path, bytes_of_text("\"")}, out);
		buffer_append(out, criterion->value);
		buffer_append(out, bytes_of_text("\""));
	}
	return criterion->value.size == 0 ? "no value; if the empty string is meant, it needs double quotes"
					  : "neither a number such as 5000 nor a date such as 2026-01-31; "
					    "if a string is meant, it needs double quotes";
}

/* Returns the first mistake, or NULL. Appends the corrected condition, if there is one. */
static const char *correct(struct criterion criterion, struct buffer *out)
{
	const char *cause = correct_one(&criterion);

	while (correct_one(&criterion) != NULL)
		continue;
	bool is_literal = has_needed_quotes(&criterion);

	if (criterion.path.size == 0)
		return "no field before its operator";
	if (text_ends_with(criterion.path, "!"))
		return "a negated operator, and only != exists";
	if (text_has(criterion.path, '<') || text_has(criterion.path, '>') ||
		(criterion.kind != CRITERION_WILDCARD && !is_literal && has_second_condition(criterion.value)))
		return "two operators; give each condition separately, or match such a value with ~ and a ? for each =";
	if (text_has(criterion.path, '~')) {
		put_condition(&criterion, out);
		for (size_t i = 0; i < out->size; i++)
			out->data[i] = out->data[i] == '=' ? '?' : out->data[i];
		return "an = in its pattern, where it would be split";
	}
	if (!is_literal && needs_quotes(criterion.kind, criterion.value))
		return add_quotes(&criterion, out);
	put_condition(&(struct criterion){.kind = criterion.kind, .path = criterion.path}, out);
	if (criterion.kind != CRITERION_WILDCARD)
		buffer_append(out, criterion.value);
	else if (expand_classes(criterion.value, out) && cause == NULL)
		cause = "a named class";
	return cause;
}

static bool find_foreign_syntax(const struct criterion *criterion, char out[CRITERION_MISTAKE_SIZE])
{
	struct buffer given = {0}, corrected = {0};
	const char *cause = correct(*criterion, &corrected);

	put_condition(criterion, &given);
	if (cause != NULL && corrected.size > 0)
		snprintf(out, CRITERION_MISTAKE_SIZE, "'%.*s' has %s; write '%.*s'", SHOWN(given), cause, SHOWN(corrected));
	else if (cause != NULL)
		snprintf(out, CRITERION_MISTAKE_SIZE, "'%.*s' has %s", SHOWN(given), cause);
	buffer_fini(&given);
	buffer_fini(&corrected);
	return cause != NULL;
}

bool criterion_accept(struct criterion *criterion, size_t count, char out[CRITERION_MISTAKE_SIZE])
{
	for (size_t i = 0; i < count; i++) {
		if (criterion[i].kind == CRITERION_PREFIX)
			continue;
		if (find_foreign_syntax(&criterion[i], out))
			return false;
		if (has_needed_quotes(&criterion[i]))
			criterion[i].value = unquoted(criterion[i].value);
	}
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
