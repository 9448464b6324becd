/*
 * remove.c - see remove.h.
 *
 *      find each leader ---> choose the peers ---> refuse a live node ---> declare it dead, until no group has its vote
 */
#include "cmd/client/remove.h"

#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "client/removal.h"
#include "cmd/client/leader_link.h"
#include "cmd/client/view.h"
#include "cmd/options/group_key.h"
#include "cmd/options/group_name.h"
#include "cmd/session/refusal.h"

/* All times are in msec. */
#define TIMEOUT 60000       /* unless -W is given */
#define ELECTION_WAIT 8000  /* the dead node may have been the leader */
#define SILENCE_WAIT 15000  /* for a leader to notice that a voter has stopped */
#define REPORT_TIMEOUT 1500
#define POLL_EVERY 200
#define TITLE_SIZE (ENTRY_NAME_MAX + 16)

struct remove_target {
	struct leader_link link;
	struct id *key;
	char title[TITLE_SIZE];
	char kind[ENTRY_NAME_MAX + 1], name[ENTRY_NAME_MAX + 1];
	enum { STORE_PENDING, STORE_FINISHED, STORE_LOCKED, STORE_REFUSED, STORE_DENIED, STORE_DOWN, STORE_ALIVE } state;
	msec led_at; /* when a leader last answered, or the search began */
	bool had_vote;
};

struct remove_run {
	struct leader_search search;
	struct removal removal;
	struct id_table groups; /* struct remove_target */
	const char *peer;
	const struct remote_wanted *named; /* declare-dead: the store as the user named it; otherwise NULL */
	msec deadline;
};

static struct remove_target *group_at(const struct remove_run *run, size_t n)
{
	return run->groups.slot[n].value;
}

static msec now_of(const struct remove_run *run)
{
	return catalog_client_now(run->search.client);
}

static const struct access *access_of(const struct remove_run *run)
{
	return node_access(run->search.client->node);
}

static bool goes_on(const struct remove_run *run)
{
	return run->search.client->over == 0 && now_of(run) < run->deadline;
}

/* Returns false if the time is up. */
static bool pause_round(struct remove_run *run)
{
	msec until = now_of(run) + POLL_EVERY;

	while (now_of(run) < until && catalog_client_wait(run->search.client, false, until))
		continue;
	return goes_on(run);
}

/* ---- the groups ---- */

/* keys: from files. The key that follows from the name is tried first. */
static void add_group(struct remove_run *run, const struct id *id, const char *listed, const struct id *keys, size_t count)
{
	struct remove_target *group = memory_new(sizeof *group);
	struct group_name read = group_name_read(listed);
	struct id alias = id_derive(id, bytes_of_text(listed));
	char *kind = group->kind, *name = group->name;

	snprintf(kind, sizeof group->kind, "%.*s", (int)read.kind.size, (const char *)read.kind.data);
	snprintf(name, sizeof group->name, "%.*s", (int)read.name.size, (const char *)read.name.data);
	if (strcmp(kind, "locks") == 0)
		snprintf(group->title, sizeof group->title, "the lock group");
	else
		snprintf(group->title, sizeof group->title, "%.8s '%s'", kind, name);
	group->key = memory_new((count + 1) * sizeof *group->key);
	group->key[0] = group_key(&run->search.client->common, kind, name, NULL);
	memcpy(group->key + 1, keys, count * sizeof *keys);
	group->link = (struct leader_link){.group = *id, .key = group->key, .key_count = count + 1, .target = {kind, name}};
	group->led_at = now_of(run);
	if (!access_may(access_of(run), ACCESS_SERVE, &group->link.target))
		group->state = STORE_DENIED;
	id_table_put(&run->groups, id_table_get(&run->groups, id) ? &alias : id, group);
}

/* With host certificates, each name under which a group is listed is tried. A false name then hides no store. */
static bool is_added(const struct remove_run *run, const struct id *id, const char *listed)
{
	const struct remove_target *first = id_table_get(&run->groups, id);
	struct id alias = id_derive(id, bytes_of_text(listed));
	const char *types;

	if (!first || !access_of(run) || listed[0] == '\0')
		return first != NULL;
	return group_name_matches(listed, first->kind, first->name, &types) || id_table_get(&run->groups, &alias);
}

static bool is_named(const struct remove_run *run, const char *listed)
{
	const char *types;

	return !run->named || group_name_matches(listed, run->named->kind, run->named->name, &types);
}

/* only: NULL for all groups. */
static void add_listed(struct remove_run *run, const struct id *only, const struct id *keys, size_t count)
{
	const struct catalog_peer *peer;

	for (size_t at = 0; (peer = catalog_next(catalog_client_catalog(run->search.client), &at)) != NULL;) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->groups.count; i++) {
			const struct id *id = &card->groups.id[i];
			const char *listed = card_name(card, id) ? card_name(card, id) : "";

			if (!is_added(run, id, listed) && (!only || id_equal(id, only)) && is_named(run, listed))
				add_group(run, id, listed, keys, count);
		}
	}
}

/* Returns whether the group's status is now that of its leader. */
static bool refresh(struct remove_run *run, struct remove_target *group)
{
	enum error error = leader_link_status(&run->search, &group->link);
	const struct client_status *status = &group->link.status;
	const struct common *common = &run->search.client->common;
	msec waited = now_of(run) - group->led_at;

	if (error == OK)
		group->led_at = now_of(run);
	else if (error == ERROR_BOND_PROOF)
		group->state = STORE_LOCKED;
	else if (error == ERROR_BOND_NOT_ALLOWED)
		group->state = STORE_REFUSED;
	else if (error == ERROR_NO_PERMISSION)
		group->state = STORE_DENIED;
	else if (status->member_count > 0 && id_is_zero(&status->status.lineage))
		group->state = STORE_FINISHED; /* it has not bootstrapped, so it has no voters */
	else if (!goes_on(run) || (waited >= ELECTION_WAIT && (!common->has_wait || waited >= common->wait)))
		group->state = group->had_vote && !goes_on(run) ? STORE_PENDING : STORE_DOWN;
	if (group->state == STORE_DOWN && group->link.refusal.is_of_client)
		group->state = STORE_REFUSED; /* the member that refuses us may be the leader */
	return error == OK;
}

static void find_leaders(struct remove_run *run)
{
	bool is_complete = false;

	for (bool is_first = true; !is_complete; is_first = false) {
		is_complete = true;
		for (size_t i = 0; i < run->groups.count; i++) {
			struct remove_target *group = group_at(run, i);
			const struct group_status *last = &group->link.status.status;

			if (group->state == STORE_PENDING && (is_first || last->role != RAFT_IS_LEADER || !last->online))
				is_complete &= refresh(run, group) || group->state != STORE_PENDING;
		}
		if (!is_complete)
			(void)pause_round(run);
	}
}

/* ---- the peers ---- */

static void learn_peers(struct remove_run *run)
{
	const struct catalog_peer *peer;

	for (size_t at = 0; (peer = catalog_next(catalog_client_catalog(run->search.client), &at)) != NULL;) {
		const struct card *card = &peer->entry->card;

		if (card->groups.count > 0)
			removal_learn(&run->removal, &card->peer, bytes_of_text(card->host ? card->host : ""));
	}
	for (size_t i = 0; i < run->groups.count; i++) {
		const struct client_status *status = &group_at(run, i)->link.status;

		for (size_t n = 0; n < status->member_count; n++)
			removal_learn(&run->removal, &status->member[n].member.peer, bytes_of_text(status->member[n].host));
	}
}

/* A node may have lost its vote already, to a replacement or together with another dead voter. */
static void learn_former_members(struct remove_run *run)
{
	struct network_view view = view_open(run->search.client, REPORT_OF_HOSTS);

	for (size_t i = 0; i < run->removal.hosts.count; i++)
		if (catalog_find(catalog_client_catalog(run->search.client), &run->removal.hosts.slot[i].key))
			(void)survey_want(view.survey, &run->removal.hosts.slot[i].key);
	view_ask(&view, REPORT_TIMEOUT);
	for (struct survey_cursor at = {.kind = REPORT_MEMBER}; survey_next(view.survey, &at);)
		if (id_table_get(&run->groups, &at.item.member.group))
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
	const struct catalog *catalog = catalog_client_catalog(run->search.client);
	struct network_view view = view_open(run->search.client, REPORT_OF_NODE);

	for (size_t i = 0; i < run->removal.named.count; i++) {
		const struct id *id = &run->removal.named.slot[i].key;
		const struct catalog_peer *peer = catalog_find(catalog, id);

		/* For declare-dead, a node that no longer serves the store is dead. */
		if (peer && (!run->named || id_set_has(&peer->entry->card.groups, &group_at(run, 0)->link.group)))
			(void)survey_want(view.survey, id);
	}
	view_ask(&view, REPORT_TIMEOUT);
	bool has_item = survey_next(view.survey, &(struct survey_cursor){0});
	view_close(&view);
	return has_item;
}

/* Returns a group whose leader reports the named member as up, or NULL. */
static struct remove_target *find_alive(const struct remove_run *run)
{
	struct id peer;

	for (size_t i = 0; i < run->groups.count; i++) {
		struct remove_target *group = group_at(run, i);
		enum removal_verdict verdict = removal_judge(&run->removal, &group->link.status, &peer);

		if (group->state == STORE_PENDING && (verdict == REMOVAL_ALIVE || (verdict == REMOVAL_STANDBY && !run->named)))
			return group;
	}
	return NULL;
}

static int refuse_if_alive(struct remove_run *run)
{
	msec until = now_of(run) + SILENCE_WAIT;
	struct remove_target *group;

	if (is_answering(run)) {
		report("alive", (const char *const[]){"a node without a valid ticket cannot be drained: stop it first", NULL},
			"'%s' is still up: stop it, or run 'mosaik node drain' on its host. Nothing was changed", run->peer);
		return EXIT_TEMPORARY;
	}
	while ((group = find_alive(run)) != NULL && now_of(run) < until && pause_round(run))
		(void)refresh(run, group);
	if (!group)
		return EXIT_YES;
	report("alive", NULL, "'%s' is still up according to the leader of %s. Nothing was changed", run->peer, group->title);
	return EXIT_TEMPORARY;
}

/* ---- the removal ---- */

static void step(struct remove_run *run, struct remove_target *group)
{
	struct client_request request = {.kind = REQUEST_ADMIN, .verb = VERB_DECLARE_DEAD};
	enum removal_verdict verdict;

	if (!refresh(run, group))
		return;
	verdict = removal_judge(&run->removal, &group->link.status, &request.peer);
	if (verdict == REMOVAL_DECLARE) {
		group->had_vote = true;
		if (leader_link_send(&run->search, &group->link, request) == ERROR_NO_PERMISSION) {
			group->link.refusal.is_of_client = true;
			group->state = STORE_DENIED;
		}
	} else if (verdict == REMOVAL_ALIVE) {
		group->state = STORE_ALIVE;
	} else if (verdict != REMOVAL_CHANGING) {
		group->state = STORE_FINISHED;
		if (group->had_vote && group->link.status.status.voters == 1)
			warn("%s now has one voter and survives no crash: it needs three replicas", group->title);
	}
}

static void declare_all(struct remove_run *run)
{
	bool is_pending;

	do {
		is_pending = false;
		for (size_t i = 0; i < run->groups.count; i++) {
			if (group_at(run, i)->state == STORE_PENDING)
				step(run, group_at(run, i));
			is_pending |= group_at(run, i)->state == STORE_PENDING;
		}
	} while (is_pending && pause_round(run));
}

static int report_denied(const struct remove_run *run, const struct remove_target *group)
{
	if (!refusal_check(access_of(run), ACCESS_SERVE, &group->link.target))
		return EXIT_REFUSED;
	if (group->link.refusal.is_of_client)
		refusal_report_denied(access_of(run), ACCESS_SERVE, &group->link.target);
	else
		refusal_report_barred(ERROR_NO_PERMISSION, &group->link.target);
	return EXIT_REFUSED;
}

static int report_group(const struct remove_run *run, const struct remove_target *group)
{
	switch (group->state) {
	case STORE_FINISHED:
		break;
	case STORE_LOCKED:
		report("wrong-key", NULL, "%s was skipped: give its key with -k FILE", group->title);
		return EXIT_REFUSED;
	case STORE_REFUSED:
		report("ticket-refused", NULL, "%s was skipped: %s%s", group->title, group->link.refusal.words,
			group->link.refusal.is_of_client ? "; use -i FILE and --ticket FILE" : "");
		return EXIT_REFUSED;
	case STORE_DENIED:
		return report_denied(run, group);
	case STORE_DOWN:
		report("no-leader", NULL,
			"%s was skipped, because it has no quorum: start its voters, or run recover on a survivor",
			group->title);
		return run->named ? EXIT_TEMPORARY : EXIT_UNAVAILABLE;
	case STORE_ALIVE:
		report("alive", NULL, "'%s' has come back, and remains a voter of %s", run->peer, group->title);
		return EXIT_TEMPORARY;
	case STORE_PENDING:
		report("deadline", NULL, "%s has not committed its new voters yet: run the command again", group->title);
		return EXIT_DEADLINE;
	}
	return EXIT_YES;
}

/* Names each group that is not finished. A group without a quorum decides the exit status. */
static int report_groups(const struct remove_run *run)
{
	int status = EXIT_YES;

	for (size_t i = 0; i < run->groups.count; i++) {
		int own = report_group(run, group_at(run, i));

		if (status == EXIT_YES || own == EXIT_UNAVAILABLE)
			status = own;
	}
	return status;
}

static int refuse_unknown(struct remove_run *run)
{
	int status;

	for (size_t i = 0; i < run->groups.count; i++)
		if (group_at(run, i)->state == STORE_PENDING)
			group_at(run, i)->state = STORE_FINISHED;
	status = report_groups(run);
	report("no-peer", NULL,
		"no member has the host name '%s', or an id that begins with it (%d digits or more); "
		"members lists them",
		run->peer, REMOVAL_PREFIX_MIN);
	return status != EXIT_YES ? status : run->named ? EXIT_USAGE : EXIT_UNAVAILABLE;
}

static bool is_all_denied(const struct remove_run *run)
{
	for (size_t i = 0; i < run->groups.count; i++)
		if (group_at(run, i)->state != STORE_DENIED)
			return false;
	return run->groups.count > 0;
}

static int remove_peer(struct remove_run *run)
{
	enum removal_choice choice;
	bool had_vote = false;
	int status;

	find_leaders(run);
	learn_peers(run);
	if (run->search.client->over != 0)
		return run->search.client->over;
	if (is_all_denied(run))
		return report_groups(run);
	choice = removal_choose(&run->removal, run->peer);
	if (choice == REMOVAL_UNKNOWN) {
		learn_former_members(run);
		choice = removal_choose(&run->removal, run->peer);
	}
	for (size_t i = 0; i < run->groups.count; i++)
		if (removal_is_ambiguous(&run->removal, &group_at(run, i)->link.status))
			choice = REMOVAL_AMBIGUOUS;
	if (choice != REMOVAL_CHOSEN)
		return choice == REMOVAL_UNKNOWN ? refuse_unknown(run) : refuse_ambiguous(run);
	if (run->named && group_at(run, 0)->state == STORE_PENDING &&
		removal_judge(&run->removal, &group_at(run, 0)->link.status, &(struct id){{0}}) == REMOVAL_STANDBY)
		return EXIT_NO;
	status = refuse_if_alive(run);
	if (status != EXIT_YES)
		return status;
	declare_all(run);
	status = run->search.client->over != 0 ? run->search.client->over : report_groups(run);
	for (size_t i = 0; i < run->groups.count; i++)
		had_vote |= group_at(run, i)->had_vote;
	if (status == EXIT_YES && !had_vote && !run->named)
		warn("'%s' has no vote in any listed store", run->peer);
	return status == EXIT_YES && !had_vote && run->named ? EXIT_NO : status;
}

/* keys: taken. */
static int run_removal(struct remove_run *run, const struct id *only, struct id *keys, size_t count)
{
	struct catalog_client *client = run->search.client;
	int status;

	run->deadline = client->common.has_timeout ? client->session.deadline : now_of(run) + TIMEOUT;
	client->session.deadline = MSEC_NEVER; /* so that the state of each group can still be reported */
	add_listed(run, only, keys, count);
	memory_wipe(keys, count * sizeof *keys);
	memory_free(keys);
	status = remove_peer(run);
	for (size_t i = 0; i < run->groups.count; i++) {
		struct remove_target *group = group_at(run, i);

		client_status_fini(&group->link.status);
		memory_wipe(group->key, group->link.key_count * sizeof *group->key);
		memory_free(group->key);
		memory_free(group);
	}
	id_table_fini(&run->groups);
	id_table_fini(&run->search.silent);
	removal_fini(&run->removal);
	return status;
}

int remove_everywhere(const struct common *common, const struct texts *key_paths, const char *peer)
{
	struct catalog_client client = {.common = *common};
	struct remove_run run = {.search.client = &client, .peer = peer};
	struct id *keys = memory_new((key_paths->count + 1) * sizeof *keys);

	for (size_t i = 0; i < key_paths->count; i++)
		keys[i] = group_key(common, NULL, NULL, key_paths->text[i]);
	catalog_client_open(&client);
	if (catalog_client_fetch(&client)) {
		catalog_client_merge_all(&client);
		return catalog_client_close(&client, run_removal(&run, NULL, keys, key_paths->count));
	}
	memory_wipe(keys, key_paths->count * sizeof *keys);
	memory_free(keys);
	return catalog_client_close_or_fail(&client, EXIT_UNAVAILABLE);
}

int remove_from_group(struct remote_wanted wanted, const char *peer)
{
	struct remove_run run = {.peer = peer, .named = &wanted};
	struct remote *remote;
	struct id group, *key;

	wanted.permission = ACCESS_SERVE;
	wanted.is_brief = true;
	remote = remote_find(&wanted);
	key = memory_new(sizeof *key);
	*key = group_key(wanted.common, wanted.kind, wanted.name, wanted.key_path);
	run.search.client = remote_detach(remote, &group);
	return remote_free(remote, run_removal(&run, &group, key, wanted.key_path ? 1 : 0));
}
