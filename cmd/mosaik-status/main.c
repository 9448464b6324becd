/*
 * mosaik-status - prints the health of a whole network. It queries every node, and client/overview.h judges the reports.
 */
#include "cmd/client/isolation.h"
#include "cmd/client/survey.h"
#include "cmd/mosaik-status/screen.h"
#include "cmd/mosaik-status/settings.h"
#include "cmd/options/printed.h"

#define CATALOG_TIMEOUT 5000   /* msec for the first node to answer, unless -W is given */
#define SERVER_TIMEOUT 2000    /* msec for daemons and replicas */
#define OTHER_TIMEOUT 1000     /* msec for the remaining nodes */

static const int exit_statuses[] = {
	[OVERVIEW_HEALTHY] = EXIT_YES, [OVERVIEW_DEGRADED] = EXIT_NO, [OVERVIEW_UNAVAILABLE] = EXIT_UNAVAILABLE};

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	struct screen *screen = self;

	if (item->kind == REPORT_BACKLOG)
		backlogs_add(&screen->backlogs, peer, item);
	else
		overview_add_item(&screen->overview, peer, item);
}

static void on_end(void *self, const struct id *peer, bool is_complete)
{
	struct screen *screen = self;

	overview_end_report(&screen->overview, peer, is_complete);
}

static void want_nodes(struct survey *survey, const struct overview *overview, bool servers)
{
	for (size_t i = 0; i < overview->nodes.count; i++)
		if (overview_is_server(overview->nodes.slot[i].value) == servers)
			(void)survey_want(survey, &overview->nodes.slot[i].key);
}

/* The servers have a round of their own, so that frozen consumers cannot use up their time. */
static void query_nodes(struct screen *screen, struct catalog_client *client)
{
	static const struct survey_ops ops = {.on_item = on_item, .on_end = on_end};
	struct survey *survey = survey_new(client,
		REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_MEMBERS | REPORT_OF_BACKLOG | REPORT_OF_ACCESS, &ops, screen);
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(screen->catalog, &at)) != NULL)
		overview_add_node(&screen->overview, &peer->entry->card);
	want_nodes(survey, &screen->overview, true);
	survey_ask(survey, SERVER_TIMEOUT);
	want_nodes(survey, &screen->overview, false);
	survey_ask(survey, OTHER_TIMEOUT);
	survey_free(survey);
}

static int show(struct catalog_client *client, char *const *stores, size_t count)
{
	struct screen screen = {.catalog = catalog_client_catalog(client), .access = runtime_access(client->session.runtime)};
	char isolation[ISOLATION_TEXT_SIZE];
	int status;

	catalog_client_merge_all(client);
	isolation_await_peers(client, CATALOG_TIMEOUT - CATALOG_MERGE_WAIT);
	if (isolation_examine(client, isolation))
		screen.overview.isolation = isolation;
	query_nodes(&screen, client);
	status = client->over;   /* after -W or a signal, nodes would look silent that had no time to answer */
	if (status == EXIT_DEADLINE)
		report("deadline", NULL, "not all nodes answered within the timeout");
	if (status == 0) {
		policy_census_add_own(&screen.overview.census, screen.access);
		overview_judge(&screen.overview, stores, count);
		backlogs_sum(&screen.backlogs);
		screen_print(&screen, client->common.json);
		status = printed(exit_statuses[screen.overview.verdict]);
	}
	overview_fini(&screen.overview);
	backlogs_fini(&screen.backlogs);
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
	catalog_client_open(&client);
	msec until = client.common.has_timeout ? MSEC_NEVER : catalog_client_now(&client) + CATALOG_TIMEOUT;
	if (catalog_client_fetch_until(&client, until))
		status = show(&client, argv + first, (size_t)(argc - first));
	status = catalog_client_close_or_fail(&client, status);
	options_free(&command, &settings);
	return printed_end(status);
}
