/*
 * groups.c - lists groups and stores with their health. Queries one member of each, and all members if its report is in doubt.
 */
#include "program/client/view.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

enum { NAME, ID, PEERS, HEALTH, VOTERS, UP, SURVIVES, VERSION, ENTRIES, LEADER, LEADER_ID, STORE, KIND };

static const struct column columns[] = {
	{"name", COLUMN_NAME},
	{"id", COLUMN_ID},
	{"peers", COLUMN_NUMBER},
	{"health", COLUMN_EXTRA_TEXT},
	{"voters", COLUMN_EXTRA_NUMBER},
	{"up", COLUMN_EXTRA_NUMBER},
	{"survives", COLUMN_EXTRA_NUMBER},
	{"version", COLUMN_EXTRA_NUMBER},
	{"entries", COLUMN_EXTRA_NUMBER},
	{"leader", COLUMN_EXTRA_ID},
	{"leader_id", COLUMN_DETAIL_ID},
	{"store", COLUMN_DETAIL_TEXT},
	{"kind", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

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
	if (!id_is_zero(&status->leader)) {
		listing_id(listing, LEADER, &status->leader);
		listing_id(listing, LEADER_ID, &status->leader);
	}
}

static int print(struct listing *listing, const struct id_table *groups)
{
	TABLE_EACH (const struct overview_store, store, groups) {
		struct report_group group;

		if (store->listed_replicas == 0)
			continue;
		listing_name(listing, NAME, &store->id, bytes_of_text(store->listed ? store->listed : ""));
		listing_id(listing, ID, &store->id);
		listing_number(listing, PEERS, store->listed_replicas);
		listing_name(listing, STORE, &store->id, overview_store_name(store).name);
		if (store->listed)
			listing_text(listing, KIND, overview_store_name(store).kind);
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
	for (size_t column = HEALTH; column <= LEADER_ID; column++)
		needs_health |= listing_shows(listing, column);
	subcommand_connect(&guest);
	view = view_open(&guest, REPORT_OF_GROUPS);
	if (needs_health)
		view_ask_stores(&view);
	status = print(listing, &view.overview.stores);
	view_close(&view);
	return catalog_client_close_or_fail(&guest, status);
}
