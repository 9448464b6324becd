/*
 * backlog.c - the `backlog` subcommand: consumer lag, with one row for each producer and consumer group.
 *
 * A missing producer would look like an empty backlog, so each one that does not report is an error.
 */
#include "program/client/view.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

#define TIMEOUT 2000              /* msec */

struct backlog_query {
	const char *name;            /* of the stream; NULL: all streams */
	struct id stream;
	struct id_table producers;   /* struct overview_node, borrowed from the view */
	struct network_view view;
};

enum { STREAM, GROUP, PRODUCER, HOST, MEMBERS, OFFSET, RECORDS, BYTES, OLDEST, IN_FLIGHT, FAILED, LOST, BLOCKED, BACKLOG };

static const struct column columns[] = {
	{"stream", COLUMN_NAME},
	{"group", COLUMN_NAME},
	{"producer", COLUMN_ID},
	{"host", COLUMN_TEXT},
	{"members", COLUMN_NUMBER},
	{"offset", COLUMN_NUMBER},
	{"records", COLUMN_NUMBER},
	{"bytes", COLUMN_NUMBER},
	{"oldest_s", COLUMN_NUMBER},
	{"in_flight", COLUMN_NUMBER},
	{"failed", COLUMN_NUMBER},
	{"lost", COLUMN_EXTRA_NUMBER},
	{"blocked", COLUMN_EXTRA_NUMBER},
	{"backlog", COLUMN_DETAIL_NUMBER},
	{.name = NULL},
};

/* ---- querying ---- */

static void query_producers(struct backlog_query *query, struct catalog_client *guest)
{
	query->view = view_open(guest, REPORT_OF_BACKLOG);
	CATALOG_EACH (peer, catalog_client_catalog(guest)) {
		const struct card *card = &peer->entry->card;

		if (query->name ? !id_set_has(&card->streams, &query->stream) : card->streams.count == 0)
			continue;
		id_table_put(&query->producers, &card->peer, id_table_get(&query->view.overview.nodes, &card->peer));
		(void)survey_want(query->view.survey, &card->peer);
	}
	view_ask(&query->view, TIMEOUT);
	backlogs_sort(&query->view.overview.backlogs);
}

/* ---- printing ---- */

static int print_rows(const struct backlog_query *query, const struct catalog_client *guest)
{
	struct listing *listing = listing_open(&guest->common, columns);

	for (size_t i = 0; i < query->view.overview.backlogs.count; i++) {
		const struct backlog_row *row = &query->view.overview.backlogs.row[i];
		const struct overview_node *producer = id_table_get(&query->producers, &row->producer);
		const char *name = query->name ? query->name : backlogs_stream_name(catalog_client_catalog(guest), row);

		if (row->kind != BACKLOG_GROUP || (query->name && !id_equal(&row->stream, &query->stream)))
			continue;
		listing_name(listing, STREAM, &row->stream, bytes_of_text(name ? name : ""));
		listing_name(listing, GROUP, &row->group, bytes_of_text(backlogs_group_name(row)));
		listing_id(listing, PRODUCER, &row->producer);
		if (producer->host[0])
			listing_text(listing, HOST, bytes_of_text(producer->host));
		listing_number(listing, MEMBERS, row->members);
		listing_number(listing, OFFSET, row->offset);
		listing_number(listing, RECORDS, row->records);
		listing_number(listing, BACKLOG, row->records);
		listing_number(listing, BYTES, row->bytes);
		listing_real(listing, OLDEST, (double)row->oldest_age / 1000);
		listing_number(listing, IN_FLIGHT, row->in_flight);
		listing_number(listing, FAILED, row->failed);
		listing_figure(listing, LOST, row->lost);
		listing_figure(listing, BLOCKED, row->blocked);
		listing_end_row(listing);
	}
	return print_close(listing);
}

/* Prints an error for each producer and replicated stream whose rows are missing. Returns whether there is one. */
static bool report_missing(const struct backlog_query *query)
{
	const struct overview *overview = &query->view.overview;
	bool is_missing = false;

	for (size_t i = 0; i < query->producers.count; i++) {
		const struct overview_node *producer = query->producers.slot[i].value;
		const char *reason = "did not answer, so its backlog is not listed";
		char id[ID_SHORT_SIZE];

		if (producer->answer == SURVEY_COMPLETE)
			continue;
		if (producer->answer == SURVEY_TRUNCATED)
			reason = "has more groups than fit in a report, so some are not listed";
		id_format_short(&query->producers.slot[i].key, id);
		report("no-answer", NULL, "producer %s%s%s %s", id, producer->host[0] ? " on " : "", producer->host, reason);
		is_missing = true;
	}
	for (size_t i = 0; i < overview->streams.count; i++) {
		const struct id *id = &overview->streams.slot[i].key;
		const struct overview_stream *stream = overview->streams.slot[i].value;

		if (stream->is_replicated && (!query->name || id_equal(id, &query->stream)) &&
			!backlogs_has_stream(&overview->backlogs, id)) {
			report("no-leader", NULL, "stream '%s' has no reachable leader, so its backlog is not listed",
				stream->name);
			is_missing = true;
		}
	}
	return is_missing;
}

int backlog_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	struct backlog_query query = {.name = count > 1 ? operand[1] : NULL};
	int status;

	if (query.name)
		query.stream = options_id("stream", query.name);
	listing_check(&settings->common, columns);
	subcommand_connect(&guest);
	query_producers(&query, &guest);
	status = print_rows(&query, &guest);
	if (report_missing(&query) && (status == EXIT_YES || status == EXIT_NO))
		status = EXIT_UNAVAILABLE;
	id_table_fini(&query.producers);
	view_close(&query.view);
	return catalog_client_close_or_fail(&guest, status);
}
