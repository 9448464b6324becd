/*
 * explain.c - says why a name is not found, or who has it: the id that was looked for, its owners, similar names, and
 * what to type next.
 *
 * The id of a stream or tag follows from its name alone. The id of a group also depends on its key and types, so a
 * group is found by the name that its members list.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/options/group_name.h"
#include "core/base/near.h"
#include "core/wire/advice.h"
#include "program/options/printed.h"

static const struct name_kind {
	const char *name;
	const char *owner;         /* what a peer that has the name is called */
	size_t offset;             /* of the set of such ids in a card */
	struct advice {            /* what to type next: PROGRAM -n NETWORK WORDS NAME TAIL */
		const char *program;
		const char *words;
		const char *tail;
	} found, missing;
	bool is_group;
} kinds[] = {
	{"stream", "producer", offsetof(struct card, streams), {"mosaik-consume", "", ""}, {"mosaik-produce", "", ""}, false},
	{"tag", "carrier", offsetof(struct card, tags), {"mosaik-catalog", "peers -t ", ""},
		{"mosaik-catalog", "announce -t ", " -- CMD"}, false},
	{"group", "member", offsetof(struct card, groups), {"mosaik-group", "status ", ""}, {"mosaik-group", "join ", ""}, true},
	{"map", "replica", offsetof(struct card, groups), {"mosaik-map", "ls ", ""}, {"mosaik-map", "serve ", ""}, true},
	{"vec", "replica", offsetof(struct card, groups), {"mosaik-vec", "ls ", ""}, {"mosaik-vec", "serve ", ""}, true},
	{"set", "replica", offsetof(struct card, groups), {"mosaik-set", "ls ", ""}, {"mosaik-set", "serve ", ""}, true},
	{"cell", "replica", offsetof(struct card, groups), {"mosaik-cell", "get ", ""}, {"mosaik-cell", "serve ", ""}, true},
	{"once", "replica", offsetof(struct card, groups), {"mosaik-once", "get ", ""}, {"mosaik-once", "serve ", ""}, true},
	{"pqueue", "replica", offsetof(struct card, groups), {"mosaik-pqueue", "ls ", ""}, {"mosaik-pqueue", "serve ", ""}, true},
	{.name = NULL}
};

static const char kind_names[] = "stream, tag, group, map, vec, set, cell, once, pqueue";

enum { TEXT_WHAT, TEXT_DETAIL };

static const struct column text_columns[] = {{"what", COLUMN_TEXT}, {"detail", COLUMN_TEXT}, {.name = NULL}};

enum { JSON_KIND, JSON_NAME, JSON_ID, JSON_PEERS, JSON_NEAR, JSON_NEXT, JSON_LISTED };

static const struct column json_columns[] = {
	{"kind", COLUMN_TEXT}, {"name", COLUMN_TEXT}, {"id", COLUMN_ID}, {"peers", COLUMN_TEXTS}, {"near", COLUMN_TEXTS},
	{"next", COLUMN_TEXT}, {"listed", COLUMN_TEXTS}, {.name = NULL}
};

struct explanation {
	const struct catalog_settings *settings;
	const struct name_kind *kind;
	const char *name;
	bool only_ids;             /* only the ids were asked for */
	struct id id;              /* for a group: the first one found */
	bool has_id;
	size_t owners;
	struct id_table listed;    /* for groups: id -> listed name, borrowed from an entry */
	struct id_table near;      /* id -> its name, borrowed from an entry */
};

static const struct id_set *set_of(const struct explanation *explanation, const struct card *card)
{
	return (const struct id_set *)(const void *)((const char *)card + explanation->kind->offset);
}

/* Returns whether a listed group is the one that was asked for: a collection of this kind and name, or a plain group. */
static bool is_meant(const struct explanation *explanation, const char *listed)
{
	const char *kind = explanation->kind->name, *types;

	return strcmp(kind, "group") == 0 && !explanation->only_ids ? group_name_says(listed, explanation->name) :
		group_name_matches(listed, kind, explanation->name, &types);
}

static bool has_it(struct explanation *explanation, const struct card *card)
{
	bool found = false;

	if (!explanation->kind->is_group)
		return id_set_has(set_of(explanation, card), &explanation->id);
	for (size_t i = 0; i < card->groups.count; i++) {
		const struct id *id = &card->groups.id[i];
		const char *listed = card_name(card, id);

		if (!(listed && is_meant(explanation, listed)) && !(explanation->has_id && id_equal(id, &explanation->id)))
			continue;
		found = true;
		if (explanation->listed.count == 0)
			explanation->id = *id;
		explanation->has_id = true;
		id_table_put(&explanation->listed, id, (void *)(uintptr_t)(listed ? listed : ""));
	}
	return found;
}

/*
 * Looks for names similar to the one that was typed. A listed group is compared by its name alone: "users" of "map
 * users str:u64".
 */
static void look_near(struct explanation *explanation, struct card *card)
{
	for (size_t i = 0; i < card->name_count; i++) {
		struct near near = near_to(explanation->name);
		struct group_name read = group_name_read(card->name[i].text);
		char name[ENTRY_NAME_MAX + 1];

		snprintf(name, sizeof name, "%.*s", (int)read.name.size, (const char *)read.name.data);
		if (!explanation->kind->is_group || strcmp(explanation->kind->name, "group") == 0)
			near_offer(&near, card->name[i].text);
		else if (bytes_equal(read.kind, bytes_of_text(explanation->kind->name)))
			near_offer(&near, name);
		if (near.best && !id_equal(&card->name[i].id, &explanation->id) &&
				!id_table_get(&explanation->listed, &card->name[i].id) &&
				id_set_has(set_of(explanation, card), &card->name[i].id))
			id_table_put(&explanation->near, &card->name[i].id, card->name[i].text);
	}
}

static void look(struct explanation *explanation, const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog)
		explanation->owners += has_it(explanation, &peer->entry->card);
	CATALOG_EACH (peer, catalog)
		look_near(explanation, &peer->entry->card);
}

/* Returns what the user probably meant: a similar name, or a collection if a plain group was asked for. */
static const char *other_of(const struct explanation *explanation)
{
	struct group_name read;

	if (explanation->owners == 0)
		return explanation->near.count > 0 ? explanation->near.slot[0].value : NULL;
	if (explanation->listed.count == 0)
		return NULL;
	read = group_name_read(explanation->listed.slot[0].value);
	return bytes_equal(read.kind, bytes_of_text(explanation->kind->name)) ? NULL : explanation->listed.slot[0].value;
}

/* Another node chose the name, and the listing would double the backslashes that quote it for a shell. */
static struct bytes word_or_placeholder(struct bytes name)
{
	char text[ENTRY_NAME_MAX + 1];

	snprintf(text, sizeof text, "%.*s", (int)name.size, (const char *)name.data);
	return text[0] == '-' || strchr(ADVICE("%s", text), '\\') ? bytes_of_text("NAME") : name;
}

static void next_of(const struct explanation *explanation, char *out, size_t size)
{
	const char *other = other_of(explanation);
	const struct advice *advice = explanation->owners > 0 ? &explanation->kind->found : &explanation->kind->missing;
	char network[OPTIONS_NETWORK_SIZE];

	options_network_words(&explanation->settings->common, network);
	if (other) {
		const struct group_name read = explanation->kind->is_group ? group_name_read(other) :
			(struct group_name){bytes_of_text(explanation->kind->name), bytes_of_text(other), ""};
		const struct bytes kind = word_or_placeholder(read.kind), name = word_or_placeholder(read.name);

		snprintf(out, size, "mosaik-catalog %s explain %.*s %.*s", network, (int)kind.size, (const char *)kind.data,
			(int)name.size, (const char *)name.data);
	} else {
		snprintf(out, size, "%s %s %s%s%s", advice->program, network, advice->words, explanation->name, advice->tail);
	}
}

static void row(struct listing *listing, const char *what, const char *detail)
{
	listing_text(listing, TEXT_WHAT, bytes_of_text(what));
	listing_text(listing, TEXT_DETAIL, bytes_of_text(detail));
	listing_end_row(listing);
}

static void print_owners(struct explanation *explanation, struct listing *listing, const struct catalog *catalog)
{
	bool json = explanation->settings->common.json;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		char text[ID_TEXT_SIZE];

		if (!has_it(explanation, card))
			continue;
		id_format(&card->peer, text);
		if (json)
			listing_text(listing, JSON_PEERS, bytes_of_text(text));
		else
			row(listing, explanation->kind->owner, text);
	}
}

static int print_text(struct explanation *explanation, const struct catalog *catalog)
{
	struct listing *listing = listing_open(&explanation->settings->common, text_columns);
	char text[1024];

	row(listing, explanation->kind->name, explanation->name);
	id_format(&explanation->id, text);
	if (explanation->has_id)
		row(listing, "id", text);
	for (size_t i = 0; i < explanation->listed.count; i++)
		row(listing, "listed", explanation->listed.slot[i].value);
	snprintf(text, sizeof text, "%zu of %zu peers", explanation->owners, catalog->live);
	row(listing, "found", text);
	print_owners(explanation, listing, catalog);
	for (size_t i = 0; i < explanation->near.count; i++)
		row(listing, "near", explanation->near.slot[i].value);
	next_of(explanation, text, sizeof text);
	row(listing, "next", text);
	return print_close(listing);
}

static int print_json(struct explanation *explanation, const struct catalog *catalog)
{
	struct listing *listing = listing_open(&explanation->settings->common, json_columns);
	char next[1024];

	listing_text(listing, JSON_KIND, bytes_of_text(explanation->kind->name));
	listing_text(listing, JSON_NAME, bytes_of_text(explanation->name));
	if (explanation->has_id)
		listing_id(listing, JSON_ID, &explanation->id);
	for (size_t i = 0; i < explanation->listed.count; i++)
		listing_text(listing, JSON_LISTED, bytes_of_text(explanation->listed.slot[i].value));
	print_owners(explanation, listing, catalog);
	for (size_t i = 0; i < explanation->near.count; i++)
		listing_text(listing, JSON_NEAR, bytes_of_text(explanation->near.slot[i].value));
	next_of(explanation, next, sizeof next);
	listing_text(listing, JSON_NEXT, bytes_of_text(next));
	listing_end_row(listing);
	return print_close(listing);
}

/* Two stores with the same name but other types or another key are two stores, and both are printed. */
static int print_ids(const struct explanation *explanation)
{
	char text[ID_TEXT_SIZE];

	for (size_t i = 0; i < explanation->listed.count; i++) {
		id_format(&explanation->listed.slot[i].key, text);
		printf("%s\n", text);
	}
	return printed(EXIT_YES);
}

/* Asks, and prints what was found. Returns the exit status. */
static int run(struct explanation *explanation)
{
	const struct common *common = &explanation->settings->common;
	struct catalog_client guest = {.common = *common};
	const struct catalog *catalog = subcommand_connect(&guest);
	int status;

	look(explanation, catalog);
	if (explanation->only_ids)
		status = print_ids(explanation);
	else
		status = common->json ? print_json(explanation, catalog) : print_text(explanation, catalog);
	if (status == EXIT_YES && explanation->owners == 0)
		status = EXIT_NO;
	id_table_fini(&explanation->near);
	id_table_fini(&explanation->listed);
	return catalog_client_close_or_fail(&guest, status);
}

static const struct name_kind *kind_called(const char *name)
{
	const struct name_kind *kind = kinds;

	while (kind->name && strcmp(kind->name, name) != 0)
		kind++;
	return kind->name ? kind : NULL;
}

int explain_id(const struct catalog_settings *settings, int count, char **operand)
{
	struct explanation explanation = {.settings = settings, .name = operand[2], .only_ids = true};

	(void)count;
	explanation.kind = kind_called(operand[1]);
	if (!explanation.kind || !explanation.kind->is_group)
		usage_error("id: unknown kind '%s'; use one of network, %s", operand[1], kind_names);
	group_name_check(operand[1], operand[2]);
	options_require_network(&settings->common);
	return run(&explanation);
}

int explain_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct explanation explanation = {.settings = settings};

	if (count != 3)
		usage_error("explain needs a kind (%s) and a name", kind_names);
	explanation.kind = kind_called(operand[1]);
	if (!explanation.kind)
		usage_error("explain: unknown kind '%s'; use one of %s", operand[1], kind_names);
	explanation.name = operand[2];
	explanation.id = options_id(operand[1], operand[2]);
	explanation.has_id = !explanation.kind->is_group || id_from_hex(operand[2], &explanation.id) == OK;
	listing_check(&settings->common, settings->common.json ? json_columns : text_columns);
	return run(&explanation);
}
