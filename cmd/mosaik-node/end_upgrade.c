/*
 * end_upgrade.c - see end_upgrade.h. An open gate cannot be closed, so all groups are checked before the first is changed.
 */
#include "cmd/mosaik-node/end_upgrade.h"

#include <errno.h>
#include <string.h>

#include "client/survey/upgrade.h"
#include "program/client/tour.h"
#include "program/stdio/listing.h"
#include "program/options/printed.h"
#include "core/wire/level.h"

enum { KIND, NAME, STATE, STORE };
static const struct column columns[] = {
	{"kind", COLUMN_TEXT},
	{"name", COLUMN_NAME},
	{"state", COLUMN_TEXT},
	{"store", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

static int refuse_older_nodes(const struct catalog *catalog)
{
	int status = EXIT_YES;
	char id[ID_SHORT_SIZE];

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (!upgrade_is_older(card))
			continue;
		id_format_short(&card->peer, id);
		report("older-member", NULL, "node %s%s%s runs an older version: upgrade or stop it. Nothing was changed", id,
			card->host ? " on " : "", card->host ? card->host : "");
		status = EXIT_PROTOCOL;
	}
	return status;
}

/* Its members with a history may be down. */
static bool is_unborn(const struct tour_group *group)
{
	return group->state == STORE_FINISHED && id_is_zero(&group->link.status.status.lineage);
}

static int refuse_unseen_voters(const struct tour *tour)
{
	int status = EXIT_YES;
	char id[ID_SHORT_SIZE];

	for (size_t i = 0; i < tour->groups.count; i++) {
		const struct tour_group *group = tour_at(tour, i);
		const struct group_member *voter = upgrade_unseen_voter(&group->link.status);

		if (is_unborn(group) && strcmp(group->kind, "locks") == 0) { /* a network need not have a lock group */
			warn("%s has no voters; if it has some that are down, repeat the command when they run", group->title);
		} else if (group->state == STORE_DOWN || is_unborn(group)) {
			report("no-leader", NULL, "%s has no quorum: start its voters. Nothing was changed", group->title);
			status = EXIT_UNAVAILABLE;
		} else if (group->state == STORE_PENDING && voter && group->link.status.status.frozen) {
			report("conflict", NULL,
				"%s has a split brain: see 'Resolve a split brain' in mosaik-recovery(7). "
				"Nothing was changed",
				group->title);
			status = status == EXIT_YES ? EXIT_PROTOCOL : status;
		} else if (group->state == STORE_PENDING && voter) {
			id_format_short(&voter->member.peer, id);
			report("older-member", NULL,
				"voter %s%s%s of %s is down, so its version is unknown: start it, or run 'mosaik node remove'. "
				"Nothing was changed",
				id, *voter->host ? " on " : "", voter->host, group->title);
			status = status == EXIT_YES ? EXIT_PROTOCOL : status;
		}
	}
	return status;
}

static void step(void *self, struct tour_group *group)
{
	struct tour *tour = self;
	uint64_t skills = catalog_skills(catalog_client_catalog(tour->search.client), &group->link.status.peer);
	struct client_request request = {.kind = REQUEST_ADMIN, .verb = VERB_OPEN_LEVEL(level_latest())};
	enum error error = level_is_upgraded(skills) ? tour_ask(tour, group, request) : ERROR_OLDER_MEMBER;

	if (error == OK)
		group->state = STORE_FINISHED;
	else if (error == ERROR_OLDER_MEMBER)
		group->state = STORE_FAILED;
	else if (error == ERROR_BUSY)
		group->was_asked = true;
}

static int report_group(const struct tour *tour, const struct tour_group *group)
{
	if (group->state == STORE_FAILED) {
		report("older-member", NULL, "%s was skipped, because a member is older or down: see 'mosaik status'",
			group->title);
		return EXIT_PROTOCOL;
	}
	if (group->state == STORE_PENDING) {
		report("deadline", NULL, "%s has not confirmed the end of the upgrade: run the command again", group->title);
		return EXIT_DEADLINE;
	}
	return tour_report(tour, group);
}

static const char *state_of(const struct tour_group *group)
{
	if (group->state != STORE_FINISHED)
		return "failed";
	return group->was_asked ? "ended" : "unchanged";
}

static int report_groups(const struct tour *tour)
{
	struct listing *listing = listing_open(&tour->search.client->common, columns);
	int status = EXIT_YES;
	size_t rows;

	for (size_t i = 0; i < tour->groups.count; i++) {
		const struct tour_group *group = tour_at(tour, i);
		int own = report_group(tour, group);

		status = status == EXIT_YES ? own : status;
		listing_text(listing, KIND, bytes_of_text(group->kind));
		listing_name(listing, NAME, &group->link.group, bytes_of_text(group->name));
		listing_name(listing, STORE, &group->link.group, bytes_of_text(group->name));
		listing_text(listing, STATE, bytes_of_text(state_of(group)));
		listing_end_row(listing);
	}
	if (listing_finish(listing, &rows) != OK)
		status = printed_not(errno);
	listing_free(listing);
	return status;
}

static int end_upgrade(struct tour *tour)
{
	const struct catalog_client *client = tour->search.client;
	int status = refuse_older_nodes(catalog_client_catalog(client));

	if (status != EXIT_YES)
		return status;
	tour_find_leaders(tour);
	status = client->over != 0 ? client->over : refuse_unseen_voters(tour);
	if (status != EXIT_YES)
		return status;
	tour_repeat(tour, step, tour);
	return client->over != 0 ? client->over : report_groups(tour);
}

int end_upgrade_run(const struct node_settings *settings)
{
	struct catalog_client client = {.common = settings->common};
	struct tour tour = {.search.client = &client};

	options_require_network(&settings->common);
	listing_check(&settings->common, columns);
	if (!tour_open(&tour, &settings->keys))
		return catalog_client_close_or_fail(&client, EXIT_UNAVAILABLE);
	int status = end_upgrade(&tour);

	tour_fini(&tour);
	return catalog_client_close(&client, status);
}
