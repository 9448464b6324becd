/* pool_agent_tombstones.c - exchanges tombstones with the registry and the other daemons; see pool_gossip.h. */
#include "stores/pool/pool_agent_internal.h"

#include <string.h>

struct tombstone pool_agent_find_tombstone(const struct pool_agent *agent, uint64_t generation)
{
	struct tombstone tombstone = {0};

	if (!tombstones_get(&agent->memory.tombstones, generation, &tombstone))
		(void)tombstones_get(&agent->doomed, generation, &tombstone);
	return tombstone;
}

enum pool_destruction pool_agent_destruction_to_record(const struct agent_pass *pass, enum pool_destruction destruction)
{
	return pass->view->registry ? destruction : DESTRUCTION_FORCED;
}

static void learn_tombstones(struct pool_agent *agent, const struct tombstones *other)
{
	struct tombstones *own = &agent->memory.tombstones;
	size_t learnt = 0;

	if (tombstones_have_gap(own, other))
		TABLE_EACH (const struct pool_copy, copy, &agent->copies)
			pool_memory_add_unconfirmed(&agent->memory, copy->placement.record.generation);
	for (size_t n = 0; n < tombstones_count(other); n++) {
		struct tombstone tombstone = tombstones_at(other, n);

		if (!tombstones_add(own, tombstone))
			continue;
		learnt++;
		agent->ops->announce_destroyed(agent->driver, tombstone.generation, NULL);
		(void)number_table_remove(&agent->moved, tombstone.generation);
	}
	if (learnt == 0)
		return;
	agent->memory_disk.is_due = true;
	pool_gossip_on_change(&agent->gossip, own);
}

/* Only a fresh read proves that a record is not one from before the missed tombstone. */
static void confirm_copies(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;
	struct number_table *unconfirmed = &agent->memory.unconfirmed;

	for (size_t n = unconfirmed->count; n-- > 0;) {
		uint64_t generation = unconfirmed->slot[n].key;
		bool is_listed = registry_has(pass->view->registry, generation);

		if (!number_table_get(&agent->copies, generation) || (is_listed && agent->access == REGISTRY_FRESH)) {
			(void)number_table_remove(unconfirmed, generation);
			agent->memory_disk.is_due = true;
		} else {
			pass->needs_read |= is_listed;
		}
	}
}

void pool_agent_exchange_tombstones(struct agent_pass *pass)
{
	const struct registry *registry = pass->view->registry;
	const struct tombstones *own = &pass->agent->memory.tombstones;

	learn_tombstones(pass->agent, &registry->tombstones);
	for (size_t n = tombstones_count(own); n-- > 0;) {
		struct tombstone tombstone = tombstones_at(own, n);

		if (!tombstones_lack(&registry->tombstones, tombstone) || registry_has(registry, tombstone.generation))
			continue;
		tombstone.destruction = pool_agent_destruction_to_record(pass, tombstone.destruction);
		if (pass->agent->access == REGISTRY_FRESH)
			registry_bury(&pass->changes, tombstone);
		else
			pass->needs_read = true;
	}
	confirm_copies(pass);
}

void pool_agent_on_notes(struct pool_agent *agent, msec now, const char *const *notes, size_t count)
{
	if (pool_gossip_set_notes(&agent->gossip, notes, count))
		pool_agent_wake(agent, now);
}

void pool_agent_on_tombstones(struct pool_agent *agent, msec now, struct bytes encoded)
{
	struct tombstones other = {0};

	if (tombstones_decode(encoded, &other) == OK) {
		learn_tombstones(agent, &other);
		pool_gossip_on_merged(&agent->gossip, &other);
		pool_agent_wake(agent, now);
	}
	tombstones_fini(&other);
}

const struct pool_record *pool_agent_find_unconfirmed(const struct pool_agent *agent, const struct pool_spec *spec)
{
	TABLE_EACH (const struct pool_copy, copy, &agent->copies) {
		const struct pool_record *record = &copy->placement.record;

		if (copy->phase == COPY_HIDDEN && number_table_get(&agent->memory.unconfirmed, record->generation) &&
			strcmp(spec->kind, record->spec.kind) == 0 && strcmp(spec->name, record->spec.name) == 0 &&
			(spec->types[0] == '\0' || strcmp(spec->types, record->spec.types) == 0))
			return record;
	}
	return NULL;
}
