/* pool_agent.c - the turn; see pool_agent.h. pool_agent_internal.h lists the other parts. */
#include "stores/pool/pool_agent_internal.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "stores/pool/pool_retirement.h"

#define RECORDS_PER_MSEC 50 /* limits the share of time that turns take */

void pool_agent_init(struct pool_agent *agent, msec now, const struct pool_self *self, struct pool_memory *memory)
{
	*agent = (struct pool_agent){.self = *self, .memory = *memory, .started_at = now, .first_read_at = MSEC_NEVER};
	*memory = (struct pool_memory){0};
	pool_gossip_on_change(&agent->gossip, &agent->memory.tombstones);
}

void pool_agent_attach(struct pool_agent *agent, const struct pool_driver_ops *ops, void *driver)
{
	agent->ops = ops;
	agent->driver = driver;
}

void pool_agent_fini(struct pool_agent *agent)
{
	number_table_free_all(&agent->copies);
	pool_memory_fini(&agent->memory);
	pool_gossip_fini(&agent->gossip);
	tombstones_fini(&agent->doomed);
	number_table_fini(&agent->moved);
	number_table_free_all(&agent->refused);
	pool_reports_fini(&agent->reports);
	move_waits_fini(&agent->waits);
	pool_absences_fini(&agent->absences);
}

/* ---- the registry ---- */

static void note_record_fault(struct agent_pass *pass, enum pool_fault fault, const struct pool_record *record)
{
	struct pool_fault_tally *tally = &pass->agent->fault[fault];
	const struct pool_host *absent = tally->count == 0 ? pool_retirement_absent_host(pass->view->registry, record) : NULL;

	if (absent)
		snprintf(tally->absent, sizeof tally->absent, "%s", absent->name);
	note_fault(pass->agent, fault, &record->spec);
}

static void review_record(struct agent_pass *pass, const struct pool_record *record)
{
	struct id key = pool_spec_key(&record->spec);
	msec left = record->changed_at + POOL_STUCK_AFTER - pass->view->wall;

	if (id_table_get(&pass->names, &key))
		note_fault(pass->agent, POOL_FAULT_DUPLICATE, &record->spec);
	id_table_put(&pass->names, &key, pass);
	if (record->phase != POOL_LIVE && left > 0)
		wake_at(pass->agent, pass->now + left);
	else if (record->phase != POOL_LIVE)
		note_record_fault(pass, record->phase == POOL_FOUNDING ? POOL_FAULT_FOUNDING : POOL_FAULT_DESTROYING, record);
}

static void plan_move(struct agent_pass *pass, struct pool_record record)
{
	enum pool_remark remark = move_find_remark(&pass->moves, &record);
	enum move_verdict verdict = move_plan_repair(&pass->moves, &record);

	wake_at(pass->agent, pass->moves.due);
	if (remark != POOL_REMARKS && verdict != MOVE_PLANNED)
		count_store(&pass->agent->remark[remark], &record.spec);
	if (verdict == MOVE_PLANNED && pass->agent->access == REGISTRY_FRESH)
		registry_put(&pass->changes, pass->view->registry, &record, IF_UNCHANGED);
	else if (verdict == MOVE_PLANNED)
		pass->needs_read = true;
	else if (verdict == MOVE_LACKS_HOST || verdict == MOVE_IS_PAUSED)
		note_record_fault(pass, verdict == MOVE_IS_PAUSED ? POOL_FAULT_PAUSED : POOL_FAULT_NO_HOST, &record);
}

static void step_records(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;
	const struct registry *registry = pass->view->registry;
	struct pool_record record;

	pool_agent_exchange_tombstones(pass);
	if (pass->view->leads) {
		msec repair_after = pool_rollout_repair_after(registry, pass->view->repair_after);

		move_planner_init(&pass->moves, registry);
		move_planner_watch(&pass->moves, &agent->waits, pass->now, pass->view->repair_after);
		wake_at(agent, move_planner_time(&pass->moves, &agent->absences, pass->now, repair_after));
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
		if (record.phase == POOL_DESTROYING && tombstones_add(&agent->doomed, tombstone_of(&record)))
			agent->ops->announce_destroyed(agent->driver, record.generation, &record);
		agent->incoming += record.phase == POOL_LIVE && is_move_target(agent, &record);
		if (pass->view->leads) {
			review_record(pass, &record);
			plan_move(pass, record);
		}
		pool_agent_step_store(pass, &record, number_table_get(&agent->copies, record.generation));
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
		if (copy->phase == COPY_OPEN && number_table_get(&agent->memory.unconfirmed, generation) &&
			pool_agent_find_tombstone(agent, generation).generation == 0)
			continue; /* it is about to be hidden, and its leader must not register it */
		if (copy->phase != COPY_ERASED)
			pool_agent_step_store(pass, NULL, copy);
		else
			memory_free(number_table_remove(&agent->copies, generation));
	}
	TABLE_EACH (struct pool_copy, copy, &agent->copies)
		pool_agent_advance_copy(pass, copy);
}

static void settle(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;

	if (!pool_agent_is_new(agent) || agent->unsettled > 0 || pass->view->rollout != ROLLOUT_CLEAR)
		return;
	if (agent->access == REGISTRY_FRESH) {
		agent->memory.settled = agent->self.peer;
		agent->memory_disk.is_due = true;
	} else {
		pass->needs_read = true;
	}
}

static void remember(struct agent_pass *pass)
{
	struct pool_agent *agent = pass->agent;

	if (pool_agent_start_task(pass, &agent->memory_disk, NULL))
		agent->ops->remember(agent->driver, &agent->memory);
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

	agent->wall_ahead = view->wall - now;
	if (!view->registry)
		agent->access = REGISTRY_IDLE;
	if (now < pool_agent_deadline(agent))
		return;
	agent->due = MSEC_NEVER;
	agent->turned_at = now;
	agent->unsettled = agent->incoming = agent->refusals = agent->new_copies = 0;
	memset(agent->remark, 0, sizeof agent->remark);
	memset(agent->fault, 0, sizeof agent->fault);
	if (!view->leads) {
		pool_absences_fini(&agent->absences);
		move_waits_fini(&agent->waits);
	}
	if (view->registry)
		step_records(&pass);
	step_copies(&pass);
	settle(&pass);
	remember(&pass);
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

/* value: the bytes that the table owns for each key. */
static uint64_t size_of_numbers(const struct number_table *table, size_t value)
{
	return table->capacity * sizeof *table->slot + table->count * value;
}

static uint64_t size_of_times(const struct id_table *table)
{
	return table->capacity * sizeof *table->slot + table->count * sizeof(msec);
}

uint64_t pool_agent_memory(const struct pool_agent *agent)
{
	return weight_of(&agent->memory.tombstones) + weight_of(&agent->doomed) +
		size_of_numbers(&agent->copies, sizeof(struct pool_copy)) + size_of_numbers(&agent->moved, 0) +
		size_of_numbers(&agent->memory.unconfirmed, 0) + size_of_numbers(&agent->refused, sizeof(msec)) +
		size_of_numbers(&agent->reports.stores, sizeof(struct pool_report)) +
		size_of_numbers(&agent->gossip.merged, 0) + size_of_numbers(&agent->gossip.announced, 0) +
		size_of_times(&agent->absences.since) + size_of_times(&agent->waits.since) +
		size_of_times(&agent->waits.earlier);
}

bool pool_agent_has_opened(const struct pool_agent *agent)
{
	TABLE_EACH (const struct pool_copy, copy, &agent->copies)
		if (copy->phase == COPY_STORED && !awaits_read_to_found(agent, copy))
			return false;
	return true;
}

bool pool_agent_expects_copies(const struct pool_agent *agent)
{
	TABLE_EACH (const struct pool_copy, copy, &agent->copies)
		if (copy->phase == COPY_STORED || (copy->phase == COPY_CREATING && copy->disk.failures == 0))
			return true;
	return false;
}

bool pool_agent_is_new(const struct pool_agent *agent)
{
	return !id_equal(&agent->memory.settled, &agent->self.peer);
}

bool pool_agent_is_settled(const struct pool_agent *agent)
{
	return agent->unsettled == 0 && !pool_agent_is_new(agent);
}
