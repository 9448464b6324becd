/*
 * consumers.c - see consumers.h. Also implements the `consumers` subcommand.
 */
#include "cmd/mosaik-catalog/consumers.h"

#include <stdlib.h>

#include "base/memory.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

#define WITHIN 1000              /* msec */

static void told(void *self, const struct id *peer, const struct report_item *item)
{
	struct readers *readers = self;
	struct stream_reader *last = readers->count > 0 ? &readers->reader[readers->count - 1] : NULL;

	if ((item->kind != REPORT_CONSUMER && item->kind != REPORT_CHANNEL) ||
		(!id_is_zero(&readers->stream) && !id_equal(&item->stream, &readers->stream)))
		return;
	/* A consumer's first channel completes its row; each further channel adds a row. */
	if (item->kind == REPORT_CONSUMER || !last || last->has_channel || !id_equal(&last->peer, peer)) {
		readers->reader = memory_grow(readers->reader, &readers->capacity, readers->count + 1, sizeof *readers->reader);
		last = &readers->reader[readers->count++];
		*last = (struct stream_reader){.stream = item->stream, .peer = *peer};
	}
	last->has_channel = item->kind == REPORT_CHANNEL;
	last->channel = *item;
}

static int compare(const void *a, const void *b)
{
	const struct stream_reader *left = a, *right = b;
	int order = id_compare(&left->stream, &right->stream);

	if (order == 0)
		order = id_compare(&left->peer, &right->peer);
	return order != 0 ? order : id_compare(&left->channel.peer, &right->channel.peer);
}

void readers_open(struct readers *readers, struct guest *guest, const struct id *stream)
{
	static const struct survey_ops ops = {.told = told};

	*readers = (struct readers){.survey = survey_new(guest, REPORT_OF_STREAMS, &ops, readers)};
	if (stream)
		readers->stream = *stream;
}

void readers_ask(struct readers *readers)
{
	readers->count = 0;
	survey_want_all(readers->survey);
	survey_ask(readers->survey, WITHIN);
	if (readers->count > 0)
		qsort(readers->reader, readers->count, sizeof *readers->reader, compare);
}

size_t readers_peers(const struct readers *readers)
{
	size_t peers = 0;

	for (size_t i = 0; i < readers->count; i++)
		peers += i == 0 || !id_equal(&readers->reader[i].peer, &readers->reader[i - 1].peer);
	return peers;
}

void readers_close(struct readers *readers)
{
	survey_free(readers->survey);
	memory_free(readers->reader);
}

/* ---- the subcommand ---- */

enum { STREAM, PEER, HOST, STATE, PRODUCER, RECORDS, BYTES, MISSED, SINCE };

static const struct column columns[] = {{"stream", COLUMN_NAME}, {"id", COLUMN_ID}, {"host", COLUMN_TEXT},
	{"state", COLUMN_TEXT}, {"producer", COLUMN_ID}, {"records", COLUMN_NUMBER}, {"bytes", COLUMN_NUMBER},
	{"missed", COLUMN_NUMBER}, {"since_s", COLUMN_NUMBER}, {.name = NULL}};

static const char *const states[] = {[CHANNEL_CONNECTING] = "connecting",
	[CHANNEL_QUEUED] = "queued",
	[CHANNEL_RUNNING] = "reading",
	[CHANNEL_ENDED] = "ended",
	[CHANNEL_WAITING] = "retrying"};

static const char *name_of(const struct catalog *catalog, const struct id *stream)
{
	const struct catalog_peer *peer;
	const char *name = NULL;
	size_t at = 0;

	while (!name && (peer = catalog_next(catalog, &at)) != NULL)
		name = card_name(&peer->entry->card, stream);
	return name ? name : "";
}

static void print_reader(struct listing *listing, const struct catalog *catalog, const struct stream_reader *reader,
	const char *name)
{
	const struct catalog_peer *peer = catalog_find(catalog, &reader->peer);

	listing_name(listing, STREAM, &reader->stream, bytes_of_text(name ? name : name_of(catalog, &reader->stream)));
	listing_id(listing, PEER, &reader->peer);
	if (peer && peer->entry->card.host)
		listing_text(listing, HOST, bytes_of_text(peer->entry->card.host));
	listing_text(listing, STATE, bytes_of_text(reader->has_channel ? states[reader->channel.state] : "waiting"));
	if (reader->has_channel) {
		listing_id(listing, PRODUCER, &reader->channel.peer);
		listing_number(listing, RECORDS, reader->channel.records);
		listing_number(listing, BYTES, reader->channel.bytes);
		listing_number(listing, MISSED, reader->channel.missed);
		listing_real(listing, SINCE, (double)reader->channel.span / 1000);
	}
	listing_end_row(listing);
}

int consumers_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct guest guest = {.common = settings->common};
	const char *name = count > 1 ? operand[1] : NULL;
	struct id stream = {{0}};
	struct readers readers;
	int status = EXIT_YES;

	if (name)
		stream = options_id("stream", name);
	listing_check(&settings->common, columns);
	guest_open(&guest);
	if (guest_ask(&guest)) {
		struct listing *listing = listing_open(&settings->common, columns);

		readers_open(&readers, &guest, &stream);
		readers_ask(&readers);
		for (size_t i = 0; i < readers.count; i++)
			print_reader(listing, guest_catalog(&guest), &readers.reader[i], name);
		status = print_close(listing);
		readers_close(&readers);
	}
	return guest_close_or_fail(&guest, status);
}
