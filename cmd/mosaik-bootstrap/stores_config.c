/*
 * stores_config.c - adds the stores of serve lines and of the pool; see stores.h.
 */
#include "cmd/mosaik-bootstrap/stores_internal.h"

#include <errno.h>
#include <string.h>

#include "cmd/mosaik-bootstrap/serve_line.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "io/os/needs.h"
#include "program/host/configured_stores.h"
#include "program/options/notice.h"

static struct served_store *new_store(struct stores *stores, const struct store_line *line, enum life_source source)
{
	struct served_store *store = memory_new(sizeof *store);

	*store = (struct served_store){.host.line = *line, .stores = stores};
	replica_life_init(&store->life, &stores->replicas, source, store);
	store_schedule_add(&stores->schedule, &store->scheduled);
	return store;
}

/* ---- serve lines ---- */

bool stores_lacks_expect(const struct served_store *store)
{
	return store->stores->setup->requires_expect &&
		serve_line_lacks_expect(&store->host.line, store->stores->setup->expect);
}

void stores_warn_of_new_options(const struct served_store *store)
{
	warn("%s '%s' keeps its current options: the new ones apply after a restart, but a change of -T, --capacity, --lan, "
	     "--sm-id, -k or --require-ticket needs a migration; see 'Change the options of a store' in mosaik-operations(7)%s",
		store->host.line.kind, store->host.line.name,
		store_settings_of_kind(store->host.line.kind) != 0 ? ", which shows how 'edit' changes a limit at once" : "");
}

/* The data directory may not exist before the first store has been opened. */
void stores_list_configured(const struct stores *stores)
{
	struct id_set groups = {0};
	struct id group;

	STORES_EACH (store, stores)
		if (store->life.is_configured && store->life.source == SOURCE_LINE &&
			store_line_group(store->corrected.kind ? &store->corrected : &store->host.line, stores->session->common,
				&group))
			id_set_add(&groups, &group);
	int error = configured_stores_write(stores->data, &stores->setup->list_fd, stores->setup->config, &groups);
	if (error != 0 && error != ENOENT)
		warn("cannot list the configured stores in '%s': %s; drop may not refuse them", stores->data, strerror(error));
	id_set_fini(&groups);
}

static struct served_store *find_line(const struct stores *stores, const char *kind, const char *name)
{
	STORES_EACH (store, stores)
		if (store->life.source == SOURCE_LINE && strcmp(store->host.line.kind, kind) == 0 &&
			strcmp(store->host.line.name, name) == 0)
			return store;
	return NULL;
}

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
	struct served_store *store = find_line(stores, line->kind, line->name);
	struct store_line taken = *line;
	struct id group;

	if (!line->key_path && store_line_group(&taken, stores->session->common, &group)) {
		id_set_add(&stores->lines, &group);
		if (id_set_has(&stores->adopted, &group)) {
			store_line_fini(&taken);
			return;
		}
	}
	if (!store) {
		(void)new_store(stores, line, SOURCE_LINE);
		return;
	}
	if (store->life.is_configured)
		usage_error("--serve: %s '%s' is given twice", line->kind, line->name);
	store->differs = !store_line_equal(&store->host.line, line);
	store->conflict = conflict_with(store, &taken);
	replica_life_keep_line(&store->life, store->differs);
	store_line_fini(&store->corrected);
	if (store->life.has_correction)
		store->corrected = taken;
	else
		store_line_fini(&taken);
}

/* With a key file, the name is not part of a store's id. */
static void refuse_shared_keys(const struct stores *stores)
{
	struct id_table seen = {0};

	STORES_EACH (store, stores) {
		struct store_line *line = store->corrected.kind ? &store->corrected : &store->host.line;
		const struct served_store *other;
		struct id group;

		if (!store->life.is_configured || !line->key_path || !store_line_group(line, stores->session->common, &group))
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
	STORES_EACH (store, stores)
		replica_life_drop_line(&store->life);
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

struct served_store *stores_find_served(const struct stores *stores, const char *kind, const char *name)
{
	struct served_store *store = find_line(stores, kind, name);

	return store && store->life.is_configured && store->host.line.preference != PREFER_OBSERVER ? store : NULL;
}

bool stores_has_line(const struct stores *stores, const struct id *group)
{
	STORES_EACH (store, stores)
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
	replica_life_adopt(&store->life, now);
	store->conflict = NULL;
	store_line_fini(&store->corrected);
	store->host.line.adoption = adopted->adoption;
	store->host.line.preference = store->host.participant.options.preference = PREFER_NORMAL;
	if (stores_group(store))
		participant_adopt(&store->host.participant, now, adopted->adoption);
	store_line_fini(adopted);
	return store;
}

struct served_store *stores_add(struct stores *stores, msec now, const struct store_line *line)
{
	struct store_line taken = *line;
	struct served_store *store = line->adoption != 0 ? take_over(stores, now, &taken) : NULL;

	if (!store)
		store = new_store(stores, line, line->family == FAMILY_REGISTRY ? SOURCE_REGISTRY : SOURCE_FOUNDING);
	stores_wake(store);
	stores_warn_of_ignored_line(store);
	needs_stores(stores_count(stores));
	return store;
}

void stores_set_founded(struct served_store *store, msec now, uint8_t replicas, bool is_moving)
{
	replica_life_set_founded(&store->life, is_moving);
	store->host.line.expect = store->host.participant.options.expect = replicas;
	if (store_settings_has(&store->host.line.settings, SETTING_REPLICAS))
		store->host.line.settings.replicas = replicas;
	struct group *group = stores_group(store);

	if (!group)
		return;
	group_role_set_bootstrap(group, now, BOOTSTRAP_NEVER);
	group_role_set_expect(group, replicas);
	stores_wake(store);
}

void stores_hand_over(struct served_store *store, msec now, uint8_t voters)
{
	replica_life_hand_over(&store->life, now, voters);
	stores_wake(store);
}

bool stores_was_closed_without_vote(const struct served_store *store)
{
	return replica_life_lacks_vote(&store->life);
}

enum replica_fitness stores_fitness(const struct served_store *store)
{
	const struct group *group = stores_group(store);
	enum member_condition condition = group ? group_own_condition(group) : CONDITION_OK;

	if (condition == CONDITION_DISK_FULL)
		return REPLICA_LACKS_ROOM;
	if (condition_is_disk_fault(condition) || (group && store->host.participant.quarantine.phase == QUARANTINE_WAITING))
		return REPLICA_FAILS;
	return replica_life_fitness(&store->life);
}

enum pool_departure stores_departure(const struct served_store *store)
{
	return replica_life_departure(&store->life);
}

size_t stores_count(const struct stores *stores)
{
	size_t count = 0;

	LIST_EACH (place, &stores->replicas.lives)
		count++;
	return count;
}

struct group *stores_group(const struct served_store *store)
{
	return store && store->life.phase == LIFE_SERVED ? store->host.participant.group : NULL;
}

const struct store_host *stores_host(const struct served_store *store)
{
	return &store->host;
}
