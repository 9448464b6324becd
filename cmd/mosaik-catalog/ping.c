/*
 * ping.c - measures how long a question and its answer take, over the wire and through the machines of both sides.
 *
 * Each round compares two catalogs that are equal: one small message there and one back. A round that brought news
 * took more than that, and is not counted.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/survey/peer_name.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

#define ROUNDS 3   /* if -c does not say how many */

enum { PING_PEER, PING_COUNT, PING_MIN, PING_AVG, PING_MAX, PING_WAY };

static const struct column columns[] = {
	{"peer", COLUMN_ID}, {"count", COLUMN_NUMBER}, {"min_ms", COLUMN_NUMBER}, {"avg_ms", COLUMN_NUMBER},
	{"max_ms", COLUMN_NUMBER}, {"way", COLUMN_EXTRA_TEXT}, {.name = NULL}
};

struct ping {
	uint64_t count;
	double least, most, sum;   /* msec */
	enum way way;
};

/* The clock of the loop has a resolution of only 1 ms. */
static double clock_msec(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static void measured(struct ping *ping, double took)
{
	ping->least = ping->count == 0 || took < ping->least ? took : ping->least;
	ping->most = took > ping->most ? took : ping->most;
	ping->sum += took;
	ping->count++;
}

/* Asks again and again. */
static struct ping measure(struct catalog_client *guest, uint64_t wanted)
{
	struct ping ping = {.count = 0};
	uint64_t revision;         /* of the catalog when the question was asked */

	if (!catalog_client_fetch(guest))
		return ping;
	while (ping.count < wanted) {
		double sent_at = clock_msec();

		revision = catalog_client_catalog(guest)->revision;
		if (!catalog_client_fetch(guest))
			break;
		if (catalog_client_catalog(guest)->revision == revision)
			measured(&ping, clock_msec() - sent_at);
	}
	ping.way = runtime_way(guest->runtime, &guest->fetch.member);
	return ping;
}

static int print(const struct catalog_settings *settings, const struct id *peer, const struct ping *ping)
{
	struct listing *listing = listing_open(&settings->common, columns);

	listing_id(listing, PING_PEER, peer);
	listing_number(listing, PING_COUNT, ping->count);
	listing_real(listing, PING_MIN, ping->least);
	listing_real(listing, PING_AVG, ping->sum / (double)ping->count);
	listing_real(listing, PING_MAX, ping->most);
	print_way(listing, PING_WAY, ping->way);
	listing_end_row(listing);
	return print_close(listing);
}

/* Looks up a host name or id prefix in the catalog. Opens the guest, which asks that peer from now on. */
static void open_to_id(struct catalog_client *guest, const struct catalog_settings *settings, const char *prefix)
{
	size_t count = 0;
	struct id found = {{0}};
	struct peer_name name;
	int status;

	subcommand_connect(guest);
	name = peer_name_in(catalog_client_catalog(guest), prefix);
	CATALOG_EACH (peer, catalog_client_catalog(guest)) {
		if (!peer_name_matches(&name, &peer->entry->card.peer, peer->entry->card.host))
			continue;
		found = peer->entry->card.peer;
		count++;
	}
	if (count == 1) {
		catalog_client_switch_to(guest, &found);
		return;
	}
	status = catalog_client_close(guest, EXIT_YES);
	if (status != EXIT_YES)
		exit(status);
	if (count > 1)
		fail(EXIT_USAGE, "ambiguous", NULL, "%zu peers have %s '%s'", count,
			name.is_host ? "the host name" : "an id that begins with", prefix);
	fail(EXIT_UNAVAILABLE, "no-peer", NULL, "no peer of network '%s' has an id that begins with '%s', or that host name",
		settings->common.network_text, prefix);
}

/* What has a port is dialled as it is. */
static void open_to(struct catalog_client *guest, const struct catalog_settings *settings, char **operand)
{
	if (!strchr(*operand, ':')) {
		open_to_id(guest, settings, *operand);
		return;
	}
	guest->traffic = TRAFFIC_REPEATED;
	catalog_client_pin(guest, operand);
	catalog_client_open(guest);
}

int ping_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	struct ping ping;
	int status, printed;

	if (count < 2)
		usage_error("ping needs a peer: a host name, an id prefix or HOST:PORT");
	listing_check(&settings->common, columns);
	open_to(&guest, settings, &operand[1]);
	ping = measure(&guest, settings->count > 0 ? settings->count : ROUNDS);
	status = catalog_client_close(&guest, EXIT_YES);
	if (ping.count == 0 && (status == EXIT_UNAVAILABLE || status == EXIT_DEADLINE))
		fail(EXIT_UNAVAILABLE, "no-answer", NULL, "'%s' %s", operand[1],
			status == EXIT_DEADLINE ? "does not answer within the timeout (-W)" : error_text(guest.fetch.failure));
	if (ping.count == 0 && (status == EXIT_REFUSED || status == EXIT_PROTOCOL))
		catalog_client_fail(&guest, status);
	if (ping.count == 0)
		return status;
	printed = print(settings, &guest.fetch.member, &ping);
	return printed != EXIT_YES || status == EXIT_YES ? printed : EXIT_NO;   /* it stopped answering before the last round */
}
