/* fields.c - see fields.h. */
#include "core/wire/fields.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"

/* A text ends before its NUL. */
static struct bytes value_of(const struct field_row *field, const void *owner)
{
	const char *member = (const char *)owner + field->offset;

	return bytes_of(member, field->type == FIELD_IS_TEXT ? strlen(member) : field->size);
}

static bool is_set(const struct field_row *field, const void *owner)
{
	struct bytes value = value_of(field, owner);

	for (size_t i = 0; i < value.size; i++)
		if (value.data[i] != 0)
			return true;
	return false;
}

static size_t count_set(const struct field_row *table, const void *owner)
{
	size_t count = 0;

	for (const struct field_row *field = table; field->key != 0; field++)
		count += is_set(field, owner);
	return count;
}

static const struct field_row *find_field(const struct field_row *table, uint64_t key)
{
	for (const struct field_row *field = table; field->key != 0; field++)
		if (field->key == key)
			return field;
	return NULL;
}

union field_number {
	uint8_t narrow;
	uint32_t medium;
	uint64_t wide;
};

static uint64_t number_of(const struct field_row *field, const void *owner)
{
	union field_number number = {.wide = 0};

	ASSERT(field->type == FIELD_IS_NUMBER && field->size <= sizeof number);
	memcpy(&number, (const char *)owner + field->offset, field->size);
	return field->size == sizeof number.narrow    ? number.narrow
		: field->size == sizeof number.medium ? number.medium
						      : number.wide;
}

static void set_number(const struct field_row *field, void *owner, uint64_t value)
{
	union field_number number = {.wide = value};

	if (field->size == sizeof number.narrow)
		number.narrow = (uint8_t)value;
	else if (field->size == sizeof number.medium)
		number.medium = (uint32_t)value;
	else
		ASSERT(field->size == sizeof number.wide);
	memcpy((char *)owner + field->offset, &number, field->size);
}

bool fields_are_set(const struct field_row *table, const void *owner)
{
	return count_set(table, owner) > 0;
}

void fields_put(struct buffer *out, const struct field_row *table, const void *owner)
{
	if (!fields_are_set(table, owner))
		return;
	cbor_put_map(out, count_set(table, owner));
	for (const struct field_row *field = table; field->key != 0; field++) {
		ASSERT(field == table || field[-1].key < field->key);
		if (!is_set(field, owner))
			continue;
		cbor_put_uint(out, field->key);
		if (field->type == FIELD_IS_NUMBER)
			cbor_put_uint(out, number_of(field, owner));
		else if (field->type == FIELD_IS_BYTES)
			cbor_put_bytes(out, value_of(field, owner));
		else
			cbor_put_text(out, value_of(field, owner));
	}
}

static void get_string(struct cbor *in, const struct field_row *field, void *owner)
{
	struct bytes value = field->type == FIELD_IS_TEXT ? cbor_text(in) : cbor_bytes(in);
	uint8_t *member = (uint8_t *)owner + field->offset;

	if (field->type == FIELD_IS_TEXT ? value.size >= field->size || !text_is_printable(value) : value.size != field->size) {
		cbor_fail(in);
		return;
	}
	memset(member, 0, field->size);
	(void)bytes_move_to(&value, member);
}

void fields_get(struct cbor *in, size_t left, const struct field_row *table, void *owner)
{
	if (left > 1)
		cbor_fail(in);
	for (size_t pairs = left > 0 ? cbor_map(in, FIELD_PAIRS_MAX) : 0; pairs > 0; pairs--) {
		const struct field_row *field = find_field(table, cbor_uint(in));

		if (!field)
			cbor_skip(in);
		else if (field->type == FIELD_IS_NUMBER)
			set_number(field, owner, cbor_uint_up_to(in, field->most));
		else
			get_string(in, field, owner);
	}
}

void fields_format(const struct field_row *table, const void *owner, char *out, size_t size)
{
	size_t used = 0;

	out[0] = '\0';
	for (const struct field_row *field = table; field->key != 0; field++) {
		if (is_set(field, owner))
			used += (size_t)snprintf(out + used, size - used, "%s%u=%" PRIu64, used > 0 ? " " : "", field->key,
				number_of(field, owner));
		ASSERT(used < size);
	}
}

void fields_parse(struct bytes text, const struct field_row *table, void *owner)
{
	while (text.size > 0) {
		struct bytes word = text_take(&text, " ");
		uint64_t key = 0, value = 0;
		const struct field_row *field = text_number(text_take(&word, "="), UINT_MAX, &key) ? find_field(table, key)
												   : NULL;

		if (field && text_number(word, field->most, &value))
			set_number(field, owner, value);
	}
}
