/*
 * find.c - see find.h.
 */
#include "client/group/find.h"

#include <stdio.h>
#include <string.h>

#include "mesh/discovery/group_name.h"
#include "mesh/discovery/pool_note.h"
#include "core/base/memory.h"
#include "core/base/near.h"
#include "core/wire/level.h"

#define OLDER_NAMED 3 /* members; three of the longest names fit FIND_OLDER_SIZE */

/* The member with the highest sum is preferred. */
enum { RANK_ANY = 1, RANK_THIS_HOST = 2, RANK_NEAREST = 4, RANK_MACHINE = 8 };

struct find_search {
	const struct find_query *query;
	const struct id *only;        /* no other group is read; NULL: all are */
	struct find_result *result;
	struct near near;
	const char *destroyed;        /* the note of the nearest node; NULL: it has none */
	struct id_table by_id;        /* struct found_group, owned */
	struct found_group **group;   /* the same, in the order of the catalog */
	size_t count, capacity;
};

/* Records a similar name, as a suggestion in case the wanted name is not found. */
static void note_similar(struct find_search *search, const struct card *card, const struct id *id)
{
	const struct find_query *query = search->query;
	const char *listed = card_name(card, id) ? card_name(card, id) : "", *types;
	struct group_name read = group_name_read(listed);
	struct near *near = &search->near;
	char name[ENTRY_NAME_MAX + 1];

	snprintf(name, sizeof name, "%.*s", (int)read.name.size, (const char *)read.name.data);
	if ((near->best && near->distance == 0) || group_name_matches(listed, query->kind, query->name, &types))
		return;
	if (bytes_equal(read.kind, bytes_of_text(query->kind)))
		near_offer(near, name);
	else if (strcmp(name, query->name) == 0)
		*near = (struct near){.word = near->word, .best = name}; /* the wrong kind is more likely than a typo */
	if (near->best != name)
		return;
	snprintf(search->result->near, sizeof search->result->near, "%s", listed);
	near->best = search->result->near;
}

static bool is_wanted(const struct find_query *query, const struct id *group, const char *types)
{
	char id[ID_TEXT_SIZE];

	if (query->types && !group_name_types_match(types, query->types))
		return false;
	id_format(group, id);
	return !query->id || strncmp(id, query->id, strlen(query->id)) == 0;
}

/* A limit on their number would let false listings hide the true group. */
static struct found_group *group_of(struct find_search *search, const struct id *id, const char *types)
{
	struct found_group *group = id_table_get(&search->by_id, id);

	if (group)
		return group;
	group = memory_new(sizeof *group);
	*group = (struct found_group){.id = *id, .skills = UINT64_MAX};
	snprintf(group->types, sizeof group->types, "%s", types);
	id_table_put(&search->by_id, id, group);
	search->group = memory_grow(search->group, &search->capacity, search->count + 1, sizeof(struct found_group *));
	search->group[search->count++] = group;
	return group;
}

struct id find_listing(const struct id *peer, const struct id *group)
{
	return id_derive(peer, bytes_of(group->byte, sizeof group->byte));
}

static bool is_ignored(const struct find_query *query, const struct id *peer, const struct id *group)
{
	struct id listing;

	if (query->barred && id_table_get(query->barred, peer))
		return true;
	if (!query->ignored || query->ignored->count == 0)
		return false;
	listing = find_listing(peer, group);
	return id_table_get(query->ignored, &listing) != NULL;
}

static void consider(struct find_search *search, const struct card *card, const struct id *id)
{
	const struct find_query *query = search->query;
	const char *listed = card_name(card, id), *types;
	bool has_machine = id_set_has(&card->machines, id);
	struct found_group *group;
	unsigned rank = RANK_ANY;

	if (!listed || !group_name_matches(listed, query->kind, query->name, &types))
		return;
	if (pool_note_names_destroyed(search->destroyed, id))
		return;
	if ((query->types || query->id) && !is_wanted(query, id, types)) {
		search->result->has_other = true;
		snprintf(search->result->other_types, sizeof search->result->other_types, "%s", types);
		return;
	}
	if (is_ignored(query, &card->peer, id))
		return;
	group = group_of(search, id, types);
	group->members++;
	group->machines += has_machine;
	group->skills &= card->skills;
	rank |= has_machine ? RANK_MACHINE : 0;
	if (id_equal(&card->peer, query->nearest))
		rank |= RANK_NEAREST;
	/* The check reads a file, so skip it for a member that cannot be the best. */
	if ((rank | RANK_THIS_HOST) > group->rank && query->is_on_this_host &&
		query->is_on_this_host(query->network, &card->peer))
		rank |= RANK_THIS_HOST;
	if (rank <= group->rank || id_table_get(query->tried, &card->peer) || (query->skills & ~card->skills) != 0)
		return;
	group->rank = rank;
	group->peer = card->peer;
	snprintf(group->types, sizeof group->types, "%s", types);
}

typedef void listing_function(struct find_search *search, const struct card *card, const struct id *id);

static void visit_peer(struct find_search *search, const struct card *card, listing_function *visit)
{
	if (search->only && id_set_has(&card->groups, search->only))
		visit(search, card, search->only);
	for (size_t i = 0; !search->only && i < card->groups.count; i++)
		visit(search, card, &card->groups.id[i]);
}

static void visit_listings(struct find_search *search, const struct catalog *catalog, listing_function *visit)
{
	const struct catalog_peer *nearest = catalog_find(catalog, search->query->nearest);

	if (nearest) /* usually the best, which spares the others the check for this host */
		visit_peer(search, &nearest->entry->card, visit);
	CATALOG_EACH (one, catalog)
		if (one != nearest)
			visit_peer(search, &one->entry->card, visit);
}

/* Chooses among the groups that still have an untried member. */
static void choose(struct find_search *search)
{
	struct find_result *result = search->result;
	size_t count = 0;

	for (size_t i = 0; i < search->count; i++) {
		struct found_group *group = search->group[i];

		if (search->query->needs_machine && group->machines > 0 && group->rank < RANK_MACHINE)
			group->rank = 0;
		if (search->query->present && id_equal(&group->id, search->query->present)) {
			result->group = *group;
			count = group->rank > 0;
			break;
		}
		if (group->rank > 0 && count < 2)
			*(count++ == 0 ? &result->group : &result->other) = *group;
		else if (count == 0)
			result->group = *group;
	}
	result->outcome = count == 0 ? FIND_NONE : count == 1 ? FIND_MEMBER : FIND_AMBIGUOUS;
}

static void search_catalog(const struct catalog *catalog, const struct find_query *query, const struct id *only,
	struct find_result *out)
{
	struct find_search search = {.query = query, .only = only, .result = out, .near = near_to(query->name)};
	const struct catalog_peer *nearest = catalog_find(catalog, query->nearest);

	*out = (struct find_result){.outcome = FIND_NONE};
	search.destroyed = nearest ? pool_note_destroyed(&nearest->entry->card) : NULL;
	visit_listings(&search, catalog, consider);
	if (search.count == 0 && !only)
		visit_listings(&search, catalog, note_similar);
	choose(&search);
	id_table_free_all(&search.by_id);
	memory_free(search.group);
}

/* A whole id needs no scan of all groups, unless a failure must be explained. */
void find_member(const struct catalog *catalog, const struct find_query *query, struct find_result *out)
{
	struct id whole;

	if (query->id && id_from_hex(query->id, &whole) == OK) {
		search_catalog(catalog, query, &whole, out);
		if (out->outcome == FIND_MEMBER)
			return;
	}
	search_catalog(catalog, query, NULL, out);
}

size_t find_older_members(const struct catalog *catalog, const struct id *group, char out[FIND_OLDER_SIZE])
{
	size_t count = 0, size = 0;

	out[0] = '\0';
	CATALOG_EACH (one, catalog) {
		const struct card *card = &one->entry->card;
		char id[ID_SHORT_SIZE];

		if (!id_set_has(&card->groups, group) || level_is_upgraded(card->skills) || count++ >= OLDER_NAMED)
			continue;
		id_format_short(&card->peer, id);
		size += (size_t)snprintf(out + size, FIND_OLDER_SIZE - size, "%s%.*s (%s)", size > 0 ? ", " : "",
			ENTRY_HOST_MAX, card->host && card->host[0] ? card->host : "a node", id);
	}
	if (count > OLDER_NAMED)
		snprintf(out + size, FIND_OLDER_SIZE - size, ", ...");
	return count;
}
