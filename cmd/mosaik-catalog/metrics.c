/*
 * metrics.c - prints the metrics of one node in the Prometheus text format, for the textfile collector of node_exporter.
 *
 * Counters belong to one process, so each run must select the same node. The default is the bootstrap node of this host or, if
 * there is none, its oldest node. The backlog covers every producer on the host, or only the node that the user specifies.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/survey/peer_name.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/metrics/exposition.h"
#include "program/options/printed.h"

#define TIMEOUT 2000              /* msec */

static bool is_better(const struct card *a, const struct card *b)
{
	struct id tag = id_hash(bytes_of_text("bootstrap"));
	bool a_serves = id_set_has(&a->tags, &tag), b_serves = id_set_has(&b->tags, &tag);

	return a_serves != b_serves ? a_serves : a->version.start < b->version.start;
}

static const struct card *choose(const struct catalog *catalog, const char *prefix, const char *host)
{
	const struct peer_name name = prefix ? peer_name_in(catalog, prefix) : (struct peer_name){host, .is_host = true};
	const struct card *chosen = NULL;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (peer_name_matches(&name, &card->peer, card->host) && (!chosen || is_better(card, chosen)))
			chosen = card;
	}
	return chosen;
}

static int print_reports(const struct survey *survey, const struct catalog *catalog, const struct card *card)
{
	struct exposition exposition = {.count = 0};

	if (!survey_has_answer(survey, &card->peer)) {
		report("no-answer", NULL, "the node did not report its metrics: it does not answer");
		return EXIT_UNAVAILABLE;
	}
	for (struct survey_cursor at = {0}; survey_next(survey, &at);)
		if (at.item.kind == REPORT_BACKLOG || at.item.kind == REPORT_HOLDER || id_equal(&at.from->peer, &card->peer))
			exposition_add(&exposition, &at.from->peer, &at.item);
	exposition_print(&exposition, catalog, card, stdout);
	exposition_fini(&exposition);
	if (survey_count(survey, SURVEY_TRUNCATED) == 0)
		return printed(EXIT_YES);
	report("no-answer", NULL,
		"a node has more stores, streams or groups than fit in a report, so some metrics are missing");
	return printed(EXIT_UNAVAILABLE);
}

static int print_metrics(struct catalog_client *guest, const char *prefix)
{
	static const char *const hints[] = {
		"mosaik-catalog metrics PEER queries another node; mosaik-catalog peers lists the nodes", NULL};
	const char *name = guest->common.host_name;
	char host[ENTRY_HOST_MAX + 1] = "";
	const struct card *card;
	struct network_view view;
	struct card chosen; /* a late response may replace the catalog's card */
	int status;

	if (name)
		snprintf(host, sizeof host, "%s", name);
	else
		(void)!gethostname(host, sizeof host - 1);
	card = choose(catalog_client_catalog(guest), prefix, host);
	if (!card) {
		report("no-peer", hints,
			prefix ? "no node has an id that begins with '%s', or that host name" : "no node runs on host '%s'",
			prefix ? prefix : host);
		return EXIT_UNAVAILABLE;
	}
	card_copy(&chosen, card);
	view = view_open(guest,
		REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS | REPORT_OF_BACKLOG | REPORT_OF_ACCESS |
			REPORT_OF_ABSENT);
	if (!prefix)
		survey_want_producers(view.survey, host);
	if (survey_want(view.survey, &chosen.peer))
		view_ask(&view, TIMEOUT);
	status = print_reports(view.survey, catalog_client_catalog(guest), &chosen);
	view_close(&view);
	card_fini(&chosen);
	return status;
}

int metrics_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	int status;

	subcommand_connect(&guest);
	status = print_metrics(&guest, count > 1 ? operand[1] : NULL);
	return catalog_client_close_or_fail(&guest, status);
}
