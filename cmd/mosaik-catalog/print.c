/*
 * print.c - see print.h.
 */
#include "cmd/mosaik-catalog/print.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "mesh/discovery/replica_note.h"
#include "core/base/memory.h"
#include "core/base/table.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/filter.h"
#include "cmd/mosaik-catalog/reachability.h"
#include "client/survey/peer_name.h"
#include "program/stdio/listing.h"
#include "program/options/printed.h"
#include "program/options/secret_output.h"

#define CERTIFICATE_WAIT 2000   /* msec */

enum { PEER_ID, PEER_ADDR, PEER_TAGS, PEER_STREAMS, PEER_GROUPS, PEER_RTT, PEER_AGE, PEER_HOST, PEER_ADDRS, PEER_TICKETS, PEER_VERSION,
	PEER_CERTIFIED };

static const struct column peer_columns[] = {
	[PEER_ID] = {"id", COLUMN_ID},
	[PEER_ADDR] = {"addr", COLUMN_TEXT},
	[PEER_TAGS] = {"tags", COLUMN_NAMES},
	[PEER_STREAMS] = {"streams", COLUMN_NAMES},
	[PEER_GROUPS] = {"groups", COLUMN_NAMES},
	[PEER_RTT] = {"rtt_ms", COLUMN_NUMBER},
	[PEER_AGE] = {"age_s", COLUMN_NUMBER},
	[PEER_HOST] = {"host", COLUMN_EXTRA_TEXT},
	[PEER_ADDRS] = {"addrs", COLUMN_DETAIL_TEXTS},
	[PEER_TICKETS] = {"tickets", COLUMN_DETAIL_TEXTS},
	[PEER_VERSION] = {"version", COLUMN_DETAIL_TEXT},
	[PEER_CERTIFIED] = {"certified_host", COLUMN_DETAIL_TEXT},
	{.name = NULL}
};

enum { THING_NAME, THING_ID, THING_PEERS };

static const struct column thing_columns[] = {
	[THING_NAME] = {"name", COLUMN_NAME},
	[THING_ID] = {"id", COLUMN_ID},
	[THING_PEERS] = {"peers", COLUMN_NUMBER},
	{.name = NULL}
};

enum { SELF_ID, SELF_NETWORK, SELF_ADDRS, SELF_REACH, SELF_SEEN };

static const struct column self_columns[] = {
	[SELF_ID] = {"id", COLUMN_ID},
	[SELF_NETWORK] = {"network", COLUMN_NAME},
	[SELF_ADDRS] = {"addrs", COLUMN_TEXTS},
	[SELF_REACH] = {"reach", COLUMN_EXTRA_TEXT},
	[SELF_SEEN] = {"seen", COLUMN_EXTRA_TEXT},
	{.name = NULL}
};

void print_check(const struct catalog_settings *settings, const char *what)
{
	listing_check(&settings->common, strcmp(what, "me") == 0 ? self_columns : strcmp(what, "peers") == 0 ? peer_columns : thing_columns);
}

int print_close(struct listing *listing)
{
	size_t rows = 0;
	enum error error = listing_finish(listing, &rows);
	int reason = errno;

	listing_free(listing);
	if (error != OK)
		return printed_not(reason);
	return rows > 0 ? EXIT_YES : EXIT_NO;
}

void print_way(struct listing *listing, size_t column, enum way way)
{
	static const char *const words[] = {[WAY_DIRECT] = "direct", [WAY_RELAYED] = "relayed", [WAY_PIPED] = "piped"};

	if (way != WAY_NONE)
		listing_text(listing, column, bytes_of_text(words[way]));
}

/* Returns the text that this card gives for an id; empty: not known. */
static struct bytes name_of(const struct card *card, const struct id *id)
{
	const char *name = replica_note_stream_name(card, id);

	return name ? bytes_of_text(name) : (struct bytes){NULL, 0};
}

struct bytes print_name_of(const struct catalog *catalog, const struct id *id)
{
	CATALOG_EACH (peer, catalog)
		if (name_of(&peer->entry->card, id).size > 0)
			return name_of(&peer->entry->card, id);
	return bytes_of_text("");
}

static void print_names(struct listing *listing, size_t column, const struct card *card, const struct id_set *set)
{
	for (size_t i = 0; i < set->count; i++)
		listing_name(listing, column, &set->id[i], name_of(card, &set->id[i]));
}

void print_card(struct listing *listing, size_t column, const struct card *card)
{
	char address[ADDRESS_TEXT_SIZE];

	if (card->address_count > 0) {
		address_format(&card->address[0], address);
		listing_text(listing, column, bytes_of_text(address));
	}
	print_names(listing, column + 1, card, &card->tags);
	print_names(listing, column + 2, card, &card->streams);
	print_names(listing, column + 3, card, &card->groups);
}

static void print_details(struct listing *listing, const struct card *card)
{
	char address[ADDRESS_TEXT_SIZE], version[48];

	for (size_t i = 0; i < card->address_count; i++) {
		address_format(&card->address[i], address);
		listing_text(listing, PEER_ADDRS, bytes_of_text(address));
	}
	for (size_t i = 0; i < card->ticket_count; i++) {
		struct bytes ticket = blob_bytes(card->ticket[i].data);

		if (bytes_are_utf8(ticket))
			listing_text(listing, PEER_TICKETS, ticket);
		else
			listing_id(listing, PEER_TICKETS, &card->ticket[i].id);
	}
	snprintf(version, sizeof version, "%" PRIu64 ".%" PRIu64, card->version.start, card->version.update);
	listing_text(listing, PEER_VERSION, bytes_of_text(version));
}

static void print_peer(struct listing *listing, const struct catalog_peer *peer, const struct survey *survey, msec now)
{
	const struct card *card = &peer->entry->card;
	const struct survey_report *report = survey_find(survey, &card->peer);

	listing_id(listing, PEER_ID, &card->peer);
	print_card(listing, PEER_ADDR, card);
	if (peer->rtt_us > 0)
		listing_real(listing, PEER_RTT, (double)peer->rtt_us / 1000);
	listing_real(listing, PEER_AGE, (double)(now - peer->heard_at) / 1000);
	if (card->host)
		listing_text(listing, PEER_HOST, bytes_of_text(card->host));
	if (report && report->certificate)
		listing_text(listing, PEER_CERTIFIED, bytes_of_text(report->certificate->name));
	print_details(listing, card);
	listing_end_row(listing);
}

static bool peer_matches(const struct catalog_settings *settings, const struct peer_name *name, const struct card *card)
{
	return peer_name_matches(name, &card->peer, card->host) && filter_matches(settings, card);
}

/* A catalog entry proves no name, so the certificates come from a connection to each peer. */
static int print_peers(const struct catalog_settings *settings, const char *peer, struct catalog_client *client)
{
	const struct catalog *catalog = catalog_client_catalog(client);
	const struct peer_name name = peer_name_in(catalog, peer ? peer : "");
	struct survey *survey = survey_new(client->node, REPORT_OF_NODE);
	struct column columns[sizeof peer_columns / sizeof *peer_columns];
	msec until = catalog_client_now(client) + CERTIFICATE_WAIT;

	memcpy(columns, peer_columns, sizeof columns);
	if (node_access(client->node))
		columns[PEER_CERTIFIED].kind = COLUMN_EXTRA_TEXT;
	struct listing *listing = listing_open(&settings->common, columns);
	if (node_access(client->node) && listing_shows(listing, PEER_CERTIFIED)) {
		CATALOG_EACH (one, catalog)
			if (peer_matches(settings, &name, &one->entry->card))
				(void)survey_want(survey, &one->entry->card.peer);
		/* A silent peer must not make the listing fail at -W. */
		until = msec_min(until, catalog_client_now(client) / 2 + client->session.deadline / 2);
		while (view_poll(client, survey) || view_wait(client, survey, until))
			continue;
	}
	CATALOG_EACH (one, catalog)
		if (peer_matches(settings, &name, &one->entry->card))
			print_peer(listing, one, survey, catalog_client_now(client));
	survey_free(survey);
	return print_close(listing);
}

/* How many peers have something, and the first name that one of them gives it. */
struct thing {
	uint64_t peers;
	struct bytes name;
};

static void count_set(struct id_table *things, const struct card *card, const struct id_set *set)
{
	for (size_t i = 0; i < set->count; i++) {
		struct thing *thing = id_table_get(things, &set->id[i]);

		if (!thing) {
			thing = memory_new(sizeof *thing);
			id_table_put(things, &set->id[i], thing);
		}
		thing->peers++;
		if (thing->name.size == 0)
			thing->name = name_of(card, &set->id[i]);
	}
}

static const struct id_set *set_of(const struct card *card, const char *what)
{
	return strcmp(what, "tags") == 0 ? &card->tags : &card->streams;
}

static int print_things(const struct catalog_settings *settings, const char *what, const struct catalog *catalog)
{
	struct listing *listing = listing_open(&settings->common, thing_columns);
	struct id_table things = {0};

	CATALOG_EACH (peer, catalog)
		count_set(&things, &peer->entry->card, set_of(&peer->entry->card, what));
	for (size_t i = 0; i < things.count; i++) {
		struct thing *thing = things.slot[i].value;

		listing_name(listing, THING_NAME, &things.slot[i].key, thing->name);
		listing_id(listing, THING_ID, &things.slot[i].key);
		listing_number(listing, THING_PEERS, thing->peers);
		listing_end_row(listing);
		memory_free(thing);
	}
	id_table_fini(&things);
	return print_close(listing);
}

int print_catalog(const struct catalog_settings *settings, const char *what, const char *peer, struct catalog_client *client)
{
	if (strcmp(what, "peers") == 0)
		return print_peers(settings, peer, client);
	return print_things(settings, what, catalog_client_catalog(client));
}

static void print_outside(struct listing *listing, const struct common *common)
{
	static const char *const words[] = {[REACHABILITY_PUBLIC] = "public", [REACHABILITY_FIREWALL] = "firewall", [REACHABILITY_NAT] = "nat",
		[REACHABILITY_BLOCKED] = "blocked"};
	const struct reachability outside = reachability_probe(common);
	char seen[ADDRESS_TEXT_SIZE];

	address_format(&outside.seen, seen);
	if (words[outside.kind])
		listing_text(listing, SELF_REACH, bytes_of_text(words[outside.kind]));
	if (outside.seen.port != 0)
		listing_text(listing, SELF_SEEN, bytes_of_text(seen));
}

int print_self(const struct catalog_settings *settings, struct dial token)
{
	const struct common *common = &settings->common;
	struct listing *listing = listing_open(common, self_columns);
	const char *name = common->network_name && common->columns ? common->network_name : common->network_text;

	if (name == common->network_name && listing_shows(listing, SELF_NETWORK))
		secret_output_protect(SECRET_AMONG_TEXT);
	listing_id(listing, SELF_ID, &token.peer);
	listing_name(listing, SELF_NETWORK, &common->network, bytes_of_text(name));
	for (size_t i = 0; i < token.count; i++) {
		char address[ADDRESS_TEXT_SIZE];

		address_format(&token.address[i], address);
		listing_text(listing, SELF_ADDRS, bytes_of_text(address));
	}
	if (listing_shows(listing, SELF_REACH) || listing_shows(listing, SELF_SEEN))
		print_outside(listing, common);
	listing_end_row(listing);
	return print_close(listing);
}
