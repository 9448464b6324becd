/*
 * dismiss.c - see dismiss.h. Further rounds of reports carry the receipts.
 */
#include "program/client/dismiss.h"

#include <inttypes.h>
#include <stdio.h>

#include "program/client/view.h"
#include "program/options/printed.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/advice.h"

#define TIMEOUT 2000 /* msec for each round */
#define STORED_WITHIN 10000 /* msec */
#define POLL_EVERY 20 /* msec */

struct dismiss_run {
	struct network_view view;
	struct dismissal_request request;
	struct id_table sent; /* struct dismissed, by key_of */
	size_t advised; /* backlogs that only another command can clear */
};

struct dismissed {
	struct report_dismissal dismissal;
	struct id_set nodes; /* that have reported it */
	char text[2 * ENTRY_NAME_MAX + 128];
};

static void ask_holders(struct network_view *view)
{
	overview_reset(&view->overview, catalog_client_catalog(view->client));
	TABLE_EACH (const struct overview_node, node, &view->overview.nodes)
		if (overview_is_server(node) || node->is_producer)
			(void)survey_want(view->survey, &node->peer);
	view_ask(view, TIMEOUT);
}

/* owner: the producer of a consumer group. It is NULL for what several nodes may remember. */
static struct id key_of(const struct report_dismissal *dismissal, const struct id *owner)
{
	struct id key = id_derive(&dismissal->subject, bytes_of(dismissal->group.byte, ID_SIZE));

	return owner ? id_derive(&key, bytes_of(owner->byte, ID_SIZE)) : key;
}

static struct dismissed *send(struct dismiss_run *run, const struct id *node, const struct report_dismissal *dismissal,
	struct id key)
{
	struct dismissed *sent = id_table_get(&run->sent, &key);

	if (!sent) {
		sent = memory_new(sizeof *sent);
		sent->dismissal = *dismissal;
		id_table_put(&run->sent, &key, sent);
	}
	id_set_add(&sent->nodes, node);
	survey_dismiss(run->view.survey, node, dismissal);
	return sent;
}

static void send_for_backlog(struct dismiss_run *run, const struct backlog_row *row)
{
	struct report_dismissal dismissal;
	enum dismissal_choice choice = dismissal_of_backlog(&run->view.overview, run->request, row, &dismissal);
	const struct id *owner = row->kind == BACKLOG_GROUP ? &row->producer : NULL;
	struct dismissed *sent = choice == DISMISSAL_SEND ? send(run, &row->producer, &dismissal, key_of(&dismissal, owner))
							  : NULL;

	if (choice == DISMISSAL_REPLICATED)
		warn("consumer group '%s' keeps its counts, because stream '%s' is replicated; run %s", row->label,
			run->request.name,
			run->request.discards ? ADVICE("mosaik stream dismiss %s %s --all", run->request.name, row->label)
					      : ADVICE("mosaik stream %s %s %s", run->request.retries ? "retry" : "dismiss",
							run->request.name, row->label));
	else if (choice != DISMISSAL_SKIP && !run->request.retries && !run->request.discards && dismissal_retriable(row) > 0)
		warn("the %s '%s' keeps %" PRIu64 " failed records; 'retry' delivers them again, and --all discards them",
			backlogs_kind_word(row->kind), row->label, dismissal_retriable(row));
	run->advised += choice == DISMISSAL_REPLICATED || choice == DISMISSAL_SPARED;
	char waiting[40] = "";

	if (sent && dismissal.seen != 0 && row->records > 0 && row->records != REPORT_UNKNOWN)
		snprintf(waiting, sizeof waiting, "%" PRIu64 " waiting, ", row->records);
	if (sent)
		snprintf(sent->text, sizeof sent->text, "%s '%s' with %s%" PRIu64 " lost and %" PRIu64 " failed",
			backlogs_kind_word(row->kind), row->label, waiting, dismissal.lost, dismissal.failed);
}

static void send_all(struct dismiss_run *run)
{
	const struct overview *overview = &run->view.overview;
	struct report_dismissal dismissal;

	for (size_t i = 0; i < overview->backlogs.count; i++)
		send_for_backlog(run, &overview->backlogs.row[i]);
	for (struct survey_cursor at = {.kind = REPORT_ABSENT}; survey_next(run->view.survey, &at);) {
		if (dismissal_of_absent(overview, run->request, &at.item.absent, &dismissal) != DISMISSAL_SEND)
			continue;
		struct dismissed *sent = send(run, &at.from->peer, &dismissal, key_of(&dismissal, NULL));
		struct group_name name = overview_absent_name(id_table_get(&overview->absent, &dismissal.subject));

		snprintf(sent->text, sizeof sent->text, "absent %.*s '%.*s'", (int)name.kind.size, (const char *)name.kind.data,
			(int)name.name.size, (const char *)name.name.data);
	}
}

static enum dismissal_outcome outcome_at(const struct dismiss_run *run, const struct dismissed *sent, size_t n)
{
	return dismissal_judge(survey_find(run->view.survey, &sent->nodes.id[n]), &sent->dismissal);
}

/* Returns the number of receipts that it has requested. */
static size_t want_receipts(const struct dismiss_run *run, bool only_unstored)
{
	size_t wanted = 0;

	TABLE_EACH (const struct dismissed, sent, &run->sent)
		for (size_t n = 0; n < sent->nodes.count; n++)
			if (!only_unstored || outcome_at(run, sent, n) == DISMISSAL_UNSTORED)
				wanted += survey_want(run->view.survey, &sent->nodes.id[n]);
	return wanted;
}

static void await_receipts(struct dismiss_run *run)
{
	struct catalog_client *client = run->view.client;
	msec until = catalog_client_now(client) + STORED_WITHIN;

	(void)want_receipts(run, false);
	do {
		overview_fini(&run->view.overview);
		view_ask(&run->view, TIMEOUT);
	} while (catalog_client_now(client) < until && want_receipts(run, true) > 0 &&
		catalog_client_wait(client, false, catalog_client_now(client) + POLL_EVERY));
}

static int confirm(const struct dismiss_run *run, const struct dismissed *sent)
{
	enum dismissal_outcome worst = DISMISSAL_DONE;

	for (size_t n = 0; n < sent->nodes.count; n++)
		worst = (enum dismissal_outcome)u64_max(worst, outcome_at(run, sent, n));
	if (worst == DISMISSAL_UNKNOWN) {
		report("indeterminate", NULL, "a node has stopped answering, and may not have changed the %s", sent->text);
		return EXIT_DEADLINE;
	}
	if (worst == DISMISSAL_REFUSED) {
		report("not-allowed", NULL, "the %s is unchanged: this host lacks the permission", sent->text);
		return EXIT_REFUSED;
	}
	if (worst == DISMISSAL_UNSTORED)
		warn("a node has not stored the change, so its restart may bring back the %s; check its disk", sent->text);
	if (!run->request.retries)
		printf("dismissed the %s\n", sent->text);
	return EXIT_YES;
}

static void print_retried(const struct survey *survey)
{
	uint64_t retried = 0;

	for (struct survey_cursor at = {.kind = REPORT_RECEIPT}; survey_next(survey, &at);)
		retried += at.item.receipt.retried;
	if (retried > 0)
		printf("retrying %" PRIu64 " record%s\n", retried, retried == 1 ? "" : "s");
}

static int dismiss(struct dismiss_run *run)
{
	int status = EXIT_YES;

	ask_holders(&run->view);
	size_t silent = survey_count(run->view.survey, SURVEY_SILENT);

	send_all(run);
	await_receipts(run);
	print_retried(run->view.survey);
	TABLE_EACH (struct dismissed, sent, &run->sent) {
		int own = confirm(run, sent);

		status = status == EXIT_YES ? own : status;
		id_set_fini(&sent->nodes);
	}
	if (silent > 0)
		warn("%zu nodes did not answer, and have changed nothing", silent);
	if (run->sent.count > 0)
		return status;
	if (run->advised == 0 && run->request.group && !run->request.retries)
		warn("no running producer reports a loss of group '%s'; "
		     "for a stopped or absent producer, run %s",
			run->request.group, ADVICE("mosaik node dismiss %s", run->request.name));
	else if (run->advised == 0)
		warn("no %s of '%s'; 'mosaik status' names the remedy for each problem",
			run->request.retries ? "running producer keeps a failed record" : "node reports a loss or an absence",
			run->request.name);
	return silent > 0 ? EXIT_UNAVAILABLE : EXIT_NO;
}

int dismiss_everywhere(const struct common *common, struct dismissal_request request)
{
	struct catalog_client client = {.common = *common};
	struct dismiss_run run = {.request = request};
	int status = EXIT_UNAVAILABLE;

	catalog_client_open(&client);
	if (catalog_client_fetch(&client)) {
		catalog_client_merge_all(&client);
		run.view = view_open(&client, REPORT_OF_BACKLOG | REPORT_OF_ABSENT);
		status = printed(dismiss(&run));
		view_close(&run.view);
		id_table_free_all(&run.sent);
	}
	return catalog_client_close_or_fail(&client, status);
}

void dismiss_nodes(struct catalog_client *client, const struct id_table *peers)
{
	struct network_view view = view_open(client, REPORT_OF_ABSENT);
	const struct id_table *nodes = &view.overview.nodes;

	for (int round = 0; round < 2; round++) { /* the second one waits until the dismissals have arrived */
		for (size_t i = 0; i < nodes->count; i++)
			if (overview_is_server(nodes->slot[i].value) && !id_table_get(peers, &nodes->slot[i].key) &&
				(round == 0 || survey_has_answer(view.survey, &nodes->slot[i].key)))
				(void)survey_want(view.survey, &nodes->slot[i].key);
		view_ask(&view, TIMEOUT);
		for (size_t i = 0; round == 0 && i < peers->count; i++) {
			const struct overview_absent *absent = id_table_get(&view.overview.absent, &peers->slot[i].key);
			struct version listed = {0};

			(void)catalog_version(catalog_client_catalog(client), &peers->slot[i].key, &listed, &(bool){false});
			for (size_t n = 0; n < nodes->count; n++)
				survey_dismiss(view.survey, &nodes->slot[n].key,
					&(struct report_dismissal){.subject = peers->slot[i].key,
						.seen = u64_max(listed.update, absent ? absent->seen : 0)});
		}
	}
	view_close(&view);
}
