/*
 * change.c - revoke and enforce, which record a new policy and deliver it.
 */
#include <inttypes.h>
#include <stdio.h>

#include "core/base/memory.h"
#include "core/base/near.h"
#include "core/wire/advice.h"
#include "cmd/mosaik-access/ca_log.h"
#include "cmd/mosaik-access/inquiry.h"
#include "cmd/mosaik-access/subcommands.h"
#include "program/options/printed.h"
#include "mesh/discovery/group_name.h"

#define NAMES_MAX 10 /* in one warning */

static const char *mode_of(const struct access_policy *policy)
{
	return policy->is_enforcing ? "enforcing" : "permissive";
}

static bool has_second_ca(const struct census *census, bool must_enforce)
{
	TABLE_EACH (const struct census_node, node, &census->nodes)
		if (node->certificate && (must_enforce ? node->has_other_enforcing_ca : node->has_other_ca))
			return true;
	return false;
}

/* ---- delivery ---- */

static const char *problem_of(const struct census_node *node, enum census_state state)
{
	if (state == CENSUS_UNCERTIFIED)
		return "has no host file of this CA, so it admits revoked hosts";
	if (state == CENSUS_UNSTORED)
		return "applies the policy, but has not stored it; see its log";
	if (state == CENSUS_SILENT && node->has_refused)
		return "refuses this CA, so it seems to trust only another one";
	if (state == CENSUS_SILENT && !node->is_listed)
		return "is a voter that is down; if it is gone for good, run 'mosaik node remove'";
	return state == CENSUS_SILENT ? "did not answer" : "has not confirmed the policy";
}

static void report_incomplete(const struct ca_inquiry *inquiry, size_t missing, size_t refusing)
{
	const char *failure = inquiry_failure(inquiry);

	if (failure)
		report("no-answer", NULL, "no node of network '%s' answered: %s", inquiry->common->network_text, failure);
	else if (inquiry->census.has_overflowed)
		report("not-delivered", NULL, "the nodes list more entries than a catalog holds, so some nodes may be hidden");
	else if (missing == 0)
		report("no-answer", NULL, "no node with a valid certificate listed the network; name one with -p");
	if (refusing > 0)
		report("not-delivered", NULL,
			"a node that 'mosaik access hosts' of the new CA shows as current, and whose host file no longer has "
			"this CA, needs no policy of this CA. "
			"Make the same change in the new CA if it applies there, and finish the replacement");
	if (refusing > 0 && refusing == missing)
		return;
	report("not-delivered", NULL,
		"policy %" PRIu64
		" is recorded, but not confirmed by every node. Run this command again, or append '%s/policy' to "
		"the host file of each remaining host and restart its programs",
		inquiry->policy.version, inquiry->path);
}

/* Reports the replicas that an earlier command has left unconfirmed and that no catalog lists now. Returns their number. */
static size_t report_awaited(const struct ca_inquiry *inquiry)
{
	struct ca_directory ca;
	size_t count = 0;

	ca_directory_read(&ca, inquiry->path, inquiry->common);
	for (size_t i = 0; i < ca.records.count; i++) {
		const struct ca_record *record = &ca.records.record[i];

		if (!record->is_awaited)
			continue;
		count++;
		report("not-delivered", NULL,
			"host '%s' (serial %" PRIu32
			") ran a replica and has not confirmed the policy; if it is gone for good, revoke it",
			record->name, record->serial);
	}
	ca_directory_close(&ca);
	return count;
}

/* Such a node may have ended for good, so it cannot decide the exit status. */
static void warn_of_unconfirmed(const struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	struct census_serials reported = {0};
	struct ca_directory ca;

	ca_directory_read(&ca, inquiry->path, inquiry->common);
	TABLE_EACH (const struct census_node, node, &census->nodes) {
		const struct ca_record *record = census_record_of(census, node, &ca.records);

		if (record && census_is_missing(census, census_state(census, node, &inquiry->policy), &inquiry->policy))
			reported.has[record->serial] = true;
	}
	for (size_t i = 0; i < ca.records.count; i++) {
		const struct ca_record *record = &ca.records.record[i];

		if (record->is_unconfirmed && !reported.has[record->serial])
			warn("host '%s' (serial %" PRIu32 ") ran a node that has not confirmed the policy. If that node still "
			     "runs, it may admit revoked hosts; stop it, or append '%s/policy' to its host file and restart it",
				record->name, record->serial, inquiry->path);
	}
	ca_directory_close(&ca);
}

static int report_delivery(const struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	size_t current = 0, missing = 0, refusing = 0;

	if (inquiry->decision.has_conflict)
		warn("the policies of the nodes and of '%s' were in conflict, and have been merged", inquiry->path);
	if (inquiry->decision.has_taken_mode)
		warn("'%s' was out of date: the network is in %s mode, which is kept", inquiry->path,
			mode_of(&inquiry->policy));
	TABLE_EACH (const struct census_node, node, &census->nodes) {
		enum census_state state = census_state(census, node, &inquiry->policy);
		char label[INQUIRY_LABEL_SIZE];

		current += state == CENSUS_CURRENT;
		if (!census_is_missing(census, state, &inquiry->policy))
			continue;
		missing++;
		refusing += state == CENSUS_SILENT && node->has_refused;
		inquiry_label(inquiry, node, label);
		report("not-delivered", NULL, "%s %s", label, problem_of(node, state));
	}
	if (missing == 0)
		missing = report_awaited(inquiry);
	warn_of_unconfirmed(inquiry);
	printf("policy %" PRIu64 " (%s) is stored on %zu node%s\n", inquiry->policy.version, mode_of(&inquiry->policy), current,
		current == 1 ? "" : "s");
	if (missing == 0 && census_is_complete(census, &inquiry->policy))
		return EXIT_YES;
	report_incomplete(inquiry, missing, refusing);
	return EXIT_UNAVAILABLE;
}

/* ---- revoke ---- */

static int report_unknown_name(const struct ca_inquiry *inquiry)
{
	const char *name = inquiry->census.goal.name;
	struct near near = near_to(name);
	struct ca_directory ca;

	ca_directory_read(&ca, inquiry->path, inquiry->common);
	for (size_t i = 0; i < ca.records.count; i++)
		near_offer(&near, ca.records.record[i].name);
	report("unknown-host", NULL, "'%s' has no certificate named '%s'%s; nothing was revoked%s%s%s", ca.path, name,
		inquiry_failure(inquiry) ? ", and no node answered" : "", near.best ? ". Did you mean '" : "",
		near.best ? near.best : "", near.best ? "'?" : "");
	ca_directory_close(&ca);
	return EXIT_USAGE;
}

static const char *verb_for(const struct access_policy *before, uint32_t serial)
{
	return access_policy_revokes(before, serial) ? "already revoked" : "revoked";
}

static void print_revoked(const struct ca_inquiry *inquiry, const struct access_policy *before)
{
	const struct census_goal *goal = &inquiry->census.goal;
	struct ca_directory ca;

	ca_directory_read(&ca, inquiry->path, inquiry->common);
	for (size_t i = 0; i < ca.records.count; i++) {
		const struct ca_record *record = &ca.records.record[i];

		if (access_policy_revokes(&ca.policy, record->serial) &&
			(goal->name ? ca_records_find(&ca.records, record->serial, goal->name) != NULL
				    : record->serial == goal->serial))
			printf("%s %s, serial %" PRIu32 "\n", verb_for(before, record->serial), record->name, record->serial);
	}
	if (goal->name && !ca_records_revoked_since(&ca.records, goal->name, before, &ca.policy))
		warn("nothing new was revoked. If '%s' was restored from a backup, it may lack a later certificate of '%s'; "
		     "revoke that one with --serial",
			inquiry->path, goal->name);
	if (!goal->name && !ca_records_find(&ca.records, goal->serial, NULL)) {
		warn("no certificate with serial %" PRIu32 " is known; check the number with 'mosaik access hosts'",
			goal->serial);
		printf("%s serial %" PRIu32 "\n", verb_for(before, goal->serial), goal->serial);
	}
	ca_directory_close(&ca);
}

/* Returns a serial number of the goal's name that is not revoked; 0: none. */
static uint32_t spared_serial(const struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	struct ca_directory ca;
	struct census_serials shared;
	uint32_t serial = 0;

	ca_directory_open(&ca, inquiry->path, inquiry->common);
	census_shared_serials(census, &ca.records, &shared);
	for (size_t i = 0; i < ca.records.count; i++) {
		const struct ca_record *record = &ca.records.record[i];

		if (shared.has[record->serial] && strcmp(record->name, census->goal.name) == 0 &&
			!access_policy_revokes(&inquiry->policy, record->serial))
			serial = record->serial;
	}
	ca_directory_close(&ca);
	for (size_t i = 0; i < census->sightings.count; i++) {
		const struct census_sighting *seen = &census->sightings.item[i];

		if (strcmp(seen->name, census->goal.name) == 0 && census_trusts(census, seen->reporter) &&
			!access_policy_revokes(&inquiry->policy, seen->serial))
			serial = seen->serial;
	}
	return serial;
}

/* A restored CA may have given the number of a forgotten certificate to another host. */
static bool report_shared_serial(const struct ca_inquiry *inquiry)
{
	const char *name = inquiry->census.goal.name;
	uint32_t serial = name ? spared_serial(inquiry) : 0;

	if (serial != 0)
		report("shared-serial", NULL,
			"'%s' shares serial %" PRIu32
			" with another host. It was not revoked; to revoke both hosts, use --serial %" PRIu32,
			name, serial, serial);
	return serial != 0;
}

static const char *listed_name(const struct catalog *catalog, const struct id *group)
{
	CATALOG_EACH (peer, catalog)
		if (card_name(&peer->entry->card, group))
			return card_name(&peer->entry->card, group);
	return NULL;
}

/* Adds the groups that only revoked nodes list, in case those nodes have not reported their voters. */
static void add_abandoned_groups(const struct ca_inquiry *inquiry, struct id_table *groups)
{
	struct id_table revoked = {0}, others = {0};

	CATALOG_EACH (peer, catalog_client_catalog(&inquiry->client)) {
		const struct card *card = &peer->entry->card;
		const struct census_node *node = id_table_get(&inquiry->census.nodes, &card->peer);
		bool is_revoked = node && census_node_is_lost(&inquiry->census, node);

		for (size_t i = 0; i < card->groups.count; i++)
			id_table_put(is_revoked ? &revoked : &others, &card->groups.id[i], groups);
	}
	for (size_t i = 0; i < revoked.count; i++)
		if (!id_table_get(&others, &revoked.slot[i].key))
			id_table_put(groups, &revoked.slot[i].key, groups);
	id_table_fini(&revoked);
	id_table_fini(&others);
}

static void warn_of_quorums(const struct ca_inquiry *inquiry)
{
	struct id_table groups = {0};

	census_lost_quorums(&inquiry->census, &groups);
	add_abandoned_groups(inquiry, &groups);
	for (size_t i = 0; i < groups.count; i++) {
		const char *listed = listed_name(catalog_client_catalog(&inquiry->client), &groups.slot[i].key);
		char id[ID_SHORT_SIZE];

		id_format_short(&groups.slot[i].key, id);
		struct group_name name = group_name_read(listed ? listed : id);
		warn("%.*s '%.*s' has no quorum without its revoked voters; "
		     "see 'Recover from quorum loss' in mosaik-recovery(7)",
			(int)name.kind.size, name.kind.data, (int)name.name.size, name.name.data);
	}
	id_table_fini(&groups);
}

static void warn_of_second_names(const struct ca_inquiry *inquiry)
{
	const char *name = inquiry->census.goal.name;
	struct census_serials related;
	struct ca_directory ca;

	if (!name)
		return;
	ca_directory_read(&ca, inquiry->path, inquiry->common);
	census_related_serials(&inquiry->census, &ca.records, name, &related);
	for (size_t i = 0, count = 0; i < ca.records.count && count < NAMES_MAX; i++) {
		const struct ca_record *record = &ca.records.record[i];

		if (!related.has[record->serial] || access_policy_revokes(&ca.policy, record->serial))
			continue;
		count++;
		warn("'%s' (serial %" PRIu32 ") is still valid, and its name or address suggests "
		     "that '%s' has it; if so, revoke it too",
			record->name, record->serial, name);
	}
	ca_directory_close(&ca);
}

static int report_permissive(const struct ca_inquiry *inquiry)
{
	report("permissive", NULL,
		"the revocation is recorded, but the host keeps full access by omitting its certificate; "
		"run %s",
		ADVICE("mosaik access enforce %s", inquiry->path));
	return EXIT_UNAVAILABLE;
}

static bool allows_serving(const struct ca_record *record)
{
	struct host_certificate certificate;

	if (host_certificate_decode(buffer_bytes(&record->certificate), &certificate) != OK)
		return false;
	for (size_t i = 0; i < certificate.permission_count; i++)
		if (permission_allows_serving(certificate.permission[i]))
			return true;
	return false;
}

static void mark_name(const struct ca_records *records, const char *name, struct census_serials *serials)
{
	for (size_t i = 0; i < records->count; i++)
		serials->has[records->record[i].serial] |= strcmp(records->record[i].name, name) == 0;
}

/* No node reports a store whose replicas are all down, so only the certificates show where one may be. */
static void warn_of_absent_servers(const struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	struct census_serials skipped = {0};
	struct buffer names = {0};
	struct ca_directory ca;
	size_t count = 0;

	ca_directory_read(&ca, inquiry->path, inquiry->common);
	TABLE_EACH (const struct census_node, node, &census->nodes) {
		if (node->certificate)
			skipped.has[node->certificate->serial] = true;
		if (node->certificate && !access_policy_revokes(&ca.policy, node->certificate->serial))
			mark_name(&ca.records, node->certificate->name, &skipped);
	}
	for (size_t i = 0; i < ca.records.count && count <= NAMES_MAX; i++) {
		const struct ca_record *record = &ca.records.record[i];

		if (skipped.has[record->serial] || access_policy_revokes(&ca.policy, record->serial) || !allows_serving(record))
			continue;
		mark_name(&ca.records, record->name, &skipped);
		buffer_append(&names, bytes_of_text(count > 0 ? ", " : ""));
		buffer_append(&names,
			bytes_of_text(count++ < NAMES_MAX ? record->name : "and more (see 'mosaik access hosts')"));
	}
	if (count > 0)
		warn("these hosts may run replicas, but no node of theirs answered: %.*s. "
		     "A replica that starts there admits the revoked host until it reaches a node with the new policy",
			(int)names.size, names.data);
	buffer_fini(&names);
	ca_directory_close(&ca);
}

int revoke_run(const struct access_settings *settings, char **operand)
{
	struct census_goal goal = {.name = operand[1], .serial = (uint32_t)settings->serial};
	struct ca_inquiry inquiry;

	if ((goal.name != NULL) == (settings->serial != 0))
		usage_error("'revoke' needs either a host name or --serial");
	if (settings->serial > HOST_SERIAL_MAX)
		usage_error("--serial: the highest serial number is %d", HOST_SERIAL_MAX);
	if (goal.name && !host_name_is_valid(bytes_of_text(goal.name)))
		usage_error("invalid host name '%s'; 'mosaik access hosts' lists the names", goal.name);
	inquiry_open(&inquiry, operand[0], &settings->common, &goal);
	const struct access_policy before = inquiry.census.known;
	inquiry_decide(&inquiry);
	if (inquiry.decision.matches == 0)
		return inquiry_close(&inquiry, report_shared_serial(&inquiry) ? EXIT_DATA : report_unknown_name(&inquiry));
	ca_log(inquiry.path,
		&(struct ca_event){.action = "revoke",
			.name = goal.name,
			.serial = goal.serial,
			.policy = inquiry.policy.version,
			.before = &before,
			.after = &inquiry.policy});
	inquiry_deliver(&inquiry);
	print_revoked(&inquiry, &before);
	warn_of_second_names(&inquiry);
	warn_of_quorums(&inquiry);
	if (has_second_ca(&inquiry.census, false))
		warn("some nodes also trust a second CA; if the host has a certificate of that CA, revoke it there too");
	int status = report_delivery(&inquiry);
	if (status == EXIT_YES)
		warn_of_absent_servers(&inquiry);
	if (!inquiry.policy.is_enforcing)
		status = report_permissive(&inquiry);
	return inquiry_close(&inquiry, printed(report_shared_serial(&inquiry) ? EXIT_DATA : status));
}

/* ---- enforce ---- */

static size_t report_uncertified_nodes(const struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	char label[INQUIRY_LABEL_SIZE];
	size_t count = 0;

	TABLE_EACH (const struct census_node, node, &census->nodes) {
		if (!census_node_lacks_certificate(census, node))
			continue;
		count++;
		inquiry_label(inquiry, node, label);
		report("uncertified", NULL, "%s %s", label,
			node->has_answered ? "has no certificate of this CA" : "did not answer, and may have no certificate");
	}
	return count;
}

/* A node that has left may be a job that runs again, or a daemon that has since got its host file under another address. */
static size_t report_recent_peers(const struct ca_inquiry *inquiry)
{
	char label[INQUIRY_LABEL_SIZE], address[ADDRESS_TEXT_SIZE];
	struct census_sightings recent = {0};
	size_t clients = 0;

	census_uncertified_peers(&inquiry->census, &recent);
	for (size_t i = 0; i < recent.count; i++) {
		const struct census_sighting *seen = &recent.item[i];

		inquiry_label(inquiry, seen->reporter, label);
		inquiry_address(seen, address);
		const char *from = *address ? address : "its own host, a relay or a tunnel";
		if (seen->is_client)
			report("uncertified", NULL, "%s saw a client without a certificate %" PRId64 " s ago, from %s", label,
				seen->age / 1000, from);
		else
			warn("%s saw a node without a certificate %" PRId64 " s ago, from %s", label, seen->age / 1000, from);
		clients += seen->is_client;
	}
	memory_free(recent.item);
	return clients;
}

static bool would_lock_out(const struct ca_inquiry *inquiry)
{
	size_t nodes = report_uncertified_nodes(inquiry);

	return nodes + report_recent_peers(inquiry) > 0;
}

static void warn_of_undo(const struct ca_inquiry *inquiry)
{
	bool has_revoked = false;

	for (uint32_t serial = 1; serial <= HOST_SERIAL_MAX; serial++)
		has_revoked |= access_policy_revokes(&inquiry->policy, serial);
	if (has_revoked)
		warn("in permissive mode, revoked hosts regain full access by omitting their certificates");
	if (has_second_ca(&inquiry->census, true))
		warn("some nodes also trust a second CA that is enforcing, so they still refuse peers without a certificate");
}

int enforce_run(const struct access_settings *settings, char **operand)
{
	struct census_goal goal = {.mode = settings->undo ? CENSUS_PERMIT : CENSUS_ENFORCE};
	bool is_checked = !settings->undo && !settings->force;
	struct ca_inquiry inquiry;

	inquiry_open(&inquiry, operand[0], &settings->common, &goal);
	if (is_checked && census_is_permissive(&inquiry.census) && would_lock_out(&inquiry)) {
		report("uncertified", NULL,
			"enforcement would lock these peers out, so nothing was changed. Give them host files, or use --force");
		return inquiry_close(&inquiry, EXIT_TEMPORARY);
	}
	inquiry_decide(&inquiry);
	const char *action = settings->undo ? "enforce --undo" : settings->force ? "enforce --force" : "enforce";
	ca_log(inquiry.path, &(struct ca_event){.action = action, .policy = inquiry.policy.version});
	if (is_checked && inquiry_failure(&inquiry))
		warn("peers without a certificate could not be looked for; --undo withdraws the change");
	inquiry_deliver(&inquiry);
	if (settings->undo)
		warn_of_undo(&inquiry);
	return inquiry_close(&inquiry, printed(report_delivery(&inquiry)));
}
