/*
 * job_outcome_test.c - done jobs, results and schedules of a queue on three replicas with clocks; see "Jobs" in README.md.
 *
 * The members share one log without delay. What varies is who leads, which clocks each member knows, and what a snapshot or a
 * backup has preserved.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "consensus/state/store_settings.h"
#include "core/base/rng.h"
#include "core/wire/cbor.h"
#include "stores/collections/export.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/sequence.h"
#include "stores/collections/staging.h"
#include "stores/outcomes/outcome_wire.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 200
#define MEMBERS 3
#define WORKERS 3
#define SCHEDULES 2 /* the first keys */
#define KEYS 7
#define WALL_AHEAD INT64_C(1700000000000) /* msec, as are the rest */
#define SKEW_MAX 30000
#define KEEP_MAX 20000
#define PERIOD_MAX 8000
#define AT_MAX 15000 /* from the push */
#define STEP_MAX 400
#define FAULTS_FOR 60000
#define SETTLED_WITHIN (SKEW_MAX + AT_MAX + 3 * LEASE_DURATION)

enum counter {
	RESULTS,
	EXPIRED,
	SKIPPED,
	TIMED,
	RUNS,
	FAILED_RUNS,
	SAME,
	CHANGED_DUE,
	REFUSED_TIMES,
	REFUSED_RESTORES,
	EDITS,
	ELECTIONS,
	SNAPSHOTS,
	RESTORES,
	DEATHS,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"results", "expired results", "pushes of kept keys", "jobs with a time",
	"runs of schedules", "failed runs", "repeated schedules", "changes of due schedules", "refused times",
	"refused restores", "edits", "elections", "snapshots", "restores", "deaths of workers"};

static const struct collection_shape shape = {.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};

struct outcome_job { /* all times are msec since 1970 */
	enum { JOB_IS_ABSENT, JOB_IS_OPEN, JOB_IS_DONE } state;
	struct job_record plan; /* next_at: no run may begin earlier */
	uint8_t priority;
	uint64_t result;
	msec done_at, kept_until;
	msec claimed_at;
};

struct outcome_worker {
	bool is_busy;
	uint8_t key;
	struct id holder;
	msec ends_at, renews_at;
};

struct outcome_world {
	struct rng rng;
	msec now;
	struct state replica[MEMBERS];
	struct state_group view[MEMBERS];
	msec skew[MEMBERS];
	size_t leader;
	bool has_faults;
	struct store_settings settings;
	struct outcome_job job[KEYS], saved[KEYS];
	struct buffer backup, answer;
	bool has_backup;
	uint64_t saved_done; /* the done jobs in the backup */
	struct outcome_worker worker[WORKERS];
	msec swept_until; /* the latest time that a sweep has committed since the last restore */
	uint64_t serial;
	uint64_t *count;
	bool is_verbose;
	const char *failure;
};

static void require(struct outcome_world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

static uint64_t below(struct outcome_world *world, uint64_t limit)
{
	return rng_below(&world->rng, limit);
}

static msec wall_of(const struct outcome_world *world)
{
	return world->now + WALL_AHEAD;
}

static void trace(const struct outcome_world *world, const char *event, uint8_t key)
{
	if (world->is_verbose)
		printf("%" PRId64 " %s %u\n", world->now, event, key);
}

/* ---- the group ---- */

/* During faults, a member may know only two clocks. Its bounds are then those two, as in member/group_clock.c. */
static void update_views(struct outcome_world *world)
{
	for (size_t n = 0; n < MEMBERS; n++) {
		size_t other = (n + 1 + below(world, MEMBERS - 1)) % MEMBERS;
		bool knows_all = !world->has_faults || below(world, 2) == 0;

		world->view[n] = (struct state_group){.capabilities = UINT64_MAX,
			.earliest_ahead = WALL_AHEAD + (knows_all ? 0 : msec_min(world->skew[n], world->skew[other])),
			.latest_ahead = WALL_AHEAD + (knows_all ? 0 : msec_max(world->skew[n], world->skew[other]))};
		world->replica[n].ops->set_group(world->replica[n].self, &world->view[n]);
	}
}

static struct result decode_answer(struct outcome_world *world)
{
	struct bytes answer = buffer_bytes(&world->answer);
	struct result result = {.outcome = OUTCOME_MALFORMED};

	(void)world->replica[0].ops->take_token(&answer);
	require(world, result_decode(answer, &result) == OK && result.outcome != OUTCOME_MALFORMED, "a request is malformed");
	return result;
}

/* Frees the command. The result is borrowed until the next request. */
static struct result commit(struct outcome_world *world, struct buffer *command)
{
	for (const struct state *replica = world->replica; replica < world->replica + MEMBERS; replica++) {
		buffer_clear(&world->answer);
		replica->ops->apply(replica->self, &(struct state_moment){0}, buffer_bytes(command), &world->answer, NULL);
	}
	buffer_fini(command);
	return decode_answer(world);
}

static struct result propose_at(struct outcome_world *world, size_t member, struct buffer *command)
{
	const struct state *replica = &world->replica[member];
	const struct state_proposer proposer = {.wall = wall_of(world) + world->skew[member],
		.since_rival = MSEC_NEVER,
		.now = world->now,
		.capabilities = UINT64_MAX};
	struct buffer prepared = {0};

	require(world, replica->ops->prepare(replica->self, &proposer, buffer_bytes(command), &prepared) == OK,
		"a member refuses a command");
	if (prepared.size > 0)
		buffer_assign(command, buffer_bytes(&prepared));
	buffer_fini(&prepared);
	return commit(world, command);
}

static struct result propose(struct outcome_world *world, struct buffer *command)
{
	return propose_at(world, below(world, MEMBERS), command);
}

static struct result get_job(struct outcome_world *world, uint8_t key, struct job_record *record)
{
	const struct state *replica = &world->replica[below(world, MEMBERS)];
	struct buffer query = {0};

	outcome_get_job(&query, bytes_of(&key, 1));
	buffer_clear(&world->answer);
	require(world, replica->ops->query(replica->self, buffer_bytes(&query), &world->answer) == OK, "a query fails");
	buffer_fini(&query);
	const struct result result = decode_answer(world);

	require(world, job_record_read(result.values == 2 ? result.value[1] : bytes_of(NULL, 0), record),
		"a record is malformed");
	return result;
}

static bool is_in_phase(struct outcome_world *world, uint8_t key, enum pqueue_phase phase)
{
	struct pqueue_status status;
	struct job_record record;
	const struct result found = get_job(world, key, &record);

	return found.outcome == OUTCOME_DONE && pqueue_status_read(&found, &status) && status.phase == phase;
}

static void pass_time(struct outcome_world *world, msec span)
{
	world->now += span;
	for (const struct state *replica = world->replica; replica < world->replica + MEMBERS; replica++)
		replica->ops->set_time(replica->self, world->now);
}

static void elect(struct outcome_world *world)
{
	world->replica[world->leader].ops->idle(world->replica[world->leader].self);
	world->leader = below(world, MEMBERS);
	pass_time(world, (msec)below(world, below(world, 4) == 0 ? 3 * PERIOD_MAX : 1000));
	world->count[ELECTIONS]++;
	trace(world, "election", (uint8_t)world->leader);
}

static void run_leader(struct outcome_world *world)
{
	const struct state *leader = &world->replica[world->leader];
	struct buffer command = {0};
	struct cbor in;

	for (unsigned turns = 0; leader->ops->due_at(leader->self) <= world->now && !world->failure; turns++) {
		if (!leader->ops->due(leader->self, world->now, &command))
			return;
		if (world->has_faults && below(world, 100) == 0) { /* the command is lost with its leader */
			buffer_fini(&command);
			elect(world);
			return;
		}
		cbor_init_list(&in, buffer_bytes(&command), SIZE_MAX);
		if (cbor_uint(&in) == OUTCOME_OP_SWEEP)
			world->swept_until = msec_max(world->swept_until,
				world->now + world->view[world->leader].earliest_ahead);
		(void)commit(world, &command);
		require(world, turns < 100, "the leader proposes without end");
	}
}

static void check_replicas(struct outcome_world *world)
{
	const struct id first = world->replica[0].ops->hash(world->replica[0].self);

	for (const struct state *replica = world->replica; replica < world->replica + MEMBERS; replica++) {
		const struct id hash = replica->ops->hash(replica->self);

		collection_check(replica);
		require(world, id_equal(&hash, &first), "the replicas differ");
	}
}

static void install_snapshot(struct outcome_world *world)
{
	const struct state *replica = &world->replica[below(world, MEMBERS)];
	void *frozen = replica->ops->freeze(replica->self);
	struct buffer items = {0};
	struct bytes item;

	for (uint64_t cursor = 0; replica->ops->items(frozen, &cursor, 1 + below(world, 100), &items);)
		continue;
	replica->ops->thaw(frozen);
	replica->ops->clear(replica->self);
	require(world, replica->ops->configure(replica->self, &world->settings), "a replica refuses its settings");
	for (struct bytes rest = buffer_bytes(&items); sequence_next(&rest, &item);)
		require(world, replica->ops->restore(replica->self, item) == OK, "a replica refuses its snapshot");
	buffer_fini(&items);
	check_replicas(world);
	world->count[SNAPSHOTS]++;
}

/* ---- the operator ---- */

static void edit(struct outcome_world *world)
{
	store_settings_set_number(&world->settings, SETTING_KEEP_DONE, below(world, 8) == 0 ? 0 : 1 + below(world, KEEP_MAX));
	store_settings_set_number(&world->settings, SETTING_ATTEMPTS, 1 + below(world, 3));
	world->settings.backoff.first = world->settings.backoff.last = 1 + (msec)below(world, PERIOD_MAX);
	world->settings.named |= SETTING_BIT(SETTING_BACKOFF);
	for (const struct state *replica = world->replica; replica < world->replica + MEMBERS; replica++)
		require(world, replica->ops->configure(replica->self, &world->settings), "a replica refuses an edit");
	for (struct outcome_job *job = world->job; job < world->job + KEYS; job++)
		job->kept_until = msec_min(job->kept_until, job->done_at + (msec)world->settings.keep_done);
	world->count[EDITS]++;
}

static bool is_kept(const struct outcome_world *world, const struct outcome_job *job)
{
	return job->state == JOB_IS_DONE && wall_of(world) < job->kept_until;
}

static void save(struct outcome_world *world)
{
	struct buffer query = {0};
	void *view = NULL;

	export_items(&query, 0);
	buffer_clear(&world->answer);
	require(world, export_read(&world->replica[0], &view, buffer_bytes(&query), &world->answer) == OK && !view,
		"a backup fails");
	buffer_fini(&query);
	buffer_assign(&world->backup, decode_answer(world).value[0]);
	world->saved_done = 0;
	for (uint8_t i = 0; i < KEYS; i++) {
		world->saved_done += is_in_phase(world, i, PQUEUE_IS_DONE);
		world->saved[i] = world->job[i];
		if (!is_kept(world, &world->job[i]))
			world->saved[i].kept_until = 0;
	}
	world->has_backup = true;
}

static void restore(struct outcome_world *world)
{
	struct staging_upload upload = {.id = id_hash(bytes_of(&world->now, sizeof world->now)), .has_records = true};
	struct buffer command = {0};

	staging_begin(&command, &upload);
	if (propose(world, &command).outcome != OUTCOME_DONE)
		return; /* a job is running */
	staging_part(&command, &upload, buffer_bytes(&world->backup));
	(void)propose(world, &command);
	staging_commit(&command, &upload);
	const struct result result = propose(world, &command);

	if (world->saved_done > 0 && world->settings.keep_done == 0) {
		require(world, staging_judge(COLLECTION_PQUEUE, &result, false) == STAGING_KEEPS_NO_DONE,
			"a restore drops done jobs");
		world->count[REFUSED_RESTORES]++;
		return;
	}
	require(world, result.outcome == OUTCOME_DONE, "a restore fails");
	staging_end(&command, &upload);
	(void)propose(world, &command);
	update_views(world);
	for (size_t i = 0; i < KEYS; i++) {
		struct outcome_job *job = &world->job[i];

		*job = world->saved[i];
		job->kept_until = msec_min(job->kept_until, job->done_at + (msec)world->settings.keep_done);
	}
	world->swept_until = 0;
	world->count[RESTORES]++;
	trace(world, "restore", 0);
}

static void remove_job(struct outcome_world *world, uint8_t key)
{
	struct buffer keys = {0}, command = {0};

	sequence_put(&keys, bytes_of(&key, 1));
	pqueue_remove_many(&command, buffer_bytes(&keys));
	(void)propose(world, &command);
	buffer_fini(&keys);
	world->job[key] = (struct outcome_job){.state = JOB_IS_ABSENT};
	trace(world, "rm", key);
}

/* Returns whether the job was stored. */
static bool push(struct outcome_world *world, size_t member, uint8_t key, unsigned conditions, const struct job_record *plan)
{
	struct buffer plain = {0}, conditional = {0}, records = {0}, command = {0};

	pqueue_push(&plain,
		&(struct pqueue_entry){.priority = bytes_of(&world->job[key].priority, 1), .key = bytes_of(&key, 1)});
	pqueue_push_with(job_record_is_plan(plan) ? &conditional : &command, conditions, buffer_bytes(&plain));
	outcome_add_record(&records, plan);
	if (job_record_is_plan(plan))
		outcome_push(&command, 0, buffer_bytes(&records), buffer_bytes(&conditional));
	buffer_fini(&plain);
	buffer_fini(&conditional);
	buffer_fini(&records);
	return propose_at(world, member, &command).outcome == OUTCOME_DONE;
}

static void push_job(struct outcome_world *world, uint8_t key)
{
	struct outcome_job *job = &world->job[key];
	struct job_record plan = {.at = below(world, 3) == 0 ? wall_of(world) - 1000 + (msec)below(world, AT_MAX) : 0};
	unsigned conditions = below(world, 4) > 0 ? PQUEUE_IF_ABSENT : 0;
	bool must_skip = conditions != 0 && (is_kept(world, job) || job->state == JOB_IS_OPEN);
	bool is_stored = push(world, below(world, MEMBERS), key, conditions, &plan);

	require(world, !(must_skip && is_stored), "--if-absent runs a kept key again");
	require(world, is_stored || (conditions != 0 && job->state != JOB_IS_ABSENT), "a new job is skipped");
	world->count[SKIPPED] += must_skip && job->state == JOB_IS_DONE;
	world->count[TIMED] += is_stored && plan.at != 0;
	plan.next_at = plan.at;
	if (is_stored)
		*job = (struct outcome_job){.state = JOB_IS_OPEN, .plan = plan};
	trace(world, is_stored ? "push" : "skip", key);
}

static msec start_after(const struct job_record *plan, msec time)
{
	return time < plan->at ? plan->at : plan->at + ((time - plan->at) / plan->every + 1) * plan->every;
}

static void push_schedule(struct outcome_world *world, uint8_t key)
{
	struct outcome_job *job = &world->job[key];
	struct job_record plan = {.at = job->plan.at, .every = job->plan.every}, before, after;
	size_t member = below(world, MEMBERS);
	msec wall = world->now + world->view[member].earliest_ahead;

	if (job->state == JOB_IS_OPEN && below(world, 4) > 0) {
		require(world, !push(world, member, key, PQUEUE_ABSENT_OR_EQUAL, &plan), "the same schedule is stored again");
		require(world, !push(world, member, key, 0, &(struct job_record){.at = wall + 1 + (msec)below(world, AT_MAX)}),
			"a schedule accepts a run that it may drop");
		world->count[SAME]++;
		world->count[REFUSED_TIMES]++;
		return;
	}
	if (job->state != JOB_IS_OPEN || below(world, 2) == 0) {
		plan.at = below(world, 2) == 0 ? 0 : wall_of(world) - AT_MAX + (msec)below(world, 2 * AT_MAX);
		plan.every = JOB_EVERY_MIN + (msec)below(world, PERIOD_MAX - JOB_EVERY_MIN);
	}
	(void)get_job(world, key, &before);
	bool is_due = before.every > 0 && (before.phase != PLAN_WAITING || before.next_at <= wall);

	job->priority++;
	require(world, push(world, member, key, PQUEUE_ABSENT_OR_EQUAL, &plan), "a changed schedule is skipped");
	(void)get_job(world, key, &after);
	require(world, is_due == (after.phase == PLAN_STARTED), "a change of a schedule drops or adds a run");
	require(world, !is_due || !is_in_phase(world, key, PQUEUE_IS_DELAYED), "a change of a schedule delays its run");
	plan.next_at = is_due ? 0 : start_after(&plan, wall);
	*job = (struct outcome_job){.state = JOB_IS_OPEN, .plan = plan, .priority = job->priority};
	world->swept_until = 0; /* this member's clock may be behind that of an earlier sweep */
	world->count[CHANGED_DUE] += is_due;
	trace(world, "schedule", key);
}

static void run_operator(struct outcome_world *world)
{
	uint8_t key = (uint8_t)below(world, KEYS);
	uint64_t choice = below(world, 100);

	if (choice < 35)
		(key < SCHEDULES ? push_schedule : push_job)(world, key);
	else if (choice < 37)
		remove_job(world, key);
	else if (choice < 39)
		edit(world);
	else if (choice < 41)
		elect(world);
	else if (choice < 43)
		install_snapshot(world);
	else if (choice < 45)
		save(world);
	else if (choice < 49 && world->has_backup)
		restore(world);
	else if (choice < 60)
		update_views(world);
}

/* ---- workers ---- */

/* A period that a sweep has begun while the job was ready or running gets no run of its own. */
static void skip_missed(const struct outcome_world *world, struct job_record *plan)
{
	plan->next_at = msec_max(plan->next_at, start_after(plan, world->swept_until));
}

static void on_claim(struct outcome_world *world, uint8_t key, uint64_t attempt)
{
	struct outcome_job *job = &world->job[key];

	trace(world, attempt == 1 ? "first attempt" : "retry", key);
	for (const struct outcome_worker *other = world->worker; other < world->worker + WORKERS; other++)
		require(world, !other->is_busy || other->key != key, "two runs of a job overlap");
	require(world, job->state == JOB_IS_OPEN, "a job runs that is done or absent");
	job->claimed_at = wall_of(world);
	if (attempt > 1)
		return;
	require(world, wall_of(world) >= job->plan.next_at, "a job runs early");
	if (job->plan.every == 0)
		return;
	job->plan.next_at = start_after(&job->plan, job->plan.next_at);
	world->count[RUNS]++;
}

static void renew(struct outcome_world *world, struct outcome_worker *worker)
{
	struct buffer command = {0};

	lease_renew(&command, bytes_of(&worker->key, 1), &worker->holder);
	worker->renews_at = world->now + LEASE_RENEW_EVERY;
	if (propose(world, &command).outcome == OUTCOME_DONE)
		return;
	worker->is_busy = false;
	lease_requeue(&command, bytes_of(&worker->key, 1), &worker->holder, 0, true);
	(void)propose(world, &command);
}

static void claim(struct outcome_world *world, struct outcome_worker *worker)
{
	struct buffer command = {0};

	world->serial++;
	worker->holder = id_hash(bytes_of(&world->serial, sizeof world->serial));
	lease_claim(&command, &(struct lease_take){.holder = worker->holder}, false);
	const struct result job = propose(world, &command);

	if (job.values != PARTS)
		return;
	worker->key = job.value[PART_KEY].data[0];
	on_claim(world, worker->key, (uint32_t)job.count);
	worker->is_busy = true;
	worker->ends_at = world->now + (msec)below(world, world->has_faults && below(world, 5) == 0 ? 2 * PERIOD_MAX : 500);
	renew(world, worker);
}

static void acknowledge(struct outcome_world *world, struct outcome_worker *worker)
{
	struct outcome_job *job = &world->job[worker->key];
	struct buffer command = {0};
	uint64_t result = ++world->serial;

	outcome_finish(&command,
		&(struct job_finish){bytes_of(&worker->key, 1), worker->holder, bytes_of(&result, sizeof result), false});
	if (propose(world, &command).outcome != OUTCOME_DONE) {
		renew(world, worker); /* it returns the revoked claim */
		return;
	}
	trace(world, "done", worker->key);
	if (job->plan.every > 0) {
		skip_missed(world, &job->plan);
		return;
	}
	*job = (struct outcome_job){.state = world->settings.keep_done > 0 ? JOB_IS_DONE : JOB_IS_ABSENT,
		.result = result,
		.done_at = wall_of(world),
		.kept_until = wall_of(world) + (msec)world->settings.keep_done};
	world->count[RESULTS] += job->state == JOB_IS_DONE;
}

static void end_attempt(struct outcome_world *world, struct outcome_worker *worker)
{
	uint64_t fate = world->has_faults ? below(world, 12) : UINT64_MAX;
	struct buffer command = {0};

	if (fate == 0) {
		world->count[DEATHS]++;
	} else if (fate < 5 && worker->key < SCHEDULES) {
		pqueue_fail_with(&command, bytes_of(&worker->key, 1), &worker->holder, &WORK_FAILURE(3));
		(void)propose(world, &command);
		trace(world, "fail", worker->key);
	} else {
		acknowledge(world, worker);
	}
	worker->is_busy = false;
}

static void run_workers(struct outcome_world *world)
{
	for (struct outcome_worker *worker = world->worker; worker < world->worker + WORKERS; worker++) {
		if (worker->is_busy && world->now >= worker->ends_at)
			end_attempt(world, worker);
		else if (worker->is_busy && world->now >= worker->renews_at)
			renew(world, worker);
		else if (!worker->is_busy && below(world, WORKERS) == 0)
			claim(world, worker);
	}
}

/* ---- the checks ---- */

static void check_job(struct outcome_world *world, uint8_t key)
{
	struct outcome_job *job = &world->job[key];
	struct pqueue_status status = {0};
	struct job_record record;
	const struct result found = get_job(world, key, &record);
	bool is_done = found.outcome == OUTCOME_DONE && pqueue_status_read(&found, &status) && status.phase == PQUEUE_IS_DONE;

	if (job->state == JOB_IS_DONE && !is_kept(world, job) && found.outcome == OUTCOME_NOTHING) {
		job->state = JOB_IS_ABSENT;
		world->count[EXPIRED]++;
	}
	require(world, is_done == (job->state == JOB_IS_DONE), "a confirmed result has not stayed for its time");
	require(world, !is_done || bytes_equal(record.text, bytes_of(&job->result, sizeof job->result)), "a result differs");
	require(world, (found.outcome == OUTCOME_NOTHING) == (job->state == JOB_IS_ABSENT), "a job appears or vanishes");
	require(world, record.every == job->plan.every, "a schedule has changed");
	require(world, !job_record_is_plan(&record) || record.phase != PLAN_WAITING || status.ready_at == record.next_at,
		"a waiting job has lost its absolute time");
	require(world, record.every == 0 || status.phase != PQUEUE_HAS_FAILED, "a failure stops a schedule");
	world->count[FAILED_RUNS] += record.every > 0 && record.ending == JOB_ENDED_FAILED;
}

static void run_for(struct outcome_world *world, msec span)
{
	for (msec until = world->now + span; world->now < until && !world->failure;) {
		pass_time(world, 1 + (msec)below(world, world->has_faults ? STEP_MAX : 2 * STEP_MAX));
		if (world->has_faults)
			run_operator(world);
		run_leader(world);
		run_workers(world);
		check_job(world, (uint8_t)below(world, KEYS));
	}
}

static void settle(struct outcome_world *world)
{
	struct state_figures figures;

	world->has_faults = false;
	update_views(world);
	run_for(world, SETTLED_WITHIN);
	msec settled_at = wall_of(world);

	run_for(world, KEEP_MAX + PERIOD_MAX);
	for (uint8_t key = 0; key < KEYS; key++) {
		const struct outcome_job *job = &world->job[key];

		check_job(world, key);
		require(world, job->state != JOB_IS_DONE, "a done job never expires");
		require(world, job->plan.every == 0 || job->claimed_at >= settled_at, "a schedule has stopped");
	}
	world->replica[0].ops->figures(world->replica[0].self, &figures);
	require(world, figures.schedules_failed == 0, "a schedule counts as failed after a success");
	require(world,
		figures.entries - figures.jobs_failed ==
			(world->job[0].plan.every > 0) + (world->job[1].plan.every > 0 ? 1U : 0U),
		"a job never runs");
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct outcome_world world = {.now = 1, .has_faults = true, .count = count, .is_verbose = is_verbose};

	rng_init(&world.rng, seed);
	for (size_t n = 0; n < MEMBERS; n++)
		world.replica[n] = collection_new(&shape);
	world.skew[below(&world, MEMBERS)] = ((msec)below(&world, 3) - 1) * (msec)below(&world, SKEW_MAX);
	update_views(&world);
	edit(&world);
	run_for(&world, FAULTS_FOR);
	settle(&world);
	check_replicas(&world);
	for (size_t n = 0; n < MEMBERS; n++)
		world.replica[n].ops->free(world.replica[n].self);
	buffer_fini(&world.backup);
	buffer_fini(&world.answer);
	return world.failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "job_outcome_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
