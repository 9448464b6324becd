/*
 * top.c - a live view of all nodes, stores and streams. Polls every node once a second and shows counters as rates. `q` quits.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "base/memory.h"
#include "client/older_status.h"
#include "cmd/client/survey.h"
#include "cmd/client/troubles.h"
#include "cmd/mosaik-catalog/backlog.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "cmd/options/printed.h"

#define POLL_EVERY 1000     /* msec between polls of the nodes */
#define KEYBOARD_POLL 100   /* msec between polls of the keyboard */
#define CLEAR "\033[H\033[J"
#define ALTERNATE_SCREEN "\033[?1049h\033[?25l"
#define NORMAL_SCREEN "\033[?25h\033[?1049l"

/* A counter's value in this round and in the previous one. */
struct top_counter {
	uint64_t count, before;
	bool is_new;                 /* there is no previous value */
};

struct top_row {			  /* a node, a group or a stream */
	bool has_report;                  /* in this round */
	struct report_item report;        /* for a group, the most recent status */
	struct top_counter first, second; /* node: bytes sent, received. Group: version. Stream: records, consumers (a gauge) */
	uint64_t producers;
};

struct top {
	struct catalog_client guest;
	struct survey *survey;
	struct id_table nodes, groups, streams;
	struct troubles troubles; /* of this round */
	struct backlogs backlogs; /* of this round */
	msec polled_at, before; /* start of this round and of the previous one */
	struct termios terminal; /* the settings to restore */
	bool is_raw;
};

/* ---- collecting reports ---- */

static struct top_row *row_of(struct id_table *table, const struct id *id)
{
	struct top_row *row = id_table_get(table, id);

	if (!row) {
		row = memory_new(sizeof *row);
		row->first.is_new = row->second.is_new = true;
		id_table_put(table, id, row);
	}
	return row;
}

static const char *host_of(const struct top *top, const struct id *id)
{
	const struct catalog_peer *peer = catalog_find(catalog_client_catalog(&top->guest), id);

	return peer && peer->entry->card.host ? peer->entry->card.host : "";
}

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	struct top *top = self;
	struct top_row *row = NULL;

	if (item->kind == REPORT_NODE) {
		row = row_of(&top->nodes, peer);
		row->first.count = item->sent;
		row->second.count = item->received;
		row->report = *item;
	} else if (item->kind == REPORT_GROUP) {
		row = row_of(&top->groups, &item->group);
		if (!row->has_report || health_is_fresher(&item->status, &row->report.status)) {
			row->first.count = item->status.position;
			row->report = *item;
			older_status_limit(catalog_client_catalog(&top->guest), &item->group, &row->report.status);
		}
	} else if (item->kind == REPORT_PRODUCER) {
		row = row_of(&top->streams, &item->stream);
		row->first.count += item->records;
		row->second.count += item->subscribers;
		row->producers++;
	} else if (item->kind == REPORT_TROUBLE) {
		troubles_add(&top->troubles, catalog_client_catalog(&top->guest), peer, item->text);
	} else if (item->kind == REPORT_BACKLOG) {
		backlogs_add(&top->backlogs, peer, item);
	}
	if (row)
		row->has_report = true;
}

/* Removes the rows that had no report in the last round, and prepares the others for the next one. */
static void begin_round(struct id_table *table, bool is_summed)
{
	for (size_t i = table->count; i-- > 0;) {
		struct top_row *row = table->slot[i].value;

		if (!row->has_report) {
			struct id gone = table->slot[i].key;

			memory_free(id_table_remove(table, &gone));
			continue;
		}
		row->has_report = row->first.is_new = row->second.is_new = false;
		row->first.before = row->first.count;
		row->second.before = row->second.count;
		row->producers = 0;
		if (is_summed)
			row->first.count = row->second.count = 0;
	}
}

/* ---- drawing ---- */

static void put_rate(struct listing *listing, size_t column, const struct top *top, const struct top_counter *rate)
{
	msec span = top->polled_at - top->before;

	if (!rate->is_new && span > 0 && rate->count >= rate->before)
		listing_number(listing, column, (rate->count - rate->before) * 1000 / (uint64_t)span);
}

typedef void put_row(const struct top *top, struct listing *listing, const struct id *id, const struct top_row *row);

static void draw_table(const struct top *top, FILE *file, const struct id_table *table, const struct column *columns,
	put_row *put)
{
	const char *unknown = NULL;
	struct listing *listing = listing_new(file, LISTING_TABLE, columns, NULL, &unknown);
	size_t rows;

	for (size_t i = 0; i < table->count; i++) {
		const struct top_row *row = table->slot[i].value;

		if (!row->has_report)
			continue;
		put(top, listing, &table->slot[i].key, row);
		listing_end_row(listing);
	}
	(void)!listing_finish(listing, &rows); /* cannot fail: writes to memory */
	listing_free(listing);
}

static const struct column node_columns[] = {{"node", COLUMN_ID}, {"host", COLUMN_TEXT}, {"up_s", COLUMN_NUMBER},
	{"neighbours", COLUMN_NUMBER}, {"sent/s", COLUMN_NUMBER}, {"received/s", COLUMN_NUMBER}, {.name = NULL}};

static void put_node(const struct top *top, struct listing *listing, const struct id *id, const struct top_row *row)
{
	listing_id(listing, 0, id);
	listing_text(listing, 1, bytes_of_text(host_of(top, id)));
	listing_number(listing, 2, (uint64_t)row->report.span / 1000);
	listing_number(listing, 3, row->report.neighbours);
	put_rate(listing, 4, top, &row->first);
	put_rate(listing, 5, top, &row->second);
}

static const struct column group_columns[] = {{"store", COLUMN_NAME}, {"health", COLUMN_TEXT}, {"voters", COLUMN_NUMBER},
	{"up", COLUMN_NUMBER}, {"survives", COLUMN_NUMBER}, {"entries", COLUMN_NUMBER}, {"writes/s", COLUMN_NUMBER},
	{"leader", COLUMN_TEXT}, {.name = NULL}};

static void put_group(const struct top *top, struct listing *listing, const struct id *id, const struct top_row *row)
{
	const struct group_status *status = &row->report.status;

	listing_name(listing, 0, id, print_name_of(catalog_client_catalog(&top->guest), id));
	listing_text(listing, 1, bytes_of_text(health_word(status->health.level)));
	listing_number(listing, 2, status->voters);
	listing_number(listing, 3, status->voters_up);
	listing_number(listing, 4, status->health.survives);
	if (row->report.entries != UINT64_MAX)
		listing_number(listing, 5, row->report.entries);
	put_rate(listing, 6, top, &row->first);
	listing_text(listing, 7, bytes_of_text(host_of(top, &status->leader)));
}

static const struct column stream_columns[] = {{"stream", COLUMN_NAME}, {"producers", COLUMN_NUMBER},
	{"consumers", COLUMN_NUMBER}, {"records/s", COLUMN_NUMBER}, {.name = NULL}};

static void put_stream(const struct top *top, struct listing *listing, const struct id *id, const struct top_row *row)
{
	listing_name(listing, 0, id, print_name_of(catalog_client_catalog(&top->guest), id));
	listing_number(listing, 1, row->producers);
	listing_number(listing, 2, row->second.count);
	put_rate(listing, 3, top, &row->first);
}

static void draw_backlogs(const struct top *top, FILE *file)
{
	static const struct column columns[] = {{"stream", COLUMN_NAME}, {"group", COLUMN_NAME}, {"members", COLUMN_NUMBER},
		{"backlog", COLUMN_NUMBER}, {"oldest_s", COLUMN_NUMBER}, {"in_flight", COLUMN_NUMBER},
		{"failed", COLUMN_NUMBER}, {.name = NULL}};
	const char *unknown = NULL;
	struct listing *listing = listing_new(file, LISTING_TABLE, columns, NULL, &unknown);
	size_t rows = 0;

	for (size_t i = 0; i < top->backlogs.count; i++) {
		const struct backlog_row *row = &top->backlogs.row[i];

		listing_name(listing, 0, &row->stream, print_name_of(catalog_client_catalog(&top->guest), &row->stream));
		backlog_print_group(listing, 1, row);
		listing_number(listing, 2, row->members);
		listing_number(listing, 3, row->records);
		listing_number(listing, 4, (uint64_t)row->oldest_age / 1000);
		listing_number(listing, 5, row->in_flight);
		listing_number(listing, 6, row->failed);
		listing_end_row(listing);
	}
	(void)!listing_finish(listing, &rows); /* cannot fail: writes to memory */
	listing_free(listing);
	if (rows > 0)
		fputs("\n", file);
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

static int draw(const struct top *top)
{
	char *frame = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&frame, &size);

	fprintf(file, "network %s: %zu nodes, %zu stores, %zu streams\n\n", top->guest.common.network_text,
		catalog_client_catalog(&top->guest)->live, top->groups.count, top->streams.count);
	for (size_t i = 0; i < top->troubles.count; i++)
		fprintf(file, "%s\n%s", top->troubles.line[i], i + 1 < top->troubles.count ? "" : "\n");
	draw_table(top, file, &top->groups, group_columns, put_group);
	fputs("\n", file);
	draw_table(top, file, &top->streams, stream_columns, put_stream);
	fputs("\n", file);
	draw_backlogs(top, file);
	draw_table(top, file, &top->nodes, node_columns, put_node);
	fclose(file);
	show(top, frame);
	free(frame);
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
	static const struct survey_ops ops = {.on_item = on_item};
	struct top top = {.guest = {.common = settings->common, .is_persistent = true}};
	uint64_t shown = 0;
	int status;

	(void)count;
	(void)operand;
	subcommand_connect(&top.guest);
	top.survey = survey_new(&top.guest, REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS | REPORT_OF_BACKLOG, &ops,
		&top);
	if (settings->count == 0)
		enter_raw_mode(&top);
	do {
		msec next = catalog_client_now(&top.guest) + POLL_EVERY;

		begin_round(&top.nodes, false);
		begin_round(&top.groups, false);
		begin_round(&top.streams, true);
		troubles_clear(&top.troubles);
		backlogs_fini(&top.backlogs);
		top.before = top.polled_at;
		top.polled_at = catalog_client_now(&top.guest);
		survey_want_all(top.survey);
		survey_ask(top.survey, POLL_EVERY);
		backlogs_sum(&top.backlogs);
		status = draw(&top);
		shown++;
		if (status != EXIT_YES || (settings->count > 0 && shown >= settings->count) || !pause_until(&top, next))
			break;
	} while (catalog_client_fetch(&top.guest));
	restore_terminal(&top);
	survey_free(top.survey);
	troubles_clear(&top.troubles);
	backlogs_fini(&top.backlogs);
	id_table_free_all(&top.nodes);
	id_table_free_all(&top.groups);
	id_table_free_all(&top.streams);
	return catalog_client_close_or_fail(&top.guest, status);
}
