/*
 * graph.c - prints which peers are connected.
 *
 * No member lists the links of others. So each is asked for its own (node/report.h), and the answers are combined.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/options/printed.h"

#define WITHIN 3000     /* msec for all answers; some are reached through others */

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

struct graph {
	const struct catalog_settings *settings;
	struct id *member;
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

static void add_links(struct graph *graph, const struct id *member, const struct survey_report *answer)
{
	struct report_item item;

	if (!answer || answer->answer == SURVEY_SILENT) {
		char id[ID_SHORT_SIZE];

		id_format_short(member, id);
		warn("%s does not answer: its links are missing", id);
		return;
	}
	for (struct bytes rest = answer->items; report_take_item(&rest, &item);) {
		if (item.kind != REPORT_LINK || id_equal(member, &item.link.peer))
			continue;
		add_edge(graph, member, &item.link.peer, &(struct edge){.rtt_us = item.link.rtt_us, .way = item.link.way});
	}
}

static void add_members(struct graph *graph, const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog) {
		graph->member = memory_grow(graph->member, &graph->room, graph->members + 1, sizeof *graph->member);
		graph->member[graph->members++] = peer->entry->card.peer;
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
		add_links(graph, &graph->member[i], survey_find(view.survey, &graph->member[i]));
	view_close(&view);
	status = catalog_client_close_or_fail(&guest, EXIT_YES);
	if (status != EXIT_YES)
		exit(status);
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
		if (!is_alone(graph, &graph->member[i]))
			continue;
		listing_id(listing, EDGE_FROM, &graph->member[i]);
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
		id_format_short(&graph->member[i], from);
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
	int status;

	(void)count;
	(void)operand;
	listing_check(&settings->common, columns);
	ask_all(&graph);
	merge(&graph);
	status = settings->dot ? print_dot(&graph) : print_list(&graph);
	memory_free(graph.member);
	memory_free(graph.edge);
	return status;
}
