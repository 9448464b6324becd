/* entry_members.c - see entry_members.h. */
#include "stores/entries/entry_members.h"

#include "core/base/text.h"
#include "stores/collections/change.h"
#include "stores/values/document.h"

#define NAME(text) {(const uint8_t *)(text), sizeof(text) - 1}

static const struct bytes names[ENTRY_MEMBERS] = {
	[MEMBER_PART + PART_PRIORITY] = NAME("priority"),
	[MEMBER_PART + PART_KEY] = NAME("key"),
	[MEMBER_PART + PART_VALUE] = NAME("value"),
	[MEMBER_PART_B64 + PART_PRIORITY] = NAME("priority_b64"),
	[MEMBER_PART_B64 + PART_KEY] = NAME("key_b64"),
	[MEMBER_PART_B64 + PART_VALUE] = NAME("value_b64"),
	[MEMBER_STATE] = NAME("mosaik"),
	[MEMBER_INDEX] = NAME("index"),
	[MEMBER_REVISION] = NAME("revision"),
	[MEMBER_OP] = NAME("op"),
	[MEMBER_VERSION] = NAME("version"),
	[MEMBER_LAST] = NAME("last"),
	[MEMBER_CURSOR] = NAME("cursor"),
	[MEMBER_JOB_STATE] = NAME("state"),
	[MEMBER_READY_AT] = NAME("ready_at"),
	[MEMBER_TRY] = NAME("try"),
	[MEMBER_HOST] = NAME("host"),
	[MEMBER_HOST_B64] = NAME("host_b64"),
	[MEMBER_STATUS] = NAME("status"),
	[MEMBER_FAILED_AT] = NAME("failed_at"),
	[MEMBER_LAST_ERROR] = NAME("last_error"),
	[MEMBER_LAST_ERROR_B64] = NAME("last_error_b64"),
	[MEMBER_LEASE] = NAME("lease"),
	[MEMBER_TOKEN] = NAME("token"),
	[MEMBER_VALID_MS] = NAME("valid_ms"),
};

/* Returns ENTRY_MEMBERS for any other name. */
static size_t member_named(struct bytes name)
{
	size_t member = 0;

	while (member < ENTRY_MEMBERS && (name.size != names[member].size || !bytes_equal(name, names[member])))
		member++;
	return member;
}

bool entry_members_is_known(struct bytes name)
{
	return member_named(name) < ENTRY_MEMBERS;
}

void entry_members_find(struct bytes object, struct entry_members *out)
{
	struct bytes name, value;

	*out = (struct entry_members){0};
	while (document_next_member(&object, &name, &value)) {
		size_t member = member_named(name);

		if (member < ENTRY_MEMBERS)
			out->value[member] = value;
		else if (!out->foreign.data)
			out->foreign = name;
	}
}

bool entry_members_have(const struct entry_members *members, enum part part)
{
	return members->value[MEMBER_PART + part].size > 0 || members->value[MEMBER_PART_B64 + part].size > 0;
}

static bool is_count(struct bytes json)
{
	uint64_t number;

	return text_number(text_trim(json, "\""), UINT64_MAX, &number);
}

/* Names such as "version" and "status" are common in users' data, so they count only beside "op", "try" or "ready_at". */
static bool is_printed(enum collection_kind kind, const struct entry_members *members, size_t member)
{
	if (member < MEMBER_STATE)
		return collection_has(kind, (enum part)(member % PARTS));
	if (member == MEMBER_INDEX || member == MEMBER_REVISION)
		return kind == (member == MEMBER_INDEX ? COLLECTION_VEC : COLLECTION_MAP) && is_count(members->value[member]);
	if (member == MEMBER_JOB_STATE || member == MEMBER_READY_AT)
		return kind == COLLECTION_PQUEUE && members->value[MEMBER_READY_AT].size > 0;
	if (member >= MEMBER_TRY)
		return kind == COLLECTION_PQUEUE && members->value[MEMBER_TRY].size > 0;
	return member == MEMBER_STATE || members->value[MEMBER_OP].size > 0;
}

struct bytes entry_members_dropped(enum collection_kind kind, const struct entry_members *members)
{
	for (size_t member = 0; member < ENTRY_MEMBERS && !members->foreign.data; member++)
		if (members->value[member].size > 0 && !is_printed(kind, members, member))
			return names[member];
	return members->foreign;
}

const char *entry_members_required_op(enum collection_kind kind, const struct entry_members *members)
{
	const char *creating = change_name(kind == COLLECTION_VEC ? CHANGE_INSERT : CHANGE_PUT);
	struct bytes op = members->value[MEMBER_OP];

	return op.size == 0 || text_is(text_trim(op, "\""), creating) ? NULL : creating;
}
