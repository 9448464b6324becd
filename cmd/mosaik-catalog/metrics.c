/*
 * metrics.c - prints the metrics of one node in the Prometheus text format, for the textfile collector of node_exporter.
 *
 * Counters belong to one process, so each run must select the same node. The default is the bootstrap node of this host or, if
 * there is none, its oldest node. The backlog covers every producer on the host, or only the node that the user specifies.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/peer_name.h"
#include "cmd/client/survey.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "cmd/metrics/exposition.h"
#include "cmd/options/printed.h"

#define TIMEOUT 2000              /* msec */

struct node_metrics {
	struct id peer;
	struct exposition exposition;
	bool has_answered;
	bool is_truncated; /* the report of the node or of a producer */
};

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	struct node_metrics *node_metrics = self;

	if (item->kind == REPORT_BACKLOG || id_equal(peer, &node_metrics->peer))
		exposition_add(&node_metrics->exposition, peer, item);
}

static void on_end(void *self, const struct id *peer, bool is_whole)
{
	struct node_metrics *node_metrics = self;

	node_metrics->is_truncated |= !is_whole;
	if (id_equal(peer, &node_metrics->peer))
		node_metrics->has_answered = true;
}

/* ---- selecting the node ---- */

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
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(catalog, &at)) != NULL) {
		const struct card *card = &peer->entry->card;

		if (peer_name_matches(&name, &card->peer, card->host) && (!chosen || is_better(card, chosen)))
			chosen = card;
	}
	return chosen;
}

static void select_producers(struct survey *survey, const struct catalog *catalog, const char *host)
{
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(catalog, &at)) != NULL)
		if (backlogs_is_producer_on(&peer->entry->card, host))
			(void)survey_want(survey, &peer->entry->card.peer);
}

static int print_metrics(struct catalog_client *guest, const char *prefix)
{
	static const char *const hints[] = {
		"mosaik-catalog metrics PEER queries another node; mosaik-catalog peers lists the nodes", NULL};
	static const struct survey_ops ops = {.on_item = on_item, .on_end = on_end};
	const char *name = guest->common.host_name;
	struct node_metrics node_metrics = {.has_answered = false};
	char host[ENTRY_HOST_MAX + 1] = "";
	const struct card *card;
	struct survey *survey;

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
	node_metrics.peer = card->peer;
	survey = survey_new(guest, REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS | REPORT_OF_BACKLOG | REPORT_OF_ACCESS,
		&ops, &node_metrics);
	if (!prefix)
		select_producers(survey, catalog_client_catalog(guest), host);
	if (survey_want(survey, &card->peer))
		survey_ask(survey, TIMEOUT);
	survey_free(survey);
	if (node_metrics.has_answered)
		exposition_print(&node_metrics.exposition, catalog_client_catalog(guest), card, stdout);
	else
		report("no-answer", NULL, "the node did not report its metrics: it does not answer, or runs an older version");
	exposition_fini(&node_metrics.exposition);
	if (!node_metrics.has_answered)
		return EXIT_UNAVAILABLE;
	if (node_metrics.is_truncated)
		report("no-answer", NULL,
			"a node has more stores, streams or groups than fit in a report, so some metrics are missing");
	return printed(node_metrics.is_truncated ? EXIT_UNAVAILABLE : EXIT_YES);
}

int metrics_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	int status;

	subcommand_connect(&guest);
	status = print_metrics(&guest, count > 1 ? operand[1] : NULL);
	return catalog_client_close_or_fail(&guest, status);
}
