/* pool_agent.c - see pool_agent.h. */
#include "stores/pool/pool_agent.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"

/* All times are in msec. */
#define POLL_EVERY 50 /* for a replica to close or to become final */
#define MOVE_POLL_EVERY 250
#define RETRY_AFTER 1000
#define FAILURES_REPORTED 3 /* a replica that has just been closed may still have its directory locked */
#define RECORDS_PER_MSEC 50 /* limits the share of time that turns take */

/* One turn. */
struct agent_pass {
	struct pool_agent *agent;
	const struct agent_view *view;
	msec now;
	struct registry_changes changes;
	struct id_table names; /* of the records so far, if we lead */
	struct move_planner moves; /* likewise */
	bool needs_read;
};

void pool_agent_init(struct pool_agent *agent, msec now, const struct pool_self *self, struct pool_memory *memory)
{
	*agent = (struct pool_agent){.self = *self, .memory = *memory, .started_at = now, .first_read_at = MSEC_NEVER};
	*memory = (struct pool_memory){0};
}

void pool_agent_attach(struct pool_agent *agent, const struct pool_driver_ops *ops, void *driver)
{
	agent->ops = ops;
	agent->driver = driver;
}

void pool_agent_fini(struct pool_agent *agent)
{
	number_table_free_all(&agent->copies);
	tombstones_fini(&agent->memory.tombstones);
	tombstones_fini(&agent->doomed);
	number_table_fini(&agent->moved);
	pool_absences_fini(&agent->absences);
}

static struct pool_copy *add_copy(struct pool_agent *agent, const struct pool_placement *placement, enum copy_phase phase)
{
	struct pool_copy *copy = memory_new(sizeof *copy);

	*copy = (struct pool_copy){.placement = *placement, .phase = phase, .stray_since = MSEC_NEVER};
	number_table_put(&agent->copies, placement->record.generation, copy);
	return copy;
}

void pool_agent_add_copy(struct pool_agent *agent, const struct pool_placement *placement)
{
	if (!number_table_get(&agent->copies, placement->record.generation))
		(void)add_copy(agent, placement, COPY_STORED);
}

static void wake_at(struct pool_agent *agent, msec at)
{
	agent->due = msec_min(agent->due, at);
}

static void note_fault(struct pool_agent *agent, enum pool_fault fault, const struct pool_spec *spec)
{
	if (agent->fault[fault].count++ == 0 && spec)
		agent->fault[fault].first = *spec;
}

/* ---- the disk ---- */

static bool start_task(struct agent_pass *pass, struct pool_disk_task *task, const struct pool_spec *spec)
{
	if (task->failures >= FAILURES_REPORTED)
		note_fault(pass->agent, POOL_FAULT_DISK, spec);
	if (!task->is_due || task->is_running)
		return false;
	if (pass->now < task->retry_at) {
		wake_at(pass->agent, task->retry_at);
		return false;
	}
	task->is_due = false;
	task->is_running = true;
	return true;
}

void pool_agent_on_disk(struct pool_agent *agent, msec now, uint64_t generation, bool is_done)
{
	struct pool_copy *copy = generation != 0 ? number_table_get(&agent->copies, generation) : NULL;
	struct pool_disk_task *task = copy ? &copy->disk : &agent->memory_disk;

	ASSERT(task->is_running && (copy || generation == 0));
	task->is_running = false;
	task->is_due |= !is_done;
	task->failures = is_done ? 0 : task->failures + 1;
	task->retry_at = is_done ? 0 : now + RETRY_AFTER;
	if (copy && is_done && copy->phase == COPY_CREATING)
		copy->phase = COPY_STORED;
	else if (copy && is_done && copy->phase == COPY_ERASING && copy->erasure == ERASE_MOVED)
		memory_free(number_table_remove(&agent->copies, generation));
	else if (copy && is_done && copy->phase == COPY_ERASING)
		copy->phase = COPY_ERASED;
	pool_agent_wake(agent, now);
}

void pool_agent_on_reopened(struct pool_agent *agent, msec now, uint64_t generation)
{
	struct pool_copy *copy = number_table_get(&agent->copies, generation);

	if (copy && copy->phase == COPY_OPEN)
		copy->disk.is_due = true;
	pool_agent_wake(agent, now);
}

/* ---- one copy ---- */

static bool is_move_target(const struct pool_agent *agent, const struct pool_record *record)
{
	size_t own = pool_record_find(record, &agent->self.peer);

	return own < record->hosts && record->host[own].state == POOL_HOST_JOINING;
}

/* The target of a move does not count, because the store had its replicas without it. */
static bool is_needed_here(const struct pool_agent *agent, const struct pool_record *record)
{
	return record->phase != POOL_FOUNDING && !is_move_target(agent, record);
}

static bool must_wait_to_open(struct agent_pass *pass, const struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_spec *spec = &copy->placement.record.spec;

	/* It needs no other host to accept writes, and may have been destroyed while this host was removed. */
	if (spec->replicas == 1 && agent->first_read_at == MSEC_NEVER && pass->now < agent->started_at + POOL_SOLE_WAIT) {
		wake_at(agent, agent->started_at + POOL_SOLE_WAIT);
		return true;
	}
	TABLE_EACH (const struct pool_copy, other, &agent->copies)
		if ((other->phase == COPY_CLOSING || other->phase == COPY_ERASING) &&
			pool_spec_same_name(spec, &other->placement.record.spec))
			return true;
	return false;
}

static void close_copy(struct agent_pass *pass, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;

	if (copy->replica && !agent->ops->close(agent->driver, copy->replica, &copy->voters)) {
		wake_at(agent, pass->now + POLL_EVERY);
		return;
	}
	copy->replica = NULL;
	if (copy->disk.is_running)
		return;
	copy->phase = COPY_ERASING;
	copy->disk = (struct pool_disk_task){.is_due = true};
}

static void advance_copy(struct agent_pass *pass, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *record = &copy->placement.record;

	if (copy->phase == COPY_STORED && !must_wait_to_open(pass, copy)) {
		copy->phase = COPY_OPEN;
		copy->replica = agent->ops->open(agent->driver, &copy->placement);
		wake_at(agent, pass->now + MOVE_POLL_EVERY);
	}
	if (copy->phase == COPY_CLOSING)
		close_copy(pass, copy);
	if (copy->phase != COPY_CLOSING && start_task(pass, &copy->disk, &record->spec)) {
		if (copy->phase == COPY_ERASING)
			agent->ops->erase(agent->driver, record, copy->erasure);
		else
			agent->ops->store(agent->driver, &copy->placement);
	}
	agent->unsettled += copy->phase < COPY_OPEN && is_needed_here(agent, record);
}

static bool same_hosts(const struct pool_record *a, const struct pool_record *b)
{
	for (size_t i = 0; i < a->hosts && i < b->hosts; i++)
		if (!id_equal(&a->host[i].peer, &b->host[i].peer) || a->host[i].state != b->host[i].state ||
			a->host[i].line != b->host[i].line || strcmp(a->host[i].name, b->host[i].name) != 0)
			return false;
	return a->hosts == b->hosts && a->spec.replicas == b->spec.replicas;
}

/* A store that has had a history is live, whatever the registry says. */
static void refresh_placement(struct pool_agent *agent, struct pool_copy *copy, const struct step_input *input)
{
	struct pool_placement *placement = &copy->placement;
	const struct pool_record *record = input->record;
	bool is_founded = input->status.has_history || (record && record->phase != POOL_FOUNDING);
	bool has_new_hosts = record && pool_record_find(record, &agent->self.peer) < record->hosts &&
		!same_hosts(record, &placement->record);

	if (!has_new_hosts && !(is_founded && placement->record.phase == POOL_FOUNDING))
		return;
	if (has_new_hosts) {
		placement->record.spec.replicas = record->spec.replicas;
		placement->record.hosts = record->hosts;
		memcpy(placement->record.host, record->host, sizeof record->host);
	}
	if (is_founded) {
		placement->record.phase = POOL_LIVE;
		placement->is_founder = false;
	}
	copy->disk.is_due = true;
	if (copy->replica)
		agent->ops->update(agent->driver, copy->replica, placement);
}

/* ---- successors ---- */

static bool is_twin(const struct pool_agent *agent, const struct id *peer)
{
	for (size_t i = 0; i < POOL_TWINS_MAX; i++)
		if (id_equal(&agent->memory.twin[i], peer))
			return true;
	return false;
}

static void add_twin(struct pool_agent *agent, const struct id *peer)
{
	struct id *twin = agent->memory.twin;

	memmove(twin + 1, twin, (POOL_TWINS_MAX - 1) * sizeof *twin);
	twin[0] = *peer;
	agent->memory_disk.is_due = true;
}

/* A daemon takes at most one place in a live store, but confirms a destruction for all earlier keys of its host. */
static bool may_succeed(const struct pool_agent *agent, const struct pool_record *record, const struct pool_host *host)
{
	if (strcmp(host->name, agent->self.name) != 0 || id_equal(&host->peer, &agent->self.peer))
		return false;
	if (record->phase == POOL_DESTROYING)
		return host->state != POOL_HOST_REMOVED && host->state != POOL_HOST_DELETED;
	return host->state != POOL_HOST_LEAVING && pool_record_find(record, &agent->self.peer) == record->hosts;
}

/* A key that has ever answered beside ours belongs to another daemon of this host, which may only be restarting. */
static size_t find_predecessor(struct agent_pass *pass, const struct pool_record *record)
{
	struct pool_agent *agent = pass->agent;
	size_t at = 0;

	while (at < record->hosts && !may_succeed(agent, record, &record->host[at]))
		at++;
	if (at == record->hosts)
		return POOL_HOSTS_MAX;
	const struct pool_host *host = &record->host[at];
	enum pool_presence presence = agent->ops->presence(agent->driver, &host->peer);

	if (presence == PEER_CONNECTED && !is_twin(agent, &host->peer))
		add_twin(agent, &host->peer);
	if (presence == PEER_CONNECTED || (is_twin(agent, &host->peer) && host->state != POOL_HOST_REMOVED))
		return POOL_HOSTS_MAX;
	agent->unsettled += record->phase == POOL_LIVE || record->phase == POOL_CHECKING;
	if (presence == PEER_ABSENT && pass->now >= msec_after(agent->first_read_at, POOL_SUCCESSOR_WAIT)) {
		agent->ops->announce_replaced(agent->driver, &host->peer);
		return at;
	}
	wake_at(agent, pass->now + RETRY_AFTER / 4);
	return POOL_HOSTS_MAX;
}

/* ---- one store ---- */

static void delete_copy(struct pool_agent *agent, struct pool_copy *copy, const struct pool_record *record)
{
	if (!copy)
		copy = add_copy(agent, &(struct pool_placement){.record = *record}, COPY_CREATING);
	if (copy->phase >= COPY_CLOSING)
		return;
	copy->phase = COPY_CLOSING;
	agent->ops->announce_destroyed(agent->driver, record->generation, record);
}

static void act(struct agent_pass *pass, enum pool_action action, struct pool_copy *copy, const struct pool_record *next)
{
	struct pool_agent *agent = pass->agent;

	if (action == ACTION_DISMISS && copy) {
		for (const struct pool_host *host = next->host; host < next->host + next->hosts; host++)
			if (!pool_host_stays(host) &&
				agent->ops->membership(agent->driver, copy->replica, &host->peer) == MEMBER_IS_SILENT_VOTER)
				agent->ops->dismiss(agent->driver, copy->replica, &host->peer);
		agent->read_at = pass->now + MOVE_POLL_EVERY;
	} else if (action == ACTION_FOUND || action == ACTION_JOIN) {
		struct pool_placement placement = {*next, action == ACTION_FOUND};

		add_copy(agent, &placement, COPY_CREATING)->disk.is_due = true;
	} else if (action == ACTION_FINALIZE && copy) {
		agent->ops->finalize(agent->driver, copy->replica);
		wake_at(agent, pass->now + POLL_EVERY);
	} else if (action == ACTION_WRITE) {
		registry_put(&pass->changes, pass->view->registry, next, IF_UNCHANGED);
	} else if (action == ACTION_BURY) {
		registry_bury(&pass->changes, (struct tombstone){next->generation, next->changed_at});
	}
}

static void note_stray(struct agent_pass *pass, struct pool_copy *copy, bool is_stray)
{
	copy->stray_since = is_stray ? msec_min(copy->stray_since, pass->now) : MSEC_NEVER;
	if (is_stray && pass->now >= copy->stray_since + POOL_STRAY_AFTER)
		note_fault(pass->agent, POOL_FAULT_STRAY, &copy->placement.record.spec);
	else if (is_stray)
		wake_at(pass->agent, copy->stray_since + POOL_STRAY_AFTER);
}

/* No event tells that a copy is complete, or that a member has gone. */
static void watch_move(struct agent_pass *pass, const struct pool_copy *copy, struct step_input *input)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *record = input->record;

	if (!record || (!pool_record_is_moving(record) && pool_record_find(record, &agent->self.peer) < record->hosts))
		return;
	for (size_t i = 0; i < record->hosts; i++)
		input->member[i] = agent->ops->membership(agent->driver, copy->replica, &record->host[i].peer);
	if (pool_record_count(record, POOL_HOST_LISTED) < record->hosts ||
		pool_record_find(record, &agent->self.peer) == record->hosts)
		wake_at(agent, pass->now + MOVE_POLL_EVERY);
}

static void move_copy(struct pool_agent *agent, struct pool_copy *copy, enum pool_action action,
	const struct pool_record *record)
{
	uint8_t handover = action == ACTION_HAND_OVER ? record->spec.replicas : 0;

	if (action == ACTION_DELETE_MOVED) {
		copy->phase = COPY_CLOSING;
		copy->erasure = ERASE_MOVED;
		number_table_put(&agent->moved, record->generation, agent);
	} else if (handover != copy->handover) {
		copy->handover = handover;
		agent->ops->hand_over(agent->driver, copy->replica, handover);
	}
}

/* One of `record` and `copy` may be NULL. */
static void step_store(struct agent_pass *pass, const struct pool_record *record, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *any = record ? record : &copy->placement.record;
	struct step_input input = {.self = &agent->self,
		.record = record,
		.has_tombstone = tombstones_have(&agent->memory.tombstones, any->generation) ||
			tombstones_have(&agent->doomed, any->generation),
		.copy = number_table_get(&agent->moved, any->generation) ? STEP_MOVED_COPY : STEP_NO_COPY,
		.predecessor = record ? find_predecessor(pass, record) : POOL_HOSTS_MAX,
		.lacks_memory = pass->view->lacks_memory,
		.time = tombstones_next_time(&agent->memory.tombstones, pass->view->wall)};
	struct pool_record next;

	if (copy) {
		input.copy = copy->phase == COPY_ERASED ? STEP_DELETED_COPY : STEP_HAS_COPY;
		input.stored = &copy->placement.record;
		input.voters = copy->voters;
	}
	if (copy && copy->phase == COPY_OPEN) {
		input.status = agent->ops->inspect(agent->driver, copy->replica);
		watch_move(pass, copy, &input);
	}
	if (input.status.is_too_large || (input.lacks_memory && record && is_move_target(agent, record))) {
		agent->too_large++;
		agent->tight_until = pass->now + POOL_TIGHT_FOR;
	}
	enum pool_action action = pool_step(&input, &next);

	if (action == ACTION_DELETE)
		delete_copy(agent, copy, any);
	else if (copy && copy->phase <= COPY_OPEN)
		refresh_placement(agent, copy, &input);
	if (copy && copy->phase == COPY_OPEN)
		move_copy(agent, copy, action, any);
	if (copy)
		note_stray(pass, copy,
			action == ACTION_REPORT && copy->phase <= COPY_OPEN && agent->first_read_at != MSEC_NEVER &&
				pass->view->registry);
	if (action > ACTION_DELETE && agent->access == REGISTRY_FRESH)
		act(pass, action, copy, &next);
	else if (action > ACTION_DELETE)
		pass->needs_read = true;
	agent->unsettled += action == ACTION_JOIN && is_needed_here(agent, &next);
}

/* ---- the registry ---- */

static void review_record(struct agent_pass *pass, const struct pool_record *record)
{
	struct id kind = id_hash(bytes_of_text(record->spec.kind)), key = id_derive(&kind, bytes_of_text(record->spec.name));
	msec left = record->changed_at + POOL_STUCK_AFTER - pass->view->wall;

	if (id_table_get(&pass->names, &key))
		note_fault(pass->agent, POOL_FAULT_DUPLICATE, &record->spec);
	id_table_put(&pass->names, &key, pass);
	if (record->phase != POOL_LIVE && left > 0)
		wake_at(pass->agent, pass->now + left);
	else if (record->phase != POOL_LIVE)
		note_fault(pass->agent, record->phase == POOL_FOUNDING ? POOL_FAULT_FOUNDING : POOL_FAULT_DESTROYING,
			&record->spec);
}

static void plan_move(struct agent_pass *pass, struct pool_record record)
{
	enum move_verdict verdict = move_plan_repair(&pass->moves, &record);

	if (verdict == MOVE_PLANNED && pass->agent->access == REGISTRY_FRESH)
		registry_put(&pass->changes, pass->view->registry, &record, IF_UNCHANGED);
	else if (verdict == MOVE_PLANNED)
		pass->needs_read = true;
	else if (verdict == MOVE_LACKS_HOST || verdict == MOVE_IS_PAUSED)
		note_fault(pass->agent, verdict == MOVE_IS_PAUSED ? POOL_FAULT_PAUSED : POOL_FAULT_NO_HOST, &record.spec);
}

/* The daemon and the registry each get the tombstones of the other. pool_step handles those that still have a record. */
static void exchange_tombstones(struct agent_pass *pass)
{
	const struct registry *registry = pass->view->registry;
	struct tombstones *own = &pass->agent->memory.tombstones;

	for (size_t n = 0; n < tombstones_count(&registry->tombstones); n++) {
		struct tombstone tombstone = tombstones_at(&registry->tombstones, n);

		if (!tombstones_add(own, tombstone))
			continue;
		pass->agent->memory_disk.is_due = true;
		pass->agent->ops->announce_destroyed(pass->agent->driver, tombstone.generation, NULL);
		(void)number_table_remove(&pass->agent->moved, tombstone.generation);
	}
	for (size_t n = tombstones_count(own); n-- > 0;) {
		struct tombstone tombstone = tombstones_at(own, n);

		if (!tombstones_lack(&registry->tombstones, tombstone) || registry_has(registry, tombstone.generation))
			continue;
		if (pass->agent->access == REGISTRY_FRESH)
			registry_bury(&pass->changes, tombstone);
		else
			pass->needs_read = true;
	}
}

static void step_records(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;
	const struct registry *registry = pass->view->registry;
	struct pool_record record;

	exchange_tombstones(pass);
	if (pass->view->leads) {
		move_planner_init(&pass->moves, registry);
		wake_at(agent, move_planner_time(&pass->moves, &agent->absences, pass->now, pass->view->repair_after));
		for (size_t i = 0; i < pass->moves.replaced.count; i++)
			agent->ops->announce_replaced(agent->driver, &pass->moves.replaced.id[i]);
	}
	agent->records = registry_count(registry) + tombstones_count(&registry->tombstones) / 10;
	for (size_t n = 0; n < registry_count(registry); n++) {
		if (!registry_at(registry, n, &record)) {
			if (pass->view->leads)
				note_fault(agent, POOL_FAULT_BAD_RECORD, NULL);
			continue;
		}
		if (record.phase == POOL_DESTROYING &&
			tombstones_add(&agent->doomed, (struct tombstone){record.generation, record.changed_at}))
			agent->ops->announce_destroyed(agent->driver, record.generation, &record);
		agent->incoming += record.phase == POOL_LIVE && is_move_target(agent, &record);
		if (pass->view->leads) {
			review_record(pass, &record);
			plan_move(pass, record);
		}
		step_store(pass, &record, number_table_get(&agent->copies, record.generation));
	}
}

static void step_copies(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;
	const struct registry *registry = pass->view->registry;

	for (size_t n = agent->copies.count; n-- > 0;) {
		struct pool_copy *copy = agent->copies.slot[n].value;
		uint64_t generation = copy->placement.record.generation;

		if (registry && registry_has(registry, generation))
			continue;
		if (copy->phase != COPY_ERASED)
			step_store(pass, NULL, copy);
		else
			memory_free(number_table_remove(&agent->copies, generation));
	}
	TABLE_EACH (struct pool_copy, copy, &agent->copies)
		advance_copy(pass, copy);
}

static void use_registry(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;
	struct buffer command = {0};

	if (agent->access == REGISTRY_FRESH)
		agent->access = pass->changes.count > 0 ? REGISTRY_WRITING : REGISTRY_IDLE;
	if (pass->changes.count > 0) {
		registry_command(&pass->changes, &command);
		agent->ops->propose(agent->driver, buffer_bytes(&command));
		buffer_fini(&command);
	}
	if (agent->access != REGISTRY_IDLE || !pass->view->registry ||
		(!pass->needs_read && agent->first_read_at != MSEC_NEVER))
		return;
	if (pass->now < agent->read_at) {
		wake_at(agent, agent->read_at);
		return;
	}
	agent->access = REGISTRY_READING;
	agent->ops->read(agent->driver);
}

void pool_agent_turn(struct pool_agent *agent, msec now, const struct agent_view *view)
{
	struct agent_pass pass = {.agent = agent, .view = view, .now = now};

	if (!view->registry)
		agent->access = REGISTRY_IDLE;
	if (now < pool_agent_deadline(agent))
		return;
	agent->due = MSEC_NEVER;
	agent->turned_at = now;
	agent->unsettled = agent->incoming = agent->too_large = 0;
	memset(agent->fault, 0, sizeof agent->fault);
	if (!view->leads)
		pool_absences_fini(&agent->absences);
	if (view->registry)
		step_records(&pass);
	step_copies(&pass);
	if (agent->access == REGISTRY_FRESH && agent->unsettled == 0 && !id_equal(&agent->memory.settled, &agent->self.peer)) {
		agent->memory.settled = agent->self.peer;
		agent->memory_disk.is_due = true;
	}
	pass.needs_read |= agent->unsettled == 0 && !id_equal(&agent->memory.settled, &agent->self.peer);
	if (start_task(&pass, &agent->memory_disk, NULL))
		agent->ops->remember(agent->driver, &agent->memory);
	use_registry(&pass);
	id_table_fini(&pass.names);
	move_planner_fini(&pass.moves);
}

msec pool_agent_deadline(const struct pool_agent *agent)
{
	if (agent->access == REGISTRY_FRESH)
		return 0;
	return msec_max(agent->due, agent->turned_at + (msec)(agent->records / RECORDS_PER_MSEC));
}

void pool_agent_wake(struct pool_agent *agent, msec now)
{
	wake_at(agent, now);
}

void pool_agent_on_read(struct pool_agent *agent, msec now, bool is_done)
{
	if (agent->access != REGISTRY_READING)
		return;
	agent->access = is_done ? REGISTRY_FRESH : REGISTRY_IDLE;
	agent->read_at = is_done ? now + 1 : now + RETRY_AFTER / 4;
	if (is_done)
		agent->first_read_at = msec_min(agent->first_read_at, now);
	pool_agent_wake(agent, now);
}

void pool_agent_on_result(struct pool_agent *agent, msec now, bool is_done)
{
	if (agent->access != REGISTRY_WRITING)
		return;
	agent->access = REGISTRY_IDLE;
	agent->read_at = is_done ? now : now + RETRY_AFTER / 4;
	pool_agent_wake(agent, now);
}

static uint64_t weight_of(const struct tombstones *set)
{
	return set->by_time.weight + set->by_generation.weight;
}

uint64_t pool_agent_memory(const struct pool_agent *agent)
{
	return weight_of(&agent->memory.tombstones) + weight_of(&agent->doomed) +
		agent->copies.count * sizeof(struct pool_copy) +
		(agent->copies.count + agent->moved.count) * 2 * sizeof *agent->copies.slot;
}

bool pool_agent_has_opened(const struct pool_agent *agent)
{
	TABLE_EACH (const struct pool_copy, copy, &agent->copies)
		if (copy->phase == COPY_STORED)
			return false;
	return true;
}

bool pool_agent_is_settled(const struct pool_agent *agent)
{
	return agent->unsettled == 0 && id_equal(&agent->memory.settled, &agent->self.peer);
}
