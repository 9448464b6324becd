/*
 * document.c - see document.h.
 *
 * A text is read once, forward, and written at the same time. The members of an object wait on a stack, above those of the
 * objects around it, and are sorted at its end. A large object is moved into that order only at the end of the text.
 */
#include "stores/values/document.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "stores/values/reordering.h"
#include "stores/values/type.h"
#include "core/wire/json_scan.h"

#define DIGITS_MIN 15 /* of a number as people write it */
#define DIGITS_MAX 17 /* tell every number from every other */
#define NUMBER_SIZE 40u
#define SMALL_OBJECT 1024 /* bytes; moving such an object at once saves the memory for its order */
#define ENVELOPE_DEPTH 3 /* as in {"steps":[{"value":...}]} */

struct document_member {
	size_t name_at;    /* in `names` */
	struct bytes name; /* decoded; valid while members are sorted */
	struct reordering_range range; /* of "name":value in the output */
};

struct reader {
	struct json_scan scan;
	const uint8_t *text;
	enum document_numbers numbers;
	struct buffer *out;
	struct buffer names;
	struct document_member *member;
	size_t members, members_room;
	struct reordering order;
	unsigned depth_left;
	struct document_fault *fault;
};

static bool fail(struct reader *reader, const char *what)
{
	reader->fault->what = what;
	reader->fault->at = (size_t)(reader->scan.at - reader->text);
	return false;
}

static void put(struct reader *reader, const char *text)
{
	buffer_append(reader->out, bytes_of_text(text));
}

/* ---- numbers ---- */

static bool read_double(struct bytes text, double *out)
{
	struct buffer stored = {0};
	bool fits = type_from_text(TYPE_F64, text, &stored) == OK;

	if (fits)
		*out = type_get_f64(stored.data);
	buffer_fini(&stored);
	return fits;
}

/* A number without a point or an exponent would be a whole one. printf writes e+05, JSON libraries e5. */
static void print_double(double value, int digits, char out[NUMBER_SIZE])
{
	size_t size = (size_t)snprintf(out, NUMBER_SIZE, "%.*g", digits, value);
	char *exponent = strchr(out, 'e'), *from;

	ASSERT(size + 2 < NUMBER_SIZE);
	if (out[strcspn(out, ".e")] == '\0')
		memcpy(out + size, ".0", 3);
	if (!exponent)
		return;
	exponent += exponent[1] == '-' ? 2 : 1;
	for (from = exponent; *from == '+' || *from == '0'; from++)
		;
	memmove(exponent, from, strlen(from) + 1);
}

static bool is_whole(struct bytes number)
{
	for (size_t i = 0; i < number.size; i++)
		if (number.data[i] == '.' || (number.data[i] | 0x20) == 'e')
			return false;
	return true;
}

/* Writes a fraction with the fewest digits, from `digits` on, that stand for the same number. */
static void put_number(struct bytes number, int digits, struct buffer *out)
{
	bool is_negative = number.data[0] == '-';
	struct bytes positive = {number.data + is_negative, number.size - is_negative};
	char text[NUMBER_SIZE];
	double value, again;

	if (is_whole(number) || !read_double(positive, &value)) {
		buffer_append(out, is_whole(number) && bytes_equal(number, bytes_of_text("-0")) ? positive : number);
		return;
	}
	do
		print_double(value, digits, text);
	while (digits++ < DIGITS_MAX && read_double(bytes_of_text(text), &again) && (again < value || again > value));
	if (is_negative)
		buffer_append(out, bytes_of_text("-"));
	buffer_append(out, bytes_of_text(text));
}

static bool read_number(struct reader *reader)
{
	const uint8_t *from = reader->scan.at;
	const char *problem = json_number(&reader->scan);
	struct bytes number = {from, (size_t)(reader->scan.at - from)};

	if (problem)
		return fail(reader, problem);
	if (reader->numbers == DOCUMENT_ONE_FORM)
		put_number(number, DIGITS_MAX, reader->out);
	else
		buffer_append(reader->out, number);
	return true;
}

/* ---- strings ---- */

/* Other writers of JSON escape the same bytes in the same way; what was stored before has to stay equal. */
static void put_escaped(struct bytes text, struct buffer *out)
{
	static const char special[] = "\"\\\b\f\n\r\t", letter[] = "\"\\bfnrt";

	for (size_t i = 0; i < text.size; i++) {
		size_t from = i;
		const char *found;
		char escape[8];

		i += json_plain_size(bytes_of(text.data + i, text.size - i));
		buffer_append(out, bytes_of(text.data + from, i - from));
		if (i == text.size)
			break;
		found = text.data[i] != '\0' ? strchr(special, text.data[i]) : NULL;
		if (found)
			snprintf(escape, sizeof escape, "\\%c", letter[found - special]);
		else
			snprintf(escape, sizeof escape, "\\u%04X", text.data[i]);
		buffer_append(out, bytes_of_text(escape));
	}
}

/* Decodes and writes a string. `names` holds the decoded one, from *at on. */
static bool copy_string(struct reader *reader, size_t *at)
{
	*at = reader->names.size;
	const char *problem = json_string(&reader->scan, &reader->names);

	if (problem)
		return fail(reader, problem);
	put(reader, "\"");
	put_escaped(
		bytes_of(reader->names.data ? reader->names.data + *at : NULL, reader->names.size - *at), reader->out);
	put(reader, "\"");
	return true;
}

/* ---- objects ---- */

static int compare_members(const void *a, const void *b)
{
	return bytes_compare(((const struct document_member *)a)->name, ((const struct document_member *)b)->name);
}

/* The members from `first` on have been sorted. start: where the first one was written. */
static void rearrange(struct reader *reader, size_t first, struct reordering_mark start)
{
	reordering_add_list(&reader->order, &(struct reordering_range){start, reordering_mark(&reader->order, reader->out)});
	for (size_t i = first; i < reader->members; i++)
		reordering_add_item(&reader->order, &reader->member[i].range);
	if (reader->out->size - start.offset <= SMALL_OBJECT)
		reordering_apply(&reader->order, start, reader->out);
}

/* Sorts the members from `first` on and takes them off the stack. */
static bool end_object(struct reader *reader, size_t first)
{
	size_t count = reader->members - first, names_before = count > 0 ? reader->member[first].name_at : reader->names.size;
	bool is_sorted = true;

	for (size_t i = first; i < reader->members; i++) {
		struct document_member *member = &reader->member[i];
		size_t end = i + 1 < reader->members ? member[1].name_at : reader->names.size;

		member->name = bytes_of(
			reader->names.data ? reader->names.data + member->name_at : NULL, end - member->name_at);
		is_sorted = is_sorted && (i == first || compare_members(&member[-1], member) < 0);
	}
	if (!is_sorted) {
		struct reordering_mark from = reader->member[first].range.start;

		qsort(reader->member + first, count, sizeof *reader->member, compare_members);
		for (size_t i = first + 1; i < reader->members; i++)
			if (compare_members(&reader->member[i - 1], &reader->member[i]) == 0)
				return fail(reader, "an object has two members with the same name");
		rearrange(reader, first, from);
	}
	reader->names.size = names_before;
	reader->members = first;
	put(reader, "}");
	return true;
}

static bool read_value(struct reader *reader);

static bool read_member(struct reader *reader)
{
	struct document_member member = {.range.start = reordering_mark(&reader->order, reader->out)};
	size_t at = reader->members;

	if (!json_take(&reader->scan, '"'))
		return fail(reader, "a member of an object has no name in quotes");
	if (!copy_string(reader, &member.name_at))
		return false;
	if (!json_take(&reader->scan, ':'))
		return fail(reader, "a colon is missing after a member name");
	put(reader, ":");
	reader->member = memory_grow(reader->member, &reader->members_room, at + 1, sizeof member);
	reader->member[reader->members++] = member;
	if (!read_value(reader))
		return false;
	reader->member[at].range.end = reordering_mark(&reader->order, reader->out);
	return true;
}

static bool read_object(struct reader *reader)
{
	size_t first = reader->members;

	put(reader, "{");
	if (json_take(&reader->scan, '}'))
		return end_object(reader, first);
	do {
		if (reader->members > first)
			put(reader, ",");
		if (!read_member(reader))
			return false;
	} while (json_take(&reader->scan, ','));
	return json_take(&reader->scan, '}') ? end_object(reader, first) : fail(reader, "expected ',' or '}' in an object");
}

static bool read_array(struct reader *reader)
{
	put(reader, "[");
	if (!json_take(&reader->scan, ']')) {
		do {
			if (reader->out->data[reader->out->size - 1] != '[')
				put(reader, ",");
			if (!read_value(reader))
				return false;
		} while (json_take(&reader->scan, ','));
		if (!json_take(&reader->scan, ']'))
			return fail(reader, "expected ',' or ']' in an array");
	}
	put(reader, "]");
	return true;
}

/* ---- values ---- */

static bool read_word(struct reader *reader)
{
	const uint8_t *from = reader->scan.at;

	if (!json_word(&reader->scan))
		return read_number(reader);
	buffer_append(reader->out, bytes_of(from, (size_t)(reader->scan.at - from)));
	return true;
}

/* The recursion ends with depth_left. */
static bool read_value(struct reader *reader)
{
	bool is_fine;
	size_t at;

	json_skip_space(&reader->scan);
	if (json_take_here(&reader->scan, '"')) {
		if (!copy_string(reader, &at))
			return false;
		reader->names.size = at;
		return true;
	}
	if (reader->scan.at == reader->scan.end || (*reader->scan.at != '{' && *reader->scan.at != '['))
		return read_word(reader);
	if (reader->depth_left == 0)
		return fail(reader, "arrays and objects are nested more than 2048 deep");
	reader->depth_left--;
	is_fine = *reader->scan.at++ == '{' ? read_object(reader) : read_array(reader);
	reader->depth_left++;
	return is_fine;
}

static bool read_text(struct bytes text, enum document_numbers numbers, unsigned depth_max, struct buffer *out,
	struct document_fault *fault)
{
	struct reader reader = {.scan = {text.data, text.data + text.size},
		.text = text.data,
		.numbers = numbers,
		.out = out,
		.depth_left = depth_max,
		.fault = fault};
	size_t before = out->size;
	bool is_fine;

	if (text.size == 0 || !bytes_are_utf8(text)) {
		*fault =
			(struct document_fault){text.size == 0 ? "there is no JSON value" : "the text is not UTF-8", 0};
		return false;
	}
	is_fine = read_value(&reader);
	json_skip_space(&reader.scan);
	if (is_fine && reader.scan.at != reader.scan.end)
		is_fine = fail(&reader, "unexpected text follows the JSON value");
	if (is_fine)
		reordering_apply(&reader.order, (struct reordering_mark){.offset = before}, out);
	else
		out->size = before;
	reordering_fini(&reader.order);
	buffer_fini(&reader.names);
	memory_free(reader.member);
	return is_fine;
}

bool document_read(struct bytes text, enum document_numbers numbers, struct buffer *out, struct document_fault *fault)
{
	return read_text(text, numbers, DOCUMENT_DEPTH_MAX, out, fault);
}

bool document_read_envelope(struct bytes text, struct buffer *out, struct document_fault *fault)
{
	return read_text(text, DOCUMENT_AS_GIVEN, DOCUMENT_DEPTH_MAX + ENVELOPE_DEPTH, out, fault);
}

/* ---- stored forms ---- */

/* Returns the size of what a number may consist of at the front, or an e of something else. */
static size_t number_size(struct bytes text)
{
	return text_span(&text, TEXT_DIGITS "-+.eE").size;
}

/* Returns false if two texts differ in more than their numbers: the quick answer for most. */
static bool may_be_same(struct bytes a, struct bytes b)
{
	size_t at = 0, other = 0;

	for (;;) {
		at += number_size(bytes_of(a.data + at, a.size - at));
		other += number_size(bytes_of(b.data + other, b.size - other));
		if (at == a.size || other == b.size)
			return at == a.size && other == b.size;
		if (a.data[at++] != b.data[other++])
			return false;
	}
}

bool document_same(struct bytes a, struct bytes b)
{
	struct buffer one = {0}, other = {0};
	struct document_fault fault;
	bool is_same = bytes_equal(a, b);

	if (!is_same && may_be_same(a, b) && document_read(a, DOCUMENT_ONE_FORM, &one, &fault) &&
		document_read(b, DOCUMENT_ONE_FORM, &other, &fault))
		is_same = bytes_equal(buffer_bytes(&one), buffer_bytes(&other));
	buffer_fini(&one);
	buffer_fini(&other);
	return is_same;
}

/* Returns the size of the string at the front, quotes included. */
static size_t string_size(struct bytes text)
{
	return json_take_value(&(struct json_scan){text.data, text.data + text.size}).size;
}

/* Appends the digits of a number without its exponent, and without leading or trailing zeros. */
static void put_significant(struct bytes number, struct buffer *out)
{
	for (size_t i = 0; i < number.size && (number.data[i] | 0x20) != 'e'; i++)
		if (number.data[i] >= (out->size > 0 ? '0' : '1'))
			buffer_append(out, bytes_of(number.data + i, 1));
	while (out->size > 0 && out->data[out->size - 1] == '0')
		out->size--;
}

/* The digits are compared too, because different large integers can round to the same double. */
static bool is_same_number(struct bytes a, struct bytes b)
{
	struct buffer one = {0}, other = {0};
	bool is_same = document_same(a, b);
	double x, y;

	if (is_same || !read_double(a, &x) || !read_double(b, &y) || x < y || x > y)
		return is_same;
	put_significant(a, &one);
	put_significant(b, &other);
	is_same = bytes_equal(buffer_bytes(&one), buffer_bytes(&other));
	buffer_fini(&one);
	buffer_fini(&other);
	return is_same;
}

static bool starts_number(struct bytes text)
{
	return text.data[0] == '-' || (text.data[0] >= '0' && text.data[0] <= '9');
}

/* Takes a string, a number or one other byte off a text that is not empty. */
static struct bytes take_token(struct bytes *rest)
{
	struct bytes token = {rest->data, rest->data[0] == '"' ? string_size(*rest) : starts_number(*rest) ? number_size(*rest) : 1};

	*rest = bytes_of(rest->data + token.size, rest->size - token.size);
	return token;
}

bool document_equivalent(struct bytes a, struct bytes b)
{
	while (a.size > 0 && b.size > 0) {
		struct bytes one = take_token(&a), other = take_token(&b);

		if (starts_number(one) && starts_number(other) ? !is_same_number(one, other) : !bytes_equal(one, other))
			return false;
	}
	return a.size == b.size;
}

void document_print(struct bytes stored, struct buffer *out)
{
	while (stored.size > 0) {
		struct bytes token = take_token(&stored);

		if (starts_number(token))
			put_number(token, DIGITS_MIN, out);
		else
			buffer_append(out, token);
	}
}

bool document_next_member(struct bytes *rest, struct bytes *name, struct bytes *value)
{
	return json_next_member(rest, name, value);
}

bool document_member(struct bytes object, const char *name, struct bytes *value)
{
	struct bytes wanted = bytes_of_text(name), found, content;

	while (json_next_member(&object, &found, &content)) {
		if (bytes_equal(found, wanted)) {
			*value = content;
			return true;
		}
	}
	return false;
}

bool document_element(struct bytes *rest, struct bytes *element)
{
	return json_next_element(rest, element);
}

bool document_text(struct bytes string, struct buffer *out)
{
	return string.size >= 2 && string.data[0] == '"' &&
		json_string(&(struct json_scan){string.data + 1, string.data + string.size}, out) == NULL;
}
