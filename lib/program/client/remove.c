/*
 * remove.c - see remove.h.
 *
 *      find each leader ---> choose the peers ---> refuse a live node ---> declare it dead, until no group has its vote
 */
#include "program/client/remove.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/wire/advice.h"
#include "client/survey/removal.h"
#include "program/client/dismiss.h"
#include "program/client/placement_group.h"
#include "program/client/tour_registry.h"
#include "program/client/view.h"
#include "program/options/group_key.h"
#include "node/known_stores.h"
#include "stores/pool/pool_retirement.h"

/* All times are in msec. */
#define SILENCE_WAIT 15000  /* for a leader to notice that a voter has stopped */
#define REPORT_TIMEOUT 1500

struct remove_run {
	struct tour tour;
	struct removal removal;
	struct tour_records placed;
	const char *peer;
	bool awaits_moves; /* the pool may be replacing the node, which keeps its votes in placed stores until then */
};

static msec now_of(const struct remove_run *run)
{
	return catalog_client_now(run->tour.search.client);
}

/* ---- the peers ---- */

static void learn_peers(struct remove_run *run)
{
	CATALOG_EACH (peer, catalog_client_catalog(run->tour.search.client)) {
		const struct card *card = &peer->entry->card;

		if (card->groups.count > 0)
			removal_learn(&run->removal, &card->peer, bytes_of_text(card->host ? card->host : ""));
	}
	for (size_t i = 0; i < run->tour.groups.count; i++) {
		const struct client_status *status = &tour_at(&run->tour, i)->link.status;

		for (size_t n = 0; n < status->member_count; n++)
			removal_learn(&run->removal, &status->member[n].member.peer, bytes_of_text(status->member[n].host));
	}
	for (size_t i = 0; i < run->placed.count; i++) {
		const struct pool_record *record = &run->placed.record[i];

		for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++)
			removal_learn(&run->removal, &host->peer, bytes_of_text(host->name));
	}
}

/* A node may have lost its vote already, to a replacement or together with another dead voter. */
static void learn_former_members(struct remove_run *run)
{
	struct network_view view = view_open(run->tour.search.client, REPORT_OF_HOSTS);

	for (size_t i = 0; i < run->removal.hosts.count; i++)
		if (catalog_find(catalog_client_catalog(run->tour.search.client), &run->removal.hosts.slot[i].key))
			(void)survey_want(view.survey, &run->removal.hosts.slot[i].key);
	view_ask(&view, REPORT_TIMEOUT);
	for (struct survey_cursor at = {.kind = REPORT_MEMBER}; survey_next(view.survey, &at);)
		if (id_table_get(&run->tour.groups, &at.item.member.group))
			removal_learn(&run->removal, &at.item.member.peer, at.item.member.host);
	view_close(&view);
}

static int refuse_ambiguous(const struct remove_run *run)
{
	char ids[4 * (ID_SHORT_SIZE + 1) + 1] = "", id[ID_SHORT_SIZE];
	size_t count = run->removal.named.count, size = 0;

	for (size_t i = 0; i < count && i < 4; i++) {
		id_format_short(&run->removal.named.slot[i].key, id);
		size += (size_t)snprintf(ids + size, sizeof ids - size, " %s", id);
	}
	report("ambiguous", NULL, "'%s' names %zu nodes:%s%s; give the id of one. Nothing was changed", run->peer, count, ids,
		count > 4 ? " ..." : "");
	return EXIT_USAGE;
}

/* A node that is cut off from the leaders, or cannot open its stores, still answers. */
static bool is_answering(struct remove_run *run)
{
	const struct catalog *catalog = catalog_client_catalog(run->tour.search.client);
	struct network_view view = view_open(run->tour.search.client, REPORT_OF_NODE);

	for (size_t i = 0; i < run->removal.named.count; i++) {
		const struct id *id = &run->removal.named.slot[i].key;
		const struct catalog_peer *peer = catalog_find(catalog, id);

		/* For declare-dead, a node that no longer serves the store is dead. */
		if (peer && (!run->tour.named || id_set_has(&peer->entry->card.groups, &tour_at(&run->tour, 0)->link.group)))
			(void)survey_want(view.survey, id);
	}
	view_ask(&view, REPORT_TIMEOUT);
	bool has_item = survey_next(view.survey, &(struct survey_cursor){0});
	view_close(&view);
	return has_item;
}

/* Returns a group whose leader reports the named member as up, or NULL. */
static struct tour_group *find_alive(const struct remove_run *run)
{
	struct id peer;

	for (size_t i = 0; i < run->tour.groups.count; i++) {
		struct tour_group *group = tour_at(&run->tour, i);
		enum removal_verdict verdict = removal_judge(&run->removal, &group->link.status, &peer);

		if (group->state == STORE_PENDING &&
			(verdict == REMOVAL_ALIVE || (verdict == REMOVAL_STANDBY && !run->tour.named)))
			return group;
	}
	return NULL;
}

static int refuse_if_alive(struct remove_run *run)
{
	msec until = now_of(run) + SILENCE_WAIT;
	struct tour_group *group;

	if (is_answering(run)) {
		report("alive", (const char *const[]){"a node without a valid ticket cannot be drained: stop it first", NULL},
			"'%s' is still up: stop it, or run 'mosaik node drain' on its host. Nothing was changed", run->peer);
		return EXIT_TEMPORARY;
	}
	while ((group = find_alive(run)) != NULL && now_of(run) < until && tour_pause(&run->tour))
		(void)tour_refresh(&run->tour, group);
	if (!group)
		return EXIT_YES;
	report("alive", NULL, "'%s' is still up according to the leader of %s. Nothing was changed", run->peer, group->title);
	return EXIT_TEMPORARY;
}

/* ---- the removal ---- */

static bool is_pending_registry(const struct tour_group *group)
{
	return group->state == STORE_PENDING && tour_registry_is(group);
}

static bool is_placed(const struct remove_run *run, const struct tour_group *group)
{
	CATALOG_EACH (peer, catalog_client_catalog(run->tour.search.client))
		if (known_origin_of(&peer->entry->card, &group->link.group).generation != 0)
			return true;
	return false;
}

/* Returns whether the registry has yet to mark the peer as removed, or is replacing it. */
static bool update_registry(struct remove_run *run, struct tour_group *registry, const struct id *peer)
{
	struct pool_answer *answer = memory_new(sizeof *answer);
	const struct pool_request removal = {.verb = POOL_REMOVE_HOST, .peer = *peer};
	struct buffer encoded = {0};

	pool_request_encode(&removal, &encoded);
	const struct client_request request = {.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&encoded)};

	if (!tour_registry_query(&run->tour, registry, &removal, answer))
		answer->verdict = POOL_AWAITS_MOVES;
	if (answer->verdict == POOL_NEEDS_CHANGE)
		registry->was_asked |= tour_ask(&run->tour, registry, request) == OK;
	bool is_final = pool_verdict_is_final(answer->verdict);

	buffer_fini(&encoded);
	memory_free(answer);
	return !is_final;
}

static bool must_wait(struct remove_run *run, struct tour_group *group)
{
	size_t registries = 0;

	for (size_t i = 0; i < run->tour.groups.count; i++)
		registries += is_pending_registry(tour_at(&run->tour, i));
	if (!is_pending_registry(group))
		return registries > 0 && run->awaits_moves && is_placed(run, group);
	run->awaits_moves = false;
	for (size_t i = 0; i < run->removal.named.count; i++)
		run->awaits_moves |= update_registry(run, group, &run->removal.named.slot[i].key);
	return run->awaits_moves;
}

static void step(void *self, struct tour_group *group)
{
	struct remove_run *run = self;
	struct client_request request = {.kind = REQUEST_ADMIN, .verb = VERB_DECLARE_DEAD};
	enum removal_verdict verdict = removal_judge(&run->removal, &group->link.status, &request.peer);

	if (verdict != REMOVAL_ALIVE && must_wait(run, group))
		return;
	if (verdict == REMOVAL_DECLARE) {
		group->was_asked = true;
		(void)tour_ask(&run->tour, group, request);
	} else if (verdict == REMOVAL_ALIVE) {
		group->state = STORE_FAILED;
	} else if (verdict != REMOVAL_CHANGING) {
		group->state = STORE_FINISHED;
		if (group->was_asked && group->link.status.status.voters == 1)
			warn("%s now has one voter and survives no crash: it needs three replicas", group->title);
	}
}

static int report_group(const struct remove_run *run, const struct tour_group *group)
{
	if (group->state == STORE_FAILED) {
		report("alive", NULL, "'%s' has come back, and remains a voter of %s", run->peer, group->title);
		return EXIT_TEMPORARY;
	}
	if (group->state == STORE_PENDING) {
		report("deadline", NULL, "%s has not committed its new voters yet: run the command again", group->title);
		return EXIT_DEADLINE;
	}
	return tour_report(&run->tour, group);
}

/* Names each group that is not finished. A group without a quorum decides the exit status. */
static int report_groups(struct remove_run *run)
{
	int status = EXIT_YES;

	tour_registry_skip_destroyed(&run->tour);
	for (size_t i = 0; i < run->tour.groups.count; i++) {
		int own = report_group(run, tour_at(&run->tour, i));

		if (status == EXIT_YES || own == EXIT_UNAVAILABLE)
			status = own;
	}
	return status;
}

/* The catalog may still list such a store, but it has no survivor that could recover it. */
static void report_last_copies(struct remove_run *run)
{
	for (size_t i = 0; i < run->placed.count; i++) {
		const struct pool_record *record = &run->placed.record[i];
		const struct pool_host *host = pool_retirement_last_copy(record, &run->removal.named);

		if (!host)
			continue;
		const struct id id = placement_group(record, &run->tour.search.client->common);
		struct tour_group *group = id_table_get(&run->tour.groups, &id);

		if (group && group->state == STORE_DOWN)
			group->state = STORE_FINISHED;
		warn("%s '%s' has its only copy on %s: keep that disk and start the host again, or give up the data with %s",
			record->spec.kind, record->spec.name, host->name,
			ADVICE("mosaik %s destroy %s --force", record->spec.kind, record->spec.name));
	}
}

static int refuse_unknown(struct remove_run *run)
{
	int status;

	for (size_t i = 0; i < run->tour.groups.count; i++)
		if (tour_at(&run->tour, i)->state == STORE_PENDING)
			tour_at(&run->tour, i)->state = STORE_FINISHED;
	status = report_groups(run);
	report("no-peer", NULL,
		"no member has the host name '%s', or an id that begins with it (%d digits or more); "
		"members lists them",
		run->peer, REMOVAL_PREFIX_MIN);
	return status != EXIT_YES ? status : run->tour.named ? EXIT_USAGE : EXIT_UNAVAILABLE;
}

static bool is_all_denied(const struct remove_run *run)
{
	for (size_t i = 0; i < run->tour.groups.count; i++)
		if (tour_at(&run->tour, i)->state != STORE_DENIED)
			return false;
	return run->tour.groups.count > 0;
}

static int remove_peer(struct remove_run *run)
{
	enum removal_choice choice;
	bool had_vote = false;
	int status;

	tour_find_leaders(&run->tour);
	if (!run->tour.named)
		tour_registry_list(&run->tour, &run->placed);
	learn_peers(run);
	if (run->tour.search.client->over != 0)
		return run->tour.search.client->over;
	if (is_all_denied(run))
		return report_groups(run);
	choice = removal_choose(&run->removal, run->peer);
	if (choice == REMOVAL_UNKNOWN) {
		learn_former_members(run);
		choice = removal_choose(&run->removal, run->peer);
	}
	for (size_t i = 0; i < run->tour.groups.count; i++)
		if (removal_is_ambiguous(&run->removal, &tour_at(&run->tour, i)->link.status))
			choice = REMOVAL_AMBIGUOUS;
	if (choice != REMOVAL_CHOSEN)
		return choice == REMOVAL_UNKNOWN ? refuse_unknown(run) : refuse_ambiguous(run);
	if (run->tour.named && tour_at(&run->tour, 0)->state == STORE_PENDING &&
		removal_judge(&run->removal, &tour_at(&run->tour, 0)->link.status, &(struct id){{0}}) == REMOVAL_STANDBY)
		return EXIT_NO;
	status = refuse_if_alive(run);
	if (status != EXIT_YES)
		return status;
	report_last_copies(run);
	for (size_t i = 0; i < run->tour.groups.count; i++)
		run->awaits_moves |= is_pending_registry(tour_at(&run->tour, i));
	tour_repeat(&run->tour, step, run);
	status = run->tour.search.client->over != 0 ? run->tour.search.client->over : report_groups(run);
	for (size_t i = 0; i < run->tour.groups.count; i++)
		had_vote |= tour_at(&run->tour, i)->was_asked;
	if (status == EXIT_YES && !run->tour.named)
		dismiss_nodes(run->tour.search.client, &run->removal.named);
	if (status == EXIT_YES && !had_vote && !run->tour.named)
		warn("'%s' has no vote in any listed store", run->peer);
	return status == EXIT_YES && !had_vote && run->tour.named ? EXIT_NO : status;
}

static int run_removal(struct remove_run *run)
{
	int status = remove_peer(run);

	tour_fini(&run->tour);
	removal_fini(&run->removal);
	memory_free(run->placed.record);
	return status;
}

int remove_everywhere(const struct common *common, const struct texts *key_paths, const char *peer)
{
	struct catalog_client client = {.common = *common};
	struct remove_run run = {.tour.search.client = &client, .peer = peer};

	if (!tour_open(&run.tour, key_paths))
		return catalog_client_close_or_fail(&client, EXIT_UNAVAILABLE);
	return catalog_client_close(&client, run_removal(&run));
}

int remove_from_group(struct remote_wanted wanted, const char *peer)
{
	struct remove_run run = {.peer = peer, .tour.named = &wanted};
	struct remote *remote;
	struct id group, *key;

	wanted.permission = ACCESS_SERVE;
	wanted.is_brief = wanted.needs_catalog = true;
	remote = remote_find(&wanted);
	key = memory_new(sizeof *key);
	*key = group_key(wanted.common, wanted.kind, wanted.name, wanted.key_path);
	run.tour.search.client = remote_detach(remote, &group);
	tour_begin(&run.tour, &group, key, wanted.key_path ? 1 : 0);
	return remote_free(remote, run_removal(&run));
}
