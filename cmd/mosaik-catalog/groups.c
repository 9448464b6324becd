/*
 * groups.c - lists groups and stores with their health. Queries one member of each, and all members if its report is in doubt.
 */
#include "cmd/mosaik-catalog/groups.h"

#include <string.h>

#include "base/memory.h"
#include "cmd/client/survey.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"

#define TIMEOUT 1000              /* msec for each round of queries */

enum { NAME, ID, PEERS, HEALTH, VOTERS, UP, SURVIVES, VERSION, ENTRIES, LEADER };

static const struct column columns[] = {{"name", COLUMN_NAME}, {"id", COLUMN_ID}, {"peers", COLUMN_NUMBER},
	{"health", COLUMN_EXTRA_TEXT}, {"voters", COLUMN_EXTRA_NUMBER}, {"up", COLUMN_EXTRA_NUMBER},
	{"survives", COLUMN_EXTRA_NUMBER}, {"version", COLUMN_EXTRA_NUMBER}, {"entries", COLUMN_EXTRA_NUMBER},
	{"leader", COLUMN_EXTRA_ID}, {.name = NULL}};

struct listed_group {
	uint64_t peers;
	const char *name;            /* the first name that a peer publishes; NULL: none. Borrowed from the catalog */
	bool is_queried;             /* at least one member was queried */
	bool has_report;
	struct report_item report;   /* the most recent status; see health_is_fresher */
};

/* ---- reading the catalog ---- */

static struct listed_group *group_of(struct id_table *groups, const struct id *id)
{
	struct listed_group *group = id_table_get(groups, id);

	if (!group) {
		group = memory_new(sizeof *group);
		id_table_put(groups, id, group);
	}
	return group;
}

static void list_groups(struct id_table *groups, const struct catalog *catalog)
{
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(catalog, &at)) != NULL) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->groups.count; i++) {
			struct listed_group *group = group_of(groups, &card->groups.id[i]);

			group->peers++;
			group->name = group->name ? group->name : card_name(card, &card->groups.id[i]);
		}
	}
}

/* ---- querying members ---- */

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	struct listed_group *group = item->kind == REPORT_GROUP ? id_table_get(self, &item->group) : NULL;

	(void)peer;
	if (!group || (group->has_report && !health_is_fresher(&item->status, &group->report.status)))
		return;
	group->has_report = true;
	group->report = *item;
	health_limit(&group->report.status, group->peers);
}

/* The member may be cut off from the others, or run a version that does not notice every fault. */
static bool is_in_doubt(const struct listed_group *group)
{
	const struct health *health = &group->report.status.health;

	return !group->has_report || health->level == HEALTH_DOWN || health->is_estimate;
}

/* Selects peers to query. First round: one member of each group. Second round: all members, if is_in_doubt. */
static void select_peers(struct survey *survey, const struct id_table *groups, const struct catalog *catalog, bool is_second)
{
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(catalog, &at)) != NULL) {
		const struct card *card = &peer->entry->card;
		bool is_wanted = false;

		for (size_t i = 0; i < card->groups.count; i++) {
			const struct listed_group *group = id_table_get(groups, &card->groups.id[i]);

			is_wanted |= is_second ? is_in_doubt(group) : !group->is_queried;
		}
		if (!is_wanted || !survey_want(survey, &card->peer))
			continue;
		for (size_t i = 0; i < card->groups.count; i++)
			((struct listed_group *)id_table_get(groups, &card->groups.id[i]))->is_queried = true;
	}
}

static void query_members(struct catalog_client *guest, struct id_table *groups)
{
	static const struct survey_ops ops = {.on_item = on_item};
	struct survey *survey = survey_new(guest, REPORT_OF_GROUPS, &ops, groups);

	select_peers(survey, groups, catalog_client_catalog(guest), false);
	survey_ask(survey, TIMEOUT);
	select_peers(survey, groups, catalog_client_catalog(guest), true);
	survey_ask(survey, TIMEOUT);
	survey_free(survey);
}

void groups_visit(struct catalog_client *guest, groups_visitor *visit, void *self)
{
	struct id_table groups = {0};

	list_groups(&groups, catalog_client_catalog(guest));
	query_members(guest, &groups);
	for (size_t i = 0; i < groups.count; i++) {
		const struct listed_group *group = groups.slot[i].value;

		visit(self, &groups.slot[i].key, group->name, group->has_report ? &group->report.status : NULL);
	}
	id_table_free_all(&groups);
}

/* ---- printing ---- */

static void print_health(struct listing *listing, const struct report_item *report)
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
		const struct listed_group *group = groups->slot[i].value;

		listing_name(listing, NAME, &groups->slot[i].key, bytes_of_text(group->name ? group->name : ""));
		listing_id(listing, ID, &groups->slot[i].key);
		listing_number(listing, PEERS, group->peers);
		if (group->has_report)
			print_health(listing, &group->report);
		listing_end_row(listing);
	}
	return print_close(listing);
}

int groups_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_client guest = {.common = settings->common};
	struct listing *listing = listing_open(&settings->common, columns);
	struct id_table groups = {0};
	bool needs_health = false;
	int status;

	(void)count;
	(void)operand;
	for (size_t column = HEALTH; column <= LEADER; column++)
		needs_health |= listing_shows(listing, column);
	list_groups(&groups, subcommand_connect(&guest));
	if (needs_health)
		query_members(&guest, &groups);
	status = print(listing, &groups);
	id_table_free_all(&groups);
	return catalog_client_close_or_fail(&guest, status);
}
