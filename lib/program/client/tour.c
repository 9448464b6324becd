/*
 * tour.c - see tour.h.
 */
#include "program/client/tour.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/options/group_key.h"
#include "program/options/group_name.h"
#include "program/session/refusal.h"

/* All times are in msec. */
#define TIMEOUT 60000 /* unless -W is given */
#define ELECTION_WAIT 8000 /* the leader may just have died */
#define POLL_EVERY 200

struct tour_group *tour_at(const struct tour *tour, size_t n)
{
	return tour->groups.slot[n].value;
}

static msec now_of(const struct tour *tour)
{
	return catalog_client_now(tour->search.client);
}

static const struct access *access_of(const struct tour *tour)
{
	return node_access(tour->search.client->node);
}

static bool goes_on(const struct tour *tour)
{
	return tour->search.client->over == 0 && now_of(tour) < tour->deadline;
}

bool tour_pause(struct tour *tour)
{
	msec until = now_of(tour) + POLL_EVERY;

	while (now_of(tour) < until && catalog_client_wait(tour->search.client, false, until))
		continue;
	return goes_on(tour);
}

/* keys: from files. The key that follows from the name is tried first. */
static void add_group(struct tour *tour, const struct id *id, const char *listed, const struct id *keys, size_t count)
{
	struct tour_group *group = memory_new(sizeof *group);
	struct group_name read = group_name_read(listed);
	struct id alias = id_derive(id, bytes_of_text(listed));
	char *kind = group->kind, *name = group->name;

	snprintf(kind, sizeof group->kind, "%.*s", (int)read.kind.size, (const char *)read.kind.data);
	snprintf(name, sizeof group->name, "%.*s", (int)read.name.size, (const char *)read.name.data);
	if (strcmp(kind, "locks") == 0)
		snprintf(group->title, sizeof group->title, "the lock group");
	else if (strcmp(kind, REGISTRY_KIND) == 0)
		snprintf(group->title, sizeof group->title, "the pool's registry");
	else
		snprintf(group->title, sizeof group->title, "%.8s '%s'", kind, name);
	group->key = memory_new((count + 1) * sizeof *group->key);
	group->key[0] = group_key(&tour->search.client->common, kind, name, NULL);
	memcpy(group->key + 1, keys, count * sizeof *keys);
	group->link = (struct leader_link){.group = *id, .key = group->key, .key_count = count + 1, .target = {kind, name}};
	group->led_at = now_of(tour);
	if (!access_may(access_of(tour), ACCESS_SERVE, &group->link.target))
		group->state = STORE_DENIED;
	id_table_put(&tour->groups, id_table_get(&tour->groups, id) ? &alias : id, group);
}

/* With host certificates, each name under which a group is listed is tried. A false name then hides no store. */
static bool is_added(const struct tour *tour, const struct id *id, const char *listed)
{
	const struct tour_group *first = id_table_get(&tour->groups, id);
	struct id alias = id_derive(id, bytes_of_text(listed));
	const char *types;

	if (!first || !access_of(tour) || listed[0] == '\0')
		return first != NULL;
	return group_name_matches(listed, first->kind, first->name, &types) || id_table_get(&tour->groups, &alias);
}

static bool is_named(const struct tour *tour, const char *listed)
{
	const char *types;

	return !tour->named || group_name_matches(listed, tour->named->kind, tour->named->name, &types);
}

/* only: NULL for all groups. */
static void add_listed(struct tour *tour, const struct id *only, const struct id *keys, size_t count)
{
	CATALOG_EACH (peer, catalog_client_catalog(tour->search.client)) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->groups.count; i++) {
			const struct id *id = &card->groups.id[i];
			const char *listed = card_name(card, id) ? card_name(card, id) : "";

			if (!is_added(tour, id, listed) && (!only || id_equal(id, only)) && is_named(tour, listed))
				add_group(tour, id, listed, keys, count);
		}
	}
}

bool tour_refresh(struct tour *tour, struct tour_group *group)
{
	enum error error = leader_link_status(&tour->search, &group->link);
	const struct client_status *status = &group->link.status;
	const struct common *common = &tour->search.client->common;
	msec waited = now_of(tour) - group->led_at;

	if (error == OK)
		group->led_at = now_of(tour);
	else if (error == ERROR_BOND_PROOF)
		group->state = STORE_LOCKED;
	else if (error == ERROR_BOND_NOT_ALLOWED)
		group->state = STORE_REFUSED;
	else if (error == ERROR_NO_PERMISSION)
		group->state = STORE_DENIED;
	else if (status->member_count > 0 && id_is_zero(&status->status.lineage))
		group->state = STORE_FINISHED; /* it has not bootstrapped, so it has no voters */
	else if (!goes_on(tour) || (waited >= ELECTION_WAIT && (!common->has_wait || waited >= common->wait)))
		group->state = group->was_asked && !goes_on(tour) ? STORE_PENDING : STORE_DOWN;
	if (group->state == STORE_DOWN && group->link.refusal.is_of_client)
		group->state = STORE_REFUSED; /* the member that refuses us may be the leader */
	return error == OK;
}

void tour_find_leaders(struct tour *tour)
{
	bool is_complete = false;

	for (bool is_first = true; !is_complete; is_first = false) {
		is_complete = true;
		for (size_t i = 0; i < tour->groups.count; i++) {
			struct tour_group *group = tour_at(tour, i);
			const struct group_status *last = &group->link.status.status;

			if (group->state == STORE_PENDING && (is_first || last->role != RAFT_IS_LEADER || !last->online))
				is_complete &= tour_refresh(tour, group) || group->state != STORE_PENDING;
		}
		if (!is_complete)
			(void)tour_pause(tour);
	}
}

void tour_repeat(struct tour *tour, void (*step)(void *self, struct tour_group *group), void *self)
{
	bool is_pending;

	do {
		is_pending = false;
		for (size_t i = 0; i < tour->groups.count; i++) {
			struct tour_group *group = tour_at(tour, i);

			if (group->state == STORE_PENDING && tour_refresh(tour, group))
				step(self, group);
			is_pending |= group->state == STORE_PENDING;
		}
	} while (is_pending && tour_pause(tour));
}

enum error tour_ask(struct tour *tour, struct tour_group *group, struct client_request request)
{
	enum error error = leader_link_send(&tour->search, &group->link, request);

	if (error == ERROR_NO_PERMISSION) {
		group->link.refusal.is_of_client = true;
		group->state = STORE_DENIED;
	}
	return error;
}

static int report_denied(const struct tour *tour, const struct tour_group *group)
{
	if (!refusal_check(access_of(tour), ACCESS_SERVE, &group->link.target))
		return EXIT_REFUSED;
	if (group->link.refusal.is_of_client)
		refusal_report_denied(access_of(tour), ACCESS_SERVE, &group->link.target);
	else
		refusal_report_barred(ERROR_NO_PERMISSION, &group->link.target);
	return EXIT_REFUSED;
}

int tour_report(const struct tour *tour, const struct tour_group *group)
{
	switch (group->state) {
	case STORE_LOCKED:
		report("wrong-key", NULL, "%s was skipped: give its key with -k FILE", group->title);
		return EXIT_REFUSED;
	case STORE_REFUSED:
		report("ticket-refused", NULL, "%s was skipped: %s%s", group->title, group->link.refusal.words,
			group->link.refusal.is_of_client ? "; use -i FILE and --ticket FILE" : "");
		return EXIT_REFUSED;
	case STORE_DENIED:
		return report_denied(tour, group);
	case STORE_DOWN:
		report("no-leader", NULL,
			"%s was skipped, because it has no quorum: start its voters, or run recover on a survivor",
			group->title);
		return tour->named ? EXIT_TEMPORARY : EXIT_UNAVAILABLE;
	case STORE_PENDING:
	case STORE_FINISHED:
	case STORE_FAILED:
		break;
	}
	return EXIT_YES;
}

void tour_begin(struct tour *tour, const struct id *only, struct id *keys, size_t count)
{
	struct catalog_client *client = tour->search.client;

	tour->deadline = client->common.has_timeout ? client->session.deadline : now_of(tour) + TIMEOUT;
	client->session.deadline = MSEC_NEVER; /* so that the state of each group can still be reported */
	add_listed(tour, only, keys, count);
	memory_wipe(keys, count * sizeof *keys);
	memory_free(keys);
}

bool tour_open(struct tour *tour, const struct texts *key_paths)
{
	struct catalog_client *client = tour->search.client;
	struct id *keys = memory_new((key_paths->count + 1) * sizeof *keys);

	for (size_t i = 0; i < key_paths->count; i++)
		keys[i] = group_key(&client->common, NULL, NULL, key_paths->text[i]);
	catalog_client_open(client);
	if (!catalog_client_fetch(client)) {
		memory_wipe(keys, key_paths->count * sizeof *keys);
		memory_free(keys);
		return false;
	}
	catalog_client_merge_all(client);
	tour_begin(tour, NULL, keys, key_paths->count);
	return true;
}

void tour_fini(struct tour *tour)
{
	for (size_t i = 0; i < tour->groups.count; i++) {
		struct tour_group *group = tour_at(tour, i);

		client_status_fini(&group->link.status);
		memory_wipe(group->key, group->link.key_count * sizeof *group->key);
		memory_free(group->key);
		memory_free(group);
	}
	id_table_fini(&tour->groups);
	id_table_fini(&tour->search.silent);
}
