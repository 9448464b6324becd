/*
 * screen.c - see screen.h. Each section is a listing: a table, or an array in the JSON object.
 */
#include "cmd/mosaik-status/screen.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/client/client_rows.h"
#include "program/client/findings.h"
#include "program/formats/json_put.h"
#include "program/stdio/listing.h"

#define NODES_SHOWN 10   /* with more nodes, the table has only the servers */

static void put_text(struct listing *listing, size_t column, const char *text)
{
	if (text && text[0])
		listing_text(listing, column, bytes_of_text(text));
}

/* ---- nodes ---- */

enum { NODE_ID, NODE_HOST, NODE_ROLE, NODE_VERSION, NODE_STATE, NODE_ADDRESS, NODE_FREE };

static const struct column node_columns[] = {
	{"node", COLUMN_ID},
	{"host", COLUMN_TEXT},
	{"role", COLUMN_TEXTS},
	{"version", COLUMN_TEXT},
	{"state", COLUMN_TEXT},
	{"address", COLUMN_TEXT},
	{"free_bytes", COLUMN_NUMBER},
	{.name = NULL},
};

static void put_node(const struct overview *overview, struct listing *listing, const struct overview_node *node)
{
	static const char *const states[] = {[SURVEY_SILENT] = "silent", [SURVEY_TRUNCATED] = "up", [SURVEY_COMPLETE] = "up"};
	char address[ADDRESS_TEXT_SIZE] = "";

	if (node->address.port != 0)
		address_format(&node->address, address);
	listing_id(listing, NODE_ID, &node->peer);
	put_text(listing, NODE_HOST, node->host);
	put_text(listing, NODE_ROLE, node->is_daemon ? "daemon" : NULL);
	put_text(listing, NODE_ROLE, node->is_replica ? "replica" : NULL);
	put_text(listing, NODE_ROLE, node->is_lock_server ? "lock-server" : NULL);
	put_text(listing, NODE_ROLE, node->is_producer ? "producer" : NULL);
	put_text(listing, NODE_ROLE, overview_is_server(node) || node->is_producer ? NULL : "other");
	put_text(listing, NODE_VERSION, node->version);
	put_text(listing, NODE_STATE, states[node->answer]);
	put_text(listing, NODE_ADDRESS, address);
	listing_figure(listing, NODE_FREE, overview_free_disk(overview, node));
	listing_end_row(listing);
}

static int compare_nodes(const void *a, const void *b)
{
	const struct overview_node *left = ((const struct id_table_slot *)a)->value;
	const struct overview_node *right = ((const struct id_table_slot *)b)->value;
	int order = overview_is_server(right) - overview_is_server(left);

	if (order == 0)
		order = strcmp(left->host, right->host);
	return order != 0 ? order : id_compare(&left->peer, &right->peer);
}

/* The caller frees the result. */
static struct id_table_slot *sorted(const struct id_table *table, int (*compare)(const void *, const void *))
{
	struct id_table_slot *slot = memory_new((table->count + 1) * sizeof *slot);

	for (size_t i = 0; i < table->count; i++)
		slot[i] = table->slot[i];
	qsort(slot, table->count, sizeof *slot, compare);
	return slot;
}

static void put_nodes(const struct screen *screen, struct listing *listing)
{
	const struct id_table *nodes = &screen->overview->nodes;
	struct id_table_slot *slot = sorted(nodes, compare_nodes);

	for (size_t i = 0; i < nodes->count; i++)
		if (screen->is_json || nodes->count <= NODES_SHOWN || overview_is_server(slot[i].value))
			put_node(screen->overview, listing, slot[i].value);
	memory_free(slot);
}

static void put_gateways(const struct screen *screen, struct listing *listing)
{
	client_rows_put_gateways(screen->survey, listing);
}

/* ---- stores ---- */

enum { STORE_NAME, KIND, HEALTH, LEADER, VOTERS, UP, SURVIVES, LAG, DISK, DISK_BYTES, STORE_ID, LEADER_ID, HOSTS };

static const struct column store_columns[] = {
	{"store", COLUMN_NAME},
	{"kind", COLUMN_TEXT},
	{"health", COLUMN_TEXT},
	{"leader", COLUMN_NAME},
	{"voters", COLUMN_NUMBER},
	{"up", COLUMN_NUMBER},
	{"survives", COLUMN_NUMBER},
	{"lag", COLUMN_NUMBER},
	{"disk", COLUMN_TEXT},
	{"disk_bytes", COLUMN_NUMBER},
	{"id", COLUMN_ID},
	{"leader_id", COLUMN_ID},
	{"hosts", COLUMN_NAMES},
	{.name = NULL},
};

static void put_disk(struct listing *listing, uint64_t bytes)
{
	const char *unit = "KMGTPE";
	double size = (double)bytes / 1024;
	char text[32];

	for (; size >= 1000; unit++)
		size /= 1024;
	snprintf(text, sizeof text, "%.*f%c", size < 10, size, *unit);
	put_text(listing, DISK, text);
	listing_number(listing, DISK_BYTES, bytes);
}

/* A voter that is down has left the catalog, so only the other replicas know its host. */
static void put_hosts(struct listing *listing, const struct overview_store *store)
{
	TABLE_EACH (const struct overview_replica, replica, &store->replicas)
		listing_name(listing, HOSTS, &replica->node->peer, bytes_of_text(replica->node->host));
	for (size_t i = 0; store->source && i < store->source->voters; i++) {
		const struct overview_voter *voter = &store->source->voter[i];

		if (!id_table_get(&store->replicas, &voter->peer))
			listing_name(listing, HOSTS, &voter->peer, bytes_of_text(voter->host));
	}
}

static void put_store(const struct overview *overview, struct listing *listing, const struct overview_store *store)
{
	const struct group_status *status = &store->status;
	const struct overview_node *leader = id_table_get(&overview->nodes, &status->leader);
	struct group_name name = overview_store_name(store);

	listing_name(listing, STORE_NAME, &store->id, name.name);
	if (store->listed)
		listing_text(listing, KIND, name.kind);
	put_text(listing, HEALTH, health_word(status->health.level));
	if (status->online && !id_is_zero(&status->leader)) {
		listing_name(listing, LEADER, &status->leader, bytes_of_text(leader ? leader->host : ""));
		listing_id(listing, LEADER_ID, &status->leader);
	}
	if (store->source) {
		listing_number(listing, VOTERS, status->voters);
		listing_number(listing, UP, status->voters_up);
		listing_number(listing, SURVIVES, status->health.survives);
	}
	if (store->lag != OVERVIEW_UNKNOWN)
		listing_number(listing, LAG, store->lag);
	if (store->disk_bytes != OVERVIEW_UNKNOWN)
		put_disk(listing, store->disk_bytes);
	listing_id(listing, STORE_ID, &store->id);
	put_hosts(listing, store);
	listing_end_row(listing);
}

static int compare_stores(const void *a, const void *b)
{
	const struct overview_store *left = ((const struct id_table_slot *)a)->value;
	const struct overview_store *right = ((const struct id_table_slot *)b)->value;
	int order = strcmp(left->listed ? left->listed : "", right->listed ? right->listed : "");

	return order != 0 ? order : id_compare(&left->id, &right->id);
}

static void put_stores(const struct screen *screen, struct listing *listing)
{
	struct id_table_slot *slot = sorted(&screen->overview->stores, compare_stores);

	for (size_t i = 0; i < screen->overview->stores.count; i++)
		put_store(screen->overview, listing, slot[i].value);
	memory_free(slot);
}

/* ---- backlogs ---- */

enum { STREAM, GROUP, MEMBERS, RECORDS, OLDEST, FAILED, LOST, BACKLOG_KIND, BLOCKED, BACKLOG, IN_FLIGHT };
enum { READY = IN_FLIGHT + 1, DELAYED, ON_HOLD, BACKLOG_HOSTS };

static const struct column backlog_columns[] = {
	{"stream", COLUMN_NAME},
	{"group", COLUMN_NAME},
	{"members", COLUMN_NUMBER},
	{"lag", COLUMN_NUMBER},
	{"oldest_s", COLUMN_NUMBER},
	{"failed", COLUMN_NUMBER},
	{"lost", COLUMN_NUMBER},
	{"kind", COLUMN_TEXT},
	{"blocked", COLUMN_NUMBER},
	{"backlog", COLUMN_DETAIL_NUMBER},
	{"in_flight", COLUMN_DETAIL_NUMBER},
	{"ready", COLUMN_DETAIL_NUMBER},
	{"delayed", COLUMN_DETAIL_NUMBER},
	{"on_hold", COLUMN_DETAIL_YES_NO},
	{"hosts", COLUMN_DETAIL_TEXTS},
	{.name = NULL},
};

/* The label of any other row begins with its host. */
static void put_backlog_hosts(const struct overview *overview, struct listing *listing, const struct backlog_row *row)
{
	const struct overview_stream *stream = id_table_get(&overview->streams, &row->stream);
	const struct overview_store *queue = id_table_get(&overview->stores, &row->stream);

	if (row->kind == BACKLOG_GROUP && stream)
		TABLE_EACH (const struct overview_node, node, &stream->nodes)
			put_text(listing, BACKLOG_HOSTS, node->host);
	else if (row->kind == BACKLOG_QUEUE && queue)
		TABLE_EACH (const struct overview_replica, replica, &queue->replicas)
			put_text(listing, BACKLOG_HOSTS, replica->node->host);
}

static void put_backlog(const struct overview *overview, struct listing *listing, const struct backlog_row *row)
{
	listing_name(listing, STREAM, &row->stream, bytes_of_text(row->name));
	if (!id_is_zero(&row->group))
		listing_name(listing, GROUP, &row->group, bytes_of_text(row->label));
	listing_figure(listing, MEMBERS, row->members);
	listing_figure(listing, RECORDS, row->records);
	listing_figure(listing, BACKLOG, row->records);
	listing_figure(listing, IN_FLIGHT, row->in_flight);
	listing_figure(listing, READY, backlogs_ready(row));
	listing_figure(listing, DELAYED, row->delayed);
	listing_yes_no(listing, ON_HOLD, row->is_on_hold);
	put_backlog_hosts(overview, listing, row);
	listing_figure(listing, OLDEST, backlogs_oldest_seconds(row));
	listing_figure(listing, FAILED, row->failed);
	listing_figure(listing, LOST, row->lost);
	listing_figure(listing, BLOCKED, row->blocked);
	put_text(listing, BACKLOG_KIND, backlogs_kind_word(row->kind));
	listing_end_row(listing);
}

/* `consumer_groups` has only the figures that producers have reported. */
static void put_groups(const struct screen *screen, struct listing *listing)
{
	for (size_t i = 0; i < screen->overview->backlogs.count; i++) {
		const struct backlog_row *row = &screen->overview->backlogs.row[i];

		if (row->kind == BACKLOG_GROUP && row->records != REPORT_UNKNOWN)
			put_backlog(screen->overview, listing, row);
	}
}

static void put_backlogs(const struct screen *screen, struct listing *listing)
{
	for (size_t i = 0; i < screen->overview->backlogs.count; i++)
		if (screen->is_json || !backlogs_is_routine(&screen->overview->backlogs.row[i]))
			put_backlog(screen->overview, listing, &screen->overview->backlogs.row[i]);
}

/* ---- what is absent ---- */

enum { ABSENT_NAME, ABSENT_KIND, ABSENT_HOST, ABSENT_NODE, ABSENT_STATE, ABSENT_FOR };

static const struct column absent_columns[] = {
	{"absent", COLUMN_TEXT},
	{"kind", COLUMN_TEXT},
	{"host", COLUMN_TEXT},
	{"node", COLUMN_ID},
	{"state", COLUMN_TEXT},
	{"for_s", COLUMN_NUMBER},
	{.name = NULL},
};

static void put_absent(const struct screen *screen, struct listing *listing)
{
	for (size_t i = 0; i < screen->overview->absent.count; i++) {
		const struct overview_absent *absent = screen->overview->absent.slot[i].value;

		if (!overview_is_absent(screen->overview, &screen->overview->absent.slot[i].key))
			continue;
		listing_text(listing, ABSENT_NAME, overview_absent_name(absent).name);
		listing_text(listing, ABSENT_KIND, overview_absent_name(absent).kind);
		put_text(listing, ABSENT_HOST, absent->host);
		if (!id_is_zero(&absent->peer))
			listing_id(listing, ABSENT_NODE, &absent->peer);
		put_text(listing, ABSENT_STATE,
			absent->fate == FATE_LEFT               ? "stopped"
				: absent->fate == FATE_REPLACED ? "replaced"
								: "vanished");
		if (absent->age != MSEC_NEVER)
			listing_number(listing, ABSENT_FOR, (uint64_t)absent->age / 1000);
		listing_end_row(listing);
	}
}

/* ---- access control ---- */

enum { CA, MODE, POLICY, OWN_NAME, OWN_SERIAL };

static const struct column access_columns[] = {
	{"ca", COLUMN_ID},
	{"mode", COLUMN_TEXT},
	{"policy", COLUMN_NUMBER},
	{"this_host", COLUMN_TEXT},
	{"serial", COLUMN_NUMBER},
	{.name = NULL},
};

static void put_access(const struct screen *screen, struct listing *listing)
{
	const struct id_table *newest = &screen->overview->census.newest;

	TABLE_EACH (const struct access_policy, policy, newest) {
		listing_id(listing, CA, &policy->ca);
		put_text(listing, MODE, policy->is_enforcing ? "enforcing" : "permissive");
		listing_number(listing, POLICY, policy->version);
		for (size_t n = 0; screen->access && n < access_ca_count(screen->access); n++) {
			const struct host_certificate *own = access_own_certificate(screen->access, n);

			if (!id_equal(&own->ca, &policy->ca))
				continue;
			put_text(listing, OWN_NAME, own->name);
			listing_number(listing, OWN_SERIAL, own->serial);
		}
		listing_end_row(listing);
	}
}

/* ---- the whole ---- */

typedef void put_rows(const struct screen *screen, struct listing *listing);

/* Frees the listing, and returns the number of rows. */
static size_t fill(const struct screen *screen, struct listing *listing, put_rows *put)
{
	size_t rows = 0;

	put(screen, listing);
	(void)!listing_finish(listing, &rows);   /* the file keeps the error */
	listing_free(listing);
	return rows;
}

/* shown: the names of the columns; NULL: all. */
static size_t print_rows(const struct screen *screen, const struct column *columns, const char *shown, put_rows *put)
{
	return fill(screen, listing_new(stdout, LISTING_TABLE, columns, shown), put);
}

static void put_array(const struct screen *screen, const char *name, const struct column *columns, put_rows *put,
	struct buffer *out)
{
	(void)fill(screen, listing_new_array(out, name, columns), put);
}

static void print_json(const struct screen *screen)
{
	struct buffer out = {0};

	json_put_open(&out, NULL, '{');
	json_put_text(&out, "status", overview_verdict_word(screen->overview->verdict));
	findings_put_json(screen->overview, &out);
	put_array(screen, "nodes", node_columns, put_nodes, &out);
	put_array(screen, "gateways", client_rows_gateway_columns, put_gateways, &out);
	put_array(screen, "stores", store_columns, put_stores, &out);
	put_array(screen, "consumer_groups", backlog_columns, put_groups, &out);
	put_array(screen, "backlogs", backlog_columns, put_backlogs, &out);
	put_array(screen, "absent", absent_columns, put_absent, &out);
	if (screen->overview->census.count > 0)
		put_array(screen, "access", access_columns, put_access, &out);
	if (screen->overview->locks == OVERVIEW_UNKNOWN)
		json_put_null(&out, "locks");
	else
		json_put_number(&out, "locks", screen->overview->locks);
	json_put_text(&out, "network", screen->network);
	json_put_close(&out, "}\n");
	fwrite(out.data, 1, out.size, stdout);
	buffer_fini(&out);
}

static void print_notes(const struct overview *overview)
{
	size_t routine = 0;

	for (size_t i = 0; i < overview->notes; i++)
		routine += overview->note[i].is_routine;
	for (size_t i = 0; i < overview->notes; i++)
		if (routine == 1 || !overview->note[i].is_routine)
			printf("note: %s: %s; %s\n", overview->note[i].word, overview->note[i].text, overview->note[i].advice);
	if (routine > 1)
		printf("note: stopped: %zu followers were stopped, with no unread lines and no gaps; -j lists them\n", routine);
}

/* The problems come last, where they stay visible if the tables scroll. */
static void print_text(const struct screen *screen)
{
	const struct overview *overview = screen->overview;
	size_t hidden = overview->nodes.count - print_rows(screen, node_columns, "node,host,role,version,state", put_nodes);

	if (hidden > 0)
		printf("%zu producers, consumers and other nodes are not shown; -j lists them\n", hidden);
	putchar('\n');
	if (print_rows(screen, client_rows_gateway_columns, NULL, put_gateways) > 0)
		putchar('\n');
	if (print_rows(screen, store_columns, "store,kind,health,leader,voters,up,survives,lag,disk", put_stores) > 0)
		putchar('\n');
	if (print_rows(screen, backlog_columns, NULL, put_backlogs) > 0)
		putchar('\n');
	if (print_rows(screen, absent_columns, NULL, put_absent) > 0)
		putchar('\n');
	if (print_rows(screen, access_columns, NULL, put_access) > 0)
		putchar('\n');
	if (overview->locks != OVERVIEW_UNKNOWN)
		printf("locks held: %" PRIu64 "\n", overview->locks);
	printf("status: %s\n", overview_verdict_word(overview->verdict));
	for (size_t i = 0; i < overview->problems; i++)
		printf("%s: %s; %s\n", overview->problem[i].word, overview->problem[i].text, overview->problem[i].advice);
	print_notes(overview);
}

void screen_print(const struct screen *screen)
{
	if (screen->is_json)
		print_json(screen);
	else
		print_text(screen);
}
