/*
 * unused_members.c - see unused_members.h.
 */
#include "cmd/shared/values/unused_members.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/shared/options/options.h"
#include "cmd/shared/values/values.h"
#include "stores/values/document.h"
#include "core/base/text.h"

static bool is_used(const struct json_entry *entry, struct bytes name, struct bytes value)
{
	char index[24];

	if (text_is(name, "index")) {
		snprintf(index, sizeof index, "%" PRIu64, entry->index);
		return entry->kind == COLLECTION_VEC && text_is(value, index);
	}
	if (text_ends_with(name, "_b64"))
		name.size -= strlen("_b64");
	for (unsigned part = 0; part < PARTS; part++)
		if (collection_has(entry->kind, (enum part)part) && text_is(name, values_part_name((enum part)part)))
			return true;
	return false;
}

static void warn_once(struct unused_members *warned, uint64_t line, struct bytes name)
{
	char shown[VALUES_SHOWN_SIZE];

	for (size_t i = 0; i < warned->count; i++)
		if (bytes_equal(buffer_bytes(&warned->name[i]), name))
			return;
	if (warned->count == UNUSED_MEMBERS_MAX)
		return;
	buffer_append(&warned->name[warned->count++], name);
	values_quote(name, shown);
	warn("line %" PRIu64 " has the member \"%s\", which is not loaded%s%s", line, shown,
		strncmp(shown, "ttl", 3) == 0 ? "; write a TTL as \"mosaik\":{\"ttl_ms\":N}" : "",
		warned->count == UNUSED_MEMBERS_MAX ? "; further members are not named" : "");
}

/* The names are those of values_state.c. */
static void check_state(struct unused_members *warned, uint64_t line, struct bytes state)
{
	struct bytes name, value;

	while (document_next_member(&state, &name, &value))
		if (!text_is(name, "state") && !text_is(name, "attempts") && !text_is(name, "delay_ms") &&
			!text_is(name, "ttl_ms"))
			warn_once(warned, line, name);
}

void unused_members_warn(struct unused_members *warned, const struct json_entry *entry)
{
	struct bytes rest = entry->object, name, value;

	while (document_next_member(&rest, &name, &value))
		if (text_is(name, "mosaik"))
			check_state(warned, entry->line, value);
		else if (!is_used(entry, name, value))
			warn_once(warned, entry->line, name);
}

void unused_members_fini(struct unused_members *warned)
{
	for (size_t i = 0; i < warned->count; i++)
		buffer_fini(&warned->name[i]);
}
