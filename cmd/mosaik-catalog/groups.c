/*
 * groups.c - lists groups and stores with their health. Queries one member of each, and all members if its report is in doubt.
 */
#include "cmd/mosaik-catalog/groups.h"

#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

#define TIMEOUT 1000              /* msec for each round of queries */

enum { NAME, ID, PEERS, HEALTH, VOTERS, UP, SURVIVES, VERSION, ENTRIES, LEADER };

static const struct column columns[] = {{"name", COLUMN_NAME}, {"id", COLUMN_ID}, {"peers", COLUMN_NUMBER},
	{"health", COLUMN_EXTRA_TEXT}, {"voters", COLUMN_EXTRA_NUMBER}, {"up", COLUMN_EXTRA_NUMBER},
	{"survives", COLUMN_EXTRA_NUMBER}, {"version", COLUMN_EXTRA_NUMBER}, {"entries", COLUMN_EXTRA_NUMBER},
	{"leader", COLUMN_EXTRA_ID}, {.name = NULL}};

/* ---- querying members ---- */

/* The member may be cut off from the others, or run a version that does not notice every fault. */
static bool is_in_doubt(const struct overview_store *store)
{
	struct report_group group;

	return !overview_freshest(store, &group) || group.status.health.level == HEALTH_DOWN || group.status.health.is_estimate;
}

void groups_query(struct network_view *view)
{
	const struct id_table *stores = &view->overview.stores;

	for (size_t i = 0; i < stores->count; i++) {
		const struct overview_store *store = stores->slot[i].value;

		for (size_t n = 0; n < store->replicas.count; n++)
			if (survey_want(view->survey, &store->replicas.slot[n].key))
				break;
	}
	view_ask(view, TIMEOUT);
	for (size_t i = 0; i < stores->count; i++)
		if (is_in_doubt(stores->slot[i].value))
			survey_want_replicas(view->survey, &stores->slot[i].key);
	view_ask(view, TIMEOUT);
}

/* ---- printing ---- */

static void print_health(struct listing *listing, const struct report_group *report)
{
	const struct group_status *status = &report->status;

	listing_text(listing, HEALTH, bytes_of_text(health_word(status->health.level)));
	listing_number(listing, VOTERS, status->voters);
	listing_number(listing, UP, status->voters_up);
	listing_number(listing, SURVIVES, status->health.survives);
	listing_number(listing, VERSION, status->position);
	if (report->entries != UINT64_MAX)
		listing_number(listing, ENTRIES, report->entries);
	if (!id_is_zero(&status->leader))
		listing_id(listing, LEADER, &status->leader);
}

static int print(struct listing *listing, const struct id_table *groups)
{
	for (size_t i = 0; i < groups->count; i++) {
		const struct overview_store *store = groups->slot[i].value;
		struct report_group group;

		if (store->listed_replicas == 0)
			continue;
		listing_name(listing, NAME, &store->id, bytes_of_text(store->listed ? store->listed : ""));
		listing_id(listing, ID, &store->id);
		listing_number(listing, PEERS, store->listed_replicas);
		if (overview_freshest(store, &group))
			print_health(listing, &group);
		listing_end_row(listing);
	}
	return print_close(listing);
}

int groups_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	struct listing *listing = listing_open(&settings->common, columns);
	struct network_view view;
	bool needs_health = false;
	int status;

	(void)count;
	(void)operand;
	for (size_t column = HEALTH; column <= LEADER; column++)
		needs_health |= listing_shows(listing, column);
	subcommand_connect(&guest);
	view = view_open(&guest, REPORT_OF_GROUPS);
	if (needs_health)
		groups_query(&view);
	status = print(listing, &view.overview.stores);
	view_close(&view);
	return catalog_client_close_or_fail(&guest, status);
}
