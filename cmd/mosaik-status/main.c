/*
 * mosaik-status - prints the health of a whole network. It queries every node, and survey/overview.h judges the reports.
 */
#include "program/client/isolation.h"
#include "program/client/view.h"
#include "cmd/mosaik-status/lock_check.h"
#include "cmd/mosaik-status/records.h"
#include "cmd/mosaik-status/screen.h"
#include "cmd/mosaik-status/settings.h"
#include "program/options/host_config.h"
#include "program/options/printed.h"

#define CATALOG_TIMEOUT 5000   /* msec for the first node to answer, unless -W is given */
#define SERVER_TIMEOUT 2000    /* msec for daemons and replicas */
#define OTHER_TIMEOUT 1000     /* msec for the remaining nodes */
#define ELECTION_WAIT 2500 /* msec after the first request during which a store may still elect a leader */
#define ELECTION_POLL 200 /* msec */

static const int exit_statuses[] = {
	[OVERVIEW_HEALTHY] = EXIT_YES, [OVERVIEW_DEGRADED] = EXIT_NO, [OVERVIEW_UNAVAILABLE] = EXIT_UNAVAILABLE};

static void ask_nodes(struct network_view *view, bool servers, msec timeout)
{
	const struct id_table *nodes = &view->overview.nodes;

	for (size_t i = 0; i < nodes->count; i++)
		if (overview_is_server(nodes->slot[i].value) == servers)
			(void)survey_want(view->survey, &nodes->slot[i].key);
	view_ask(view, timeout);
}

/* A short-lived producer may have ended since the catalog was fetched. */
static void check_silent_producers(struct network_view *view)
{
	const struct overview_node *witness = overview_witness(&view->overview);

	if (!witness)
		return;
	struct network_view later = view_open(view->client, REPORT_OF_ABSENT);

	(void)survey_want(later.survey, &witness->peer);
	view_ask(&later, OTHER_TIMEOUT);
	(void)catalog_client_merge_from(view->client, &witness->peer, catalog_client_now(view->client) + OTHER_TIMEOUT);
	overview_note_departures(&view->overview, &later.overview, catalog_client_catalog(view->client));
	view_close(&later);
}

/* The servers have a round of their own, so that frozen consumers cannot use up their time. */
static void examine(struct network_view *view, const char *isolation, char *const *stores, size_t count)
{
	overview_reset(&view->overview, catalog_client_catalog(view->client));
	view->overview.isolation = isolation;
	view->overview.began_at = runtime_wall(view->client->runtime) -
		(catalog_client_now(view->client) - view->client->session.started_at);
	ask_nodes(view, true, SERVER_TIMEOUT);
	ask_nodes(view, false, OTHER_TIMEOUT);
	check_silent_producers(view);
	records_read(view);
	policy_census_add_own(&view->overview.census, runtime_access(view->client->runtime));
	overview_judge(&view->overview, stores, count);
}

/* Returns false if the pause would end after `until`, or is cancelled. */
static bool pause_for_election(struct network_view *view, msec until)
{
	msec end = catalog_client_now(view->client) + ELECTION_POLL;

	while (end <= until && catalog_client_wait(view->client, false, end))
		if (catalog_client_now(view->client) >= end)
			return true;
	return false;
}

static int show(struct catalog_client *client, char *const *stores, size_t count)
{
	struct network_view view;
	struct screen screen = {.overview = &view.overview,
		.access = runtime_access(client->session.runtime),
		.is_json = client->common.json};
	char isolation[ISOLATION_TEXT_SIZE];
	int status;

	options_network_hash(&client->common.network, screen.network);
	catalog_client_merge_all(client);
	isolation_await_peers(client, CATALOG_TIMEOUT - CATALOG_MERGE_WAIT);
	bool is_isolated = isolation_examine(client, isolation);
	view = view_open(client, OVERVIEW_PARTS | REPORT_OF_ACCESS | REPORT_OF_GATEWAYS);
	screen.survey = view.survey;
	msec until = msec_min(catalog_client_now(client) + ELECTION_WAIT,
		client->session.deadline - SERVER_TIMEOUT - OTHER_TIMEOUT);

	do
		examine(&view, is_isolated ? isolation : NULL, stores, count);
	while (overview_awaits_election(&view.overview) && pause_for_election(&view, until));
	status = client->over;   /* after -W or a signal, nodes would look silent that had no time to answer */
	if (status == EXIT_DEADLINE)
		report("deadline", NULL, "not all nodes answered within the timeout");
	if (status == 0) {
		lock_check(&view);
		screen_print(&screen);
		status = printed(exit_statuses[view.overview.verdict]);
	}
	view_close(&view);
	return status;
}

int main(int argc, char **argv)
{
	struct status_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings), status = EXIT_UNAVAILABLE;
	struct catalog_client client = {.common = settings.common,
		.is_silent = true,
		.lists_peers = settings.common.peers.count > 0};

	for (int i = first; i < argc; i++)
		if (argv[i][0] == '\0')
			usage_error("a store's name cannot be empty");
	host_config_mention(&settings.common);
	catalog_client_open(&client);
	msec until = client.common.has_timeout ? MSEC_NEVER : catalog_client_now(&client) + CATALOG_TIMEOUT;
	if (catalog_client_fetch_until(&client, until))
		status = show(&client, argv + first, (size_t)(argc - first));
	status = catalog_client_close_or_fail(&client, status);
	options_free(&command, &settings);
	return printed_end(status);
}
