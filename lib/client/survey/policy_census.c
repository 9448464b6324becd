/*
 * policy_census.c - finds the nodes whose access policy is behind, conflicts or is not stored.
 */
#include "client/survey/policy_census.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/memory.h"

struct policy_census_entry {
	struct id peer;
	const struct access_policy *policy;
	uint64_t stored_version;
};

void policy_census_fini(struct policy_census *census)
{
	id_table_free_all(&census->policies);
	id_table_fini(&census->newest);
	memory_free(census->entry);
	*census = (struct policy_census){0};
}

static struct access_policy *verified(struct policy_census *census, struct bytes encoded)
{
	const struct id hash = id_hash(encoded);
	struct access_policy *policy = id_table_get(&census->policies, &hash);

	if (policy)
		return policy;
	policy = memory_new(sizeof *policy);
	if (access_policy_decode(encoded, policy) != OK || !access_policy_verify(&crypto_ed25519, &policy->ca, encoded)) {
		memory_free(policy);
		return NULL;
	}
	id_table_put(&census->policies, &hash, policy);
	return policy;
}

static void add(struct policy_census *census, const struct id *peer, struct bytes encoded, uint64_t stored_version)
{
	struct access_policy *policy = verified(census, encoded);

	if (!policy)
		return;
	const struct access_policy *newest = id_table_get(&census->newest, &policy->ca);
	if (!newest || newest->version < policy->version)
		id_table_put(&census->newest, &policy->ca, policy);
	census->entry = memory_grow(census->entry, &census->capacity, census->count + 1, sizeof *census->entry);
	census->entry[census->count++] = (struct policy_census_entry){*peer, policy, stored_version};
}

void policy_census_add(struct policy_census *census, const struct id *peer, const struct report_item *item)
{
	if (item->kind == REPORT_ACCESS)
		add(census, peer, item->access.policy, item->access.stored_version);
}

void policy_census_add_own(struct policy_census *census, const struct access *access)
{
	for (size_t i = 0; access && i < access_ca_count(access); i++)
		add(census, &(struct id){{0}}, access_encoded_policy(access, i), ACCESS_VERSION_MAX);
}

bool policy_census_next(const struct policy_census *census, size_t *at, struct policy_finding *out)
{
	while (*at < census->count) {
		const struct policy_census_entry *entry = &census->entry[(*at)++];
		const struct access_policy *policy = entry->policy, *newest = id_table_get(&census->newest, &policy->ca);
		enum access_order order = access_policy_order(policy, newest);
		char ca[ID_SHORT_SIZE];

		if (order == ACCESS_SAME && entry->stored_version >= policy->version)
			continue;
		id_format_short(&policy->ca, ca);
		out->peer = entry->peer;
		out->kind = order == ACCESS_SAME ? POLICY_UNSTORED : order == ACCESS_OLDER ? POLICY_BEHIND : POLICY_CONFLICTS;
		snprintf(out->text, sizeof out->text, "has policy %" PRIu64 " of CA %s, %s %" PRIu64, policy->version, ca,
			out->kind == POLICY_UNSTORED         ? "but would restart with policy"
				: out->kind == POLICY_BEHIND ? "but the newest is"
							     : "which conflicts with another node's policy",
			out->kind == POLICY_UNSTORED ? entry->stored_version : newest->version);
		return true;
	}
	return false;
}
