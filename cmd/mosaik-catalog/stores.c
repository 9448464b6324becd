/*
 * stores.c - lists the stores, with their hosts. The registry adds the placed stores and hosts that are down.
 */
#include <stdlib.h>

#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/client/placement.h"
#include "program/client/placement_group.h"
#include "program/client/view.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "mesh/discovery/pool_note.h"

#define REPORT_TIMEOUT 1500 /* msec */

enum { KIND, NAME, REPLICAS, UP, HOSTS, ZONES, SIZE, SOURCE, STATE, ID, STORE };

static const struct column columns[] = {
	{"kind", COLUMN_TEXT},
	{"name", COLUMN_NAME},
	{"replicas", COLUMN_NUMBER},
	{"up", COLUMN_NUMBER},
	{"hosts", COLUMN_TEXTS},
	{"zones", COLUMN_TEXTS},
	{"size", COLUMN_NUMBER},
	{"source", COLUMN_TEXT},
	{"state", COLUMN_TEXT},
	{"id", COLUMN_ID},
	{"store", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

struct store_row {
	struct id id;
	struct group_name name;
	const struct overview_store *listed; /* NULL: no node lists it */
	const struct pool_record *record; /* NULL: the registry has none */
};

struct store_list {
	const struct common *common;
	const struct catalog *catalog;
	struct id_table records; /* struct pool_record, by group id */
	struct store_row *row;
	size_t count, capacity;
};

static void add_record(void *self, const struct pool_record *record)
{
	struct store_list *list = self;
	struct id group = placement_group(record, list->common);

	if (!id_table_get(&list->records, &group))
		id_table_put(&list->records, &group, memory_copy(record, sizeof *record));
}

static void add_row(struct store_list *list, struct store_row row)
{
	list->row = memory_grow(list->row, &list->capacity, list->count + 1, sizeof row);
	list->row[list->count++] = row;
}

static int compare_rows(const void *left, const void *right)
{
	const struct store_row *a = left, *b = right;
	int order = bytes_compare(a->name.kind, b->name.kind);

	if (order == 0)
		order = bytes_compare(a->name.name, b->name.name);
	return order != 0 ? order : id_compare(&a->id, &b->id);
}

/* A copy of a destroyed store may stay in the catalog for a moment. */
static void collect_rows(struct store_list *list, const struct overview *overview)
{
	for (size_t i = 0; i < list->records.count; i++) {
		const struct pool_record *record = list->records.slot[i].value;
		const struct id *id = &list->records.slot[i].key;
		const struct group_name name = {bytes_of_text(record->spec.kind), bytes_of_text(record->spec.name), ""};

		add_row(list, (struct store_row){*id, name, id_table_get(&overview->stores, id), record});
	}
	TABLE_EACH (const struct overview_store, store, &overview->stores)
		if (store->listed_replicas > 0 && !id_table_get(&list->records, &store->id) &&
			!(store->listed && group_name_is_internal(store->listed)) &&
			!pool_note_is_destroyed(list->catalog, &store->id))
			add_row(list, (struct store_row){store->id, overview_store_name(store), store, NULL});
	if (list->count > 0)
		qsort(list->row, list->count, sizeof *list->row, compare_rows);
}

/* Returns whether the host lists the store as placed. */
static bool put_host(struct listing *listing, const struct store_list *list, const struct store_row *row, const struct id *peer,
	const char *name)
{
	const struct catalog_peer *listed = catalog_find(list->catalog, peer);
	char id[ID_SHORT_SIZE];
	struct pool_note note;

	id_format_short(peer, id);
	listing_text(listing, HOSTS, bytes_of_text(name[0] ? name : id));
	if (listed && pool_note_read(&listed->entry->card, &note) && note.zone[0])
		listing_text(listing, ZONES, bytes_of_text(note.zone));
	return listed && known_origin_of(&listed->entry->card, &row->id).generation != 0;
}

static const char *state_of(const struct store_row *row)
{
	if (row->record && row->record->phase != POOL_LIVE)
		return row->record->phase == POOL_FOUNDING ? "creating" : "destroying";
	if (!row->listed || !row->listed->source || row->listed->status.health.level == HEALTH_DOWN)
		return "down";
	return row->record && pool_record_count(row->record, POOL_HOST_LISTED) < row->record->hosts ? "moving" : "live";
}

static void put_row(struct listing *listing, const struct store_list *list, const struct store_row *row)
{
	const struct id_table none = {0}, *replicas = row->listed ? &row->listed->replicas : &none;
	bool is_placed = row->record != NULL;
	uint64_t up = 0;

	listing_text(listing, KIND, row->name.kind);
	listing_name(listing, NAME, &row->id, row->name.name);
	listing_name(listing, STORE, &row->id, row->name.name);
	for (size_t i = 0; row->record && i < row->record->hosts; i++)
		if (row->record->host[i].state != POOL_HOST_REMOVED && row->record->host[i].state != POOL_HOST_DELETED)
			(void)put_host(listing, list, row, &row->record->host[i].peer, row->record->host[i].name);
	TABLE_EACH (const struct overview_replica, replica, replicas) {
		up += replica->has_report;
		if (!row->record)
			is_placed |= put_host(listing, list, row, &replica->node->peer, replica->node->host);
	}
	listing_number(listing, REPLICAS,
		row->record ? row->record->spec.replicas : u64_max(row->listed ? row->listed->expect : 0, 1));
	listing_number(listing, UP, up);
	listing_figure(listing, SIZE, row->listed ? row->listed->disk_bytes : OVERVIEW_UNKNOWN);
	listing_text(listing, SOURCE, bytes_of_text(is_placed ? "placed" : "served"));
	listing_text(listing, STATE, bytes_of_text(state_of(row)));
	listing_id(listing, ID, &row->id);
	listing_end_row(listing);
}

static int read_registry(struct store_list *list)
{
	struct catalog_client guest = {.common = *list->common};
	bool has_registry = placement_has_registry(subcommand_connect(&guest));
	int status = catalog_client_close_or_fail(&guest, EXIT_YES);

	return status == EXIT_YES && has_registry ? placement_list(list->common, QUERY_LOCAL, add_record, list) : status;
}

static int print_stores(struct store_list *list)
{
	struct catalog_client guest = {.common = *list->common};
	struct listing *listing = listing_open(list->common, columns);

	list->catalog = subcommand_connect(&guest);
	struct network_view view = view_open(&guest, OVERVIEW_PARTS);

	TABLE_EACH (const struct overview_node, node, &view.overview.nodes)
		if (node->is_replica)
			(void)survey_want(view.survey, &node->peer);
	view_ask(&view, REPORT_TIMEOUT);
	overview_judge(&view.overview, NULL, 0);
	collect_rows(list, &view.overview);
	for (size_t i = 0; i < list->count; i++)
		put_row(listing, list, &list->row[i]);
	int status = print_close(listing);

	view_close(&view);
	return catalog_client_close_or_fail(&guest, status);
}

int stores_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct store_list list = {.common = &settings->common};

	(void)count;
	(void)operand;
	listing_check(&settings->common, columns);
	int status = read_registry(&list);

	if (status == EXIT_YES)
		status = print_stores(&list);
	id_table_free_all(&list.records);
	memory_free(list.row);
	return status;
}
