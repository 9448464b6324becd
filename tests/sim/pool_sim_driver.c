/* pool_sim_driver.c - the driver of a host's agent, and the view of its planner; see pool_sim.h. */
#include "core/base/minmax.h"
#include "tests/sim/pool_sim.h"

#define TASK_TIME_MAX 200 /* msec */

static size_t index_of(const struct sim_pool_host *host, const void *replica)
{
	return (size_t)((const struct sim_replica *)replica - host->replica);
}

static struct sim_directory *directory_of(struct sim_pool_host *host, const void *replica)
{
	return &host->disk.directory[index_of(host, replica)];
}

/* ---- the planner ---- */

static enum pool_name_use find_name_use(const struct sim_pool_host *host, const struct pool_spec *spec)
{
	struct pool_sim *sim = host->sim;
	enum pool_name_use use = NAME_IS_FREE;

	for (size_t n = 0; n < sim->stores; n++)
		POOL_SIM_EACH_HOST (other, sim)
			if (pool_sim_reaches(host, other) && other->replica[n].is_open &&
				pool_spec_same_name(spec, &sim->store[n].spec) && use != NAME_IS_PLACED &&
				!tombstones_have(&registry_of(&host->registry)->tombstones, sim->store[n].generation))
				use = other->disk.directory[n].placement.record.generation != 0 ? NAME_IS_PLACED
												: NAME_IS_SERVED;
	return use;
}

static struct pool_candidate candidate_of(const struct sim_pool_host *host, const struct sim_pool_host *other,
	const struct pool_spec *spec, enum pool_purpose purpose)
{
	char number = (char)(other - host->sim->host);
	struct pool_candidate candidate = {.peer = other->disk.key,
		.name = {'h', (char)('0' + number)},
		.obstacle = OBSTACLE_DOWN};
	struct pool_daemon daemon = {.standing = other->agent.refusals > 0 ? STANDING_FULL : STANDING_OPEN};

	if (!pool_sim_reaches(host, other))
		return candidate;
	daemon.standing = pool_room_standing(&other->room,
		other->replicas.drain != DRAIN_OFF ? STANDING_DRAINED : daemon.standing);
	candidate.zone[0] = (char)('a' + number % 3);
	candidate.run = other->agent.self.run;
	candidate.reports = &other->agent.reports;
	candidate.obstacle = pool_room_obstacle(&daemon, spec, purpose);
	return candidate;
}

void pool_driver_look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	const struct sim_pool_host *host = self;
	struct pool_sim *sim = host->sim;

	for (size_t i = 0; i < POOL_SIM_HOSTS; i++)
		sim->candidate[i] = candidate_of(host, &sim->host[i], spec, purpose);
	*out = (struct pool_view){sim->candidate, POOL_SIM_HOSTS, 3,
		purpose == FOR_MOVE || !spec->kind[0] ? NAME_IS_FREE : find_name_use(host, spec), false,
		pool_sim_next_generation(sim), POOL_SIM_WALL_AHEAD + sim->now};
}

/* ---- replicas ---- */

static void update_replica(void *self, void *replica, const struct pool_placement *placement)
{
	struct sim_pool_host *host = self;
	const struct pool_record *record = &placement->record;
	size_t own = pool_record_find(record, &host->disk.key);

	if (record->phase == POOL_FOUNDING)
		return;
	replica_life_set_founded(&host->hosted[index_of(host, replica)].life,
		own < record->hosts &&
			(record->host[own].state == POOL_HOST_JOINING || record->host[own].state == POOL_HOST_LEAVING));
	((struct sim_replica *)replica)->may_bootstrap = false;
}

/* A replica that a serve line has opened stays as it is. */
static void *open_replica(void *self, const struct pool_placement *placement)
{
	struct sim_pool_host *host = self;
	size_t n = pool_sim_find(host->sim, placement->record.generation);
	const struct sim_directory *directory = &host->disk.directory[n];
	struct sim_replica *replica = &host->replica[n];

	pool_sim_require(host->sim, directory->incarnation != 0, "a replica was opened without a directory");
	pool_daemon_add(host, n, SOURCE_FOUNDING);
	host->hosted[n].is_founder = placement->is_founder;
	update_replica(host, replica, placement);
	return replica;
}

static struct replica_status inspect_replica(void *self, void *replica)
{
	const struct sim_pool_host *host = self;
	const struct sim_entry *last = directory_of(self, replica)->last;
	const struct sim_replica *own = replica;
	const struct replica_life *life = &host->hosted[index_of(host, own)].life;
	struct replica_status status = {.has_line = host->has_line[index_of(host, own)], .fitness = replica_life_fitness(life)};

	if (!own->is_open) {
		status.has_no_vote = replica_life_lacks_vote(life);
		status.departure = replica_life_departure(life);
		return status;
	}
	status.has_no_vote = !pool_log_has_voter(last, directory_of(self, replica)->incarnation);
	if (!last && host->is_disk_full)
		status.fitness = REPLICA_LACKS_ROOM;
	if (!last || last->writes == 0)
		status.content = CONTENT_IS_VOID;
	if (own->leader)
		status.progress = last ? REPLICA_IS_COMPLETE : REPLICA_CATCHES_UP;
	if (!last)
		return status;
	status.has_history = true;
	status.leads = own->leader == host;
	status.is_unused = status.leads && last->writes == 0;
	status.size = last->size;
	status.history = last->history;
	status.last = last->index;
	status.log = (struct pool_log){last->index, u64_max(last->configuration, last->edited), last->settings, true};
	status.is_sole_voter = last->voters == 1 && !status.has_no_vote;
	status.is_just_recovered = last->is_recovery;
	if (pool_group_has_heir(host, index_of(host, own)))
		status.rival = RIVAL_IS_HEIR;
	else if (pool_group_is_split(host, index_of(host, own)))
		status.rival = RIVAL_CONFLICTS;
	status.is_final = last->is_final;
	return status;
}

static enum pool_membership find_member(void *self, void *replica, const struct id *peer)
{
	const struct sim_pool_host *host = self;
	size_t n = index_of(host, replica);
	const struct sim_entry *last = host->disk.directory[n].last;

	if (!pool_group_is_member(host, n))
		return MEMBER_IS_GONE;
	POOL_SIM_EACH_HOST (other, host->sim) {
		const struct sim_entry *theirs = other->disk.directory[n].last;

		if (id_equal(&other->disk.key, peer) && pool_sim_reaches(host, other) && pool_group_is_member(other, n) &&
			(pool_log_contains(last, theirs) || pool_log_contains(theirs, last)))
			return theirs && !other->replica[n].is_observer ? MEMBER_IS_SOUND : MEMBER_IS_IMPAIRED;
	}
	for (size_t i = 0; last && i < last->voters; i++)
		if (id_equal(&last->voter[i].key, peer))
			return MEMBER_IS_SILENT_VOTER;
	return MEMBER_IS_GONE;
}

static void hand_over(void *self, void *replica, uint8_t voters)
{
	struct sim_pool_host *host = self;
	struct sim_hosted *hosted = &host->hosted[index_of(host, replica)];

	hosted->has_left &= hosted->life.is_drained;
	replica_life_hand_over(&hosted->life, host->sim->now, voters);
}

static void dismiss_voter(void *self, void *replica, const struct id *peer)
{
	const struct sim_entry *last = directory_of(self, replica)->last;

	for (size_t i = 0; i < last->voters; i++)
		if (id_equal(&last->voter[i].key, peer))
			((struct sim_replica *)replica)->dismissed |= 1U << i;
}

static void set_sole_voter(void *self, void *replica, enum raft_sole_voter setting)
{
	(void)self;
	((struct sim_replica *)replica)->sole_voter = setting;
}

static void set_heir(void *self, void *replica, const struct heir *heir)
{
	struct sim_pool_host *host = self;

	pool_sim_require(host->sim, id_is_zero(&heir->lineage) || host->sim->store[index_of(host, replica)].recovery,
		"a history without a recovery is an heir");
	((struct sim_replica *)replica)->heir = *heir;
}

static void set_floor(void *self, void *replica, uint8_t voters)
{
	(void)self;
	((struct sim_replica *)replica)->floor = voters;
}

static void add_settings(void *self, void *replica, const struct store_settings *settings)
{
	(void)self;
	((struct sim_replica *)replica)->added = *settings;
}

static void finalize_replica(void *self, void *replica)
{
	(void)self;
	((struct sim_replica *)replica)->must_finalize = true;
}

static bool close_replica(void *self, void *replica, struct pool_voters *voters)
{
	struct sim_pool_host *host = self;
	struct sim_directory *directory = directory_of(host, replica);
	size_t n = index_of(host, replica);

	if (host->replica[n].is_open && pool_log_has_voter(directory->last, directory->incarnation))
		*voters = (struct pool_voters){directory->last->digest, (uint8_t)directory->last->voters};
	directory->was_oversized = host->hosted[n].life.phase == LIFE_TOO_LARGE;
	return pool_daemon_discard(host, n);
}

/* ---- the disk and the registry ---- */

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

static void store_empty(void *self, const struct pool_placement *placement)
{
	struct sim_pool_host *host = self;
	bool has_line = host->has_line[pool_sim_find(host->sim, placement->record.generation)];

	(void)add_task(host, (struct sim_pool_task){has_line ? TASK_STORE : TASK_STORE_EMPTY, .placement = *placement});
}

static void erase_copy(void *self, const struct pool_record *record, enum pool_erasure erasure)
{
	struct sim_pool_host *host = self;

	pool_oracle_on_erase(host, pool_sim_find(host->sim, record->generation), erasure);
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

	POOL_SIM_EACH_HOST (other, host->sim)
		if (id_equal(&other->disk.key, peer) && pool_sim_reaches(host, other))
			return PEER_CONNECTED;
	return PEER_ABSENT;
}

static void announce_destroyed(void *self, uint64_t generation, const struct pool_record *record)
{
	struct pool_sim *sim = ((struct sim_pool_host *)self)->sim;
	const struct sim_store *store = &sim->store[pool_sim_find(sim, generation)];
	struct id group = {{0}};

	(void)record;
	bytes_put_be64(group.byte, generation);
	pool_note_add_destroyed(((struct sim_pool_host *)self)->destroyed, &group);
	pool_sim_require(sim, store->may_be_deleted || store->may_be_checked, "a live store was announced as destroyed");
}

static void announce_replaced(void *self, const struct id *peer)
{
	pool_sim_require(((struct sim_pool_host *)self)->sim, find_peer(self, peer) == PEER_ABSENT,
		"a live daemon was replaced");
}

static const struct pool_driver_ops driver = {.open = open_replica,
	.update = update_replica,
	.inspect = inspect_replica,
	.glance = inspect_replica,
	.membership = find_member,
	.set_sole_voter = set_sole_voter,
	.set_heir = set_heir,
	.set_floor = set_floor,
	.finalize = finalize_replica,
	.add_settings = add_settings,
	.hand_over = hand_over,
	.dismiss = dismiss_voter,
	.close = close_replica,
	.store = store_placement,
	.store_empty = store_empty,
	.erase = erase_copy,
	.remember = remember,
	.read = read_registry,
	.propose = propose,
	.presence = find_peer,
	.announce_destroyed = announce_destroyed,
	.announce_replaced = announce_replaced};

static void write_placement(struct sim_pool_host *host, const struct pool_placement *placement)
{
	size_t n = pool_sim_find(host->sim, placement->record.generation);
	struct sim_directory *directory = &host->disk.directory[n];
	const struct sim_directory *leftover = pool_served_leftover(host, n);

	pool_sim_require(host->sim, !leftover || leftover == directory, "a target has taken over the data of a retired store");
	if (directory->incarnation == 0)
		directory->incarnation = ++host->sim->serial;
	directory->placement = *placement;
}

static void set_leftover_aside(struct sim_pool_host *host, const struct pool_record *record)
{
	struct sim_directory *leftover = pool_served_leftover(host, pool_sim_find(host->sim, record->generation));
	const struct id own = pool_trust_own_history(record, &host->disk.key);

	if (!leftover || (leftover->last && id_equal(&leftover->last->history, &own)))
		return;
	pool_oracle_on_set_aside(host, (size_t)(leftover - host->disk.directory));
	*leftover = (struct sim_directory){0};
}

static void complete_task(struct sim_pool_host *host, struct sim_pool_task *task)
{
	uint64_t generation = task->placement.record.generation;
	struct pool_sim *sim = host->sim;
	struct buffer result = {0};

	if (task->kind == TASK_STORE_EMPTY && !host->is_disk_full)
		set_leftover_aside(host, &task->placement.record);
	if ((task->kind == TASK_STORE || task->kind == TASK_STORE_EMPTY) && !host->is_disk_full)
		write_placement(host, &task->placement);
	else if (task->kind == TASK_ERASE)
		host->disk.directory[pool_sim_find(sim, generation)] = (struct sim_directory){0};
	else if (task->kind == TASK_REMEMBER && !host->is_disk_full)
		buffer_assign(&host->disk.memory, buffer_bytes(&task->bytes));
	else if (task->kind == TASK_READ && sim->registry[host->side].history != 0)
		host->read_history = sim->registry[host->side].history;
	if (task->kind == TASK_READ)
		pool_agent_on_read(&host->agent, sim->now, pool_sim_read(host));
	else if (task->kind == TASK_PROPOSE)
		pool_agent_on_result(&host->agent, sim->now,
			pool_sim_commit(host, buffer_bytes(&task->bytes), &result) && pool_sim_chance(sim, 95));
	else
		pool_agent_on_disk(&host->agent, sim->now, generation, task->kind == TASK_ERASE || !host->is_disk_full);
	buffer_fini(&task->bytes);
	buffer_fini(&result);
}

/* Like pool_peers_turn. */
static void gossip(struct sim_pool_host *host)
{
	const struct sim_pool_host *wanted = NULL;
	const char *notes[POOL_SIM_HOSTS];
	struct buffer answer = {0};
	size_t count = 0;

	POOL_SIM_EACH_HOST (other, host->sim) {
		if (other == host || !pool_sim_reaches(host, other))
			continue;
		notes[count++] = other->destroyed;
		if (pool_gossip_wants(&host->agent.gossip, other->agent.gossip.digest))
			wanted = other;
	}
	pool_agent_on_notes(&host->agent, host->sim->now, notes, count);
	if (!wanted || host->sim->now % POOL_GOSSIP_EVERY != 0)
		return;
	tombstones_encode(&wanted->agent.memory.tombstones, &answer);
	pool_agent_on_tombstones(&host->agent, host->sim->now, buffer_bytes(&answer));
	buffer_fini(&answer);
}

void pool_driver_attach(struct sim_pool_host *host)
{
	const struct tombstones *tombstones = &host->agent.memory.tombstones;

	pool_agent_attach(&host->agent, &driver, host);
	host->destroyed[0] = '\0';
	for (size_t i = 0; i < tombstones_count(tombstones); i++)
		announce_destroyed(host, tombstones_at(tombstones, i).generation, NULL);
}

/* The first host leads, unless a drain has taken its vote. */
static bool leads_registry(const struct sim_pool_host *host)
{
	const struct sim_pool_host *first = host->sim->host;

	while (first < host && first->is_up && first->replicas.drain != DRAIN_OFF && !pool_daemon_has_registry(first))
		first++;
	return first == host && pool_daemon_has_registry(host);
}

void pool_driver_turn(struct sim_pool_host *host)
{
	struct pool_sim *sim = host->sim;
	const struct pool_room room = pool_sim_measure(host);
	const struct agent_view view = {.registry = pool_daemon_has_registry(host) ? registry_of(&host->registry) : NULL,
		.leads = leads_registry(host),
		.repair_after = POOL_SIM_REPAIR_AFTER,
		.wall = POOL_SIM_WALL_AHEAD + sim->now,
		.lacks_room = pool_room_is_exhausted(&room)};

	for (size_t i = host->tasks; i-- > 0;) {
		if (host->task[i].due > sim->now)
			continue;
		struct sim_pool_task task = host->task[i];

		host->task[i] = host->task[--host->tasks];
		complete_task(host, &task);
	}
	if (view.leads && sim->now % 1000 == 0)
		pool_agent_wake(&host->agent, sim->now);
	if (view.lacks_room != pool_room_is_exhausted(&host->room)) {
		pool_agent_report(&host->agent, sim->now, pool_room_for_copies(&room));
		pool_agent_wake(&host->agent, sim->now);
	}
	host->room = room;
	if (sim->now % (POOL_GOSSIP_EVERY / 2) == 0)
		gossip(host);
	pool_agent_turn(&host->agent, sim->now, &view);
	if (host->agent.turned_at == sim->now || host->agent.incoming > 0 || sim->now % 1000 == 0)
		pool_agent_report(&host->agent, sim->now, pool_room_for_copies(&room));
}
