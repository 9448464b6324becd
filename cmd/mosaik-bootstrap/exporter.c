/*
 * exporter.c - see exporter.h.
 */
#include "cmd/mosaik-bootstrap/exporter.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/options/exit.h"
#include "cmd/metrics/exposition.h"
#include "cmd/options/options.h"
#include "os/host.h"
#include "runtime/http_server.h"

#define POLL_EVERY 2000          /* msec; also the timeout for a producer's response */

struct polled_producer {
	link_id link;
	bool is_pending;          /* the response is not complete yet */
	struct backlogs arriving;
	struct backlogs latest;   /* the last complete response */
};

struct exporter {
	struct runtime *runtime;
	exporter_check *check;
	void *self;   /* for check */
	struct http_server *http_server;
	struct id_table producers;   /* struct polled_producer */
	msec poll_at;
};

/* ---- polling the producers of this host ---- */

static void drop_producer(struct exporter *exporter, struct id peer)
{
	struct polled_producer *producer = id_table_remove(&exporter->producers, &peer);

	node_report_end(runtime_node(exporter->runtime), producer->link);
	backlogs_fini(&producer->arriving);
	backlogs_fini(&producer->latest);
	memory_free(producer);
}

static bool is_polled(const struct catalog *catalog, const struct catalog_peer *peer)
{
	const struct catalog_peer *own = catalog_find(catalog, &catalog->self);

	return own && peer && (peer->entry->card.skills & SKILL_REPORTING) != 0 &&
		backlogs_is_producer_on(&peer->entry->card, own->entry->card.host);
}

static void request_backlog(struct exporter *exporter, const struct id *peer)
{
	struct polled_producer *producer = id_table_get(&exporter->producers, peer);

	if (!producer) {
		producer = memory_new(sizeof *producer);
		id_table_put(&exporter->producers, peer, producer);
	}
	producer->link = node_report_ask(runtime_node(exporter->runtime), peer, producer->link, REPORT_OF_BACKLOG);
	producer->is_pending = true;
}

/* The metrics of a producer that missed a poll are dropped, so that stale values are never served. */
static void poll_producers(struct exporter *exporter)
{
	const struct catalog *catalog = node_catalog(runtime_node(exporter->runtime));
	const struct catalog_peer *peer;
	size_t at = 0;

	for (size_t i = exporter->producers.count; i-- > 0;) {
		const struct polled_producer *producer = exporter->producers.slot[i].value;
		struct id id = exporter->producers.slot[i].key;

		if (producer->is_pending || !is_polled(catalog, catalog_find(catalog, &id)))
			drop_producer(exporter, id);
	}
	while ((peer = catalog_next(catalog, &at)) != NULL)
		if (is_polled(catalog, peer))
			request_backlog(exporter, &peer->entry->card.peer);
}

static void receive(struct exporter *exporter, const struct report_fact *fact)
{
	struct polled_producer *producer = id_table_get(&exporter->producers, &fact->peer);
	struct report_message message;
	struct report_item item;

	if (!producer || producer->link != fact->link)
		return;
	if (fact->reason != OK || !producer->is_pending || report_decode(blob_bytes(fact->message), &message) != OK) {
		drop_producer(exporter, fact->peer);
		return;
	}
	while (report_next_item(&message, &item))
		if (item.kind == REPORT_BACKLOG)
			backlogs_add(&producer->arriving, &fact->peer, &item);
	if (message.rest == REPORT_MORE)
		return;
	backlogs_fini(&producer->latest);
	producer->latest = producer->arriving;
	producer->arriving = (struct backlogs){.count = 0};
	producer->is_pending = false;
}

/* ---- answering a scrape ---- */

static void render(void *self, struct buffer *out)
{
	const struct exporter *exporter = self;
	const struct catalog *catalog = node_catalog(runtime_node(exporter->runtime));
	const struct catalog_peer *own = catalog_find(catalog, &catalog->self);
	struct exposition exposition = {.count = 0};
	char *text = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&text, &size);

	runtime_report(exporter->runtime, exposition_add, &exposition);
	for (size_t i = 0; i < exporter->producers.count; i++) {
		const struct polled_producer *producer = exporter->producers.slot[i].value;

		backlogs_append(&exposition.backlogs, &producer->latest);
	}
	if (own)
		exposition_print(&exposition, catalog, &own->entry->card, file);
	fclose(file);
	buffer_append(out, bytes_of(text, size));
	free(text);
	exposition_fini(&exposition);
}

struct address exporter_address(const char *text)
{
	char whole[ADDRESS_TEXT_SIZE];
	struct address address;

	snprintf(whole, sizeof whole, "%s%s", strchr(text, ':') ? "" : "127.0.0.1:", text);
	if (strlen(text) >= sizeof whole - sizeof "127.0.0.1:" || text[0] == ':' || host_parse_bind(whole, &address) != OK)
		usage_error("--metrics: '%s' is not [HOST:]PORT, where HOST is an IP address or *", text);
	return address;
}

static bool check_health(void *self, struct buffer *out)
{
	const struct exporter *exporter = self;

	if (!exporter->check(exporter->self, out))
		return false;
	buffer_append(out, bytes_of_text("ok\n"));
	return true;
}

struct exporter *exporter_start(struct runtime *runtime, const char *text, exporter_check *check, void *self)
{
	static const char *const hints[] = {"another program uses that port: choose a free one with --metrics PORT", NULL};
	struct exporter *exporter = memory_new(sizeof *exporter);
	struct http_server_options options = {.loop = runtime_loop(runtime),
		.render = render,
		.check = check_health,
		.self = exporter};
	char whole[ADDRESS_TEXT_SIZE];

	exporter->runtime = runtime;
	options.at = exporter_address(text);
	address_format(&options.at, whole);
	exporter->check = check;
	exporter->self = self;
	if (http_server_open(&options, &exporter->http_server) != OK)
		fail(EXIT_SYSTEM, "bind", errno == EADDRINUSE ? hints : NULL, "cannot listen for --metrics on %s: %s", whole,
			strerror(errno));
	return exporter;
}

void exporter_close(struct exporter *exporter)
{
	if (!exporter)
		return;
	http_server_close(exporter->http_server);
	while (exporter->producers.count > 0)
		drop_producer(exporter, exporter->producers.slot[0].key);
	id_table_fini(&exporter->producers);
	memory_free(exporter);
}

bool exporter_on_fact(struct exporter *exporter, const struct node_fact *fact)
{
	if (!exporter || fact->kind != NODE_REPORT)
		return false;
	receive(exporter, &fact->report);
	blob_drop(fact->report.message);
	return true;
}

void exporter_turn(struct exporter *exporter, msec now)
{
	if (!exporter || now < exporter->poll_at)
		return;
	exporter->poll_at = now + POLL_EVERY;
	poll_producers(exporter);
}

msec exporter_deadline(const struct exporter *exporter)
{
	return exporter ? exporter->poll_at : MSEC_NEVER;
}
