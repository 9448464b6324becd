/* values_members.c - see values_members.h. */
#include "program/values/values_members.h"

#include <stdio.h>

#include "core/base/text.h"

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

bool values_members_check(enum collection_kind kind, const struct entry_members *members, char problem[VALUES_PROBLEM_SIZE])
{
	struct bytes dropped = entry_members_dropped(kind, members);
	const char *required = entry_members_required_op(kind, members);
	char shown[VALUES_SHOWN_SIZE];

	if (dropped.data)
		return refuse_member(kind, dropped, problem);
	if (!required)
		return true;
	values_quote(members->value[MEMBER_OP], shown);
	snprintf(problem, VALUES_PROBLEM_SIZE,
		"its \"op\" is %s, which would be ignored (select lines with jq -c 'select(.op == \"%s\")')", shown, required);
	return false;
}
