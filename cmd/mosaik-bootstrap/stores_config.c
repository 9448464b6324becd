/*
 * stores_config.c - adds the stores of serve lines and of the pool; see stores.h.
 */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include <string.h>

#include "cmd/mosaik-bootstrap/serve_line.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "io/os/needs.h"

static struct served_store *new_store(struct stores *stores, const struct store_line *line, enum store_source source)
{
	struct served_store *store = memory_new(sizeof *store);

	*store = (struct served_store){.host.line = *line, .stores = stores, .source = source, .is_configured = true};
	store_schedule_add(&stores->schedule, &store->scheduled);
	return store;
}

/* ---- serve lines ---- */

static const char *conflict_with(struct served_store *store, struct store_line *line)
{
	const struct common *common = store->stores->session->common;
	struct id served, configured;

	if (strcmp(store->host.line.rules ? store->host.line.rules : "", line->rules ? line->rules : "") != 0)
		return "does not enforce the --require-ticket rules of the reloaded configuration";
	if (store->differs && store_line_group(&store->host.line, common, &served) &&
		store_line_group(line, common, &configured) && !id_equal(&served, &configured))
		return "needs a migration to its reloaded options before the next restart";
	return NULL;
}

static void add(void *self, const struct store_line *line)
{
	struct stores *stores = self;
	struct served_store **slot = &stores->first, *store;
	struct store_line taken = *line;

	for (; *slot; slot = &(*slot)->next) {
		store = *slot;
		if (store->source != SOURCE_LINE || strcmp(store->host.line.kind, line->kind) != 0 ||
			strcmp(store->host.line.name, line->name) != 0)
			continue;
		if (store->is_configured)
			usage_error("--serve: %s '%s' is given twice", line->kind, line->name);
		store->differs = !store_line_equal(&store->host.line, line);
		store->conflict = conflict_with(store, &taken);
		store->is_configured = true;
		store_line_fini(&store->corrected);
		if (store->differs && !is_open(store))
			store->corrected = taken;
		else
			store_line_fini(&taken);
		return;
	}
	*slot = new_store(stores, line, SOURCE_LINE);
}

/* With a key file, the name is not part of a store's id. */
static void refuse_shared_keys(const struct stores *stores)
{
	struct id_table seen = {0};

	for (struct served_store *store = stores->first; store; store = store->next) {
		struct store_line *line = store->corrected.kind ? &store->corrected : &store->host.line;
		const struct served_store *other;
		struct id group;

		if (!store->is_configured || !line->key_path || !store_line_group(line, stores->session->common, &group))
			continue;
		other = id_table_get(&seen, &group);
		if (other)
			usage_error("--serve: '%s' and '%s' would be one store, because both use the key in '%s' (-k, "
				    "MOSAIK_GROUP_KEY); give each its own key",
				other->host.line.name, line->name, line->key_path);
		id_table_put(&seen, &group, store);
	}
	id_table_fini(&seen);
}

void stores_configure(struct stores *stores, const struct texts *lines)
{
	for (struct served_store *store = stores->first; store; store = store->next)
		store->is_configured = store->source != SOURCE_LINE;
	for (size_t i = 0; i < lines->count; i++)
		serve_line_read(lines->text[i], add, stores);
	/* Removed stores count too: each stays listed until it has left, which a last replica never does. */
	size_t count = stores_count(stores);

	if (count >= NODE_LISTED_MAX)
		usage_error("--serve: a node has at most %u stores, not %zu", NODE_LISTED_MAX - 1, count);
	refuse_shared_keys(stores);
}

/* ---- the pool ---- */

struct served_store *stores_add(struct stores *stores, const struct store_line *line)
{
	struct served_store **slot = &stores->first;

	while (*slot)
		slot = &(*slot)->next;
	*slot = new_store(stores, line, line->family == FAMILY_REGISTRY ? SOURCE_REGISTRY : SOURCE_FOUNDING);
	store_schedule_wake(&stores->schedule, &(*slot)->scheduled);
	needs_stores(stores_count(stores));
	return *slot;
}

void stores_set_founded(struct served_store *store, msec now, uint8_t replicas, bool is_moving)
{
	store->source = is_moving ? SOURCE_MOVING : SOURCE_PLACED;
	store->host.line.expect = store->host.participant.options.expect = replicas;
	store->must_join = true;
	struct group *group = stores_group(store);

	if (!group)
		return;
	group_role_set_bootstrap(group, now, BOOTSTRAP_NEVER);
	group_role_set_expect(group, replicas);
	stores_wake(store);
}

void stores_hand_over(struct served_store *store, msec now, uint8_t voters)
{
	store->handover = (struct group_handover){.voters = voters, .began_at = now};
	stores_wake(store);
}

enum pool_departure stores_departure(const struct served_store *store)
{
	if (!store->handover.is_done)
		return DEPARTURE_NONE;
	return store->phase == STORE_CLOSED ? DEPARTURE_DONE : DEPARTURE_UNDER_WAY;
}

size_t stores_count(const struct stores *stores)
{
	size_t count = 0;

	for (const struct served_store *store = stores->first; store; store = store->next)
		count++;
	return count;
}

struct group *stores_group(const struct served_store *store)
{
	return store && store->phase == STORE_SERVED ? store->host.participant.group : NULL;
}

const struct store_host *stores_host(const struct served_store *store)
{
	return &store->host;
}
