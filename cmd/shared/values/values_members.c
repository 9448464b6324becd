/*
 * values_members.c - see values_members.h.
 */
#include "cmd/shared/values/values_members.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/shared/values/values.h"
#include "stores/values/document.h"

/* In stored form, an object has no blanks. So its size shows whether it has members besides those that were found. */
static size_t member_size(struct bytes object, const char *name, struct bytes *value)
{
	return document_member(object, name, value) ? strlen(name) + strlen("\"\":,") + value->size : 0;
}

static enum values_members classify(struct bytes object, enum part part, uint64_t index)
{
	static const char *const known[] = {"priority", "priority_b64", "key", "key_b64", "value", "value_b64", "index",
		"version", "op", "mosaik"};
	size_t size = strlen("{") + member_size(object, values_part_name(part), &(struct bytes){0});
	struct bytes value;
	char text[32];

	snprintf(text, sizeof text, "%s_b64", values_part_name(part));
	size += member_size(object, text, &value);
	size += member_size(object, "mosaik", &value);
	snprintf(text, sizeof text, "%" PRIu64, index);
	if (document_member(object, "index", &value) && bytes_equal(value, bytes_of_text(text)))
		size += member_size(object, "index", &value);
	if (size == object.size)
		return VALUES_MEMBERS_EXACT;
	size = strlen("{");
	for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
		size += member_size(object, known[i], &value);
	return size == object.size ? VALUES_MEMBERS_KNOWN : VALUES_MEMBERS_FOREIGN;
}

enum values_members values_members_of(struct bytes json, enum part part, uint64_t index)
{
	enum values_members members = VALUES_MEMBERS_EXACT;
	struct document_fault fault;
	struct buffer object = {0};

	if (json.size == 0 || !memchr(json.data, ',', json.size))
		return members;
	if (document_read(json, DOCUMENT_AS_GIVEN, &object, &fault) && object.data[0] == '{')
		members = classify(buffer_bytes(&object), part, index);
	buffer_fini(&object);
	return members;
}
