/*
 * values_members.c - see values_members.h.
 */
#include "cmd/shared/values/values_members.h"

#include <stdio.h>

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

void values_members_find(struct bytes object, struct entry_members *out)
{
	struct bytes name, value;

	*out = (struct entry_members){0};
	while (document_next_member(&object, &name, &value)) {
		size_t member = 0;

		while (member < ENTRY_MEMBERS && !bytes_equal(name, names[member]))
			member++;
		if (member < ENTRY_MEMBERS)
			out->value[member] = value;
		else if (!out->foreign.data)
			out->foreign = name;
	}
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

static bool refuse_member(enum collection_kind kind, struct bytes name, char problem[VALUES_PROBLEM_SIZE])
{
	char shown[VALUES_SHOWN_SIZE];
	bool has_ttls = kind == COLLECTION_MAP || kind == COLLECTION_SET;
	const char *remedy = "see mosaik-formats(7) for the exports of Consul and etcd";

	if (has_ttls && text_starts_with(name, "ttl"))
		remedy = "write a TTL as \"mosaik\":{\"ttl_ms\":N}";
	else if (kind != COLLECTION_MAP)
		remedy = NULL;
	values_quote(name, shown);
	snprintf(problem, VALUES_PROBLEM_SIZE, "its member \"%s\" would be dropped (select members with jq -c '{%s%s%s}'%s%s)",
		shown, kind == COLLECTION_PQUEUE ? "priority, " : "",
		!collection_has(kind, PART_KEY)            ? ""
			: collection_has(kind, PART_VALUE) ? "key, "
							   : "key",
		collection_has(kind, PART_VALUE) ? "value" : "", remedy ? "; " : "", remedy ? remedy : "");
	return false;
}

/* A line of `watch` is an entry only if its change creates one. */
static bool check_op(enum collection_kind kind, struct bytes op, char problem[VALUES_PROBLEM_SIZE])
{
	const char *creating = change_name(kind == COLLECTION_VEC ? CHANGE_INSERT : CHANGE_PUT);
	char shown[VALUES_SHOWN_SIZE];

	if (op.size == 0 || text_is(text_trim(op, "\""), creating))
		return true;
	values_quote(op, shown);
	snprintf(problem, VALUES_PROBLEM_SIZE,
		"its \"op\" is %s, which would be ignored (select lines with jq -c 'select(.op == \"%s\")')", shown, creating);
	return false;
}

bool values_members_check(enum collection_kind kind, const struct entry_members *members, char problem[VALUES_PROBLEM_SIZE])
{
	if (members->foreign.data)
		return refuse_member(kind, members->foreign, problem);
	for (size_t member = 0; member < ENTRY_MEMBERS; member++)
		if (members->value[member].size > 0 && !is_printed(kind, members, member))
			return refuse_member(kind, names[member], problem);
	return check_op(kind, members->value[MEMBER_OP], problem);
}
