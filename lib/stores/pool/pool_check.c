/* pool_check.c - see pool_check.h. */
#include "stores/pool/pool_check.h"

#include <string.h>

#include "core/base/check.h"

static void check_tombstones(const struct tombstones *set)
{
	ASSERT(tree_count(&set->by_generation) == tree_count(&set->by_time));
	ASSERT(tombstones_count(set) <= TOMBSTONES_MAX);
}

/* ---- the agent ---- */

static void check_copy(const struct pool_copy *copy, uint64_t generation)
{
	ASSERT(copy->placement.record.generation == generation);
	ASSERT(copy->phase != COPY_OPEN || copy->replica);
	ASSERT(!copy->replica || copy->phase == COPY_OPEN || copy->phase == COPY_CLOSING);
	ASSERT(copy->handover == 0 || copy->phase >= COPY_OPEN);
	ASSERT(copy->voters.count == 0 || copy->phase >= COPY_HIDDEN);
	ASSERT(copy->erasure == ERASE_DESTROYED || copy->phase >= COPY_CLOSING);
	/* Only the disk ends these two phases, so a task must be under way. */
	ASSERT((copy->phase != COPY_CREATING && copy->phase != COPY_ERASING) || copy->disk.is_due || copy->disk.is_running);
	ASSERT(copy->phase != COPY_ERASED || (!copy->disk.is_running && copy->erasure != ERASE_MOVED));
}

void pool_check_agent(const struct pool_agent *agent)
{
	for (size_t n = 0; n < agent->copies.count; n++)
		check_copy(agent->copies.slot[n].value, agent->copies.slot[n].key);
	check_tombstones(&agent->memory.tombstones);
	check_tombstones(&agent->doomed);
	ASSERT(agent->access != REGISTRY_FRESH); /* a read is good for one turn */
	ASSERT(agent->access != REGISTRY_WRITING || agent->first_read_at != MSEC_NEVER);
	ASSERT(agent->first_read_at >= agent->started_at);
}

/* ---- the registry ---- */

static void check_record(const struct pool_record *record)
{
	ASSERT(pool_spec_is_valid(&record->spec) && record->spec.replicas % 2 == 1);
	ASSERT(record->hosts <= POOL_HOSTS_MAX);
	ASSERT(!record->is_adopted || record->phase != POOL_FOUNDING);
	ASSERT(pool_record_count(record, POOL_HOST_JOINING) <= (record->phase == POOL_FOUNDING ? 0 : 1));
	for (size_t i = 0; i < record->hosts; i++) {
		const struct pool_host *host = &record->host[i];

		ASSERT(pool_record_find(record, &host->peer) == i);
		ASSERT(host->state != POOL_HOST_DELETED || record->phase == POOL_DESTROYING);
		ASSERT(host->voters.count == 0 || host->state == POOL_HOST_DELETED);
		ASSERT(host->line == LINE_NONE || record->is_adopted);
	}
}

void pool_check_registry(const struct registry *registry)
{
	struct pool_record record;

	check_tombstones(&registry->tombstones);
	ASSERT(registry->creations >= registry_count(registry));
	for (size_t n = 0; n < registry_count(registry); n++) {
		bool is_valid = registry_at(registry, n, &record);

		ASSERT(is_valid && !tombstones_have(&registry->tombstones, record.generation));
		check_record(&record);
	}
}

void pool_check_change(const struct pool_record *before, const struct pool_record *after)
{
	/* The group id is made of these. */
	ASSERT(after->generation == before->generation && after->is_adopted == before->is_adopted);
	ASSERT(pool_spec_same_name(&after->spec, &before->spec) && strcmp(after->spec.types, before->spec.types) == 0);
	ASSERT(after->spec.capacity == before->spec.capacity && after->spec.timing == before->spec.timing);

	ASSERT(after->phase != POOL_FOUNDING || before->phase == POOL_FOUNDING);
	ASSERT(after->phase == POOL_DESTROYING || before->phase != POOL_DESTROYING);
	for (const struct pool_host *host = after->host; host < after->host + after->hosts; host++) {
		size_t at = pool_record_find(before, &host->peer);

		/* No host becomes a founder later, and a deletion stays confirmed. */
		ASSERT(host->run == 0 || (at < before->hosts && before->host[at].run == host->run));
		ASSERT(at == before->hosts || before->host[at].state != POOL_HOST_DELETED || host->state == POOL_HOST_DELETED);
	}
}
