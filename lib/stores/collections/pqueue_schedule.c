/*
 * pqueue_schedule.c - the jobs of a pqueue that start at an absolute time, once or in every period.
 *
 *                  next_at                     next_at, while it runs
 *      WAITING  ------------>  STARTED  ---------------------------->  OVERDUE
 *         ^                       | done, or its last attempt fails       | done, or this attempt fails
 *         +-----------<-----------+-------------------<-------------------+
 *
 * A repeating job keeps its one entry in the queue, so its runs cannot overlap. A waiting job also has next_at as its due
 * time (collection_expiry.c), which keeps it out of the order. The plan of a job that does not repeat ends at its start.
 *
 * A period may end before the halving of a batch does. So a repeating job that fails in a batch becomes a suspect
 * (pqueue_workers.h), which runs alone, and stays one until it succeeds.
 */
#include "stores/collections/pqueue_internal.h"

#include "stores/collections/lease.h"

static bool find_plan(const struct collection *self, struct bytes key, struct job_record *out)
{
	struct stored_job job;

	if (!job_table_get(&self->plans, key, &job))
		return false;
	*out = job.record;
	return true;
}

static bool find_repeating(const struct collection *self, struct bytes key, struct job_record *out)
{
	return find_plan(self, key, out) && out->every > 0;
}

static void put_plan(struct collection *self, struct bytes key, const struct job_record *plan)
{
	job_table_put(&self->plans, key, &(struct stored_job){.record = *plan});
}

static void report(struct call *call, enum change_op op, struct bytes key)
{
	const struct parts parts = pqueue_parts(tree_get(&call->self->tree, key));

	call_changed(call, op, &parts);
}

/* Returns whether the job was ready. */
static bool delay_until(struct collection *self, struct bytes key, msec at)
{
	const struct parts parts = pqueue_parts(tree_get(&self->tree, key));
	bool was_ready = !hold_takes_out(self, key);

	if (was_ready)
		pqueue_leave(self, &parts);
	expiry_pin(self, key, (uint64_t)at);
	return was_ready;
}

void schedule_forget(struct collection *self, struct bytes key)
{
	tree_entry_drop(job_table_remove(&self->plans, key));
}

/* ---- pushes ---- */

void schedule_on_push(struct collection *self, struct bytes key)
{
	struct job_record plan;

	if (!find_repeating(self, key, &plan)) {
		schedule_forget(self, key);
		return;
	}
	plan.phase = PLAN_STARTED;
	put_plan(self, key, &plan);
}

bool schedule_is_same(const struct collection *self, const struct parts *parts, const struct job_record *wanted)
{
	struct job_record plan;

	if (wanted->next_at != 0 || !find_repeating(self, parts->part[PART_KEY], &plan))
		return false;
	const struct parts present = pqueue_parts(tree_get(&self->tree, parts->part[PART_KEY]));

	return plan.at == wanted->at && plan.every == wanted->every &&
		bytes_equal(present.part[PART_PRIORITY], parts->part[PART_PRIORITY]) &&
		collection_same_value(self, present.part[PART_VALUE], parts->part[PART_VALUE]);
}

bool schedule_forbids(const struct call *call, struct bytes key, uint64_t delay, const struct job_record *wanted)
{
	struct job_record plan;

	return wanted->every == 0 && (delay > 0 || wanted->at > call->wall) && find_repeating(call->self, key, &plan);
}

/* A schedule that the key already has keeps its last outcome. */
static void store_plan(struct collection *self, struct bytes key, const struct job_record *wanted)
{
	struct job_record plan;

	if (!find_repeating(self, key, &plan) || wanted->ending != JOB_HAS_NOT_ENDED)
		plan = *wanted;
	plan.at = wanted->at;
	plan.every = wanted->every;
	plan.next_at = wanted->next_at;
	plan.phase = wanted->phase;
	put_plan(self, key, &plan);
}

/* A run that is due stays due. One that is running starts again, like any job that is changed. */
static enum pushed change_schedule(struct call *call, const struct parts *parts, const struct job_record *old,
	struct job_record plan, struct tree_entry **out)
{
	bool is_due = old->phase != PLAN_WAITING || old->next_at <= call->wall;

	plan.phase = is_due ? PLAN_STARTED : PLAN_WAITING;
	plan.next_at = job_record_next_start(&plan, call->wall);
	if (plan.at == old->at && plan.every == old->every) /* this member's clock may be behind that of the last sweep */
		plan.next_at = msec_max(plan.next_at, old->next_at);
	enum pushed pushed = pqueue_push_one(call, parts, &(struct pqueue_job_state){.delay = !is_due}, out);

	if (!is_due)
		(void)delay_until(call->self, parts->part[PART_KEY], plan.next_at);
	store_plan(call->self, parts->part[PART_KEY], &plan);
	return pushed;
}

enum pushed schedule_push(struct call *call, const struct parts *parts, struct pqueue_job_state state, struct job_record plan,
	struct tree_entry **out)
{
	struct job_record old;

	if (plan.every > 0 && plan.next_at == 0 && find_repeating(call->self, parts->part[PART_KEY], &old))
		return change_schedule(call, parts, &old, plan, out);
	if (plan.every == 0 && plan.at <= call->wall)
		return pqueue_push_one(call, parts, &state, out);
	if (plan.every == 0 || plan.next_at == 0)
		plan.next_at = plan.every > 0 ? job_record_next_start(&plan, call->wall) : plan.at;
	if (plan.phase == PLAN_WAITING)
		state = (struct pqueue_job_state){.delay = 1}; /* so that watchers do not see the job */
	state.is_failed = false;
	enum pushed pushed = pqueue_push_one(call, parts, &state, out);

	if (pushed == PUSHED_NOT)
		return pushed;
	if (plan.phase == PLAN_WAITING)
		(void)delay_until(call->self, parts->part[PART_KEY], plan.next_at);
	store_plan(call->self, parts->part[PART_KEY], &plan);
	return pushed;
}

/* ---- the end of a run ---- */

/* The texts of `plan` must not borrow from the job's error. */
static void rest(struct call *call, struct bytes key, struct job_record *plan)
{
	const struct parts parts = parts_of_key(key);

	if (delay_until(call->self, key, plan->next_at))
		call_changed(call, CHANGE_REMOVE, &parts);
	hold_remove(call->self, key);
	if (plan->ending == JOB_ENDED_DONE)
		suspect_forget(call->self, key);
	else if (suspect_is_excused(call->self, key))
		suspect_set(call->self, key, false);
	control_set_error(call->self, key, bytes_of(NULL, 0));
	plan->phase = PLAN_WAITING;
	plan->ended_at = 0;
	put_plan(call->self, key, plan);
}

bool schedule_repeats(const struct collection *self, struct bytes key)
{
	struct job_record plan;

	return find_repeating(self, key, &plan);
}

bool schedule_on_done(struct call *call, struct bytes key, uint32_t attempts)
{
	struct job_record plan;

	if (!find_repeating(call->self, key, &plan))
		return false;
	plan.ending = JOB_ENDED_DONE;
	plan.attempts = attempts;
	plan.text = call->self->keep_done > 0 ? call->job_result : bytes_of(NULL, 0);
	rest(call, key, &plan);
	return true;
}

bool schedule_on_failure(struct call *call, struct bytes key, const struct lease *lease, const struct work_failure *failure)
{
	struct job_record plan;

	if (lease->form == LEASE_REVOKED || !find_repeating(call->self, key, &plan))
		return false;
	bool is_last = lease->tries_max > 0 && lease->tries >= lease->tries_max;

	if (!is_last && (plan.phase != PLAN_OVERDUE || failure == NULL))
		return false;
	plan.ending = JOB_ENDED_FAILED;
	plan.attempts = lease->tries;
	plan.status = failure != NULL ? failure->status : JOB_NO_STATUS;
	plan.text = failure != NULL ? failure->error : bytes_of(NULL, 0);
	rest(call, key, &plan);
	report(call, CHANGE_FAILED, key);
	return true;
}

/* ---- the start of a period ---- */

/* Ends the job's delay, backoff and count of attempts. No attempt may be running, but a claim may be revoked. */
static void make_ready(struct call *call, struct bytes key, bool has_failed)
{
	const struct parts parts = pqueue_parts(tree_get(&call->self->tree, key));
	bool was_out = hold_takes_out(call->self, key);
	struct lease lease;

	if (has_failed && was_out)
		report(call, CHANGE_FAILED, key);
	if (hold_find(call->self, key, &lease) && lease.state != LEASE_ACTIVE)
		hold_remove(call->self, key);
	expiry_forget(call->self, key);
	control_set_error(call->self, key, bytes_of(NULL, 0));
	if (hold_takes_out(call->self, key))
		return;
	if (was_out)
		pqueue_enter(call->self, &parts);
	if (was_out || has_failed)
		report(call, CHANGE_PUT, key);
}

void schedule_begin_period(struct call *call, struct bytes key, msec now)
{
	struct job_record plan, failure = {0};
	struct lease lease;
	bool runs = hold_find(call->self, key, &lease) && lease.state == LEASE_ACTIVE && lease.form != LEASE_REVOKED;

	if (find_repeating(call->self, key, &plan)) {
		outcome_describe_failure(call->self, key, &failure);
		if (job_record_is_set(&failure)) {
			failure.at = plan.at;
			failure.every = plan.every;
			plan = failure;
		}
		plan.phase = runs ? PLAN_OVERDUE : PLAN_STARTED;
		plan.next_at = job_record_next_start(&plan, now);
		put_plan(call->self, key, &plan);
	} else {
		schedule_forget(call->self, key);
	}
	if (!runs)
		make_ready(call, key, job_record_is_set(&failure));
}

bool schedule_on_due(struct call *call, struct bytes key)
{
	struct job_record plan;

	if (!expiry_is_anchored(call->self) || !find_plan(call->self, key, &plan) || call->self->age < (uint64_t)plan.next_at)
		return false;
	schedule_begin_period(call, key, (msec)call->self->age);
	return true;
}

void schedule_pin_all(struct collection *self)
{
	struct tree_cursor cursor = tree_seek(&self->plans.entries, 0);
	struct stored_job job;

	for (const struct tree_entry *entry; (entry = tree_next(&cursor)) != NULL;)
		if (job_table_decode(tree_entry_value(entry), &job) && job.record.phase == PLAN_WAITING)
			(void)delay_until(self, tree_entry_key(entry), job.record.next_at);
}
