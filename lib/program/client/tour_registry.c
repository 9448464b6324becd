/* tour_registry.c - see tour_registry.h. */
#include "program/client/tour_registry.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/wire/placed_id.h"
#include "mesh/discovery/group_name.h"
#include "node/known_stores.h"
#include "stores/pool/pool_lookup.h"

bool tour_registry_is(const struct tour_group *group)
{
	return strcmp(group->kind, REGISTRY_KIND) == 0;
}

/* NULL: the tour has none that answers. */
static struct tour_group *find_registry(const struct tour *tour)
{
	for (size_t i = 0; i < tour->groups.count; i++) {
		struct tour_group *group = tour_at(tour, i);

		if (tour_registry_is(group) && (group->state == STORE_PENDING || group->state == STORE_FINISHED))
			return group;
	}
	return NULL;
}

bool tour_registry_query(struct tour *tour, struct tour_group *registry, const struct pool_request *request,
	struct pool_answer *out)
{
	struct buffer encoded = {0}, received = {0};

	pool_request_encode(request, &encoded);
	const struct client_request query = {.kind = REQUEST_QUERY, .level = QUERY_STRONG, .bytes = buffer_bytes(&encoded)};
	bool is_answered = leader_link_ask(&tour->search, &registry->link, query, &received) == OK &&
		pool_answer_decode(buffer_bytes(&received), out) == OK;

	buffer_fini(&encoded);
	buffer_fini(&received);
	return is_answered;
}

void tour_registry_list(struct tour *tour, struct tour_records *out)
{
	struct pool_progress progress = {.request.verb = POOL_LIST};
	struct tour_group *registry = find_registry(tour);
	struct pool_answer *answer = memory_new(sizeof *answer);

	while (registry && registry->state == STORE_PENDING) {
		if (!tour_registry_query(tour, registry, &progress.request, answer)) {
			if (!tour_pause(tour))
				break;
			(void)tour_refresh(tour, registry);
			continue;
		}
		for (size_t i = 0; i < answer->records; i++) {
			out->record = memory_grow(out->record, &out->capacity, out->count + 1, sizeof *out->record);
			out->record[out->count++] = answer->record[i];
		}
		if (pool_progress_on_answer(&progress, answer) != POOL_FOUND)
			break;
	}
	memory_free(answer);
}

/* The id of a store that was not adopted begins with its generation. That of a served store matches no record. */
static struct pool_request probe_of(const struct tour *tour, const struct tour_group *group)
{
	uint64_t generation = placed_id_generation(&group->link.group);
	struct pool_spec store = {0};

	CATALOG_EACH (peer, catalog_client_catalog(tour->search.client)) {
		uint64_t listed = known_origin_of(&peer->entry->card, &group->link.group).generation;

		generation = listed != 0 ? listed : generation;
	}
	snprintf(store.kind, sizeof store.kind, "%.*s", (int)sizeof store.kind - 1, group->kind);
	snprintf(store.name, sizeof store.name, "%.*s", (int)sizeof store.name - 1, group->name);
	return pool_lookup_by_generation(&store, generation);
}

void tour_registry_skip_destroyed(struct tour *tour)
{
	struct tour_group *registry = find_registry(tour);
	struct pool_answer *answer = memory_new(sizeof *answer);

	for (size_t i = 0; registry && i < tour->groups.count; i++) {
		struct tour_group *group = tour_at(tour, i);

		if (group == registry || (group->state != STORE_DOWN && group->state != STORE_PENDING))
			continue;
		const struct pool_request probe = probe_of(tour, group);

		if (leader_link_status(&tour->search, &registry->link) != OK)
			break;
		if (tour_registry_query(tour, registry, &probe, answer) && pool_lookup_is_destroyed(answer))
			group->state = STORE_FINISHED;
	}
	memory_free(answer);
}
