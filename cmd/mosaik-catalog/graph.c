/*
 * graph.c - prints which peers are connected.
 *
 * No member lists the links of others. So each is asked for its own (node/report.h), and the answers are combined. A member of an
 * earlier release does not understand that. It tells round-trip times instead, and it has measured those of its own connections.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/base/memory.h"
#include "cmd/shared/client/view.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "cmd/shared/options/printed.h"

#define WITHIN 3000     /* msec for all who understand the question; some are reached through others */
#define PATIENCE 1000   /* msec for each of the others */

enum { EDGE_FROM, EDGE_TO, EDGE_RTT, EDGE_WAY };

static const struct column columns[] = {
	{"from", COLUMN_ID}, {"to", COLUMN_ID}, {"rtt_ms", COLUMN_NUMBER}, {"way", COLUMN_EXTRA_TEXT}, {.name = NULL}
};

struct edge {
	struct id from;            /* the smaller id */
	struct id to;
	uint64_t rtt_us;
	enum way way;              /* WAY_NONE: unknown */
};

struct graph_member {
	struct id peer;
	bool has_answered;
	bool has_links;            /* that it told; who has none may be of an earlier release */
	char token[LOCAL_TOKEN_SIZE];
};

struct graph {
	const struct catalog_settings *settings;
	struct graph_member *member;
	size_t members;
	size_t room;               /* for members */
	struct edge *edge;
	size_t count;
	size_t capacity;
};

static void add_edge(struct graph *graph, const struct id *a, const struct id *b, const struct edge *edge)
{
	bool is_first = id_compare(a, b) < 0;
	struct edge *added;

	graph->edge = memory_grow(graph->edge, &graph->capacity, graph->count + 1, sizeof *graph->edge);
	added = &graph->edge[graph->count++];
	*added = *edge;
	added->from = is_first ? *a : *b;
	added->to = is_first ? *b : *a;
}

/* ---- asking ---- */

static void add_links(struct graph *graph, struct graph_member *member, const struct survey_report *answer)
{
	struct report_item item;

	if (!answer || answer->answer == SURVEY_SILENT)
		return;
	member->has_answered = true;
	for (struct bytes rest = answer->items; report_take_item(&rest, &item);) {
		if (item.kind != REPORT_LINK || id_equal(&member->peer, &item.link.peer))
			continue;
		member->has_links = true;
		add_edge(graph, &member->peer, &item.link.peer, &(struct edge){.rtt_us = item.link.rtt_us, .way = item.link.way});
	}
}

static void add_members(struct graph *graph, const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		struct dial dial = {.peer = card->peer};
		struct graph_member *member;

		for (size_t i = 0; i < card->address_count; i++)
			dial_add(&dial, &card->address[i]);
		graph->member = memory_grow(graph->member, &graph->room, graph->members + 1, sizeof *member);
		member = &graph->member[graph->members++];
		*member = (struct graph_member){.peer = card->peer, .has_answered = (card->skills & SKILL_REPORTING) == 0};
		local_format_token(&dial, member->token);
	}
}

static void ask_all(struct graph *graph)
{
	struct catalog_client guest = {.common = graph->settings->common};
	const struct catalog *catalog = subcommand_connect(&guest);
	struct network_view view = view_open(&guest, REPORT_OF_LINKS);
	int status;

	add_members(graph, catalog);
	view_ask_all(&view, WITHIN);
	for (size_t i = 0; i < graph->members; i++)
		add_links(graph, &graph->member[i], survey_find(view.survey, &graph->member[i].peer));
	view_close(&view);
	status = catalog_client_close_or_fail(&guest, EXIT_YES);
	if (status != EXIT_YES)
		exit(status);
}

/* Returns whether the member answered. */
static bool ask_for_round_trips(struct graph *graph, const struct graph_member *member)
{
	struct catalog_client guest = {.common = graph->settings->common};
	char token[LOCAL_TOKEN_SIZE], *only = token;

	memcpy(token, member->token, sizeof token);
	catalog_client_pin(&guest, &only);
	guest.common.timeout = PATIENCE;
	catalog_client_open(&guest);
	if (catalog_client_fetch(&guest))
		CATALOG_EACH (peer, catalog_client_catalog(&guest))
			if (peer->rtt_us > 0 && !id_equal(&peer->entry->card.peer, &member->peer))
				add_edge(graph, &member->peer, &peer->entry->card.peer, &(struct edge){.rtt_us = peer->rtt_us});
	return catalog_client_close(&guest, EXIT_YES) == EXIT_YES;
}

/* Asks those again who have told nothing. */
static void ask_rest(struct graph *graph, time_t from)
{
	for (size_t i = 0; i < graph->members; i++) {
		const struct graph_member *member = &graph->member[i];

		if (member->has_links)
			continue;
		if ((msec)(time(NULL) - from) * 1000 > graph->settings->common.timeout) {
			warn("only %zu of %zu peers were queried within the timeout (-W)", i, graph->members);
			break;
		}
		if (!member->has_answered || !ask_for_round_trips(graph, member))
			warn("%.10s does not answer: its links are missing", member->token);
	}
}

/* ---- printing ---- */

static int compare(const void *a, const void *b)
{
	const struct edge *left = a, *right = b;
	int order = id_compare(&left->from, &right->from);

	if (order == 0)
		order = id_compare(&left->to, &right->to);
	return order != 0 ? order : (left->rtt_us > right->rtt_us) - (left->rtt_us < right->rtt_us);
}

/* If both ends measured a connection, the shorter round trip is kept. */
static void merge(struct graph *graph)
{
	size_t kept = 0;

	if (graph->count > 0)
		qsort(graph->edge, graph->count, sizeof *graph->edge, compare);
	for (size_t i = 0; i < graph->count; i++)
		if (kept == 0 || !id_equal(&graph->edge[kept - 1].from, &graph->edge[i].from) ||
				!id_equal(&graph->edge[kept - 1].to, &graph->edge[i].to))
			graph->edge[kept++] = graph->edge[i];
	graph->count = kept;
}

static bool is_alone(const struct graph *graph, const struct id *peer)
{
	for (size_t i = 0; i < graph->count; i++)
		if (id_equal(&graph->edge[i].from, peer) || id_equal(&graph->edge[i].to, peer))
			return false;
	return true;
}

static int print_list(const struct graph *graph)
{
	struct listing *listing = listing_open(&graph->settings->common, columns);

	for (size_t i = 0; i < graph->count; i++) {
		listing_id(listing, EDGE_FROM, &graph->edge[i].from);
		listing_id(listing, EDGE_TO, &graph->edge[i].to);
		listing_real(listing, EDGE_RTT, (double)graph->edge[i].rtt_us / 1000);
		print_way(listing, EDGE_WAY, graph->edge[i].way);
		listing_end_row(listing);
	}
	for (size_t i = 0; i < graph->members; i++) {
		if (!is_alone(graph, &graph->member[i].peer))
			continue;
		listing_id(listing, EDGE_FROM, &graph->member[i].peer);
		listing_end_row(listing);
	}
	return print_close(listing);
}

/* Prints the graph for Graphviz; what is not direct is dashed. Ids are quoted because they may begin with a digit; nothing else comes from other peers. */
static int print_dot(const struct graph *graph)
{
	char from[ID_SHORT_SIZE], to[ID_SHORT_SIZE];

	printf("graph mosaik {\n");
	for (size_t i = 0; i < graph->members; i++) {
		id_format_short(&graph->member[i].peer, from);
		printf("\t\"%s\";\n", from);
	}
	for (size_t i = 0; i < graph->count; i++) {
		id_format_short(&graph->edge[i].from, from);
		id_format_short(&graph->edge[i].to, to);
		printf("\t\"%s\" -- \"%s\" [label=\"%.1f ms\"%s];\n", from, to, (double)graph->edge[i].rtt_us / 1000,
			graph->edge[i].way > WAY_DIRECT ? ", style=dashed" : "");
	}
	printf("}\n");
	return printed(EXIT_YES);
}

int graph_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct graph graph = {.settings = settings};
	time_t from = time(NULL);
	int status;

	(void)count;
	(void)operand;
	listing_check(&settings->common, columns);
	ask_all(&graph);
	ask_rest(&graph, from);
	merge(&graph);
	status = settings->dot ? print_dot(&graph) : print_list(&graph);
	memory_free(graph.member);
	memory_free(graph.edge);
	return status;
}
