/* pool_agent_copy.c - the life of one copy, from its placement on disk to its deletion; see the phases in pool_agent.h. */
#include "stores/pool/pool_agent_internal.h"

#include <string.h>

#include "core/base/memory.h"
#include "stores/pool/pool_log.h"

struct pool_copy *pool_agent_new_copy(struct pool_agent *agent, const struct pool_placement *placement, enum copy_phase phase)
{
	struct pool_copy *copy = memory_new(sizeof *copy);

	*copy = (struct pool_copy){.placement = *placement,
		.phase = phase,
		.stray_since = MSEC_NEVER,
		.suspect_since = MSEC_NEVER,
		.behind_since = MSEC_NEVER};
	/* A founder that restarts without a history may have missed the bootstrap, and then fetches like any new copy. */
	copy->maturity = placement->is_founder && phase == COPY_CREATING ? COPY_IS_ESTABLISHED : COPY_IS_UNINSPECTED;
	number_table_put(&agent->copies, placement->record.generation, copy);
	return copy;
}

void pool_agent_add_copy(struct pool_agent *agent, const struct pool_placement *placement, msec written_at)
{
	if (!number_table_get(&agent->copies, placement->record.generation))
		pool_agent_new_copy(agent, placement, COPY_STORED)->last_seen.written_at = written_at;
}

void pool_agent_watch_log(const struct pool_agent *agent, msec now, struct pool_copy *copy, const struct replica_status *status)
{
	if (status->last != 0)
		pool_trust_watch_log(&copy->last_seen, now + agent->wall_ahead, status->last);
}

/* ---- the disk ---- */

bool pool_agent_start_task(struct agent_pass *pass, struct pool_disk_task *task, const struct pool_spec *spec)
{
	if (task->failures >= POOL_FAILURES_REPORTED)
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

	if (copy && copy->phase == COPY_OPEN) {
		const struct replica_status status = agent->ops->glance(agent->driver, copy->replica);

		pool_agent_watch_log(agent, now, copy, &status);
		copy->disk.is_due = true;
	}
	pool_agent_wake(agent, now);
}

/* ---- one copy ---- */

void pool_agent_note_unchecked(struct agent_pass *pass, const struct pool_copy *copy)
{
	msec reported_at = pass->agent->started_at + POOL_SOLE_WAIT;

	if (pass->now >= reported_at)
		note_fault(pass->agent, POOL_FAULT_UNCHECKED, &copy->placement.record.spec);
	else
		wake_at(pass->agent, reported_at);
}

static bool must_wait_to_open(struct agent_pass *pass, const struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_spec *spec = &copy->placement.record.spec;

	if (awaits_read_to_found(agent, copy)) {
		pool_agent_note_unchecked(pass, copy);
		return true;
	}
	/* It may have been destroyed while this host was removed. When it opens without a read, it answers only local reads. */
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

/* Returns false if it has to be repeated. */
static bool close_replica(struct agent_pass *pass, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;

	if (!copy->replica)
		return true;
	copy->content = agent->ops->inspect(agent->driver, copy->replica).content;
	if (!agent->ops->close(agent->driver, copy->replica, &copy->voters)) {
		wake_at(agent, pass->now + POLL_EVERY);
		return false;
	}
	copy->replica = NULL;
	return true;
}

static void close_copy(struct agent_pass *pass, struct pool_copy *copy)
{
	if (!close_replica(pass, copy))
		return;
	if (pool_trust_must_keep(copy->destruction, copy->content))
		copy->erasure = ERASE_SET_ASIDE;
	if (copy->placement.is_founder && copy->voters.count == 0)
		copy->voters = pool_voters_unfounded(&copy->placement.record);
	if (copy->disk.is_running)
		return;
	copy->phase = COPY_ERASING;
	copy->disk = (struct pool_disk_task){.is_due = true};
}

void pool_agent_note_suspect(struct agent_pass *pass, struct pool_copy *copy, enum pool_fault fault, msec patience)
{
	copy->suspect_since = msec_min(copy->suspect_since, pass->now);
	if (pass->now >= copy->suspect_since + patience)
		note_fault(pass->agent, fault, &copy->placement.record.spec);
	else
		wake_at(pass->agent, copy->suspect_since + patience);
}

/* A copy that may have been destroyed is closed, but only a tombstone or its record can delete it. */
static void review_visibility(struct agent_pass *pass, struct pool_copy *copy)
{
	const struct pool_agent *agent = pass->agent;
	const struct registry *registry = pass->view->registry;
	uint64_t generation = copy->placement.record.generation;
	bool is_announced = pool_gossip_is_announced(&agent->gossip, generation);

	if (is_announced ||
		(number_table_get(&agent->memory.unconfirmed, generation) &&
			!(registry && registry_has(registry, generation)))) {
		if (!close_replica(pass, copy))
			return;
		copy->phase = COPY_HIDDEN;
		copy->handover = 0;
		pool_agent_note_suspect(pass, copy, is_announced ? POOL_FAULT_ANNOUNCED : POOL_FAULT_UNCONFIRMED,
			POOL_STRAY_AFTER);
	} else if (copy->phase == COPY_HIDDEN) {
		copy->phase = COPY_STORED;
		copy->voters = (struct pool_voters){0};
	}
}

/* Adopted stores of one name have one id, and so one directory. */
static bool shares_directory(const struct pool_agent *agent, const struct pool_copy *copy)
{
	const struct pool_record *record = &copy->placement.record;

	TABLE_EACH (const struct pool_copy, other, &agent->copies)
		if (other != copy && other->phase != COPY_CREATING && other->phase != COPY_ERASED &&
			other->placement.record.is_adopted && pool_spec_same_name(&record->spec, &other->placement.record.spec))
			return true;
	return false;
}

static void run_disk_task(struct agent_pass *pass, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *record = &copy->placement.record;
	size_t own = pool_record_find(record, &agent->self.peer);
	bool must_start_empty = copy->phase == COPY_CREATING && record->is_adopted && record->host[own].line != LINE_IN_FORCE;

	if ((must_start_empty && shares_directory(agent, copy)) || !pool_agent_start_task(pass, &copy->disk, &record->spec))
		return;
	if (copy->phase == COPY_ERASING)
		agent->ops->erase(agent->driver, record, copy->erasure);
	else if (must_start_empty)
		agent->ops->store_empty(agent->driver, &copy->placement);
	else
		agent->ops->store(agent->driver, &copy->placement);
}

void pool_agent_advance_copy(struct agent_pass *pass, struct pool_copy *copy)
{
	struct pool_agent *agent = pass->agent;
	const struct pool_record *record = &copy->placement.record;

	if (copy->phase >= COPY_STORED && copy->phase <= COPY_HIDDEN)
		review_visibility(pass, copy);
	if (copy->phase == COPY_STORED && !must_wait_to_open(pass, copy)) {
		copy->phase = COPY_OPEN;
		copy->replica = agent->ops->open(agent->driver, &copy->placement);
		wake_at(agent, pass->now + MOVE_POLL_EVERY);
	}
	if (copy->phase == COPY_CLOSING)
		close_copy(pass, copy);
	if (copy->phase != COPY_CLOSING)
		run_disk_task(pass, copy);
	agent->unsettled += copy->phase < COPY_OPEN && is_needed_here(agent, record);
}

static bool same_hosts(const struct pool_record *a, const struct pool_record *b)
{
	for (size_t i = 0; i < a->hosts && i < b->hosts; i++)
		if (!id_equal(&a->host[i].peer, &b->host[i].peer) || a->host[i].state != b->host[i].state ||
			a->host[i].line != b->host[i].line || strcmp(a->host[i].name, b->host[i].name) != 0)
			return false;
	return a->hosts == b->hosts;
}

void pool_agent_refresh_placement(struct pool_agent *agent, struct pool_copy *copy, const struct step_input *input)
{
	struct pool_placement *placement = &copy->placement;
	const struct pool_record *record = input->record;
	bool is_founded = input->status.has_history || (record && record->phase != POOL_FOUNDING);
	bool has_new_hosts = record && pool_record_find(record, &agent->self.peer) < record->hosts &&
		(!same_hosts(record, &placement->record) || pool_log_replicas(input) != placement->record.spec.replicas);

	if (!has_new_hosts && !(is_founded && placement->record.phase == POOL_FOUNDING))
		return;
	if (has_new_hosts) {
		placement->record.spec.replicas = pool_log_replicas(input);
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

void pool_agent_delete_copy(struct pool_agent *agent, struct pool_copy *copy, const struct step_input *input)
{
	const struct pool_record *record = input->record ? input->record : input->stored;
	size_t own = pool_record_find(record, &agent->self.peer);
	bool is_founder = input->copy == STEP_NO_COPY && own < record->hosts && record->host[own].run == agent->self.run;

	if (!copy)
		copy = pool_agent_new_copy(agent, &(struct pool_placement){.record = *record, .is_founder = is_founder},
			COPY_CREATING);
	if (copy->phase >= COPY_CLOSING)
		return;
	copy->placement.is_founder &= !input->status.has_history;
	copy->phase = COPY_CLOSING;
	const struct tombstone tombstone = pool_agent_find_tombstone(agent, record->generation);

	copy->destruction = pool_trust_destruction(input->record, &tombstone, &copy->last_seen);
	agent->ops->announce_destroyed(agent->driver, record->generation, record);
}
