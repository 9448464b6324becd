/*
 * dismiss.c - see dismiss.h. A dismissal has no answer, so a second round of reports is the evidence that it had an effect.
 */
#include "cmd/shared/client/dismiss.h"

#include <inttypes.h>
#include <stdio.h>

#include "cmd/shared/client/view.h"
#include "cmd/shared/options/printed.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"

#define TIMEOUT 2000 /* msec for each round */

struct dismiss_run {
	struct network_view view;
	struct dismissal_request request;
	struct id_table sent; /* struct dismissed, by key_of */
	size_t replicated; /* groups that only `mosaik stream dismiss` can clear */
};

struct dismissed {
	struct report_dismissal dismissal;
	struct id node; /* that has reported it */
	char text[2 * ENTRY_NAME_MAX + 128];
};

static void ask_holders(struct network_view *view)
{
	overview_reset(&view->overview, catalog_client_catalog(view->client));
	for (size_t i = 0; i < view->overview.nodes.count; i++) {
		const struct overview_node *node = view->overview.nodes.slot[i].value;

		if (overview_is_server(node) || node->is_producer)
			(void)survey_want(view->survey, &node->peer);
	}
	view_ask(view, TIMEOUT);
}

/* owner: the producer of a consumer group. It is NULL for what several nodes may remember. */
static struct id key_of(const struct report_dismissal *dismissal, const struct id *owner)
{
	struct id key = id_derive(&dismissal->subject, bytes_of(dismissal->group.byte, ID_SIZE));

	return owner ? id_derive(&key, bytes_of(owner->byte, ID_SIZE)) : key;
}

/* Returns NULL if it was sent to another node before. */
static struct dismissed *send(struct dismiss_run *run, const struct id *node, const struct report_dismissal *dismissal,
	struct id key)
{
	survey_dismiss(run->view.survey, node, dismissal);
	if (id_table_get(&run->sent, &key))
		return NULL;
	struct dismissed *sent = memory_new(sizeof *sent);

	*sent = (struct dismissed){.dismissal = *dismissal, .node = *node};
	id_table_put(&run->sent, &key, sent);
	return sent;
}

static void send_for_backlog(struct dismiss_run *run, const struct backlog_row *row)
{
	struct report_dismissal dismissal;
	enum dismissal_choice choice = dismissal_of_backlog(&run->view.overview, run->request, row, &dismissal);
	const struct id *owner = row->kind == BACKLOG_GROUP ? &row->producer : NULL;
	struct dismissed *sent = choice == DISMISSAL_SEND ? send(run, &row->producer, &dismissal, key_of(&dismissal, owner))
							  : NULL;

	if (choice == DISMISSAL_COPY)
		survey_dismiss(run->view.survey, &row->producer, &dismissal);
	if (choice == DISMISSAL_REPLICATED)
		warn("consumer group '%s' keeps its counts, because stream '%s' is replicated; "
		     "run 'mosaik stream dismiss %s %s'",
			row->label, run->request.name, run->request.name, row->label);
	run->replicated += choice == DISMISSAL_REPLICATED;
	if (sent)
		snprintf(sent->text, sizeof sent->text, "%s '%s' with %" PRIu64 " lost and %" PRIu64 " failed",
			backlogs_kind_word(row->kind), row->label, dismissal.lost, dismissal.failed);
}

static void send_all(struct dismiss_run *run)
{
	const struct overview *overview = &run->view.overview;
	struct report_dismissal dismissal;
	struct dismissed *sent;

	for (size_t i = 0; i < overview->backlogs.count; i++)
		send_for_backlog(run, &overview->backlogs.row[i]);
	for (struct survey_cursor at = {.kind = REPORT_ABSENT}; survey_next(run->view.survey, &at);) {
		if (dismissal_of_absent(overview, run->request, &at.item.absent, &dismissal) != DISMISSAL_SEND ||
			(sent = send(run, &at.from->peer, &dismissal, key_of(&dismissal, NULL))) == NULL)
			continue;
		struct group_name name = overview_absent_name(id_table_get(&overview->absent, &dismissal.subject));

		snprintf(sent->text, sizeof sent->text, "absent %.*s '%.*s'", (int)name.kind.size, (const char *)name.kind.data,
			(int)name.name.size, (const char *)name.name.data);
	}
}

/* A count that is lower than before has been dismissed, and has grown again. */
static bool is_still_reported(const struct dismiss_run *run, const struct dismissed *sent)
{
	const struct overview *overview = &run->view.overview;
	struct report_dismissal again;

	for (size_t i = 0; i < overview->backlogs.count; i++) {
		const struct backlog_row *row = &overview->backlogs.row[i];

		if (id_equal(&row->producer, &sent->node) &&
			dismissal_of_backlog(overview, run->request, row, &again) == DISMISSAL_SEND &&
			id_equal(&again.group, &sent->dismissal.group) && again.lost >= sent->dismissal.lost &&
			again.failed >= sent->dismissal.failed)
			return true;
	}
	for (struct survey_cursor at = {.kind = REPORT_ABSENT}; survey_next(run->view.survey, &at);)
		if (id_equal(&at.item.absent.id, &sent->dismissal.subject) && at.item.absent.fate != FATE_DISMISSED)
			return true;
	return false;
}

static int confirm(const struct dismiss_run *run, const struct dismissed *sent)
{
	if (!survey_has_answer(run->view.survey, &sent->node)) {
		report("indeterminate", NULL, "a node has stopped answering, and may not have dismissed the %s", sent->text);
		return EXIT_DEADLINE;
	}
	if (is_still_reported(run, sent)) {
		report("not-allowed", NULL,
			"the %s is still reported: this host lacks the permission, "
			"the node runs an older version, or the count has grown again",
			sent->text);
		return EXIT_REFUSED;
	}
	printf("dismissed the %s\n", sent->text);
	return EXIT_YES;
}

static int dismiss(struct dismiss_run *run)
{
	int status = EXIT_YES;

	ask_holders(&run->view);
	size_t silent = survey_count(run->view.survey, SURVEY_SILENT);

	send_all(run);
	if (run->sent.count > 0)
		ask_holders(&run->view);
	for (size_t i = 0; i < run->sent.count; i++) {
		int own = confirm(run, run->sent.slot[i].value);

		status = status == EXIT_YES ? own : status;
	}
	if (silent > 0)
		warn("%zu nodes did not answer, and have dismissed nothing", silent);
	if (run->sent.count > 0)
		return status;
	if (run->replicated == 0)
		warn("no node reports a loss or an absence of '%s'; 'mosaik status' names the remedy for each problem",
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
