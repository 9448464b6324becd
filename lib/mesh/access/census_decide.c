/*
 * census_decide.c - merges the findings of a census and its goal into the CA's policy and records.
 */
#include "mesh/access/census.h"

#include "core/base/check.h"
#include "core/base/memory.h"

static const struct census_node *node_at(const struct census *census, size_t i)
{
	return census->nodes.slot[i].value;
}

/* ---- certificates ---- */

static bool has_certificate(const struct ca_records *records, uint32_t serial, const char *name)
{
	const struct ca_record *end = records->record ? records->record + records->count : NULL;

	for (const struct ca_record *record = ca_records_find(records, serial, name);
		record && record < end && record->serial == serial; record++)
		if (record->certificate.size > 0 && (!name || strcmp(record->name, name) == 0))
			return true;
	return false;
}

static bool recover_certificates(const struct census *census, const struct access_signer *signer, struct ca_records *records)
{
	bool has_changed = false;

	for (size_t i = 0; i < census->nodes.count; i++) {
		const struct host_certificate *certificate = node_at(census, i)->certificate;
		struct buffer encoded = {0};

		if (certificate && !has_certificate(records, certificate->serial, certificate->name) &&
			host_certificate_sign(certificate, signer, &encoded) == OK)
			has_changed |= ca_records_add(records, buffer_bytes(&encoded));
		buffer_fini(&encoded);
	}
	return has_changed;
}

static bool record_sightings(const struct census *census, struct ca_records *records)
{
	uint32_t highest = 0;
	bool has_changed = false;

	for (size_t i = 0; i < records->count; i++)
		if (records->record[i].certificate.size > 0)
			highest = records->record[i].serial;
	for (size_t i = 0; i < census->sightings.count; i++) {
		const struct census_sighting *seen = &census->sightings.item[i];

		if (seen->serial == 0 || !census_trusts(census, seen->reporter) || has_certificate(records, seen->serial, NULL))
			continue;
		/* The limits keep false reports from filling the records, but never hide the host that is being revoked. */
		if ((census->goal.name && strcmp(seen->name, census->goal.name) == 0) ||
			(seen->serial <= highest + CENSUS_SERIALS_AHEAD && !ca_records_find(records, seen->serial, NULL)))
			has_changed |= ca_records_add_reported(records, seen->serial, seen->name);
	}
	return has_changed;
}

static size_t revoke_matches(struct census *census, const struct ca_records *records)
{
	const struct census_goal *goal = &census->goal;
	size_t matches = goal->serial != 0;
	struct census_serials shared;

	census_shared_serials(census, records, &shared);
	if (goal->serial != 0)
		access_policy_revoke(&census->known, goal->serial);
	for (size_t i = 0; goal->name && i < records->count; i++) {
		const struct ca_record *record = &records->record[i];

		if (strcmp(record->name, goal->name) != 0 ||
			(shared.has[record->serial] && !access_policy_revokes(&census->known, record->serial)))
			continue;
		access_policy_revoke(&census->known, record->serial);
		matches++;
	}
	return matches;
}

/* A node that is cut off leaves the catalog, and no other node may report it as a voter. Only the records remember it. */
static bool update_awaited(const struct census *census, const struct access_policy *policy, struct ca_records *records)
{
	struct confirmation {
		bool has_confirmed, has_missing_replica, has_missing_other;
	} *progress = memory_new((records->count + 1) * sizeof *progress);
	bool has_changed = false;

	for (size_t i = 0; i < census->nodes.count; i++) {
		const struct census_node *node = node_at(census, i);
		const struct ca_record *record = census_record_of(census, node, records);
		enum census_state state = census_state(census, node, policy);

		if (!record)
			continue;
		struct confirmation *of_record = &progress[record - records->record];
		of_record->has_confirmed |= state == CENSUS_CURRENT;
		of_record->has_missing_replica |= node->has_replicas && census_is_missing(census, state, policy);
		of_record->has_missing_other |= !node->has_replicas && census_is_missing(census, state, policy);
	}
	for (size_t i = 0; i < records->count; i++) {
		struct ca_record *record = &records->record[i];
		bool is_awaited = !access_policy_revokes(policy, record->serial) &&
			(progress[i].has_missing_replica || (record->is_awaited && !progress[i].has_confirmed));
		bool is_unconfirmed = !access_policy_revokes(policy, record->serial) &&
			(progress[i].has_missing_other || (record->is_unconfirmed && !progress[i].has_confirmed));

		has_changed |= is_awaited != record->is_awaited || is_unconfirmed != record->is_unconfirmed;
		record->is_unconfirmed = is_unconfirmed;
		record->is_awaited = is_awaited;
	}
	memory_free(progress);
	return has_changed;
}

/* ---- the mode ---- */

/* A revoked host may show a permissive policy and withhold the enforcing one that followed it, so its policy is ignored. */
static bool is_network_enforcing(const struct census *census, const struct access_policy *own)
{
	const struct access_policy *latest = own;

	for (size_t i = 0; i < census->nodes.count; i++) {
		const struct census_node *node = node_at(census, i);

		if (node->policy && (node->policy->is_enforcing || census_trusts(census, node)) &&
			access_policy_has_later_mode(node->policy, latest))
			latest = node->policy;
	}
	return latest->is_enforcing;
}

/* ---- the version ---- */

static bool replaces(const struct access_policy *policy, const struct access_policy *other)
{
	enum access_order order = other ? access_policy_order(policy, other) : ACCESS_NEWER;

	return order == ACCESS_SAME || order == ACCESS_NEWER;
}

static bool needs_new_version(const struct census *census, const struct access_policy *own)
{
	for (size_t i = 0; i < census->nodes.count; i++)
		if (!replaces(&census->known, node_at(census, i)->policy))
			return true;
	return !replaces(&census->known, own);
}

enum error census_decide(struct census *census, const struct access_signer *signer, struct ca_records *records,
	struct access_policy *policy, struct census_decision *out)
{
	const struct census_goal *goal = &census->goal;
	struct access_policy *next = &census->known;
	bool has_goal = goal->name || goal->serial != 0 || goal->mode != CENSUS_KEEP_MODE;

	*out = (struct census_decision){0};
	access_policy_merge(next, policy);
	out->has_new_records = recover_certificates(census, signer, records);
	out->has_new_records |= record_sightings(census, records);
	next->is_enforcing = is_network_enforcing(census, policy);
	out->has_conflict = needs_new_version(census, policy);
	if (out->has_conflict && !has_goal)
		return OK;

	out->matches = revoke_matches(census, records);
	bool sets_mode = goal->mode != CENSUS_KEEP_MODE && next->is_enforcing != (goal->mode == CENSUS_ENFORCE);
	out->has_taken_mode = goal->mode == CENSUS_KEEP_MODE && next->is_enforcing != policy->is_enforcing;
	if (sets_mode || needs_new_version(census, policy)) {
		if (next->version == ACCESS_VERSION_MAX)
			return ERROR_FULL;
		next->version++;
	}
	if (sets_mode) {
		next->is_enforcing = goal->mode == CENSUS_ENFORCE;
		next->mode_version = next->version;
	}
	out->has_new_policy = access_policy_order(next, policy) != ACCESS_SAME;
	ASSERT(replaces(next, policy));
	*policy = *next;
	if (has_goal)
		out->has_new_records |= update_awaited(census, policy, records);
	return OK;
}
