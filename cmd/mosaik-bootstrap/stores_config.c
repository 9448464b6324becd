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
	struct id group;

	if (!line->key_path && store_line_group(&taken, stores->session->common, &group)) {
		id_set_add(&stores->lines, &group);
		if (id_set_has(&stores->adopted, &group)) {
			store_line_fini(&taken);
			return;
		}
	}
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
	id_set_fini(&stores->lines);
	stores->lines = (struct id_set){0};
	for (size_t i = 0; i < lines->count; i++)
		serve_line_read(lines->text[i], add, stores);
	/* Removed stores count too: each stays listed until it has left, which a last replica never does. */
	size_t count = stores_count(stores);

	if (count >= NODE_LISTED_MAX)
		usage_error("--serve: a node has at most %u stores, not %zu", NODE_LISTED_MAX - 1, count);
	refuse_shared_keys(stores);
}

/* ---- the pool ---- */

void stores_set_adopted(struct stores *stores, const struct id *group, bool is_adopted)
{
	if (is_adopted)
		id_set_add(&stores->adopted, group);
	else
		id_set_remove(&stores->adopted, group);
}

bool stores_has_ignored_line(struct served_store *store)
{
	struct id group;

	return store->host.line.adoption != 0 && store->stores->lines.count > 0 &&
		store_line_group(&store->host.line, store->stores->session->common, &group) &&
		id_set_has(&store->stores->lines, &group);
}

void stores_warn_of_ignored_line(struct served_store *store)
{
	if (stores_has_ignored_line(store))
		warn("%s '%s' is placed by the pool, so its serve line has no effect; remove that line", store->host.line.kind,
			store->host.line.name);
}

static struct served_store *find_line(const struct stores *stores, const char *kind, const char *name)
{
	struct served_store *store = stores->first;

	while (store &&
		(store->source != SOURCE_LINE || strcmp(store->host.line.kind, kind) != 0 ||
			strcmp(store->host.line.name, name) != 0))
		store = store->next;
	return store;
}

struct served_store *stores_find_served(const struct stores *stores, const char *kind, const char *name)
{
	struct served_store *store = find_line(stores, kind, name);

	return store && store->is_configured && store->host.line.preference != PREFER_OBSERVER ? store : NULL;
}

bool stores_has_line(const struct stores *stores, const struct id *group)
{
	for (const struct served_store *store = stores->first; store; store = store->next)
		if (is_open(store) && id_equal(&store->host.participant.id, group))
			return true;
	return id_set_has(&stores->lines, group);
}

/* Returns NULL if no serve line has opened that group. The line's other options last until the daemon restarts. */
static struct served_store *take_over(struct stores *stores, msec now, struct store_line *adopted)
{
	struct served_store *store = find_line(stores, adopted->kind, adopted->name);
	struct id wanted, present;

	(void)store_line_group(adopted, stores->session->common, &wanted);
	stores_set_adopted(stores, &wanted, true);
	if (!store || !store_line_group(&store->host.line, stores->session->common, &present) || !id_equal(&present, &wanted))
		return NULL;
	store->source = SOURCE_PLACED;
	store->is_configured = true;
	store->removal = (struct group_removal){0};
	store->conflict = NULL;
	store_line_fini(&store->corrected);
	store->host.line.adoption = adopted->adoption;
	store->host.line.preference = store->host.participant.options.preference = PREFER_NORMAL;
	if (stores_group(store))
		participant_adopt(&store->host.participant, now, adopted->adoption);
	if (store->phase == STORE_CLOSED && store->retry_at > now)
		store->retry_at = now;
	store_line_fini(adopted);
	return store;
}

struct served_store *stores_add(struct stores *stores, msec now, const struct store_line *line)
{
	struct store_line taken = *line;
	struct served_store *store = line->adoption != 0 ? take_over(stores, now, &taken) : NULL, **slot = &stores->first;

	while (*slot)
		slot = &(*slot)->next;
	if (!store)
		store = *slot = new_store(stores, line, line->family == FAMILY_REGISTRY ? SOURCE_REGISTRY : SOURCE_FOUNDING);
	stores_wake(store);
	stores_warn_of_ignored_line(store);
	needs_stores(stores_count(stores));
	return store;
}

void stores_set_founded(struct served_store *store, msec now, uint8_t replicas, bool is_moving)
{
	store->source = is_moving ? SOURCE_MOVING : SOURCE_PLACED;
	store->host.line.expect = store->host.participant.options.expect = replicas;
	if (store_settings_has(&store->host.line.settings, SETTING_REPLICAS))
		store->host.line.settings.replicas = replicas;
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

bool stores_was_closed_without_vote(const struct served_store *store)
{
	return store->phase == STORE_TOO_LARGE && store->shortage.has_no_vote;
}

/* A store that has failed stays so through its retries, until it is online again. */
enum replica_fitness stores_fitness(const struct served_store *store)
{
	const struct group *group = store->phase == STORE_SERVED ? store->host.participant.group : NULL;
	enum member_condition condition = group ? group_own_condition(group) : CONDITION_OK;

	if (store->phase == STORE_TOO_LARGE || condition == CONDITION_DISK_FULL)
		return REPLICA_LACKS_ROOM;
	if (condition_is_disk_fault(condition) || store->phase == STORE_TAKEN_OVER || store->backoff > 0 ||
		(group && store->host.participant.quarantine.phase == QUARANTINE_WAITING))
		return REPLICA_FAILS;
	return REPLICA_IS_FIT;
}

enum pool_departure stores_departure(const struct served_store *store)
{
	if (!store->handover.is_done)
		return store->is_drained ? DEPARTURE_RELEASED : DEPARTURE_NONE;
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
