/* pool_plan.c - see pool_plan.h. */
#include "stores/pool/pool_plan.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"

struct plan_rank {
	size_t in_zone; /* replicas of the new store */
	size_t on_host; /* replicas of all stores */
	bool is_used; /* its host name has a replica of the new store */
};

/* fitting: whether to ignore the daemons that have an obstacle. */
static bool repeats_name(const struct pool_candidate *candidate, size_t at, bool fitting)
{
	for (size_t i = 0; i < at; i++)
		if (strcmp(candidate[i].name, candidate[at].name) == 0 && (!fitting || candidate[i].obstacle == OBSTACLE_NONE))
			return true;
	return false;
}

void pool_plan_count(struct pool_census *census, const struct pool_candidate *candidate, enum pool_obstacle obstacle)
{
	static const char more[] = ", ...";
	char *names = census->names[obstacle];
	size_t size = strlen(names), room = POOL_CENSUS_NAMES_SIZE - size;

	census->daemons[obstacle]++;
	if (obstacle == OBSTACLE_NONE || (size >= strlen(more) && strcmp(names + size - strlen(more), more) == 0))
		return;
	if (strlen(", ") + strlen(candidate->name) + sizeof more <= room)
		snprintf(names + size, room, "%s%s", size > 0 ? ", " : "", candidate->name);
	else
		memcpy(names + size, more, sizeof more);
}

bool pool_plan_is_twin(const struct pool_candidate *candidate, size_t at)
{
	return repeats_name(candidate, at, true);
}

uint8_t pool_plan_default_replicas(const struct pool_candidate *candidate, size_t count, size_t expect)
{
	size_t hosts = 0;

	for (size_t i = 0; i < count; i++)
		hosts += !repeats_name(candidate, i, false);
	return hosts >= POOL_REPLICAS_DEFAULT || expect >= POOL_REPLICAS_DEFAULT ? POOL_REPLICAS_DEFAULT : 1;
}

static void count_replicas(const struct registry *registry, const struct pool_candidate *candidate, size_t count,
	struct plan_rank *rank)
{
	struct pool_record record;

	for (size_t n = 0; n < registry_count(registry); n++) {
		if (!registry_at(registry, n, &record) || record.phase == POOL_DESTROYING)
			continue;
		for (size_t h = 0; h < record.hosts; h++)
			for (size_t i = 0; i < count; i++)
				rank[i].on_host += pool_host_stays(&record.host[h]) &&
					strcmp(record.host[h].name, candidate[i].name) == 0;
	}
}

static bool is_better(const struct pool_candidate *candidate, const struct plan_rank *rank, size_t a, size_t b)
{
	if (rank[a].in_zone != rank[b].in_zone)
		return rank[a].in_zone < rank[b].in_zone;
	if (rank[a].on_host != rank[b].on_host)
		return rank[a].on_host < rank[b].on_host;
	return candidate[a].free_disk > candidate[b].free_disk;
}

static void add_best(const struct pool_candidate *candidate, size_t count, struct plan_rank *rank, struct pool_record *record)
{
	size_t best = count;

	for (size_t i = 0; i < count; i++)
		if (candidate[i].obstacle == OBSTACLE_NONE && !rank[i].is_used &&
			(best == count || is_better(candidate, rank, i, best)))
			best = i;
	ASSERT(best < count);
	struct pool_host *host = &record->host[record->hosts++];

	*host = (struct pool_host){.peer = candidate[best].peer, .run = candidate[best].run};
	memcpy(host->name, candidate[best].name, sizeof host->name);
	for (size_t i = 0; i < count; i++) {
		rank[i].in_zone += strcmp(candidate[i].zone, candidate[best].zone) == 0;
		rank[i].is_used |= strcmp(candidate[i].name, candidate[best].name) == 0;
	}
}

bool pool_plan(const struct registry *registry, const struct pool_candidate *candidate, size_t count,
	struct pool_record *record, struct pool_census *census)
{
	*census = (struct pool_census){.replicas = record->spec.replicas};
	for (size_t i = 0; i < count; i++) {
		bool is_twin = candidate[i].obstacle == OBSTACLE_NONE && pool_plan_is_twin(candidate, i);

		pool_plan_count(census, &candidate[i], is_twin ? OBSTACLE_NAME : candidate[i].obstacle);
	}
	if (count == 0 || census->daemons[OBSTACLE_NONE] < record->spec.replicas)
		return false;
	struct plan_rank *rank = memory_new(count * sizeof *rank);

	count_replicas(registry, candidate, count, rank);
	record->hosts = 0;
	while (record->hosts < record->spec.replicas)
		add_best(candidate, count, rank, record);
	memory_free(rank);
	return true;
}
