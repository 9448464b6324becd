/*
 * unserved_votes.c - see unserved_votes.h.
 */
#include "cmd/mosaik-bootstrap/unserved_votes.h"

#include <dirent.h>
#include <stdio.h>

#include "core/base/memory.h"
#include "client/survey/survey.h"
#include "mesh/discovery/group_name.h"
#include "disk/raftlog/store_survey.h"

#define ASK_EVERY 1000   /* msec */
#define LEADER_WAIT 4000 /* msec from the start of the drain, after which other evidence than a leader's answer counts */

struct known_store {
	char kind[ENTRY_NAME_MAX + 1], name[ENTRY_NAME_MAX + 1];
	bool is_served; /* at some time during the drain, so the store's own survey covers it */
	enum { VOTERS_UNKNOWN, VOTERS_FROM_FOLLOWER, VOTERS_FROM_LEADER } source;
	bool has_vote;
	bool is_examined, has_history; /* on this node's disk, under its key */
};

/* In a report, the members of a group follow that group. This is the group that is being read. */
struct reported_voters {
	struct known_store *store; /* NULL: none */
	bool is_leader, names_voters, names_us;
};

struct unserved_votes {
	struct node *node;
	struct id self;
	const char *data;
	struct id_table stores; /* struct known_store */
	struct survey *replicas;
	msec polled_at, ask_at; /* the last unserved_votes_survey; the next round of requests */
};

static struct known_store *store_of(struct unserved_votes *votes, const struct id *group)
{
	struct known_store *store = id_table_get(&votes->stores, group);

	if (!store) {
		store = memory_new(sizeof *store);
		*store = (struct known_store){.kind = "store"};
		id_format_short(group, store->name);
		id_table_put(&votes->stores, group, store);
	}
	return store;
}

static void set_name(struct known_store *store, struct bytes kind, struct bytes name)
{
	snprintf(store->kind, sizeof store->kind, "%.*s", (int)kind.size, (const char *)kind.data);
	snprintf(store->name, sizeof store->name, "%.*s", (int)name.size, (const char *)name.data);
}

static void find_on_disk(struct unserved_votes *votes)
{
	DIR *listing = opendir(votes->data);
	const struct dirent *entry;

	if (!listing)
		return;
	while ((entry = readdir(listing)) != NULL) {
		char path[STORE_PATH_MAX];
		struct store_label label;
		struct id group;

		if (id_from_hex(entry->d_name, &group) == OK &&
			snprintf(path, sizeof path, "%s/%s", votes->data, entry->d_name) < (int)sizeof path &&
			store_label_read(path, &label))
			set_name(store_of(votes, &group), bytes_of_text(label.value[STORE_LABEL_KIND]),
				bytes_of_text(label.value[STORE_LABEL_NAME]));
	}
	closedir(listing);
}

struct unserved_votes *unserved_votes_new(struct node *node, const struct id *self, const char *data)
{
	struct unserved_votes *votes = memory_new(sizeof *votes);

	*votes = (struct unserved_votes){.node = node, .self = *self, .data = data};
	votes->replicas = survey_new(node, REPORT_OF_GROUPS | REPORT_OF_MEMBERS);
	find_on_disk(votes);
	return votes;
}

void unserved_votes_free(struct unserved_votes *votes)
{
	if (!votes)
		return;
	survey_free(votes->replicas);
	id_table_free_all(&votes->stores);
	memory_free(votes);
}

/* ---- asking the replicas ---- */

static void ask_replicas(struct unserved_votes *votes, msec now)
{
	CATALOG_EACH (peer, node_catalog(votes->node)) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->groups.count; i++) {
			struct known_store *store = store_of(votes, &card->groups.id[i]);
			const char *listed = card_name(card, &card->groups.id[i]);

			if (listed)
				set_name(store, group_name_read(listed).kind, group_name_read(listed).name);
			if (!store->is_served && (now >= votes->ask_at || !survey_find(votes->replicas, &card->peer)))
				(void)survey_want(votes->replicas, &card->peer);
		}
	}
	(void)survey_send(votes->replicas, SIZE_MAX);
	votes->polled_at = now;
	if (now >= votes->ask_at)
		votes->ask_at = now + ASK_EVERY;
}

/* An older version, and a replica that has no history yet, name no voters. */
static void end_group(const struct reported_voters *voters)
{
	struct known_store *store = voters->store;

	if (!store || !voters->names_voters || (store->source == VOTERS_FROM_LEADER && !voters->is_leader))
		return;
	store->has_vote = voters->names_us || (store->has_vote && !voters->is_leader);
	store->source = voters->is_leader ? VOTERS_FROM_LEADER : VOTERS_FROM_FOLLOWER;
}

static void read_item(struct unserved_votes *votes, struct reported_voters *voters, const struct report_item *item)
{
	if (item->kind == REPORT_GROUP) {
		end_group(voters);
		voters->store = id_table_get(&votes->stores, &item->group.id);
		voters->is_leader = item->group.status.role == RAFT_IS_LEADER && item->group.status.online &&
			!item->group.status.joint && !item->group.status.frozen;
		voters->names_voters = voters->names_us = false;
	} else if (item->kind == REPORT_MEMBER && item->member.is_voter) {
		voters->names_voters = true;
		voters->names_us |= id_equal(&item->member.peer, &votes->self);
	}
}

bool unserved_votes_on_fact(struct unserved_votes *votes, const struct node_fact *fact)
{
	const struct survey_report *answer = votes ? survey_on_fact(votes->replicas, votes->polled_at, fact) : NULL;
	struct reported_voters voters = {.store = NULL};
	struct report_item item;

	if (!answer || answer->phase != SURVEY_IDLE || answer->failure != OK)
		return answer != NULL;
	for (struct bytes rest = answer->items; report_take_item(&rest, &item);)
		read_item(votes, &voters, &item);
	if (answer->answer == SURVEY_COMPLETE)
		end_group(&voters);
	return true;
}

/* ---- the result ---- */

static void note_served(void *self, const struct id *peer, const struct report_item *item)
{
	(void)peer;
	if (item->kind == REPORT_GROUP)
		store_of(self, &item->group.id)->is_served = true;
}

/* It blocks, so it is done once, and only if no replica has answered. */
static bool has_history(const struct unserved_votes *votes, const struct id *group, struct known_store *store)
{
	struct store_summary summary;

	if (!store->is_examined)
		store->has_history = store_survey_summary(votes->data, group, &summary) &&
			id_equal(&summary.peer, &votes->self) && !id_is_zero(&summary.lineage);
	store->is_examined = true;
	return store->has_history;
}

void unserved_votes_survey(struct unserved_votes *votes, msec now, struct drain_survey *survey)
{
	node_report(votes->node, now, note_served, votes);
	ask_replicas(votes, now);
	for (size_t i = 0; i < votes->stores.count; i++) {
		struct known_store *store = votes->stores.slot[i].value;

		if (store->is_served)
			continue;
		if (store->source != VOTERS_FROM_LEADER && now - survey->began_at < LEADER_WAIT)
			drain_survey_add_unserved(survey, store->kind, store->name, UNSERVED_ASKED);
		else if (store->has_vote)
			drain_survey_add_unserved(survey, store->kind, store->name, UNSERVED_VOTER);
		else if (store->source == VOTERS_UNKNOWN && !survey->is_forced &&
			has_history(votes, &votes->stores.slot[i].key, store))
			drain_survey_add_unserved(survey, store->kind, store->name, UNSERVED_UNKNOWN);
	}
}
