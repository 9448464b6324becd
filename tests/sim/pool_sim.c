/* pool_sim.c - see pool_sim.h. */
#include "tests/sim/pool_sim.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"

#define WALL_AHEAD 1700000000000
#define TASK_TIME_MAX 200 /* msec */

void pool_sim_require(struct pool_sim *sim, bool holds, const char *failure)
{
	if (!holds && !sim->failure)
		sim->failure = failure;
}

static bool chance(struct pool_sim *sim, uint64_t percent)
{
	return rng_below(&sim->rng, 100) < percent;
}

static size_t index_of(const struct pool_record *record)
{
	ASSERT(record->generation > 0 && record->generation <= POOL_SIM_STORES);
	return record->generation - 1;
}

static struct sim_directory *directory_of(struct sim_pool_host *host, const void *replica)
{
	return &host->disk.directory[(const struct sim_replica *)replica - host->replica];
}

/* ---- the registry ---- */

static void apply_entry(struct sim_pool_host *host, struct buffer *result)
{
	const struct blob *entry = host->sim->registry[host->side].entry[host->applied++];

	buffer_clear(result);
	host->registry.ops->apply(host->registry.self, &(struct state_moment){0}, blob_bytes(entry), result, NULL);
	pool_agent_wake(&host->agent, host->sim->now);
}

/* Returns false if the host's side has no registry. *result: of the last entry. */
static bool catch_up(struct sim_pool_host *host, size_t most, struct buffer *result)
{
	const struct sim_registry *registry = &host->sim->registry[host->side];

	if (registry->history == 0)
		return false;
	if (host->history != registry->history) {
		host->registry.ops->clear(host->registry.self);
		host->history = registry->history;
		host->applied = 0;
		pool_agent_wake(&host->agent, host->sim->now);
	}
	for (; most > 0 && host->applied < registry->count; most--)
		apply_entry(host, result);
	return true;
}

static bool read_latest(struct sim_pool_host *host)
{
	struct buffer result = {0};
	bool has_quorum = catch_up(host, SIZE_MAX, &result);

	buffer_fini(&result);
	return has_quorum;
}

static bool commit(struct sim_pool_host *host, struct bytes command, struct buffer *result)
{
	struct sim_registry *registry = &host->sim->registry[host->side];

	pool_sim_require(host->sim, registry->count < POOL_SIM_LOG, "the daemons keep writing to the registry");
	if (registry->history == 0 || registry->count == POOL_SIM_LOG)
		return false;
	registry->entry[registry->count++] = blob_copy(command);
	return catch_up(host, SIZE_MAX, result);
}

void pool_sim_rewind_registry(struct pool_sim *sim, size_t side, size_t count)
{
	struct sim_registry *registry = &sim->registry[side];

	while (registry->count > count)
		blob_drop(registry->entry[--registry->count]);
	registry->history = ++sim->serial;
	for (size_t n = 0; n < sim->stores; n++)
		sim->store[n].was_rewound = true;
}

void pool_sim_heal(struct pool_sim *sim, size_t kept_side)
{
	pool_sim_rewind_registry(sim, 1 - kept_side, 0);
	if (kept_side == 1)
		sim->registry[0] = sim->registry[1];
	sim->registry[1].count = sim->registry[1].history = 0;
	for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
		sim->host[i].side = 0;
}

static bool reaches(const struct sim_pool_host *host, const struct sim_pool_host *other)
{
	return other->is_up && other->side == host->side;
}

static enum pool_name_use find_name_use(const struct sim_pool_host *host, const struct pool_spec *spec)
{
	const struct pool_sim *sim = host->sim;

	for (size_t n = 0; n < sim->stores; n++)
		for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
			if (reaches(host, &sim->host[i]) && sim->host[i].replica[n].is_open &&
				pool_spec_same_name(spec, &sim->store[n].spec) &&
				!tombstones_have(&registry_of(&host->registry)->tombstones, n + 1))
				return NAME_IS_PLACED;
	return NAME_IS_FREE;
}

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	const struct sim_pool_host *host = self;
	struct pool_sim *sim = host->sim;

	for (size_t i = 0; i < POOL_SIM_HOSTS; i++) {
		struct pool_candidate *candidate = &sim->candidate[i];

		*candidate = (struct pool_candidate){.peer = sim->host[i].disk.key,
			.run = sim->host[i].agent.self.run,
			.obstacle = sim->host[i].is_drained ? OBSTACLE_DRAIN : OBSTACLE_NONE};
		if (sim->host[i].is_disk_full && !sim->host[i].is_drained)
			candidate->obstacle = OBSTACLE_ROOM;
		if (!reaches(host, &sim->host[i]))
			candidate->obstacle = OBSTACLE_DOWN;
		snprintf(candidate->name, sizeof candidate->name, "h%zu", i);
		snprintf(candidate->zone, sizeof candidate->zone, "z%zu", i % 3);
	}
	*out = (struct pool_view){sim->candidate, POOL_SIM_HOSTS, 3,
		purpose == FOR_MOVE ? NAME_IS_FREE : find_name_use(host, spec), false, sim->stores + 1, WALL_AHEAD + sim->now};
}

enum pool_verdict pool_sim_request(struct sim_pool_host *host, struct pool_progress *progress)
{
	const struct state *state = &host->registry;
	const struct pool_request *request = &progress->request;
	struct buffer encoded = {0}, bytes = {0}, result = {0};
	struct pool_sim *sim = host->sim;
	struct pool_answer answer;

	if (!host->is_up || !read_latest(host) || (request->verb == POOL_CREATE && sim->stores == POOL_SIM_STORES))
		return POOL_FOUND;
	pool_request_encode(request, &encoded);
	enum error error = state->ops->query(state->self, buffer_bytes(&encoded), &bytes);

	ASSERT(error == OK && pool_answer_decode(buffer_bytes(&bytes), &answer) == OK);
	enum pool_verdict verdict = pool_progress_on_answer(progress, &answer);

	buffer_clear(&bytes);
	if (verdict == POOL_NEEDS_CHANGE) {
		error = state->ops->prepare(state->self, &(struct state_proposer){0}, buffer_bytes(&encoded), &bytes);
		ASSERT(error == OK);
		if (request->verb == POOL_CREATE)
			sim->store[sim->stores++] = (struct sim_store){.spec = request->spec,
				.least_replicas = request->spec.replicas};
		if (request->verb == POOL_SCALE && request->spec.replicas < sim->store[request->generation - 1].least_replicas)
			sim->store[request->generation - 1].least_replicas = request->spec.replicas;
		if (request->verb == POOL_DESTROY_FORCED)
			sim->store[request->generation - 1].may_be_deleted = true;
		if (request->verb == POOL_DESTROY)
			sim->store[request->generation - 1].may_be_checked = true;
		error = commit(host, buffer_bytes(&bytes), &result) && chance(sim, 90) ? OK : ERROR_INDETERMINATE;
		pool_progress_on_result(progress, error, buffer_bytes(&result));
	}
	buffer_fini(&encoded);
	buffer_fini(&bytes);
	buffer_fini(&result);
	return verdict;
}

/* ---- the driver of the agent ---- */

static void update_replica(void *self, void *replica, const struct pool_placement *placement)
{
	(void)self;
	((struct sim_replica *)replica)->may_bootstrap = placement->is_founder;
}

static void *open_replica(void *self, const struct pool_placement *placement)
{
	struct sim_pool_host *host = self;
	struct sim_replica *replica = &host->replica[index_of(&placement->record)];

	pool_sim_require(host->sim, directory_of(host, replica)->incarnation != 0, "a replica was opened without a directory");
	*replica = (struct sim_replica){.is_open = true, .may_bootstrap = placement->is_founder};
	return replica;
}

static struct replica_status inspect_replica(void *self, void *replica)
{
	const struct sim_directory *directory = directory_of(self, replica);
	const struct sim_replica *own = replica;

	return (struct replica_status){.has_history = directory->has_history,
		.leads = own->leads,
		.is_unused = own->leads && directory->writes == 0,
		.is_final = directory->is_final,
		.is_complete = directory->has_history,
		.departure = own->departure};
}

static bool is_member(const struct sim_pool_host *host, size_t n)
{
	return host->replica[n].is_open && host->replica[n].departure == DEPARTURE_NONE;
}

static enum pool_membership find_member(void *self, void *replica, const struct id *peer)
{
	const struct sim_pool_host *host = self;
	size_t n = (size_t)((const struct sim_replica *)replica - host->replica);
	const struct sim_store *store = &host->sim->store[n];

	for (const struct sim_pool_host *other = host->sim->host; other < host->sim->host + POOL_SIM_HOSTS; other++)
		if (id_equal(&other->disk.key, peer) && reaches(host, other) && is_member(other, n))
			return other->disk.directory[n].has_history && !other->replica[n].is_observer ? MEMBER_IS_SOUND
												      : MEMBER_IS_IMPAIRED;
	for (size_t i = 0; i < store->voters; i++)
		if (id_equal(&store->voter[i].key, peer))
			return MEMBER_IS_SILENT_VOTER;
	return MEMBER_IS_GONE;
}

static void hand_over(void *self, void *replica, uint8_t voters)
{
	struct sim_replica *own = replica;

	(void)self;
	own->handover = voters;
	own->is_observer = false;
	own->departure = DEPARTURE_NONE;
}

static void dismiss_voter(void *self, void *replica, const struct id *peer)
{
	const struct sim_pool_host *host = self;
	struct sim_store *store = &host->sim->store[(const struct sim_replica *)replica - host->replica];

	for (size_t i = 0; i < store->voters; i++)
		store->voter[i].is_dismissed |= id_equal(&store->voter[i].key, peer);
}

static size_t voter_index(const struct sim_store *store, uint64_t incarnation)
{
	size_t at = 0;

	while (at < store->voters && store->voter[at].incarnation != incarnation)
		at++;
	return at;
}

static void finalize_replica(void *self, void *replica)
{
	(void)self;
	((struct sim_replica *)replica)->must_finalize = true;
}

static bool close_replica(void *self, void *replica, struct pool_voters *voters)
{
	struct sim_pool_host *host = self;
	const struct sim_directory *directory = directory_of(host, replica);

	if (chance(host->sim, 20))
		return false;
	if (directory->voters > 0)
		*voters = (struct pool_voters){directory->configuration, directory->voters};
	*(struct sim_replica *)replica = (struct sim_replica){0};
	return true;
}

static struct sim_pool_task *add_task(struct sim_pool_host *host, struct sim_pool_task task)
{
	ASSERT(host->tasks < POOL_SIM_TASKS);
	task.due = host->sim->now + (msec)rng_below(&host->sim->rng, TASK_TIME_MAX);
	host->task[host->tasks] = task;
	return &host->task[host->tasks++];
}

static void store_placement(void *self, const struct pool_placement *placement)
{
	(void)add_task(self, (struct sim_pool_task){TASK_STORE, .placement = *placement});
}

static void erase_copy(void *self, const struct pool_record *record, enum pool_erasure erasure)
{
	struct sim_pool_host *host = self;
	const struct sim_store *store = &host->sim->store[index_of(record)];

	if (erasure == ERASE_MOVED)
		pool_sim_require(host->sim,
			!host->disk.directory[index_of(record)].has_history ||
				voter_index(store, host->disk.directory[index_of(record)].incarnation) == store->voters,
			"the copy of a voter was deleted");
	else
		pool_sim_require(host->sim, store->may_be_deleted || (store->may_be_checked && store->writes == 0),
			"a copy was deleted without a destroy");
	host->sim->handovers += erasure == ERASE_MOVED;
	(void)add_task(host, (struct sim_pool_task){TASK_ERASE, .placement.record = *record});
}

static void remember(void *self, const struct pool_memory *memory)
{
	pool_memory_encode(memory, &add_task(self, (struct sim_pool_task){.kind = TASK_REMEMBER})->bytes);
}

static void read_registry(void *self)
{
	(void)add_task(self, (struct sim_pool_task){.kind = TASK_READ});
}

static void propose(void *self, struct bytes command)
{
	buffer_append(&add_task(self, (struct sim_pool_task){.kind = TASK_PROPOSE})->bytes, command);
}

static enum pool_presence find_peer(void *self, const struct id *peer)
{
	const struct sim_pool_host *host = self;

	for (const struct sim_pool_host *other = host->sim->host; other < host->sim->host + POOL_SIM_HOSTS; other++)
		if (id_equal(&other->disk.key, peer) && reaches(host, other))
			return PEER_CONNECTED;
	return PEER_ABSENT;
}

static void announce_destroyed(void *self, uint64_t generation, const struct pool_record *record)
{
	struct pool_sim *sim = ((struct sim_pool_host *)self)->sim;
	const struct sim_store *store = &sim->store[generation - 1];

	(void)record;
	pool_sim_require(sim, store->may_be_deleted || store->is_final, "a live store was announced as destroyed");
}

static void announce_replaced(void *self, const struct id *peer)
{
	pool_sim_require(((struct sim_pool_host *)self)->sim, find_peer(self, peer) == PEER_ABSENT,
		"a live daemon was replaced");
}

static const struct pool_driver_ops driver = {open_replica, update_replica, inspect_replica, find_member, finalize_replica,
	hand_over, dismiss_voter, close_replica, store_placement, erase_copy, remember, read_registry, propose, find_peer,
	announce_destroyed, announce_replaced};

static void complete_task(struct sim_pool_host *host, struct sim_pool_task *task)
{
	uint64_t generation = task->placement.record.generation;
	struct pool_sim *sim = host->sim;
	struct buffer result = {0};

	if (task->kind == TASK_STORE && !host->is_disk_full) {
		struct sim_directory *directory = &host->disk.directory[generation - 1];

		directory->incarnation = directory->incarnation != 0 ? directory->incarnation : ++sim->serial;
		directory->placement = task->placement;
	} else if (task->kind == TASK_ERASE) {
		host->disk.directory[generation - 1] = (struct sim_directory){0};
	} else if (task->kind == TASK_REMEMBER && !host->is_disk_full) {
		buffer_assign(&host->disk.memory, buffer_bytes(&task->bytes));
	}
	if (task->kind == TASK_READ)
		pool_agent_on_read(&host->agent, sim->now, read_latest(host));
	else if (task->kind == TASK_PROPOSE)
		pool_agent_on_result(&host->agent, sim->now,
			commit(host, buffer_bytes(&task->bytes), &result) && chance(sim, 95));
	else
		pool_agent_on_disk(&host->agent, sim->now, generation, task->kind == TASK_ERASE || !host->is_disk_full);
	buffer_fini(&task->bytes);
	buffer_fini(&result);
}

/* ---- hosts ---- */

void pool_sim_start(struct sim_pool_host *host)
{
	struct pool_self self = {.peer = host->disk.key, .run = ++host->sim->serial};
	struct pool_memory memory = {0};

	if (host->is_up)
		return;
	snprintf(self.name, sizeof self.name, "h%zu", (size_t)(host - host->sim->host));
	ASSERT(host->disk.memory.size == 0 || pool_memory_decode(buffer_bytes(&host->disk.memory), &memory) == OK);
	pool_agent_init(&host->agent, host->sim->now, &self, &memory);
	pool_agent_attach(&host->agent, &driver, host);
	for (size_t n = 0; n < POOL_SIM_STORES; n++)
		if (host->disk.directory[n].incarnation != 0)
			pool_agent_add_copy(&host->agent, &host->disk.directory[n].placement);
	host->is_up = true;
	host->history = 0; /* it replays the log */
	host->registry.ops->clear(host->registry.self);
}

void pool_sim_crash(struct sim_pool_host *host)
{
	if (!host->is_up)
		return;
	while (host->tasks > 0)
		buffer_fini(&host->task[--host->tasks].bytes);
	pool_agent_fini(&host->agent);
	memset(host->replica, 0, sizeof host->replica);
	host->is_up = false;
}

void pool_sim_wipe(struct sim_pool_host *host)
{
	buffer_fini(&host->disk.memory);
	memset(&host->disk, 0, sizeof host->disk);
	bytes_put_be64(host->disk.key.byte, ++host->sim->serial);
}

static void run_host(struct sim_pool_host *host)
{
	struct pool_sim *sim = host->sim;
	struct buffer result = {0};
	const struct agent_view view = {registry_of(&host->registry), host == sim->host, POOL_SIM_REPAIR_AFTER,
		WALL_AHEAD + sim->now, host->is_disk_full};

	(void)catch_up(host, rng_below(&sim->rng, 4), &result);
	buffer_fini(&result);
	for (size_t i = host->tasks; i-- > 0;) {
		struct sim_pool_task task = host->task[i];

		if (task.due > sim->now)
			continue;
		host->task[i] = host->task[--host->tasks];
		complete_task(host, &task);
	}
	if (view.leads && sim->now % 1000 == 0)
		pool_agent_wake(&host->agent, sim->now);
	pool_agent_turn(&host->agent, sim->now, &view);
}

/* ---- the stores ---- */

/* The open replicas of one store on one side. */
struct sim_members {
	struct sim_pool_host *host[POOL_SIM_HOSTS];
	size_t count, voters, founders, with_history;
};

static bool is_voter(const struct sim_pool_host *host, size_t n)
{
	return voter_index(&host->sim->store[n], host->disk.directory[n].incarnation) < host->sim->store[n].voters;
}

static struct sim_members find_members(struct pool_sim *sim, size_t n, size_t side)
{
	struct sim_members members = {0};

	for (struct sim_pool_host *host = sim->host; host < sim->host + POOL_SIM_HOSTS; host++) {
		const struct sim_directory *directory = &host->disk.directory[n];

		if (host->side != side || !is_member(host, n))
			continue;
		members.host[members.count++] = host;
		members.with_history += directory->has_history;
		members.founders += host->replica[n].may_bootstrap && !directory->has_history;
		members.voters += directory->has_history && is_voter(host, n);
	}
	return members;
}

static bool is_eligible(const struct sim_pool_host *host, size_t n)
{
	return host->disk.directory[n].has_history && !host->replica[n].is_observer;
}

static bool is_present(const struct sim_members *members, size_t n, const struct sim_voter *voter)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->host[i]->disk.directory[n].incarnation == voter->incarnation &&
			members->host[i]->disk.directory[n].has_history)
			return true;
	return false;
}

/* Like the autopilot: the voters that are present, standbys in place of the silent ones, and the largest odd number. */
static void choose_voters(struct pool_sim *sim, size_t n, const struct sim_members *members)
{
	struct sim_store *store = &sim->store[n];
	struct sim_voter next[POOL_SIM_HOSTS + POOL_REPLICAS_MAX];
	size_t count = 0, kept = 0;

	for (size_t standbys = 0; standbys < 2; standbys++)
		for (struct sim_pool_host *const *host = members->host; host < members->host + members->count; host++)
			if (is_eligible(*host, n) && is_voter(*host, n) != (standbys == 1))
				next[count++] = (struct sim_voter){(*host)->disk.directory[n].incarnation, (*host)->disk.key,
					false};
	for (size_t i = 0; i < store->voters && count < store->voters; i++)
		if (!is_present(members, n, &store->voter[i]) && !store->voter[i].is_dismissed)
			next[count++] = store->voter[i];
	if (count == 0)
		return;
	count = count > POOL_REPLICAS_MAX ? POOL_REPLICAS_MAX : count - (count % 2 == 0);
	for (size_t i = 0; i < count; i++)
		kept += voter_index(store, next[i].incarnation) < store->voters;
	if (kept != count || count != store->voters)
		store->configuration = ++sim->serial;
	store->has_moved |= store->voters > 0 && (kept != count || count != store->voters);
	memcpy(store->voter, next, count * sizeof *next);
	store->voters = count;
}

/* Like group_handover_turn. */
static void advance_handover(struct sim_pool_host *host, size_t n, const struct sim_members *members)
{
	struct sim_replica *replica = &host->replica[n];
	const struct sim_store *store = &host->sim->store[n];
	size_t others = 0;

	if (replica->handover > 0 && !host->disk.directory[n].has_history)
		replica->departure = DEPARTURE_DONE;
	if (replica->handover == 0 || !host->disk.directory[n].has_history)
		return;
	for (size_t i = 0; i < members->count; i++)
		others += members->host[i] != host && is_eligible(members->host[i], n);
	if (replica->is_observer && !is_voter(host, n) && members->voters == store->voters &&
		store->voters >= replica->handover)
		replica->departure = DEPARTURE_DONE;
	else
		replica->is_observer = others >= replica->handover &&
			(!replica->is_observer || members->voters == store->voters);
}

static void replicate(struct pool_sim *sim, size_t n, const struct sim_members *members)
{
	struct sim_store *store = &sim->store[n];
	size_t before = store->voters;

	for (size_t i = 0; i < members->count; i++) {
		store->is_final |= members->host[i]->replica[n].must_finalize && store->writes == 0;
		advance_handover(members->host[i], n, members);
	}
	choose_voters(sim, n, members);
	pool_sim_require(sim, store->voters >= before || store->voters >= store->least_replicas,
		"a move has left a store with fewer voters than its replicas");
	for (size_t i = 0; i < members->count; i++) {
		struct sim_directory *directory = &members->host[i]->disk.directory[n];

		if (!directory->has_history &&
			(!is_member(members->host[i], n) || members->host[i]->is_disk_full || !chance(sim, 10)))
			continue;
		if (!directory->has_history)
			pool_agent_wake(&members->host[i]->agent, sim->now);
		*directory = (struct sim_directory){directory->incarnation, directory->placement, true, store->is_final,
			store->writes, store->configuration, (uint8_t)(is_voter(members->host[i], n) ? store->voters : 0)};
	}
}

static void bootstrap(struct pool_sim *sim, size_t n, const struct sim_members *members)
{
	pool_sim_require(sim, ++sim->store[n].bootstraps == 1, "a generation was bootstrapped twice");
	for (size_t i = 0; i < members->count; i++)
		members->host[i]->disk.directory[n].has_history = members->host[i]->replica[n].may_bootstrap;
}

/* Returns whether the store has a leader on this side. */
static bool run_store(struct pool_sim *sim, size_t n, size_t side)
{
	struct sim_members members = find_members(sim, n, side);
	const struct sim_store *store = &sim->store[n];
	bool is_led = members.voters > store->voters / 2;
	const struct sim_pool_host *leader = NULL;

	if (members.with_history == 0 && members.founders >= store->spec.replicas) {
		bootstrap(sim, n, &members);
		is_led = true;
	}
	if (is_led)
		replicate(sim, n, &members);
	for (size_t i = 0; i < members.count; i++) {
		struct sim_replica *replica = &members.host[i]->replica[n];

		if (is_led && !leader && is_voter(members.host[i], n))
			leader = members.host[i];
		if (replica->leads != (leader == members.host[i]))
			pool_agent_wake(&members.host[i]->agent, sim->now);
		replica->leads = leader == members.host[i];
		replica->must_finalize = false;
	}
	return is_led;
}

bool pool_sim_write(struct pool_sim *sim, size_t n)
{
	struct sim_store *store = &sim->store[n];
	size_t side = run_store(sim, n, 0) ? 0 : 1;

	if (!run_store(sim, n, side) || store->is_final)
		return false;
	pool_sim_require(sim, !store->is_destroyed || store->was_restored || (store->has_moved && store->was_rewound),
		"a destroyed store has confirmed a write");
	store->writes++;
	return run_store(sim, n, side);
}

void pool_sim_advance(struct pool_sim *sim, msec span)
{
	sim->now += span;
	for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
		if (sim->host[i].is_up)
			run_host(&sim->host[i]);
	for (size_t n = 0; n < sim->stores; n++)
		for (size_t side = 0; side < 2; side++)
			(void)run_store(sim, n, side);
}

struct pool_sim *pool_sim_new(uint64_t seed)
{
	struct pool_sim *sim = memory_new(sizeof *sim);

	rng_init(&sim->rng, seed);
	pool_sim_rewind_registry(sim, 0, 0);
	for (struct sim_pool_host *host = sim->host; host < sim->host + POOL_SIM_HOSTS; host++) {
		host->sim = sim;
		host->registry = registry_new();
		host->planner = (struct pool_planner){.look = look, .self = host};
		registry_set_planner(&host->registry, &host->planner);
		pool_sim_wipe(host);
		pool_sim_start(host);
	}
	return sim;
}

void pool_sim_free(struct pool_sim *sim)
{
	for (struct sim_pool_host *host = sim->host; host < sim->host + POOL_SIM_HOSTS; host++) {
		pool_sim_crash(host);
		buffer_fini(&host->disk.memory);
		host->registry.ops->free(host->registry.self);
	}
	pool_sim_rewind_registry(sim, 0, 0);
	pool_sim_rewind_registry(sim, 1, 0);
	memory_free(sim);
}
