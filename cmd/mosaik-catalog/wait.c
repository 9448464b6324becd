/*
 * wait.c - waits until there are enough peers, tags, streams and groups. It ends as soon as that is true. The
 * deadline applies even if there is no network yet.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/survey/tag_wait.h"
#include "core/base/memory.h"
#include "program/client/isolation.h"
#include "cmd/mosaik-catalog/consumers.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/options/group_name.h"

#define INTERVAL 50   /* msec between questions; while nothing changes, each is one small message */
#define INTERVAL_OF_ALL 250   /* if every node is asked, about its consumers */

struct condition {
	const char *kind;        /* "peer": every peer counts */
	char *name;
	struct id id;
	uint64_t wanted;
	uint64_t found;
	const char *whole;       /* "TAG=N", which may itself be a tag; NULL for any other condition */
	struct id whole_id;
	uint64_t whole_found;
	struct consumers readers;  /* "consumer" */
	bool is_open;            /* they are */
};

struct catalog_waiting {
	struct condition *condition;
	size_t count;
	size_t capacity;
	bool for_absence;
	bool has_network;        /* some catalog was not isolated, so later departures are real */
	char isolation[ISOLATION_TEXT_SIZE];   /* why the last catalog was incomplete; "": it was complete */
};

static void add(struct catalog_waiting *waiting, const char *kind, const char *name, uint64_t wanted)
{
	struct condition *condition;

	waiting->condition = memory_grow(waiting->condition, &waiting->capacity, waiting->count + 1, sizeof *condition);
	condition = &waiting->condition[waiting->count++];
	*condition = (struct condition){.kind = kind, .name = memory_copy_text(name), .wanted = wanted};
}

/* "NAME" or "NAME=N". */
static void add_text(struct catalog_waiting *waiting, const char *kind, const char *text)
{
	const char *equals = strrchr(text, '=');
	char *end = NULL;
	unsigned long long wanted = equals && equals[1] >= '0' && equals[1] <= '9' ? strtoull(equals + 1, &end, 10) : 0;
	bool has_number = end && *end == '\0';
	struct condition *condition;

	if (has_number && wanted == 0)      /* this would always be true */
		usage_error("--%s: use --absent to wait for none, or write '%s=1' for that name; '0' is not a positive number",
			kind, text);
	add(waiting, kind, text, has_number ? wanted : 1);
	condition = &waiting->condition[waiting->count - 1];
	if (has_number)
		condition->name[equals - text] = '\0';
	condition->id = options_id(kind, condition->name);
	if (has_number && kind[0] == 't') {
		condition->whole = text;
		condition->whole_id = options_id(kind, text);
	}
}

static void add_all(struct catalog_waiting *waiting, const struct catalog_settings *settings)
{
	if (settings->peers > 0)
		add(waiting, "peer", "", settings->peers);
	for (size_t i = 0; i < settings->tags.count; i++)
		add_text(waiting, "tag", settings->tags.text[i]);
	if (settings->stream)
		add_text(waiting, "stream", settings->stream);
	if (settings->group)
		add_text(waiting, "group", settings->group);
	if (settings->consumers)
		add_text(waiting, "consumer", settings->consumers);
	if (waiting->count == 0)
		usage_error("wait needs a condition: --peers N, --tag T[=N], --stream S[=N], --group G[=N] or --consumers S[=N]");
}

static bool counts(const struct condition *condition, const struct card *card)
{
	switch (condition->kind[0]) {
	case 't':
		return id_set_has(&card->tags, &condition->id);
	case 's':
		return id_set_has(&card->streams, &condition->id);
	case 'g':
		return group_name_in(card, condition->name) != NULL;
	}
	return true;
}

static uint64_t count_readers(struct condition *condition, struct catalog_client *guest)
{
	if (!condition->is_open)
		consumers_open(&condition->readers, guest, &condition->id);
	condition->is_open = true;
	consumers_query(&condition->readers);
	return consumers_peer_count(&condition->readers);
}

static void count_nodes(struct condition *condition, const struct catalog *catalog)
{
	condition->found = condition->whole_found = 0;
	CATALOG_EACH (peer, catalog) {
		condition->found += counts(condition, &peer->entry->card);
		condition->whole_found += condition->whole && id_set_has(&peer->entry->card.tags, &condition->whole_id);
	}
}

static bool holds(const struct catalog_waiting *waiting, const struct condition *condition)
{
	const struct tag_wait count = {condition->wanted, condition->found, condition->whole_found};

	return waiting->for_absence ? tag_wait_is_absent(count) : tag_wait_is_present(count);
}

/* A node that did not answer may be a consumer, so it counts against an absence. */
static bool is_met(const struct catalog_waiting *waiting, struct condition *condition, struct catalog_client *guest)
{
	if (condition->kind[0] == 'c') {
		condition->found = count_readers(condition, guest);
		condition->found += waiting->for_absence ? condition->readers.silent : 0;
	} else {
		count_nodes(condition, catalog_client_catalog(guest));
	}
	return holds(waiting, condition);
}

static bool are_met(struct catalog_waiting *waiting, struct catalog_client *guest)
{
	bool all = true;

	for (size_t i = 0; i < waiting->count; i++)
		all = is_met(waiting, &waiting->condition[i], guest) && all;
	return all;
}

static void tell_missing(const struct catalog_waiting *waiting, const char *network)
{
	for (size_t i = 0; i < waiting->count; i++) {
		const struct condition *condition = &waiting->condition[i];

		if (waiting->for_absence && condition->whole_found > 0)
			report("deadline", NULL, "tag '%s': still %llu in network '%s'", condition->whole,
				(unsigned long long)condition->whole_found, network);
		if (waiting->for_absence && condition->found >= condition->wanted)
			report("deadline", NULL, "%s%s%s%s: still %llu in network '%s'", condition->kind, *condition->name ? " '" : "s",
				condition->name, *condition->name ? "'" : "", (unsigned long long)condition->found, network);
		if (!waiting->for_absence && !holds(waiting, condition))
			report("deadline", NULL, "%s%s%s%s: %llu of %llu in network '%s'", condition->kind, *condition->name ? " '" : "s",
				condition->name, *condition->name ? "'" : "", (unsigned long long)condition->found,
				(unsigned long long)condition->wanted, network);
		if (!waiting->for_absence && !holds(waiting, condition) && condition->whole_found > 0)
			report("deadline", NULL, "a node has the tag '%s'; to wait for that tag, write '%s=1'", condition->whole,
				condition->whole);
	}
}

static bool is_isolated(struct catalog_waiting *waiting, const struct catalog_client *guest)
{
	waiting->has_network = waiting->has_network || !isolation_check(guest, waiting->isolation);
	if (waiting->has_network)
		waiting->isolation[0] = '\0';
	return !waiting->has_network;
}

/* Returns false if a local node has answered with a catalog that cannot show an absence. */
static bool poll_catalog(struct catalog_waiting *waiting, struct catalog_client *guest, msec interval)
{
	while (catalog_client_fetch(guest)) {
		bool is_blind = is_isolated(waiting, guest) && waiting->for_absence;

		if (is_blind && !guest->common.no_local)
			return false;
		if (!is_blind && are_met(waiting, guest))
			break;
		catalog_client_fetch_at(guest, catalog_client_now(guest) + interval);
	}
	for (size_t i = 0; i < waiting->count; i++)
		if (waiting->condition[i].is_open)
			consumers_close(&waiting->condition[i].readers);
	return true;
}

/* Replaces the client with one that asks only the named peers, and has the same deadline. */
static void reopen_without_local(struct catalog_client *guest)
{
	struct catalog_client named = {.common = guest->common, .retries = true, .traffic = TRAFFIC_REPEATED};
	int status;

	named.common.no_local = true;
	if (guest->session.deadline != MSEC_NEVER)
		named.common.timeout = msec_max(guest->session.deadline - catalog_client_now(guest), 1);
	status = catalog_client_close(guest, EXIT_YES);
	if (status != EXIT_YES)
		exit(status);
	*guest = named;
	catalog_client_open(guest);
}

int wait_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct catalog_waiting waiting = {.for_absence = settings->absent};
	struct catalog_client guest = {.common = settings->common, .retries = true, .traffic = TRAFFIC_REPEATED};
	const char *network = settings->common.network_text;
	int status;

	(void)count;
	(void)operand;
	add_all(&waiting, settings);
	catalog_client_open(&guest);
	while (!poll_catalog(&waiting, &guest, settings->consumers ? INTERVAL_OF_ALL : INTERVAL))
		reopen_without_local(&guest);
	status = catalog_client_close(&guest, EXIT_YES);
	if (status == EXIT_DEADLINE && guest.fetch.answers > 0)
		tell_missing(&waiting, network);
	if (status == EXIT_DEADLINE && waiting.isolation[0])
		report("deadline", NULL, "network '%s': %s", network, waiting.isolation);
	else if (status == EXIT_DEADLINE && guest.fetch.answers == 0)
		report("deadline", NULL, "no node of network '%s' answered in time", network);
	for (size_t i = 0; i < waiting.count; i++)
		memory_free(waiting.condition[i].name);
	memory_free(waiting.condition);
	return status;
}
