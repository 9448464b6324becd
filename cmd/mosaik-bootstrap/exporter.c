/*
 * exporter.c - see exporter.h.
 */
#include "cmd/mosaik-bootstrap/exporter.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "client/survey/survey.h"
#include "program/options/exit.h"
#include "program/metrics/exposition.h"
#include "program/options/options.h"
#include "io/os/host.h"
#include "io/runtime/http_server.h"
#include "node/known_stores.h"

#define POLL_EVERY 2000          /* msec; also the timeout for a producer's response */

struct exporter {
	struct runtime *runtime;
	exporter_check *check;
	void *self;   /* for check */
	struct http_server *http_server;
	struct survey *producers; /* of this host, and the nodes of want_assigned */
	msec poll_at;
};

static bool is_same_host(const struct card *a, const struct card *b)
{
	return a->host && b->host && strcmp(a->host, b->host) == 0;
}

/* A node belongs to the daemons of its host. If there is none, rendezvous hashing chooses one. */
static bool is_assigned(const struct catalog *catalog, const struct id_set *daemons, const struct card *card)
{
	struct id own = id_derive(&catalog->self, bytes_of(card->peer.byte, ID_SIZE));

	for (size_t i = 0; i < daemons->count; i++) {
		struct id score = id_derive(&daemons->id[i], bytes_of(card->peer.byte, ID_SIZE));

		if (id_compare(&score, &own) > 0 || is_same_host(&catalog_find(catalog, &daemons->id[i])->entry->card, card))
			return false;
	}
	return true;
}

/* Producers and replicas with data on disk know of losses, but have no metrics port. */
static void want_assigned(struct survey *survey, const struct catalog *catalog, const struct card *own)
{
	struct id_set daemons = {0};

	CATALOG_EACH (peer, catalog)
		if (known_is_permanent(&peer->entry->card))
			id_set_add(&daemons, &peer->entry->card.peer);
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if ((card->skills & SKILL_DURABLE) != 0 && !known_is_daemon(card) &&
			(is_same_host(own, card) || is_assigned(catalog, &daemons, card)))
			(void)survey_want(survey, &card->peer);
	}
	id_set_fini(&daemons);
}

/* Daemons get copies of all holders and see departures, but one that was wiped cannot know what was replaced. */
static void add_polled(struct exposition *exposition, const struct card *own, const struct card *from,
	const struct report_item *item)
{
	if (item->kind == REPORT_ABSENT ? item->absent.fate == FATE_REPLACED : is_same_host(own, from))
		exposition_add(exposition, &from->peer, item);
	else if (item->kind == REPORT_BACKLOG)
		exposition_add_remote(exposition, from, &item->backlog);
}

/* The metrics of a producer that missed a poll are dropped, so that stale values are never served. */
static void poll_producers(struct exporter *exporter)
{
	const struct catalog *catalog = node_catalog(runtime_node(exporter->runtime));
	const struct catalog_peer *own = catalog_find(catalog, &catalog->self);

	survey_expire(exporter->producers);
	if (own && own->entry->card.host)
		survey_want_producers(exporter->producers, own->entry->card.host);
	if (own)
		want_assigned(exporter->producers, catalog, &own->entry->card);
	survey_drop_idle(exporter->producers);
	(void)survey_send(exporter->producers, SIZE_MAX);
}

static void render(void *self, struct buffer *out)
{
	const struct exporter *exporter = self;
	const struct catalog *catalog = node_catalog(runtime_node(exporter->runtime));
	const struct catalog_peer *own = catalog_find(catalog, &catalog->self);
	struct exposition exposition = {.count = 0};
	char *text = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&text, &size);

	ASSERT(file != NULL);
	runtime_report(exporter->runtime, exposition_add, &exposition);
	for (struct survey_cursor at = {0}; survey_next(exporter->producers, &at);) {
		const struct catalog_peer *from = catalog_find(catalog, &at.from->peer);

		if (own && from && at.from->failure == OK)
			add_polled(&exposition, &own->entry->card, &from->entry->card, &at.item);
	}
	if (own)
		exposition_print(&exposition, catalog, &own->entry->card, file);
	fclose(file);
	buffer_append(out, bytes_of(text, size));
	free(text);
	exposition_fini(&exposition);
}

static void on_request(void *self, struct http_exchange *exchange, const struct http_request *request)
{
	const struct exporter *exporter = self;
	struct buffer text = {0};

	if (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0) {
		http_add_header(exchange, "Allow", "GET, HEAD");
		http_respond(exchange, 405, "text/plain", bytes_of_text("use GET or HEAD\n"));
	} else if (strcmp(request->path, "/health") == 0) {
		bool is_healthy = exporter->check(exporter->self, &text);

		http_respond(exchange, is_healthy ? 200 : 503, "text/plain; charset=utf-8", buffer_bytes(&text));
	} else if (strcmp(request->path, "/live") == 0) {
		http_respond(exchange, 200, "text/plain; charset=utf-8", bytes_of_text("ok\n"));
	} else if (strcmp(request->path, "/metrics") == 0) {
		render(self, &text);
		http_respond(exchange, 200, "text/plain; version=0.0.4; charset=utf-8", buffer_bytes(&text));
	} else {
		http_respond(exchange, 404, "text/plain", bytes_of_text("not found; use /metrics, /health or /live\n"));
	}
	buffer_fini(&text);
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

struct exporter *exporter_start(struct runtime *runtime, const char *text, exporter_check *check, void *self)
{
	static const char *const hints[] = {"another program uses that port: choose a free one with --metrics PORT", NULL};
	struct exporter *exporter = memory_new(sizeof *exporter);
	struct http_server_options options = {.loop = runtime_loop(runtime),
		.connections_max = 64,
		.idle_seconds = 10,
		.connection_memory = (size_t)64 << 10, /* proxies fill the headers with cookies */
		.on_head = on_request,
		.self = exporter};
	char whole[ADDRESS_TEXT_SIZE];

	exporter->runtime = runtime;
	exporter->producers = survey_new(runtime_node(runtime), REPORT_OF_BACKLOG | REPORT_OF_ABSENT);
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
	survey_free(exporter->producers);
	memory_free(exporter);
}

bool exporter_on_fact(struct exporter *exporter, const struct node_fact *fact)
{
	if (!exporter || fact->kind != NODE_REPORT)
		return false;
	msec now = runtime_now(exporter->runtime);

	if (!survey_on_fact(exporter->producers, now, fact))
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
