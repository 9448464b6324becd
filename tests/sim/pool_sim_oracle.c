/* pool_sim_oracle.c - follows the trunk of each store of pool_sim.h, and judges every entry and deletion. */
#include "core/base/minmax.h"
#include "tests/sim/pool_sim.h"

/* All times are in msec. */
#define RECORDED_WITHIN 2000 /* a leader that reaches the registry has written its voters there */
#define PLANNED_WITHIN 2000 /* the planner knows the size of a store */
#define OBEYED_WITHIN 1000 /* every replica acts on an edit */
#define CLOSED_WITHIN 2000 /* a daemon has closed a store that a daemon within reach has buried */
#define NOTICED_WITHIN 5500 /* after a destruction, a daemon counts any write as a later one */
#define YIELDED_WITHIN 1000 /* a history has stopped serving, once its daemon's registry names the heir */

static bool is_write(const struct sim_entry *entry)
{
	return entry->parent && entry->writes > entry->parent->writes;
}

static bool has_protected_write(const struct sim_entry *last)
{
	for (; last; last = last->parent)
		if (is_write(last) && last->excuse == EXCUSE_NONE)
			return true;
	return false;
}

static const struct sim_directory *find_voter(struct pool_sim *sim, size_t n, const struct sim_voter *voter)
{
	POOL_SIM_EACH_HOST (host, sim)
		if (host->disk.directory[n].incarnation == voter->incarnation)
			return &host->disk.directory[n];
	return NULL;
}

/* Returns the lowest number of replicas that has applied to this log in the last moments. */
static uint64_t replicas_of(const struct pool_sim *sim, const struct sim_entry *last)
{
	uint64_t least = POOL_REPLICAS_MAX;

	for (const struct sim_entry *entry = last; entry; entry = entry->parent) {
		least = u64_min(least,
			entry->settings.replicas != 0 ? entry->settings.replicas : sim->store[last->store].least_replicas);
		if (entry->time + OBEYED_WITHIN <= sim->now)
			break;
	}
	return least;
}

static bool is_on_any_disk(struct pool_sim *sim, const struct sim_entry *entry)
{
	POOL_SIM_EACH_HOST (host, sim)
		if (pool_log_contains(host->disk.directory[entry->store].last, entry))
			return true;
	return false;
}

/* ---- forks ---- */

/* Drops the entries that a rollback has excused, once their last copy is gone. */
static void shorten_trunk(struct pool_sim *sim, struct sim_store *store)
{
	while (store->head && store->head->excuse != EXCUSE_NONE && !is_on_any_disk(sim, store->head)) {
		store->head = store->head->parent;
		store->has_forked = true;
	}
	if (!store->head || store->recorded.configuration > store->head->index)
		store->recorded = (struct sim_notice){0};
}

/* A path that was excused continues the trunk once nothing else does. */
static bool continues_trunk(const struct sim_store *store, const struct sim_entry *last)
{
	return last == store->head || (last && last->is_stray && pool_log_contains(last, store->head));
}

static enum sim_excuse excuse_sole_voter(const struct sim_pool_host *host, size_t n)
{
	const struct sim_entry *last = host->disk.directory[n].last;
	const struct sim_notice *recorded = &host->sim->store[n].recorded;

	if (last && last->is_recovery) /* its disk is that of the first start after `recover`, which needs no read */
		return EXCUSE_RECOVERED;
	if (host->disk.directory[n].placement.record.generation == 0) /* a serve line has no record to read */
		return EXCUSE_ROLLED_BACK;
	if (host->read_history == 0)
		return EXCUSE_NONE;
	return recorded->registry == host->read_history && recorded->configuration > (last ? last->index : 0)
		? EXCUSE_NONE
		: EXCUSE_UNRECORDED;
}

static bool is_left_behind(const struct sim_store *store, const struct sim_entry *last)
{
	return last && store->recovery && !id_equal(&last->history, &store->recovery->history);
}

/* The operator accepts the loss of all that the survivor lacks. */
void pool_oracle_on_recovery(struct sim_pool_host *host, struct sim_entry *entry)
{
	struct sim_store *store = &host->sim->store[entry->store];

	for (struct sim_entry *each = store->newest; each; each = each->older) {
		each->is_stray = !pool_log_contains(entry, each);
		if (each->is_stray && each->excuse == EXCUSE_NONE)
			each->excuse = EXCUSE_RECOVERED;
	}
	entry->time = host->sim->now;
	entry->excuse = EXCUSE_NONE;
	store->has_forked |= store->head != entry->parent;
	store->head = store->recovery = entry;
	store->recorded = store->pending = (struct sim_notice){0};
	store->may_have_survivors = true;
	store->has_lost_heir = false;
}

void pool_oracle_on_election(struct sim_pool_host *leader, size_t n)
{
	struct pool_sim *sim = leader->sim;
	struct sim_store *store = &sim->store[n];
	struct sim_entry *last = leader->disk.directory[n].last;
	enum sim_excuse *excuse = &leader->replica[n].excuse;
	bool has_restored = false;

	POOL_SIM_EACH_HOST (host, sim)
		has_restored |= host->replica[n].leader == leader && host->disk.directory[n].is_restored;
	pool_sim_require(sim, last || !store->newest || has_restored, "a generation was bootstrapped twice");
	*excuse = last && last->is_stray ? last->excuse : EXCUSE_NONE;
	if (continues_trunk(store, last) || (last && last->is_stray) || is_left_behind(store, last))
		return;
	pool_sim_trace(leader, "forks", n);
	sim->tally.forks++;
	store->has_forked = true;
	pool_sim_require(sim, has_restored, "a log has forked without a rollback");
	if (last && store->head && last->digest == store->head->digest) /* the same voters have forgotten the rest */
		store->head = last;
	else
		*excuse = (last ? last->voters : store->spec.replicas) == 1 ? excuse_sole_voter(leader, n) : EXCUSE_ROLLED_BACK;
}

/* ---- entries ---- */

static void check_late_write(struct sim_pool_host *leader, size_t n)
{
	struct pool_sim *sim = leader->sim;
	msec condemned_at = leader->replica[n].condemned_at;

	pool_sim_require(sim, sim->store[n].may_have_survivors, "a destroyed store has confirmed a write");
	pool_sim_require(sim, condemned_at == 0 || sim->now < condemned_at + CLOSED_WITHIN,
		"a store has confirmed a write within reach of its tombstone");
	sim->tally.late_writes++;
}

static void check_abandoned_write(const struct sim_pool_host *leader, size_t n)
{
	msec informed_at = leader->replica[n].informed_at;

	pool_sim_require(leader->sim, informed_at == 0 || leader->sim->now < informed_at + YIELDED_WITHIN,
		"a history has confirmed a write although the registry has its heir");
}

void pool_oracle_on_entry(struct sim_pool_host *leader, struct sim_entry *entry)
{
	struct pool_sim *sim = leader->sim;
	struct sim_store *store = &sim->store[entry->store];
	const struct sim_entry *parent = entry->parent;

	entry->time = sim->now;
	entry->is_stray = !continues_trunk(store, parent);
	entry->excuse = entry->is_stray ? leader->replica[entry->store].excuse : EXCUSE_NONE;
	if (!entry->is_stray) {
		store->head = entry;
	} else if (is_left_behind(store, entry)) {
		entry->excuse = EXCUSE_RECOVERED;
		store->has_forked = true;
		if (is_write(entry))
			check_abandoned_write(leader, entry->store);
	}
	if (is_write(entry) && store->is_destroyed)
		check_late_write(leader, entry->store);
	else if (is_write(entry))
		pool_sim_require(sim, !entry->is_stray || entry->excuse != EXCUSE_NONE,
			"an outdated sole voter has confirmed a write that a read of the registry would have prevented");
	if (parent && id_equal(&parent->history, &entry->history) && entry->voters < parent->voters && !store->may_shrink)
		pool_sim_require(sim, entry->voters >= replicas_of(sim, entry),
			"a move has left a store with fewer voters than its replicas");
}

static void watch_tombstone(struct sim_pool_host *host, size_t n)
{
	struct pool_sim *sim = host->sim;
	struct sim_replica *replica = &host->replica[n];
	bool is_condemned = false;

	POOL_SIM_EACH_HOST (other, sim)
		is_condemned |= pool_sim_reaches(host, other) &&
			tombstones_have(&other->agent.memory.tombstones, sim->store[n].generation);
	replica->condemned_at = !is_condemned ? 0 : replica->condemned_at != 0 ? replica->condemned_at : sim->now;
}

static void watch_heir(struct sim_pool_host *host, size_t n)
{
	const struct sim_store *store = &host->sim->store[n];
	const struct sim_registry *registry = &host->sim->registry[host->side];
	struct sim_replica *replica = &host->replica[n];

	if (store->has_lost_heir || !pool_daemon_has_registry(host) || store->recorded.registry == 0 ||
		host->history != store->recorded.registry)
		replica->informed_at = 0;
	else if (replica->informed_at == 0 && registry->history == host->history && host->applied == registry->count)
		replica->informed_at = host->sim->now;
}

void pool_oracle_on_turn(struct pool_sim *sim, size_t n)
{
	struct sim_store *store = &sim->store[n];

	shorten_trunk(sim, store);
	const struct sim_pool_host *leader = pool_group_trunk_leader(sim, n);
	uint64_t registry = leader && pool_daemon_has_registry(leader) ? sim->registry[leader->side].history : 0;

	if (registry == 0 || registry != store->pending.registry || store->head->configuration != store->pending.configuration)
		store->pending = (struct sim_notice){registry != 0 ? store->head->configuration : 0, registry, sim->now};
	else if (sim->now >= store->pending.since + RECORDED_WITHIN &&
		registry_has(registry_of(&leader->registry), store->generation))
		store->recorded = store->pending;
	POOL_SIM_EACH_HOST (host, sim)
		if (store->is_destroyed && host->replica[n].is_open && host->disk.directory[n].placement.record.generation != 0)
			watch_tombstone(host, n);
	POOL_SIM_EACH_HOST (host, sim)
		if (store->recovery && host->replica[n].is_open && host->disk.directory[n].placement.record.generation != 0)
			watch_heir(host, n);
}

/* ---- moves and deletions ---- */

/* A store may have grown since the plan was made. After a fork, the plan may be that for another path. */
void pool_oracle_on_plan(struct pool_sim *sim, const struct pool_record *before, const struct pool_record *after)
{
	const struct sim_entry *head = sim->store[pool_sim_find(sim, after->generation)].head;

	pool_sim_require(sim, after->spec.quota >= before->spec.quota || !head || sim->store[head->store].has_forked,
		"a setting has returned to an older value");
	sim->tally.heir_leaders += !id_equal(&before->heir_leader, &after->heir_leader);
	while (head && head->time + PLANNED_WITHIN > sim->now)
		head = head->parent;
	POOL_SIM_EACH_HOST (host, sim) {
		size_t at = pool_record_find(after, &host->disk.key);

		if (head && !sim->store[head->store].has_forked && at < after->hosts &&
			after->host[at].state == POOL_HOST_JOINING && at == before->hosts)
			pool_sim_require(sim, pool_size_fits(head->size, host->capacity),
				"a move has chosen a host that is smaller than the store");
	}
}

static bool is_needed(const struct sim_pool_host *host, size_t n)
{
	const struct sim_directory *directory = &host->disk.directory[n];

	return directory->last && !directory->is_restored && !directory->last->is_stray &&
		pool_log_has_voter(host->sim->store[n].head, directory->incarnation);
}

static bool is_refused(const struct sim_pool_host *host, size_t n)
{
	return number_table_get(&host->agent.refused, host->sim->store[n].generation) != NULL;
}

static void count_deletion(struct sim_pool_host *host, size_t n)
{
	struct sim_pool_tally *tally = &host->sim->tally;

	if (is_refused(host, n))
		tally->given_up++;
	else if (host->disk.directory[n].was_oversized)
		tally->oversized++;
	else
		tally->handovers++;
}

/* Returns whether this log, which is being set aside, has further writes that must survive. */
static bool keep(struct sim_store *store, struct sim_entry *last)
{
	if (!has_protected_write(last) || !pool_log_contains(last, store->kept))
		return false;
	store->kept = last;
	return true;
}

static bool has_later_write(const struct sim_pool_host *host, size_t n)
{
	const struct sim_store *store = &host->sim->store[n];
	const struct sim_entry *entry = host->disk.directory[n].last;

	while (entry && !is_write(entry))
		entry = entry->parent;
	return store->is_destroyed && entry && entry->time > store->destroyed_at + NOTICED_WITHIN;
}

void pool_oracle_on_erase(struct sim_pool_host *host, size_t n, enum pool_erasure erasure)
{
	struct pool_sim *sim = host->sim;
	struct sim_store *store = &sim->store[n];
	struct sim_entry *last = host->disk.directory[n].last;

	pool_sim_trace(host,
		erasure == ERASE_MOVED               ? "deletes the moved"
			: erasure == ERASE_DESTROYED ? "deletes the destroyed"
						     : "sets aside",
		n);
	if (erasure == ERASE_MOVED) {
		count_deletion(host, n);
		pool_sim_require(sim, !is_needed(host, n), "the copy of a voter was deleted");
		pool_sim_require(sim,
			!last || last != store->head || host->disk.directory[n].was_oversized || is_refused(host, n) ||
				store->may_shrink || last->voters >= replicas_of(sim, last),
			"a copy was deleted although its store lacks a replica");
		return;
	}
	pool_sim_require(sim, store->may_be_deleted || store->may_be_checked, "a copy was deleted without a destroy");
	pool_sim_require(sim, erasure == ERASE_SET_ASIDE || store->may_be_deleted || !has_protected_write(last),
		"a copy with data was deleted without a forced destroy");
	pool_sim_require(sim, erasure == ERASE_SET_ASIDE || !has_later_write(host, n),
		"a destroy has deleted a write that was confirmed after it");
	sim->tally.continued += has_later_write(host, n);
	store->is_doomed = true;
	if (erasure == ERASE_SET_ASIDE)
		sim->tally.set_aside += keep(store, last);
}

void pool_oracle_on_set_aside(struct sim_pool_host *host, size_t n)
{
	pool_sim_trace(host, "sets aside the leftover", n);
	host->sim->tally.leftovers++;
	(void)keep(&host->sim->store[n], host->disk.directory[n].last);
	pool_sim_require(host->sim,
		host->sim->store[n].origin == ORIGIN_RETIRED || host->sim->store[n].is_doomed ||
			host->sim->store[n].is_destroyed || !is_needed(host, n),
		"the copy of a voter was set aside");
}

/* A wiped voter never votes again, so unlike a rolled-back one it cannot help to outvote an entry. */
static bool has_lost_majority(struct pool_sim *sim, const struct sim_entry *head, const struct sim_entry *entry)
{
	size_t holders = 0, wiped = 0;

	for (size_t i = 0; i < head->voters; i++) {
		const struct sim_directory *directory = find_voter(sim, head->store, &head->voter[i]);

		wiped += !directory;
		holders += directory && pool_log_contains(directory->last, entry);
	}
	return holders == 0 || holders + wiped <= head->voters / 2 || wiped > head->voters / 2;
}

void pool_oracle_on_disk_loss(struct pool_sim *sim)
{
	for (struct sim_store *store = sim->store; store < sim->store + sim->stores; store++) {
		for (struct sim_entry *entry = store->head; entry && has_lost_majority(sim, store->head, entry);
			entry = entry->parent)
			entry->excuse = entry->excuse != EXCUSE_NONE ? entry->excuse : EXCUSE_ROLLED_BACK;
		shorten_trunk(sim, store);
		store->has_lost_heir = true;
	}
}

/* ---- the end ---- */

static bool is_wanted(const struct sim_store *store)
{
	return store->origin != ORIGIN_RETIRED && !store->may_be_deleted && !(store->head && store->head->is_final);
}

void pool_oracle_check_quorum(struct pool_sim *sim, size_t n)
{
	const struct sim_store *store = &sim->store[n];
	size_t intact = 0;

	if (!store->head || !is_wanted(store) || store->is_doomed || store->has_forked)
		return;
	for (size_t i = 0; i < store->head->voters; i++) {
		const struct sim_directory *directory = find_voter(sim, n, &store->head->voter[i]);

		intact += directory && directory->last && !directory->is_restored &&
			pool_log_contains(store->head, directory->last);
	}
	if (intact <= store->head->voters / 2 || pool_group_trunk_leader(sim, n))
		return;
	pool_sim_trace(sim->host, "finds no leader", n);
	pool_sim_require(sim, false, "a store has no leader although most of its voters are intact");
}

void pool_oracle_check_writes(struct pool_sim *sim, size_t n)
{
	const struct sim_store *store = &sim->store[n];

	if (!is_wanted(store))
		return;
	bool is_stored = store->head && is_on_any_disk(sim, store->head);

	for (const struct sim_entry *entry = store->newest; entry; entry = entry->older) {
		if (!is_write(entry))
			continue;
		bool is_kept = (is_stored && pool_log_contains(store->head, entry)) || pool_log_contains(store->kept, entry);

		if (!is_kept && entry->excuse == EXCUSE_NONE)
			pool_sim_trace(sim->host, "finds a lost write", n);
		pool_sim_require(sim, is_kept || entry->excuse != EXCUSE_NONE, "a confirmed write was lost");
		sim->tally.writes[is_kept ? EXCUSE_NONE : entry->excuse]++;
	}
}
