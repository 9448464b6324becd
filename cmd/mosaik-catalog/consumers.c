/*
 * consumers.c - see consumers.h. Also implements the `consumers` subcommand.
 */
#include "cmd/mosaik-catalog/consumers.h"

#include <stdlib.h>

#include "core/base/memory.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

#define TIMEOUT 1000              /* msec */

static void add_item(struct consumers *consumers, const struct id *peer, const struct report_item *item)
{
	const struct id *stream = item->kind == REPORT_CHANNEL ? &item->channel.stream : &item->consumed_stream;
	struct stream_consumer *last = consumers->count > 0 ? &consumers->consumer[consumers->count - 1] : NULL;

	if ((item->kind != REPORT_CONSUMER && item->kind != REPORT_CHANNEL) ||
		(!id_is_zero(&consumers->stream) && !id_equal(stream, &consumers->stream)))
		return;
	/* A consumer's first channel completes its row; each further channel adds a row. */
	if (item->kind == REPORT_CONSUMER || !last || last->has_channel || !id_equal(&last->peer, peer)) {
		consumers->consumer = memory_grow(consumers->consumer, &consumers->capacity, consumers->count + 1,
			sizeof *consumers->consumer);
		last = &consumers->consumer[consumers->count++];
		*last = (struct stream_consumer){.stream = *stream, .peer = *peer};
	}
	last->has_channel = item->kind == REPORT_CHANNEL;
	if (last->has_channel)
		last->channel = item->channel;
}

static int compare(const void *a, const void *b)
{
	const struct stream_consumer *left = a, *right = b;
	int order = id_compare(&left->stream, &right->stream);

	if (order == 0)
		order = id_compare(&left->peer, &right->peer);
	return order != 0 ? order : id_compare(&left->channel.peer, &right->channel.peer);
}

void consumers_open(struct consumers *consumers, struct catalog_client *guest, const struct id *stream)
{
	*consumers = (struct consumers){.stream = *stream, .view = view_open(guest, REPORT_OF_STREAMS)};
}

void consumers_query(struct consumers *consumers)
{
	const struct survey *survey = consumers->view.survey;

	view_ask_all(&consumers->view, TIMEOUT);
	consumers->silent = survey_count(survey, SURVEY_SILENT) + survey_count(survey, SURVEY_TRUNCATED);
	consumers->count = 0;
	for (struct survey_cursor at = {0}; survey_next(survey, &at);)
		add_item(consumers, &at.from->peer, &at.item);
	if (consumers->count > 0)
		qsort(consumers->consumer, consumers->count, sizeof *consumers->consumer, compare);
}

size_t consumers_peer_count(const struct consumers *consumers)
{
	size_t peers = 0;

	for (size_t i = 0; i < consumers->count; i++)
		peers += i == 0 || !id_equal(&consumers->consumer[i].peer, &consumers->consumer[i - 1].peer);
	return peers;
}

void consumers_close(struct consumers *consumers)
{
	view_close(&consumers->view);
	memory_free(consumers->consumer);
}

/* ---- the subcommand ---- */

enum { STREAM, PEER, HOST, STATE, PRODUCER, RECORDS, BYTES, MISSED, SINCE };

static const struct column columns[] = {
	{"stream", COLUMN_NAME},
	{"id", COLUMN_ID},
	{"host", COLUMN_TEXT},
	{"state", COLUMN_TEXT},
	{"producer", COLUMN_ID},
	{"records", COLUMN_NUMBER},
	{"bytes", COLUMN_NUMBER},
	{"missed", COLUMN_NUMBER},
	{"since_s", COLUMN_NUMBER},
	{.name = NULL},
};

static const char *const states[] = {[CHANNEL_CONNECTING] = "connecting",
	[CHANNEL_QUEUED] = "queued",
	[CHANNEL_RUNNING] = "reading",
	[CHANNEL_ENDED] = "ended",
	[CHANNEL_WAITING] = "retrying"};

static void print_consumer(struct listing *listing, const struct catalog *catalog, const struct stream_consumer *consumer,
	const char *name)
{
	const struct catalog_peer *peer = catalog_find(catalog, &consumer->peer);

	listing_name(listing, STREAM, &consumer->stream,
		name ? bytes_of_text(name) : print_name_of(catalog, &consumer->stream));
	listing_id(listing, PEER, &consumer->peer);
	if (peer && peer->entry->card.host)
		listing_text(listing, HOST, bytes_of_text(peer->entry->card.host));
	listing_text(listing, STATE, bytes_of_text(consumer->has_channel ? states[consumer->channel.state] : "waiting"));
	if (consumer->has_channel) {
		listing_id(listing, PRODUCER, &consumer->channel.peer);
		listing_number(listing, RECORDS, consumer->channel.records);
		listing_number(listing, BYTES, consumer->channel.bytes);
		listing_number(listing, MISSED, consumer->channel.missed);
		listing_real(listing, SINCE, (double)consumer->channel.age / 1000);
	}
	listing_end_row(listing);
}

int consumers_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	const char *name = count > 1 ? operand[1] : NULL;
	struct id stream = {{0}};
	struct consumers consumers;
	struct listing *listing;
	int status;

	if (name)
		stream = options_id("stream", name);
	listing_check(&settings->common, columns);
	subcommand_connect(&guest);
	listing = listing_open(&settings->common, columns);
	consumers_open(&consumers, &guest, &stream);
	consumers_query(&consumers);
	for (size_t i = 0; i < consumers.count; i++)
		print_consumer(listing, catalog_client_catalog(&guest), &consumers.consumer[i], name);
	status = print_close(listing);
	consumers_close(&consumers);
	return catalog_client_close_or_fail(&guest, status);
}
