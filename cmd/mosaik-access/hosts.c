/*
 * hosts.c - lists the certificates of a CA with what the nodes report of them, and the peers that have none.
 */
#include <errno.h>
#include <inttypes.h>

#include "core/base/memory.h"
#include "program/stdio/listing.h"
#include "cmd/mosaik-access/inquiry.h"
#include "cmd/mosaik-access/subcommands.h"
#include "program/options/printed.h"

enum { NAME, SERIAL, STATE, NODES, POLICY, MODE, SYNC, SEEN, ADDRESS, PERMISSIONS, PEER };

static const struct column columns[] = {
	{"name", COLUMN_TEXT},
	{"serial", COLUMN_NUMBER},
	{"state", COLUMN_TEXT},
	{"nodes", COLUMN_NUMBER},
	{"policy", COLUMN_NUMBER},
	{"mode", COLUMN_TEXT},
	{"sync", COLUMN_TEXT},
	{"seen", COLUMN_NUMBER},
	{"address", COLUMN_TEXT},
	{"permissions", COLUMN_TEXTS},
	{"peer", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

static const char *const sync_words[] = {[CENSUS_CURRENT] = "current",
	[CENSUS_UNSTORED] = "unstored",
	[CENSUS_BEHIND] = "behind",
	[CENSUS_SILENT] = "silent",
	[CENSUS_CONFLICTING] = "conflict",
	[CENSUS_UNCERTIFIED] = NULL};

/* What is known of one record. */
struct usage {
	size_t nodes; /* that have answered */
	const struct census_node *worst;
	enum census_state state; /* of that node */
	const struct census_sighting *seen; /* the latest */
};

static void put_text(struct listing *listing, size_t column, const char *text)
{
	if (text && *text)
		listing_text(listing, column, bytes_of_text(text));
}

static void put_sighting(struct listing *listing, const struct census_sighting *seen, bool is_running)
{
	char address[ADDRESS_TEXT_SIZE];

	if (seen || is_running)
		listing_number(listing, SEEN, is_running ? 0 : (uint64_t)seen->age / 1000);
	if (!seen)
		return;
	inquiry_address(seen, address);
	put_text(listing, ADDRESS, address);
}

static void put_record(struct listing *listing, const struct ca_directory *ca, const struct ca_record *record,
	const struct usage *usage)
{
	struct host_certificate certificate;
	bool is_known = host_certificate_decode(buffer_bytes(&record->certificate), &certificate) == OK;

	put_text(listing, NAME, record->name);
	listing_number(listing, SERIAL, record->serial);
	put_text(listing, STATE,
		access_policy_revokes(&ca->policy, record->serial) ? "revoked"
			: is_known                                 ? "valid"
								   : "reported");
	listing_number(listing, NODES, usage->nodes);
	if (usage->worst && usage->worst->policy) {
		listing_number(listing, POLICY, usage->worst->policy->version);
		put_text(listing, MODE, usage->worst->policy->is_enforcing ? "enforcing" : "permissive");
	}
	put_text(listing, SYNC, sync_words[usage->state]);
	put_sighting(listing, usage->seen, usage->nodes > 0);
	for (size_t i = 0; is_known && i < certificate.permission_count; i++)
		listing_text(listing, PERMISSIONS, certificate.permission[i]);
	listing_end_row(listing);
}

/* usage: one for each record. */
static void find_usage(const struct census *census, const struct ca_directory *ca, struct usage *usage)
{
	TABLE_EACH (const struct census_node, node, &census->nodes) {
		const struct ca_record *record = census_record_of(census, node, &ca->records);
		enum census_state state = census_state(census, node, &ca->policy);

		if (!record)
			continue;
		struct usage *row = &usage[record - ca->records.record];
		row->nodes += node->has_answered;
		if (state > row->state) {
			row->state = state;
			row->worst = node;
		}
	}
	for (size_t i = 0; i < census->sightings.count; i++) {
		const struct census_sighting *seen = &census->sightings.item[i];
		const struct ca_record *record = ca_records_find(&ca->records, seen->serial, seen->name);
		struct usage *row = record ? &usage[record - ca->records.record] : NULL;

		if (row && census_trusts(census, seen->reporter) && (!row->seen || seen->age < row->seen->age))
			row->seen = seen;
	}
}

static void put_uncertified(struct listing *listing, const struct census *census)
{
	struct census_sightings recent = {0};
	char peer[ID_TEXT_SIZE];

	TABLE_EACH (const struct census_node, node, &census->nodes) {
		if (!census_node_lacks_certificate(census, node))
			continue;
		id_format(&node->peer, peer);
		put_text(listing, NAME, node->host);
		put_text(listing, STATE, node->has_answered ? "uncertified" : "unknown");
		listing_number(listing, NODES, node->has_answered);
		put_text(listing, SYNC, node->has_answered ? NULL : sync_words[CENSUS_SILENT]);
		put_sighting(listing, NULL, node->has_answered);
		put_text(listing, PEER, peer);
		listing_end_row(listing);
	}
	census_uncertified_peers(census, &recent);
	for (size_t i = 0; i < recent.count; i++) {
		put_text(listing, STATE, recent.item[i].is_client ? "uncertified-client" : "uncertified-node");
		put_sighting(listing, &recent.item[i], false);
		listing_end_row(listing);
	}
	memory_free(recent.item);
}

static void warn_of_shared_serials(const struct census *census, const struct ca_directory *ca)
{
	struct census_serials shared;

	census_shared_serials(census, &ca->records, &shared);
	for (uint32_t serial = 1; serial <= HOST_SERIAL_MAX; serial++)
		if (shared.has[serial] && !access_policy_revokes(&ca->policy, serial))
			warn("several hosts have serial %" PRIu32
			     "; issue new certificates for them, then revoke it with --serial",
				serial);
}

static void warn_of_weaker_mode(const struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	bool has_stricter_ca = false;

	TABLE_EACH (const struct census_node, node, &census->nodes)
		has_stricter_ca |= node->has_other_enforcing_ca && census_trusts(census, node);
	if (has_stricter_ca && !inquiry->policy.is_enforcing)
		warn("'%s' is permissive, but the nodes' other CA is enforcing; "
		     "run 'mosaik access enforce' before you remove that CA",
			inquiry->path);
}

static int print_hosts(const struct ca_inquiry *inquiry)
{
	struct listing *listing = listing_open(inquiry->common, columns);
	struct ca_directory ca;
	size_t rows;

	ca_directory_read(&ca, inquiry->path, inquiry->common);
	struct usage *usage = memory_new((ca.records.count + 1) * sizeof *usage);
	find_usage(&inquiry->census, &ca, usage);
	for (size_t i = 0; i < ca.records.count; i++)
		put_record(listing, &ca, &ca.records.record[i], &usage[i]);
	put_uncertified(listing, &inquiry->census);
	int status = listing_finish(listing, &rows) == OK ? printed(EXIT_YES) : printed_not(errno);
	warn_of_shared_serials(&inquiry->census, &ca);
	warn_of_weaker_mode(inquiry);
	memory_free(usage);
	ca_directory_close(&ca);
	listing_free(listing);
	return status;
}

int hosts_run(const struct access_settings *settings, char **operand)
{
	struct ca_inquiry inquiry;

	listing_check(&settings->common, columns);
	inquiry_open(&inquiry, operand[0], &settings->common, &(struct census_goal){0});
	inquiry_decide(&inquiry);
	int status = print_hosts(&inquiry);
	if (inquiry.decision.has_conflict)
		warn("the policies of the nodes and of '%s' are in conflict; to merge them, repeat the last revoke or enforce",
			inquiry.path);
	if (status == EXIT_YES && inquiry_failure(&inquiry)) {
		report("no-answer", NULL, "no node of network '%s' answered: %s", settings->common.network_text,
			inquiry_failure(&inquiry));
		status = EXIT_UNAVAILABLE;
	}
	return inquiry_close(&inquiry, status);
}
