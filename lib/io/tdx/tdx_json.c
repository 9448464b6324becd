/*
 * tdx_json.c - see tdx_json.h.
 */
#include "io/tdx/tdx_json.h"

#include "core/wire/json_scan.h"
#include "core/base/text.h"

#define NUMBER_MAX 999999999

static void skip_string(struct json_scan *scan)
{
	for (scan->at++; scan->at < scan->end && !json_take_here(scan, '"'); scan->at++)
		if (*scan->at == '\\' && scan->at + 1 < scan->end)
			scan->at++;
}

/* Reads up to the next separator outside strings and brackets. */
static struct bytes take_value(struct json_scan *scan)
{
	const uint8_t *start;
	size_t depth = 0;

	json_skip_space(scan);
	start = scan->at;
	while (scan->at < scan->end && (depth > 0 || !strchr(",:]} \t\r\n", *scan->at))) {
		uint8_t byte = *scan->at;

		if (byte == '"') {
			skip_string(scan);
			continue;
		}
		if (byte == '{' || byte == '[')
			depth++;
		else if (byte == '}' || byte == ']')
			depth--;
		scan->at++;
	}
	return bytes_of(start, (size_t)(scan->at - start));
}

static struct json_scan scan_of(struct bytes text)
{
	return (struct json_scan){text.data, text.size > 0 ? text.data + text.size : text.data};
}

static struct bytes unquoted(struct bytes value)
{
	bool is_string = value.size >= 2 && value.data[0] == '"' && value.data[value.size - 1] == '"';

	return is_string ? bytes_of(value.data + 1, value.size - 2) : (struct bytes){0};
}

struct bytes tdx_json_member(struct bytes object, const char *name)
{
	struct json_scan scan = scan_of(object);

	for (uint8_t separator = '{'; object.size > 0 && json_take(&scan, separator); separator = ',') {
		struct bytes found = unquoted(take_value(&scan)), value;

		if (!json_take(&scan, ':'))
			break;
		value = take_value(&scan);
		if (bytes_equal(found, bytes_of_text(name)))
			return value;
	}
	return (struct bytes){0};
}

bool tdx_json_next(struct bytes *array, struct bytes *item)
{
	struct json_scan scan = scan_of(*array);

	if (array->size == 0 || (!json_take(&scan, '[') && !json_take(&scan, ',')))
		return false;
	*item = take_value(&scan);
	*array = bytes_of(scan.at, (size_t)(scan.end - scan.at));
	return item->size > 0;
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
