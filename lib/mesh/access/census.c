/*
 * census.c - collects the findings of census.h, and judges the nodes. census_decide.c makes the new policy.
 */
#include "mesh/access/census.h"

#include "core/base/check.h"
#include "core/base/memory.h"

struct voter_tally {
	size_t voters, revoked, usable;
};

void census_init(struct census *census, const struct crypto *crypto, const struct access_policy *own,
	const struct census_goal *goal)
{
	*census = (struct census){.crypto = crypto, .goal = *goal, .known = *own};
}

void census_fini(struct census *census)
{
	TABLE_EACH (struct census_node, node, &census->nodes) {
		memory_free(node->host);
		memory_free(node->policy);
		memory_free(node->seen.item);
		memory_free(node->vote);
		id_table_fini(&node->listers);
	}
	id_table_free_all(&census->nodes);
	memory_free(census->sightings.item);
}

static struct census_node *node_of(struct census *census, const struct id *peer)
{
	struct census_node *node = id_table_get(&census->nodes, peer);

	if (!node) {
		node = memory_new(sizeof *node);
		node->peer = *peer;
		id_table_put(&census->nodes, peer, node);
	}
	return node;
}

static void set_host(struct census_node *node, struct bytes host)
{
	if (node->host || host.size == 0)
		return;
	node->host = memory_new(host.size + 1);
	memcpy(node->host, host.data, host.size);
}

struct census_node *census_list(struct census *census, const struct id *peer, struct bytes host)
{
	struct census_node *node = node_of(census, peer);

	node->is_listed = true;
	set_host(node, host);
	return node;
}

void census_add_listing(struct census *census, const struct id *lister, const struct id *peer)
{
	if (census->has_overflowed)
		return;
	struct census_node *source = node_of(census, lister);
	source->has_sent_catalog = true;
	id_table_put(&node_of(census, peer)->listers, lister, source);
}

void census_add_witness(struct census *census, struct census_node *node)
{
	node->is_witness = true;
	census->witness = node;
}

void census_add_policy(struct census *census, const struct id *peer, struct bytes policy, uint64_t stored_version)
{
	struct census_node *node = node_of(census, peer);
	struct access_policy decoded;

	if (access_policy_decode(policy, &decoded) != OK || !id_equal(&decoded.network, &census->known.network))
		return;
	if (!id_equal(&decoded.ca, &census->known.ca)) {
		node->has_other_ca = true;
		node->has_other_enforcing_ca = decoded.is_enforcing;
		return;
	}
	if (!access_policy_verify(census->crypto, &census->known.ca, policy))
		return;
	access_policy_merge(&census->known, &decoded);
	memory_free(node->policy);
	node->policy = memory_copy(&decoded, sizeof decoded);
	node->stored_version = stored_version;
}

static bool takes_item(struct census_node *reporter)
{
	return !reporter->has_answered && reporter->items++ < CENSUS_ITEMS_MAX;
}

static void append(struct census_sightings *list, const struct census_node *reporter, const struct census_sighting *sighting)
{
	list->item = memory_grow(list->item, &list->capacity, list->count + 1, sizeof *list->item);
	list->item[list->count] = *sighting;
	list->item[list->count++].reporter = reporter;
}

void census_add_sighting(struct census *census, const struct id *reporter, const struct census_sighting *sighting)
{
	struct census_node *node = node_of(census, reporter);

	ASSERT(sighting->serial <= HOST_SERIAL_MAX);
	if (!takes_item(node))
		return;
	append(&census->sightings, node, sighting);
	if (!id_is_zero(&sighting->peer))
		append(&node_of(census, &sighting->peer)->seen, node, sighting);
}

void census_add_voter(struct census *census, const struct id *reporter, const struct id *group, const struct id *voter,
	struct bytes host)
{
	struct census_node *source = node_of(census, reporter);

	if (!takes_item(source))
		return;
	struct census_node *node = node_of(census, voter);
	set_host(node, host);
	node->vote = memory_grow(node->vote, &node->vote_capacity, node->votes + 1, sizeof *node->vote);
	node->vote[node->votes++] = (struct census_vote){source, *group};
}

void census_answer(struct census *census, const struct id *peer, const struct host_certificate *certificate)
{
	struct census_node *node = node_of(census, peer);

	node->has_answered = true;
	node->certificate = certificate && certificate->serial != HOST_SERIAL_CA ? certificate : NULL;
}

static bool is_revoked(const struct census *census, uint32_t serial, const char *name)
{
	return access_policy_revokes(&census->known, serial) || serial == census->goal.serial ||
		(census->goal.name && strcmp(name, census->goal.name) == 0);
}

bool census_trusts(const struct census *census, const struct census_node *node)
{
	return node->certificate && !is_revoked(census, node->certificate->serial, node->certificate->name);
}

const struct census_sighting *census_last_seen(const struct census *census, const struct census_node *node)
{
	const struct census_sighting *last = NULL;

	for (size_t i = 0; i < node->seen.count; i++) {
		const struct census_sighting *sighting = &node->seen.item[i];

		if (sighting->serial != 0 && census_trusts(census, sighting->reporter) && (!last || sighting->age < last->age))
			last = sighting;
	}
	return last;
}

const struct ca_record *census_record_of(const struct census *census, const struct census_node *node,
	const struct ca_records *records)
{
	const struct census_sighting *seen = node->has_answered ? NULL : census_last_seen(census, node);

	if (node->certificate)
		return ca_records_find(records, node->certificate->serial, node->certificate->name);
	return seen ? ca_records_find(records, seen->serial, seen->name) : NULL;
}

void census_shared_serials(const struct census *census, const struct ca_records *records, struct census_serials *out)
{
	memset(out, 0, sizeof *out);
	for (size_t i = 1; i < records->count; i++) {
		const struct ca_record *record = &records->record[i], *before = record - 1;

		out->has[record->serial] |= record->serial == before->serial && strcmp(record->name, before->name) != 0;
	}
	for (size_t i = 0; i < census->sightings.count; i++) {
		const struct census_sighting *seen = &census->sightings.item[i];
		const struct ca_record *record = ca_records_find(records, seen->serial, NULL);

		out->has[seen->serial] |= record && census_trusts(census, seen->reporter) &&
			strcmp(record->name, seen->name) != 0;
	}
}

static bool is_expected(const struct census *census, const struct census_node *node)
{
	for (size_t i = 0; i < node->votes; i++)
		if (census_trusts(census, node->vote[i].reporter))
			return true;
	if (!node->is_listed || node->has_answered)
		return node->is_listed;
	for (size_t i = 0; i < node->listers.count; i++)
		if (census_trusts(census, node->listers.slot[i].value))
			return true;
	/* A revoked host can list nodes that do not exist, but only the catalog of a trusted node can show that. */
	return !census->witness || !census_trusts(census, census->witness) || census->has_overflowed;
}

static bool is_of_revoked_host(const struct census *census, const struct census_node *node)
{
	if (node->has_answered)
		return node->certificate && !census_trusts(census, node);
	const struct census_sighting *last = census_last_seen(census, node);
	return last && is_revoked(census, last->serial, last->name);
}

enum census_state census_state(const struct census *census, const struct census_node *node, const struct access_policy *policy)
{
	if (!is_expected(census, node))
		return CENSUS_ABSENT;
	if (is_of_revoked_host(census, node))
		return CENSUS_REVOKED;
	if (!node->has_answered)
		return CENSUS_SILENT;
	if (!node->certificate)
		return CENSUS_UNCERTIFIED;
	enum access_order order = node->policy ? access_policy_order(node->policy, policy) : ACCESS_OLDER;
	if (order == ACCESS_SAME)
		return node->stored_version >= policy->version ? CENSUS_CURRENT : CENSUS_UNSTORED;
	return order == ACCESS_OLDER ? CENSUS_BEHIND : CENSUS_CONFLICTING;
}

bool census_is_missing(const struct census *census, enum census_state state, const struct access_policy *policy)
{
	/* A node without a host file admits revoked hosts. That matters only while the others admit that node. */
	if (state == CENSUS_UNCERTIFIED)
		return census->goal.mode == CENSUS_KEEP_MODE && !policy->is_enforcing;
	return state != CENSUS_ABSENT && state != CENSUS_REVOKED && state != CENSUS_CURRENT;
}

bool census_is_complete(const struct census *census, const struct access_policy *policy)
{
	bool has_witness = false;

	TABLE_EACH (const struct census_node, node, &census->nodes) {
		enum census_state state = census_state(census, node, policy);

		if (census_is_missing(census, state, policy))
			return false;
		has_witness |= node->is_witness && state == CENSUS_CURRENT;
	}
	return has_witness && !census->has_overflowed;
}

bool census_is_permissive(const struct census *census)
{
	const struct access_policy *newest = NULL;

	TABLE_EACH (const struct census_node, node, &census->nodes)
		if (node->policy && census_trusts(census, node) &&
			(!newest || access_policy_has_later_mode(node->policy, newest)))
			newest = node->policy;
	return !newest || !newest->is_enforcing;
}

bool census_node_lacks_certificate(const struct census *census, const struct census_node *node)
{
	return is_expected(census, node) && (node->has_answered ? !node->certificate : !census_last_seen(census, node));
}

void census_uncertified_peers(const struct census *census, struct census_sightings *out)
{
	struct id_table latest = {0};

	for (size_t i = 0; i < census->sightings.count; i++) {
		struct census_sighting *seen = &census->sightings.item[i];
		struct id key = {{seen->is_client}};

		if (!census_trusts(census, seen->reporter) || (seen->is_client && seen->serial != 0))
			continue;
		memcpy(key.byte + 1, seen->address.ip, sizeof seen->address.ip);
		const struct census_sighting *other = id_table_get(&latest, &key);
		if (!other || seen->age < other->age)
			id_table_put(&latest, &key, seen);
	}
	TABLE_EACH (const struct census_sighting, seen, &latest)
		if (seen->serial == 0)
			append(out, seen->reporter, seen);
	id_table_fini(&latest);
}

bool census_node_is_lost(const struct census *census, const struct census_node *node)
{
	return is_of_revoked_host(census, node) && !node->has_other_ca;
}

/* Counts a voter once in each of its groups. A trusted node's view is preferred, but a store may have no trusted replica. */
static void count_votes(const struct census *census, const struct census_node *node, bool is_trusted, struct id_table *tallies)
{
	bool is_lost = census_node_is_lost(census, node);
	struct id_table counted = {0};

	for (size_t i = 0; i < node->votes; i++) {
		const struct census_vote *vote = &node->vote[i];
		struct voter_tally *tally = id_table_get(tallies, &vote->group);

		if (census_trusts(census, vote->reporter) != is_trusted || id_table_get(&counted, &vote->group))
			continue;
		if (!tally) {
			tally = memory_new(sizeof *tally);
			id_table_put(tallies, &vote->group, tally);
		}
		id_table_put(&counted, &vote->group, tally);
		tally->voters++;
		tally->revoked += is_lost;
		tally->usable += !is_lost && node->has_answered;
	}
	id_table_fini(&counted);
}

void census_lost_quorums(const struct census *census, struct id_table *groups)
{
	struct id_table trusted = {0}, other = {0};

	for (size_t i = 0; i < census->nodes.count; i++) {
		count_votes(census, census->nodes.slot[i].value, true, &trusted);
		count_votes(census, census->nodes.slot[i].value, false, &other);
	}
	for (size_t i = 0; i < other.count; i++)
		if (!id_table_get(&trusted, &other.slot[i].key))
			id_table_put(&trusted, &other.slot[i].key,
				memory_copy(other.slot[i].value, sizeof(struct voter_tally)));
	for (size_t i = 0; i < trusted.count; i++) {
		const struct voter_tally *tally = trusted.slot[i].value;

		if (tally->revoked > 0 && tally->usable <= tally->voters / 2)
			id_table_put(groups, &trusted.slot[i].key, groups);
	}
	id_table_free_all(&trusted);
	id_table_free_all(&other);
}
