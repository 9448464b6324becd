/*
 * json_put.c - see json_put.h.
 */
#include "program/formats/json_put.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/formats/jsontext.h"

void json_put_name(struct buffer *out, const char *name)
{
	if (out->size > 0 && !strchr("{[\n", out->data[out->size - 1]))
		*buffer_extend(out, 1) = ',';
	if (!name)
		return;
	*buffer_extend(out, 1) = '"';
	buffer_append(out, bytes_of_text(name));
	buffer_append(out, bytes_of_text("\":"));
}

void json_put_raw(struct buffer *out, const char *name, struct bytes json)
{
	json_put_name(out, name);
	buffer_append(out, json.size > 0 ? json : bytes_of_text("null"));
}

void json_put_null(struct buffer *out, const char *name)
{
	json_put_raw(out, name, bytes_of_text("null"));
}

void json_put_number(struct buffer *out, const char *name, uint64_t number)
{
	char digits[20]; /* of UINT64_MAX */
	size_t at = sizeof digits;

	do {
		digits[--at] = (char)('0' + number % 10);
		number /= 10;
	} while (number > 0);
	json_put_raw(out, name, bytes_of(digits + at, sizeof digits - at));
}

void json_put_digits(struct buffer *out, const char *name, uint64_t number)
{
	char digits[sizeof "18446744073709551615"];

	snprintf(digits, sizeof digits, "%" PRIu64, number);
	json_put_text(out, name, digits);
}

void json_put_text(struct buffer *out, const char *name, const char *text)
{
	if (!text) {
		json_put_null(out, name);
		return;
	}
	json_put_name(out, name);
	jsontext_quote(out, bytes_of_text(text));
}

void json_put_open(struct buffer *out, const char *name, char bracket)
{
	json_put_raw(out, name, bytes_of(&bracket, 1));
}

void json_put_close(struct buffer *out, const char *brackets)
{
	buffer_append(out, bytes_of_text(brackets));
}
