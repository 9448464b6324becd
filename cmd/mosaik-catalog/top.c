/*
 * top.c - a live view of all nodes, stores and streams. Polls every node once a second and shows counters as rates. `q` quits.
 * With -j, each round is one JSON object.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "program/client/findings.h"
#include "program/client/troubles.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/formats/columns.h"
#include "program/formats/json_put.h"
#include "program/options/printed.h"

#define POLL_EVERY 1000     /* msec between polls of the nodes */
#define KEYBOARD_POLL 100   /* msec between polls of the keyboard */
#define CLEAR "\033[H\033[J"
#define ALTERNATE_SCREEN "\033[?1049h\033[?25l"
#define NORMAL_SCREEN "\033[?25h\033[?1049l"

struct top_stream {
	uint64_t producers, consumers, records;
};

/* The figures of one round. A rate is the difference between two samples. */
struct top_sample {
	msec polled_at;
	struct id_table nodes;   /* struct report_node */
	struct id_table groups;  /* struct report_group */
	struct id_table streams; /* struct top_stream */
};

struct top {
	struct catalog_client guest;
	struct network_view view;
	struct top_sample now, before;
	struct termios terminal; /* the settings to restore */
	bool is_raw;
};

/* ---- collecting reports ---- */

static void *row_of(struct id_table *table, const struct id *id, size_t size)
{
	if (!id_table_get(table, id))
		id_table_put(table, id, memory_new(size));
	return id_table_get(table, id);
}

static void sample_fini(struct top_sample *sample)
{
	id_table_free_all(&sample->nodes);
	id_table_free_all(&sample->groups);
	id_table_free_all(&sample->streams);
}

static void take_sample(struct top *top)
{
	const struct id_table *stores = &top->view.overview.stores;
	struct report_group group;

	sample_fini(&top->before);
	top->before = top->now;
	top->now = (struct top_sample){.polled_at = catalog_client_now(&top->guest)};
	view_ask_all(&top->view, POLL_EVERY);
	overview_judge(&top->view.overview, NULL, 0);
	for (size_t i = 0; i < stores->count; i++)
		if (overview_freshest(stores->slot[i].value, &group))
			id_table_put(&top->now.groups, &stores->slot[i].key, memory_copy(&group, sizeof group));
	for (struct survey_cursor at = {0}; survey_next(top->view.survey, &at);) {
		if (at.item.kind == REPORT_NODE) {
			struct report_node *node = row_of(&top->now.nodes, &at.from->peer, sizeof *node);

			*node = at.item.node;
		} else if (at.item.kind == REPORT_PRODUCER) {
			struct top_stream *stream = row_of(&top->now.streams, &at.item.producer.stream, sizeof *stream);

			stream->producers++;
			stream->consumers += at.item.producer.subscribers;
			stream->records += at.item.producer.records;
		}
	}
}

/* ---- drawing ---- */

static const char *host_of(const struct top *top, const struct id *id)
{
	const struct overview_node *node = id_table_get(&top->view.overview.nodes, id);

	return node ? node->host : "";
}

/* The heading still counts a store or stream that has missed one round. */
static size_t count_rows(const struct id_table *now, const struct id_table *before)
{
	size_t count = now->count;

	for (size_t i = 0; i < before->count; i++)
		count += !id_table_get(now, &before->slot[i].key);
	return count;
}

static void put_rate(struct listing *listing, size_t column, const struct top *top, uint64_t count, uint64_t before)
{
	msec span = top->now.polled_at - top->before.polled_at;

	if (span > 0 && count >= before)
		listing_number(listing, column, (count - before) * 1000 / (uint64_t)span);
}

typedef void put_row(const struct top *top, struct listing *listing, size_t n);

/* Frees the listing. */
static void fill(const struct top *top, struct listing *listing, size_t rows, put_row *put)
{
	for (size_t n = 0; n < rows; n++) {
		put(top, listing, n);
		listing_end_row(listing);
	}
	(void)!listing_finish(listing, &rows); /* cannot fail: writes to memory */
	listing_free(listing);
}

static void draw_table(const struct top *top, FILE *file, size_t rows, const struct column *columns, put_row *put)
{
	fill(top, listing_new(file, LISTING_TABLE, columns, NULL), rows, put);
}

static void put_host(struct listing *listing, size_t column, const struct top *top, const struct id *id)
{
	if (host_of(top, id)[0])
		listing_text(listing, column, bytes_of_text(host_of(top, id)));
}

static const struct column node_columns[] = {
	{"node", COLUMN_ID},
	{"host", COLUMN_TEXT},
	{"up_s", COLUMN_NUMBER},
	{"neighbours", COLUMN_NUMBER},
	{"sent/s", COLUMN_NUMBER},
	{"received/s", COLUMN_NUMBER},
	{.name = NULL},
};

static void put_node(const struct top *top, struct listing *listing, size_t n)
{
	const struct id *id = &top->now.nodes.slot[n].key;
	const struct report_node *node = top->now.nodes.slot[n].value, *before = id_table_get(&top->before.nodes, id);

	listing_id(listing, 0, id);
	put_host(listing, 1, top, id);
	listing_number(listing, 2, (uint64_t)node->uptime / 1000);
	listing_number(listing, 3, node->neighbours);
	if (before) {
		put_rate(listing, 4, top, node->sent, before->sent);
		put_rate(listing, 5, top, node->received, before->received);
	}
}

static const struct column group_columns[] = {
	{"store", COLUMN_NAME},
	{"health", COLUMN_TEXT},
	{"voters", COLUMN_NUMBER},
	{"up", COLUMN_NUMBER},
	{"survives", COLUMN_NUMBER},
	{"entries", COLUMN_NUMBER},
	{"writes/s", COLUMN_NUMBER},
	{"leader", COLUMN_TEXT},
	{"leader_id", COLUMN_DETAIL_ID},
	{"kind", COLUMN_DETAIL_TEXT},
	{"id", COLUMN_DETAIL_ID},
	{.name = NULL},
};

static void put_group(const struct top *top, struct listing *listing, size_t n)
{
	const struct id *id = &top->now.groups.slot[n].key;
	const struct report_group *group = top->now.groups.slot[n].value, *before = id_table_get(&top->before.groups, id);
	const struct group_status *status = &group->status;
	const struct overview_store *store = id_table_get(&top->view.overview.stores, id);

	/* The table has no column for the kind, so it shows the full name. */
	listing_name(listing, 0, id,
		top->guest.common.json ? overview_store_name(store).name
				       : print_name_of(catalog_client_catalog(&top->guest), id));
	listing_text(listing, 1, bytes_of_text(health_word(status->health.level)));
	listing_number(listing, 2, status->voters);
	listing_number(listing, 3, status->voters_up);
	listing_number(listing, 4, status->health.survives);
	if (group->entries != UINT64_MAX)
		listing_number(listing, 5, group->entries);
	if (before)
		put_rate(listing, 6, top, status->position, before->status.position);
	put_host(listing, 7, top, &status->leader);
	if (!id_is_zero(&status->leader))
		listing_id(listing, 8, &status->leader);
	if (store->listed)
		listing_text(listing, 9, overview_store_name(store).kind);
	listing_id(listing, 10, id);
}

static const struct column stream_columns[] = {
	{"stream", COLUMN_NAME},
	{"producers", COLUMN_NUMBER},
	{"consumers", COLUMN_NUMBER},
	{"records/s", COLUMN_NUMBER},
	{.name = NULL},
};

static void put_stream(const struct top *top, struct listing *listing, size_t n)
{
	const struct id *id = &top->now.streams.slot[n].key;
	const struct top_stream *stream = top->now.streams.slot[n].value, *before = id_table_get(&top->before.streams, id);

	listing_name(listing, 0, id, print_name_of(catalog_client_catalog(&top->guest), id));
	listing_number(listing, 1, stream->producers);
	listing_number(listing, 2, stream->consumers);
	if (before)
		put_rate(listing, 3, top, stream->records, before->records);
}

static const struct column backlog_columns[] = {
	{"stream", COLUMN_NAME},
	{"group", COLUMN_NAME},
	{"members", COLUMN_NUMBER},
	{"backlog", COLUMN_NUMBER},
	{"oldest_s", COLUMN_NUMBER},
	{"in_flight", COLUMN_NUMBER},
	{"failed", COLUMN_NUMBER},
	{"lost", COLUMN_NUMBER},
	{"kind", COLUMN_TEXT},
	{.name = NULL},
};

static void put_backlog(const struct top *top, struct listing *listing, size_t n)
{
	const struct backlog_row *row = &top->view.overview.backlogs.row[n];

	listing_name(listing, 0, &row->stream, bytes_of_text(row->name));
	if (!id_is_zero(&row->group))
		listing_name(listing, 1, &row->group, bytes_of_text(row->label));
	listing_figure(listing, 2, row->members);
	listing_figure(listing, 3, row->records);
	listing_figure(listing, 4, backlogs_oldest_seconds(row));
	listing_figure(listing, 5, row->in_flight);
	listing_figure(listing, 6, row->failed);
	listing_figure(listing, 7, row->lost);
	listing_text(listing, 8, bytes_of_text(backlogs_kind_word(row->kind)));
}

/* Prints the frame, clipped to the size of the terminal. */
static void show(const struct top *top, const char *frame)
{
	struct winsize size = {.ws_row = 0};
	size_t rows, columns;

	if (!top->is_raw || ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0)
		size.ws_row = size.ws_col = 0;
	rows = size.ws_row > 1 ? size.ws_row - 1u : SIZE_MAX;
	columns = size.ws_col > 0 ? size.ws_col : SIZE_MAX;
	if (top->is_raw)
		fputs(CLEAR, stdout);
	for (; *frame && rows > 0; rows--) {
		size_t length = strcspn(frame, "\n"), shown = length < columns ? length : columns;

		while (shown < length && shown > 0 && ((unsigned char)frame[shown] & 0xC0) == 0x80)
			shown--; /* do not split a UTF-8 character */
		printf("%.*s%s", (int)shown, frame, top->is_raw ? "\r\n" : "\n");
		frame += length + (frame[length] == '\n');
	}
}

/* Scripts search for the nodes' faults in the form "HOST: TEXT", so these have lines of their own. */
static void draw_problems(const struct network_view *view, FILE *file)
{
	const struct overview *overview = &view->overview;
	struct troubles troubles = {.count = 0};

	troubles_add(&troubles, view, NULL);
	for (size_t i = 0; i < troubles.count; i++)
		fprintf(file, "%s\n", troubles.line[i]);
	troubles_clear(&troubles);
	for (size_t i = 0; i < overview->problems; i++)
		fprintf(file, "%s: %s\n", overview->problem[i].word, overview->problem[i].text);
	for (size_t i = 0; i < overview->notes; i++)
		fprintf(file, "note: %s: %s\n", overview->note[i].word, overview->note[i].text);
	if (overview->problems + overview->notes > 0)
		fputs("\n", file);
}

static int draw(const struct top *top)
{
	char *frame = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&frame, &size);

	ASSERT(file != NULL);
	fprintf(file, "network %s: %zu nodes, %zu stores, %zu streams\n\n", top->guest.common.network_text,
		catalog_client_catalog(&top->guest)->live, count_rows(&top->now.groups, &top->before.groups),
		count_rows(&top->now.streams, &top->before.streams));
	draw_problems(&top->view, file);
	draw_table(top, file, top->now.groups.count, group_columns, put_group);
	fputs("\n", file);
	draw_table(top, file, top->now.streams.count, stream_columns, put_stream);
	fputs("\n", file);
	draw_table(top, file, top->view.overview.backlogs.count, backlog_columns, put_backlog);
	if (top->view.overview.backlogs.count > 0)
		fputs("\n", file);
	draw_table(top, file, top->now.nodes.count, node_columns, put_node);
	fclose(file);
	show(top, frame);
	free(frame);
	return printed(EXIT_YES);
}

/* ---- JSON ---- */

struct top_members {
	struct column column[COLUMNS_MAX + 1];
	char name[COLUMNS_MAX][32];
};

/* A column NAME/s becomes the member NAME_per_s, which needs no quotes in jq or JavaScript. */
static const struct column *rename_rates(const struct column *columns, struct top_members *out)
{
	*out = (struct top_members){0};
	for (size_t i = 0; columns[i].name; i++) {
		size_t size = strcspn(columns[i].name, "/");

		snprintf(out->name[i], sizeof out->name[i], "%.*s%s", (int)size, columns[i].name,
			columns[i].name[size] ? "_per_s" : "");
		out->column[i] = (struct column){out->name[i], columns[i].kind};
	}
	return out->column;
}

static int print_json(const struct top *top)
{
	const struct {
		const char *name;
		const struct column *columns;
		size_t rows;
		put_row *put;
	} arrays[] = {
		{"stores", group_columns, top->now.groups.count, put_group},
		{"streams", stream_columns, top->now.streams.count, put_stream},
		{"backlogs", backlog_columns, top->view.overview.backlogs.count, put_backlog},
		{"nodes", node_columns, top->now.nodes.count, put_node},
	};
	struct top_members members;
	struct buffer out = {0};

	json_put_open(&out, NULL, '{');
	json_put_text(&out, "network", top->guest.common.network_text);
	findings_put_json(&top->view.overview, &out);
	for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++)
		fill(top, listing_new_array(&out, arrays[i].name, rename_rates(arrays[i].columns, &members)), arrays[i].rows,
			arrays[i].put);
	json_put_close(&out, "}\n");
	fwrite(out.data, 1, out.size, stdout);
	buffer_fini(&out);
	return printed(EXIT_YES);
}

/* ---- the terminal ---- */

/* Disables line buffering and echo. Ctrl-C and Ctrl-Z still send their signals. */
static void enter_raw_mode(struct top *top)
{
	struct termios raw;

	if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO) || tcgetattr(STDIN_FILENO, &top->terminal) != 0)
		return;
	raw = top->terminal;
	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	raw.c_cc[VMIN] = raw.c_cc[VTIME] = 0;
	top->is_raw = tcsetattr(STDIN_FILENO, TCSANOW, &raw) == 0;
	if (top->is_raw)
		fputs(ALTERNATE_SCREEN, stdout);
}

static void restore_terminal(const struct top *top)
{
	if (!top->is_raw)
		return;
	fputs(NORMAL_SCREEN, stdout);
	fflush(stdout);
	tcsetattr(STDIN_FILENO, TCSANOW, &top->terminal);
}

/* Waits for the next round. Returns false if the user quits or the timeout expires. */
static bool pause_until(struct top *top, msec until)
{
	char key;

	while (catalog_client_now(&top->guest) < until) {
		if (top->is_raw && read(STDIN_FILENO, &key, 1) == 1 && (key == 'q' || key == 'Q'))
			return false;
		if (!catalog_client_wait(&top->guest, false, msec_min(until, catalog_client_now(&top->guest) + KEYBOARD_POLL)))
			return false;
	}
	return true;
}

int top_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct top top = {.guest = {.common = settings->common, .traffic = TRAFFIC_REPEATED}};
	uint64_t shown = 0;
	int status;

	(void)count;
	(void)operand;
	subcommand_connect(&top.guest);
	top.view = view_open(&top.guest, OVERVIEW_PARTS | REPORT_OF_STREAMS);
	if (settings->count == 0 && !settings->common.json)
		enter_raw_mode(&top);
	do {
		msec next = catalog_client_now(&top.guest) + POLL_EVERY;

		take_sample(&top);
		status = settings->common.json ? print_json(&top) : draw(&top);
		shown++;
		if (status != EXIT_YES || (settings->count > 0 && shown >= settings->count) || !pause_until(&top, next))
			break;
	} while (catalog_client_fetch(&top.guest));
	restore_terminal(&top);
	view_close(&top.view);
	sample_fini(&top.now);
	sample_fini(&top.before);
	return catalog_client_close_or_fail(&top.guest, status);
}
