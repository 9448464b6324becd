/*
 * tdx_json.c - see tdx_json.h.
 */
#include "io/tdx/tdx_json.h"

#include "core/wire/json_scan.h"
#include "core/base/text.h"

#define NUMBER_MAX 999999999

static struct bytes unquoted(struct bytes value)
{
	bool is_string = value.size >= 2 && value.data[0] == '"' && value.data[value.size - 1] == '"';

	return is_string ? bytes_of(value.data + 1, value.size - 2) : (struct bytes){0};
}

struct bytes tdx_json_member(struct bytes object, const char *name)
{
	struct bytes found, value;

	while (json_next_member(&object, &found, &value))
		if (text_is(found, name))
			return value;
	return (struct bytes){0};
}

struct bytes tdx_json_text(struct bytes object, const char *name)
{
	return unquoted(tdx_json_member(object, name));
}

bool tdx_json_number(struct bytes object, const char *name, uint32_t *out)
{
	uint64_t value;

	if (!text_number(tdx_json_member(object, name), NUMBER_MAX, &value))
		return false;
	*out = (uint32_t)value;
	return true;
}

bool tdx_json_hex(struct bytes object, const char *name, uint8_t *out, size_t size)
{
	struct bytes text = tdx_json_text(object, name);

	return text.size == 2 * size && bytes_get_hex(text, out);
}
