/*
 * job_pool_test.c - several job pools (jobs/job_pool.h) against the real state machine of a pqueue; see "Jobs" in README.md.
 *
 * A worker runs only after an event or at its pool's deadline. Its guardians also run while it is paused or dead.
 */
#include "stores/jobs/job_pool.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "consensus/state/store_settings.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/rng.h"
#include "core/work/attempt_rule.h"
#include "stores/collections/change.h"
#include "stores/collections/export.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/pqueue_workers.h"
#include "stores/collections/sequence.h"
#include "stores/collections/staging.h"
#include "tests/sim/job_pool_world.h"
#include "tests/sim/seed_runner.h"
#include "core/wire/cbor.h"

#define SEEDS 200
#define STEP 50               /* msec, as is the next one */
#define SETTLED_BY 600000     /* allows for the longest backoff */

static const char *const counter_name[COUNTERS] = {"completed jobs", "dead-lettered jobs", "fetched jobs", "stopped commands",
	"refused acknowledgements", "failovers", "crashes", "worker exits", "timeouts", "skipped pushes", "suspects",
	"backoffs", "rejections", "pauses", "edits", "ended backoffs", "restores", "jobs in batches",
	"further jobs of exchanges", "further jobs of the gateway", "settled leases", "shared runs", "postponed jobs",
	"idle workers that left work", "idle workers that left none"};

static const struct collection_shape shape = {.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};

static void trace(const struct pool_world *world, const struct pool_worker *worker, const char *event, uint64_t detail)
{
	if (world->is_verbose)
		printf("%" PRId64 " worker %td: %s %" PRIu64 "\n", world->now, worker - world->worker, event, detail);
}

static msec within(struct pool_world *world, uint64_t span)
{
	return world->now + (msec)rng_below(&world->rng, span);
}

static struct pool_message *post(struct pool_world *world, struct pool_worker *worker, enum pool_message_kind kind,
	struct bytes bytes)
{
	struct pool_message *message;

	ASSERT(world->messages < MESSAGES_MAX);
	message = &world->message[world->messages++];
	worker->last_arrival = msec_max(worker->last_arrival, within(world, world->now < worker->slow_until ? 6000 : 200));
	*message = (struct pool_message){.kind = kind,
		.worker = worker,
		.link = worker->link,
		.arrives_at = worker->last_arrival};
	buffer_append(&message->bytes, bytes);
	return message;
}

/* ---- the queue ---- */

static bool is_upgraded(const struct pool_world *world)
{
	return world->now >= world->upgraded_at;
}

static void notify_workers(struct pool_world *world, struct bytes change)
{
	for (size_t i = 0; i < world->workers; i++)
		if (world->worker[i].link != 0)
			post(world, &world->worker[i], POOL_CHANGE, change);
}

static void on_claimed(struct pool_world *world, const struct queued_job *job)
{
	require(world, !world->is_on_hold, "a job was claimed during a pause");
	require(world, world->now >= msec_max(job->not_before, job->postponed_until), "a job was claimed before its due time");
	require(world, !job->has_failed, "a failed job was claimed");
}

static void on_completed(struct pool_world *world, struct queued_job *job)
{
	job->is_stored = false;
	world->count[COMPLETED]++;
	require(world, job->succeeded == job->revision, "a job was removed although its latest value had not been processed");
	for (size_t i = 0; i < world->workers; i++)
		for (size_t n = 0; n < SLOTS_MAX; n++)
			world->worker[i].attempt[n].was_acknowledged |= world->worker[i].attempt[n].token == job->token;
}

static void publish(struct pool_world *world, struct bytes encoded)
{
	struct change change;

	if (change_decode(encoded, &change) != OK) {
		ASSERT(bytes_equal(encoded, STATE_CHANGE_RESET));
		notify_workers(world, bytes_of(NULL, 0));
		return;
	}
	if (change.op == CHANGE_REMOVE)
		on_claimed(world, &world->job[change.key.data[0]]);
	if (change.op == CHANGE_DONE)
		on_completed(world, &world->job[change.key.data[0]]);
	world->job[change.key.data[0]].has_failed = change.op == CHANGE_FAILED;
	world->job[change.key.data[0]].has_error = false;
	require(world, world->phase != PHASE_BROKEN_WORKER || change.op != CHANGE_FAILED,
		"a broken worker has used up a job's attempts");
	require(world, world->phase != PHASE_BAD_JOB || change.op != CHANGE_FAILED || change.key.data[0] == 0,
		"a good job has failed beside a bad one");
	if (world->phase == PHASE_DELAY && change.op == CHANGE_PUT)
		require(world,
			world->now >= world->due_at && world->now <= msec_max(world->due_at, world->leaderless_until) + STEP,
			"a delay did not end at its time");
	world->count[DEAD_LETTERED] += change.op == CHANGE_FAILED;
	if (!change_is_outcome(change.op))
		notify_workers(world, encoded);
}

static void update_member(struct pool_world *world)
{
	uint64_t capabilities = (is_upgraded(world) ? SKILL_V0_8 : 0) | (is_latest(world) ? SKILL_V0_9 : 0);

	world->queue.ops->set_time(world->queue.self, world->now);
	world->queue.ops->set_group(world->queue.self,
		&(struct state_group){PQUEUE_WALL_MIN, PQUEUE_WALL_MIN, capabilities, NULL});
}

/* Replaces the command by its result. Returns the version of the answer. Members have different clocks. */
static uint64_t apply(struct pool_world *world, struct buffer *command)
{
	struct state_moment moment = {.position = ++world->position, .term = 1};
	struct buffer result = {0}, changes = {0}, stamped = {0};
	struct state_proposer member = {.wall = PQUEUE_WALL_MIN + within(world, 60000),
		.now = world->now,
		.since_rival = MSEC_NEVER};
	struct bytes answer, proposed;
	enum error error;
	struct cbor in;
	uint64_t token;

	update_member(world);
	error = world->queue.ops->prepare(world->queue.self, &member, buffer_bytes(command), &stamped);
	ASSERT(error == OK);
	proposed = buffer_bytes(stamped.size > 0 ? &stamped : command);
	require(world, is_upgraded(world) || !(world->queue.ops->needs(world->queue.self, proposed) & SKILL_V0_8),
		"a new command was used before the end of the upgrade");
	require(world, is_latest(world) || !(world->queue.ops->needs(world->queue.self, proposed) & SKILL_V0_9),
		"a command of 0.9 was used before the end of its upgrade");
	world->queue.ops->apply(world->queue.self, &moment, proposed, &result, &changes);
	for (size_t from = 0; from < changes.size; from += in.at) {
		cbor_init(&in, bytes_of(changes.data + from, changes.size - from));
		cbor_skip(&in);
		publish(world, bytes_of(changes.data + from, in.at));
	}
	buffer_fini(&changes);
	buffer_fini(&stamped);
	answer = buffer_bytes(&result);
	token = world->queue.ops->take_token(&answer);
	buffer_clear(command);
	buffer_append(command, answer);
	buffer_fini(&result);
	return token != 0 ? token : world->position;
}

static void push(struct pool_world *world, uint8_t job)
{
	size_t size = has_fault(world, 20) ? STATE_RESULT_MAX : sizeof(uint64_t);
	uint8_t *value = memory_new(size);
	struct buffer command = {0};

	bytes_put_be64(value, ++world->job[job].revision);
	world->job[job].has_failed = false;
	world->job[job].is_stored = true;
	world->job[job].not_before = world->job[job].postponed_until = 0;
	world->job[job].shared = 0;
	pqueue_push(&command, &(struct pqueue_entry){bytes_of_text("1"), bytes_of(&job, 1), bytes_of(value, size)});
	apply(world, &command);
	buffer_fini(&command);
	memory_free(value);
}

/* Repeats the push of a job that has not succeeded yet. */
static void push_if_absent(struct pool_world *world, uint8_t job)
{
	struct id before = world->queue.ops->hash(world->queue.self), after;
	struct buffer plain = {0}, command = {0};

	pqueue_push(&plain, &(struct pqueue_entry){.key = bytes_of(&job, 1)});
	pqueue_push_with(&command, PQUEUE_IF_ABSENT, buffer_bytes(&plain));
	apply(world, &command);
	after = world->queue.ops->hash(world->queue.self);
	require(world, id_equal(&before, &after), "a conditional push has changed an existing job");
	world->count[SKIPPED]++;
	buffer_fini(&plain);
	buffer_fini(&command);
}

/* ---- the operator ---- */

/* Frees the command. The values of the result are not valid. */
static struct result operate(struct pool_world *world, struct buffer *command)
{
	struct result result;
	enum error error;

	apply(world, command);
	error = result_decode(buffer_bytes(command), &result);
	ASSERT(error == OK);
	buffer_fini(command);
	return result;
}

static void set_pause(struct pool_world *world, bool is_on_hold)
{
	struct buffer command = {0};

	(is_on_hold ? pqueue_pause : pqueue_resume)(&command);
	world->is_on_hold = is_on_hold;
	world->count[PAUSES] += is_on_hold;
	(void)operate(world, &command);
}

static void edit(struct pool_world *world, struct retry_policy policy)
{
	const struct store_settings settings = {.named = (policy.attempts > 0 ? SETTING_BIT(SETTING_ATTEMPTS) : 0) |
			(policy.backoff.first > 0 ? SETTING_BIT(SETTING_BACKOFF) : 0),
		.attempts = policy.attempts,
		.backoff = policy.backoff};

	require(world, world->queue.ops->configure(world->queue.self, &settings), "a valid edit was rejected");
	store_settings_apply(&world->edited, &settings);
	world->count[EDITS]++;
}

static void edit_at_random(struct pool_world *world)
{
	msec first = 100 + (msec)rng_below(&world->rng, 8000);

	if (rng_below(&world->rng, 2) == 0)
		edit(world, (struct retry_policy){.backoff = {first, first * (msec)(1 + rng_below(&world->rng, 5))}});
	else
		edit(world,
			(struct retry_policy){
				.attempts = has_fault(world, 2) ? RETRY_UNLIMITED : 1 + rng_below(&world->rng, 4)});
}

static void retry_now(struct pool_world *world, uint8_t job)
{
	struct buffer keys = {0}, command = {0};

	sequence_put(&keys, bytes_of(&job, 1));
	pqueue_retry_now(&command, buffer_bytes(&keys));
	buffer_fini(&keys);
	if (operate(world, &command).count == 0) {
		require(world, world->now >= world->job[job].not_before, "retry --now has skipped a job in its backoff");
		return;
	}
	world->job[job].not_before = world->job[job].postponed_until = 0;
	world->count[HASTENED]++;
}

/* Restores a backup of this moment. The queue refuses that while a job runs. */
static void restore(struct pool_world *world)
{
	struct staging_upload upload = {.id = {{(uint8_t)world->position}}};
	struct buffer command = {0}, answer = {0};
	struct result part = {.count = 1};
	void *view = NULL;

	staging_begin(&command, &upload);
	if (operate(world, &command).outcome != OUTCOME_DONE)
		return;
	for (uint64_t offset = 0; part.count > 0; offset += part.value[0].size) {
		buffer_clear(&answer);
		export_items(&command, offset);
		ASSERT(world->queue.ops->read(&world->queue, &view, buffer_bytes(&command), &answer) == OK);
		ASSERT(result_decode(buffer_bytes(&answer), &part) == OK);
		buffer_clear(&command);
		staging_part(&command, &upload, part.value[0]);
		(void)operate(world, &command);
	}
	buffer_fini(&answer);
	staging_commit(&command, &upload);
	require(world, operate(world, &command).outcome == OUTCOME_DONE, "a restore has failed");
	staging_end(&command, &upload);
	(void)operate(world, &command);
	for (size_t job = 0; job < JOBS; job++) {
		world->job[job].has_error = false;
		world->job[job].shared = 0;
	}
	world->count[RESTORES]++;
}

static void run_operator(struct pool_world *world)
{
	if (has_fault(world, world->is_on_hold ? 50 : 200))
		restore(world);
	if (!is_upgraded(world))
		return;
	if (world->is_on_hold ? world->now >= FAULTS_UNTIL || has_fault(world, 150) : has_fault(world, 500))
		set_pause(world, !world->is_on_hold);
	if (has_fault(world, 300))
		edit_at_random(world);
	if (has_fault(world, 50))
		retry_now(world, (uint8_t)rng_below(&world->rng, JOBS));
}

/* ---- the leader ---- */

/* The next leader has started from a snapshot, and has no timers. */
static void replace_leader(struct pool_world *world)
{
	const struct state_ops *ops = world->queue.ops;
	struct state next = collection_new(&shape);
	struct id before = ops->hash(world->queue.self), after;
	void *frozen = ops->freeze(world->queue.self);
	struct buffer items = {0};
	uint64_t cursor = 0;

	while (ops->items(frozen, &cursor, 1 + rng_below(&world->rng, 100), &items))
		continue;
	ops->thaw(frozen);
	ASSERT(ops->configure(next.self, &world->edited));
	for (struct bytes rest = buffer_bytes(&items), item; sequence_next(&rest, &item);)
		require(world, ops->restore(next.self, item) == OK, "a snapshot was rejected");
	buffer_fini(&items);
	after = ops->hash(next.self);
	require(world, id_equal(&before, &after), "a snapshot has another hash");
	ops->free(world->queue.self);
	world->queue = next;
}

/* Frees the query. The result borrows from `answer`. */
static struct result ask(struct pool_world *world, struct buffer *query, struct buffer *answer)
{
	struct result result;

	buffer_clear(answer);
	ASSERT(world->queue.ops->query(world->queue.self, buffer_bytes(query), answer) == OK);
	ASSERT(result_decode(buffer_bytes(answer), &result) == OK);
	buffer_fini(query);
	return result;
}

static uint64_t count_jobs(struct pool_world *world, enum pqueue_selection selection)
{
	struct buffer query = {0}, answer = {0};

	pqueue_count(&query, selection);
	uint64_t count = type_get_u64(ask(world, &query, &answer).value[0].data);

	buffer_fini(&answer);
	return count;
}

static void check_jobs(struct pool_world *world)
{
	struct buffer query = {0}, answer = {0};
	struct pqueue_status status = {0};
	uint64_t in_phase[PQUEUE_PHASES] = {0};
	struct bytes listed, item[7]; /* of a job in the list of errors */

	for (uint8_t job = 0; job < JOBS; job++) {
		pqueue_get_status(&query, bytes_of(&job, 1));
		struct result found = ask(world, &query, &answer);

		require(world, (found.outcome == OUTCOME_DONE) == world->job[job].is_stored,
			"an unfinished or failed job has vanished, or a finished one is back");
		require(world,
			pqueue_status_read(&found, &status) &&
				(status.phase == PQUEUE_HAS_FAILED) == world->job[job].has_failed,
			"a job has the wrong state");
		in_phase[status.phase]++;
	}
	require(world,
		count_jobs(world, PQUEUE_RUNNING_JOBS) == in_phase[PQUEUE_IS_RUNNING] &&
			count_jobs(world, PQUEUE_DELAYED_JOBS) == in_phase[PQUEUE_IS_DELAYED] &&
			count_jobs(world, PQUEUE_FAILED_JOBS) == in_phase[PQUEUE_HAS_FAILED],
		"a count differs from the states of the jobs");
	collection_check(&world->queue);
	pqueue_list_errors(&query, NULL);
	for (listed = ask(world, &query, &answer).value[0]; listed.size > 0;) {
		for (size_t i = 0; i < sizeof item / sizeof *item; i++)
			ASSERT(sequence_next(&listed, &item[i]));
		require(world, (item[6].size > 0) == world->job[item[PART_KEY].data[0]].has_error, "a job has the wrong error");
	}
	buffer_fini(&answer);
}

static void run_caller(struct pool_world *world)
{
	struct buffer command = {0};
	struct result result;

	if (!is_upgraded(world) || !job_caller_request(world, &command))
		return;
	uint64_t token = apply(world, &command);

	ASSERT(result_decode(buffer_bytes(&command), &result) == OK);
	job_caller_on_result(world, token, &result);
	buffer_fini(&command);
}

/* The leader expires leases, an operator pushes failed jobs again, and a client adds or changes jobs. */
static void run_queue(struct pool_world *world)
{
	struct buffer command = {0};

	update_member(world);
	while (world->queue.ops->due(world->queue.self, world->now, &command)) {
		apply(world, &command);
		buffer_clear(&command);
	}
	buffer_fini(&command);
	run_operator(world);
	run_caller(world);
	if (has_fault(world, 10))
		check_jobs(world);
	for (uint8_t job = 0; job < JOBS; job++)
		if (world->job[job].revision == 0 || has_fault(world, 400) ||
			(world->job[job].has_failed && (world->now >= FAULTS_UNTIL || has_fault(world, 60))))
			push(world, job);
		else if (world->job[job].succeeded != world->job[job].revision && has_fault(world, 800))
			push_if_absent(world, job);
}

static void check_claim(struct pool_world *world, const struct pool_intent *claim, const struct result *result)
{
	uint64_t expected = claim->limit > 0 ? claim->limit : world->edited.attempts;
	struct pqueue_terms terms;

	if (result->values == 0 && !result->left_out)
		return;
	require(world, pqueue_terms_read(result, &terms) == is_upgraded(world), "a claim shows the wrong version");
	if (!is_upgraded(world) || result->left_out)
		return;
	expected = attempt_limit(expected < PQUEUE_UNLIMITED ? expected : 0,
		world->job[result->value[PART_KEY].data[0]].shared);
	require(world, terms.attempts_max == expected, "a claim has the wrong limit");
}

static void check_exchange(struct pool_world *world, const struct pool_intent *intent, struct bytes claims)
{
	struct result claim;

	for (uint64_t token, count = 0; pqueue_exchanged_next(&claims, &token, &claim); count++) {
		check_claim(world, intent, &claim);
		require(world, (claim.count & WORKER_SUSPECT) == 0 || (count == 0 && claims.size == 0),
			"a suspect was claimed with other jobs");
		world->count[EXCHANGED] += count > 0;
	}
}

/* The message has its result. */
static void update_model(struct pool_world *world, const struct pool_message *request)
{
	struct result result;

	if (result_decode(buffer_bytes(&request->bytes), &result) != OK || result.outcome != OUTCOME_DONE)
		return;
	if (request->intent.kind == INTENT_CLAIM)
		check_claim(world, &request->intent, &result);
	else if (request->intent.kind == INTENT_EXCHANGE)
		check_exchange(world, &request->intent, result.value[1]);
	else if (request->intent.kind == INTENT_FAILURE && result.count > 0)
		job_world_commit_failure(world, &request->intent);
}

/* A job that is ready or in its backoff must be reported, and a reason with work needs a job that is ready or delayed. */
static void check_reason(struct pool_world *world, struct pool_worker *worker, enum idle_reason reason)
{
	struct buffer query = {0}, answer = {0};
	struct pqueue_status status;
	bool waits = false, may_wait = false;

	for (uint8_t job = 0; job < JOBS; job++) {
		pqueue_get_status(&query, bytes_of(&job, 1));
		struct result found = ask(world, &query, &answer);

		if (found.outcome != OUTCOME_DONE || !pqueue_status_read(&found, &status))
			continue;
		waits |= status.phase == PQUEUE_IS_READY || world->now < world->job[job].not_before;
		may_wait |= status.phase == PQUEUE_IS_READY || status.phase == PQUEUE_IS_DELAYED;
	}
	buffer_fini(&answer);
	require(world, idle_reason_has_work(reason) ? may_wait : !waits, "an idle reason does not match the jobs");
	require(world, (reason == IDLE_ON_HOLD) == (world->is_on_hold && idle_reason_has_work(reason)),
		"an idle reason does not match the pause");
	worker->work_waited = waits;
}

/* A request is executed even if its link has ended since. */
static void serve(struct pool_world *world, struct pool_message *request)
{
	struct job_answer answer = request->answer;

	answer.version = world->position;
	if (world->now < world->leaderless_until || has_fault(world, 30)) {
		answer.reason = has_fault(world, 2) ? ERROR_INDETERMINATE : ERROR_NOT_LEADER;
	} else if (request->intent.kind == INTENT_REASON && !is_upgraded(world)) {
		answer.reason = ERROR_MALFORMED;
	} else if (request->intent.settlement > PQUEUE_RELEASES && !is_latest(world)) {
		answer.reason = ERROR_OLDER_MEMBER;
	} else if (request->kind == POOL_QUERY) {
		struct buffer result = {0};

		answer.reason = world->queue.ops->query(world->queue.self, buffer_bytes(&request->bytes), &result);
		buffer_fini(&request->bytes);
		request->bytes = result;
		world->count[FETCHED]++;
		if (request->intent.kind == INTENT_REASON && request->link == request->worker->link)
			check_reason(world, request->worker, pqueue_idle_reason_read(buffer_bytes(&result)));
	} else {
		answer.version = apply(world, &request->bytes);
		update_model(world, request);
		answer.reason = has_fault(world, 30) ? ERROR_INDETERMINATE : OK;
	}
	if (request->link == request->worker->link)
		post(world, request->worker, POOL_ANSWER, buffer_bytes(&request->bytes))->answer = answer;
}

static void receive(struct pool_world *world, struct pool_message *message)
{
	message->worker->is_woken = true;
	message->answer.result = buffer_bytes(&message->bytes);
	if (message->kind == POOL_ANSWER)
		job_pool_on_answer(&message->worker->pool, world->now, &message->answer);
	else
		job_pool_on_change(&message->worker->pool, buffer_bytes(&message->bytes));
}

static void deliver(struct pool_world *world)
{
	size_t kept = 0;

	for (size_t i = 0; i < world->messages; i++) {
		struct pool_message message = world->message[i];
		bool is_request = message.kind == POOL_COMMAND || message.kind == POOL_QUERY;

		if (world->now < message.arrives_at || (!is_request && world->now < message.worker->paused_until)) {
			world->message[kept++] = message;
			continue;
		}
		if (is_request)
			serve(world, &message);
		else if (message.link == message.worker->link)
			receive(world, &message);
		buffer_fini(&message.bytes);
	}
	world->messages = kept;
}

/* ---- commands ---- */

static bool is_broken(const struct pool_world *world, const struct pool_worker *worker)
{
	return world->phase == PHASE_BROKEN_WORKER && worker == world->worker;
}

static void start_attempt(struct pool_world *world, struct pool_worker *worker, size_t number)
{
	const struct job_slot *slot = &worker->pool.slot[number];
	uint8_t job = slot->part[PART_KEY].data[0];

	trace(world, worker, "starts job", job);
	job_world_begin_attempt(world, job, slot->version);
	require(world, worker->pool.options.jobs_max == 0 || worker->pool.started == 1, "a pool for one job started another");
	require(world, world->phase != PHASE_FATAL_JOB || job == 0 || slot->attempt == 1,
		"a fatal job has cost another an attempt");
	world->count[SUSPECTS] += slot->is_suspect;
	worker->attempt[number] = (struct job_attempt){.phase = ATTEMPT_RUNNING,
		.job = job,
		.revision = bytes_get_be64(slot->part[PART_VALUE].data),
		.token = slot->version,
		.began_at = world->now,
		.ends_at = within(world, has_fault(world, 3) ? 30000 : 3000),
		.stop_at = job_pool_stop_at(&worker->pool, slot),
		.how = JOB_EXIT_LEASE_OVER};
	if (is_broken(world, worker))
		worker->attempt[number].ends_at = world->now;
}

static bool is_fatal(const struct pool_world *world, const struct job_attempt *attempt)
{
	return attempt->job == 0 && attempt->revision == world->fatal_revision;
}

static void start_batch(struct pool_world *world, struct pool_worker *worker, const struct job_slot *first)
{
	struct job_attempt *command = &worker->attempt[first - worker->pool.slot];

	for (const struct job_slot *slot = first; slot != NULL; slot = slot->next) {
		struct job_attempt *attempt = &worker->attempt[slot - worker->pool.slot];

		start_attempt(world, worker, (size_t)(slot - worker->pool.slot));
		attempt->first = slot != first ? command : NULL;
		attempt->ends_at = command->ends_at;
		command->has_bad_job |= world->phase == PHASE_BAD_JOB && is_fatal(world, attempt);
		world->count[BATCHED] += first->next != NULL;
	}
}

static void follow_command(struct pool_world *world, struct job_attempt *attempt)
{
	if (attempt->first == NULL || attempt->phase == ATTEMPT_GONE)
		return;
	if (attempt->phase == ATTEMPT_RUNNING && attempt->first->how == JOB_EXIT_SUCCESS)
		world->job[attempt->job].succeeded = attempt->revision;
	attempt->phase = attempt->first->phase;
}

/* A persistent command, which can postpone its job, gets no batches. */
static struct work_failure draw_failure(struct pool_world *world, const struct pool_worker *worker)
{
	struct work_failure failure = WORK_FAILURE(1);

	if (worker->pool.options.batch.size == 0 && has_fault(world, 5))
		return (struct work_failure){.status = WORK_POSTPONED, .delay = (msec)rng_below(&world->rng, 3) * 5000};
	failure.is_rejected = has_fault(world, 4) || (world->phase == PHASE_BAD_JOB && rng_below(&world->rng, 3) == 0);
	if (has_fault(world, 3))
		failure.delay = (msec)rng_below(&world->rng, 5) * 5000;
	if (has_fault(world, 2))
		failure.error = bytes_of_text("no such user");
	return failure;
}

/* All processes ignore SIGTERM. The children of a successful command run until they are spared or killed. */
static void run_guardian(struct pool_world *world, struct pool_worker *worker, struct job_attempt *attempt)
{
	bool exits = attempt->phase == ATTEMPT_RUNNING && world->now >= attempt->ends_at;

	if (!worker->is_up)
		attempt->stop_at = msec_min(attempt->stop_at, world->now);
	if (attempt->phase != ATTEMPT_GONE && world->now >= attempt->stop_at + LEASE_CLIENT_GRACE) {
		trace(world, worker, "kills the processes of job", attempt->job);
		world->count[STOPPED] += attempt->phase == ATTEMPT_RUNNING;
		attempt->phase = ATTEMPT_GONE;
		worker->is_woken = true;
	} else if (exits && (is_broken(world, worker) || attempt->has_bad_job || has_fault(world, 5))) {
		trace(world, worker, "fails job", attempt->job);
		attempt->how = has_fault(world, 4) ? JOB_EXIT_NOT_STARTED : JOB_EXIT_FAILURE;
		attempt->failure = draw_failure(world, worker);
		attempt->phase = ATTEMPT_GONE;
	} else if (exits) {
		trace(world, worker, "finishes job", attempt->job);
		attempt->how = JOB_EXIT_SUCCESS;
		attempt->phase = ATTEMPT_CHILDREN_LEFT;
		world->job[attempt->job].succeeded = attempt->revision;
	}
	worker->is_woken |= exits;
}

static void supervise(struct pool_world *world, struct job_pool *pool, struct job_slot *slot, struct job_attempt *attempt)
{
	bool is_done;

	if (slot->is_follower)
		return;
	if (slot->state == JOB_RUNNING && attempt->phase != ATTEMPT_RUNNING) {
		bool timed_out = attempt->how == JOB_EXIT_LEASE_OVER && job_pool_has_timed_out(pool, world->now, slot);

		job_pool_on_exit(pool, world->now, slot, timed_out ? JOB_EXIT_TIMEOUT : attempt->how, &attempt->failure);
		for (const struct job_slot *job = slot; job != NULL && job->state == JOB_SWEEPING; job = job->next)
			require(world,
				job->verdict != JOB_FAILED ||
					(job->settlement == PQUEUE_FAILS_IN_BATCH) == (slot->next != NULL),
				"a run counts although it was shared, or the reverse");
		require(world, !timed_out || slot->verdict == JOB_FAILED, "a timeout did not count as an attempt");
		world->count[TIMEOUTS] += timed_out;
	}
	if (slot->state == JOB_RUNNING && pool->options.timeout > 0)
		require(world, attempt->stop_at <= attempt->began_at + pool->options.timeout,
			"a command may outlast its timeout");
	if (slot->state == JOB_RUNNING && world->now < attempt->stop_at)
		attempt->stop_at = job_pool_stop_at(pool, slot);
	if (!job_batch_is_sweeping(slot, &is_done))
		return;
	attempt->stop_at = msec_min(attempt->stop_at, world->now);
	if (is_done)
		attempt->phase = ATTEMPT_GONE;
	for (const struct job_slot *job = slot; job != NULL; job = job->next) {
		require(world, job->verdict != JOB_DONE || attempt[job - slot].was_acknowledged,
			"a job was reported as done, but the queue had not removed it");
		follow_command(world, &attempt[job - slot]);
	}
	if (attempt->phase == ATTEMPT_GONE) {
		world->count[LOST] += slot->verdict == JOB_LOST;
		job_pool_on_swept(slot);
	}
}

/* ---- workers ---- */

/* A third of the workers run a single job, as `take -- CMD` does. */
static void start_worker(struct pool_world *world, struct pool_worker *worker)
{
	struct job_pool_options options = {.shape = shape, .jobs_max = rng_below(&world->rng, 3) == 0};

	options.slots = options.jobs_max == 1 ? 1 : 1 + rng_below(&world->rng, PARALLEL_MAX);
	options.timeout = (msec)rng_below(&world->rng, 3) * 6000;
	options.take.tries_max = has_fault(world, 5) ? PQUEUE_UNLIMITED : (uint32_t)rng_below(&world->rng, 3);
	if (options.jobs_max == 0 && rng_below(&world->rng, 2) == 0) {
		options.batch = (struct batch_options){.size = 2 + rng_below(&world->rng, PARALLEL_MAX - 1),
			.wait = (msec)rng_below(&world->rng, 3) * 2000};
		options.slots = PARALLEL_MAX / options.batch.size * options.batch.size;
	}
	if (world->phase == PHASE_BROKEN_WORKER)
		options = (struct job_pool_options){.shape = shape,
			.slots = is_broken(world, worker) ? PARALLEL_MAX : 1,
			.take.tries_max = 3};
	else if (world->phase != PHASE_FAULTS)
		options.take.tries_max = is_upgraded(world) ? 0 : 2;   /* see run_phase */
	options.idle = options.jobs_max == 0 && has_fault(world, 3) ? 1 + (msec)rng_below(&world->rng, 3000) : 0;
	options.exchanges = options.jobs_max == 0;
	options.spare = options.exchanges && options.batch.size == 0 ? options.slots : 0;
	options.slots += options.spare;
	bytes_put_be64(options.take.holder.byte + 8, rng_next(&world->rng));
	*worker = (struct pool_worker){.is_up = true, .link = ++world->last_id};
	job_pool_init(&worker->pool, &options);
	worker->pool.member_has_0_9 = true;
	trace(world, worker, "starts; slots:", options.slots);
}

static void end_worker(struct pool_world *world, struct pool_worker *worker, enum counter reason)
{
	trace(world, worker, reason == CRASHES ? "crashes; jobs:" : "exits; jobs:", worker->pool.started);
	world->count[reason]++;
	if (worker->pool.phase == JOB_POOL_IDLED) {
		require(world, !worker->work_waited || idle_reason_has_work(worker->pool.reason),
			"a worker has idled without a reason while work waited");
		require(world, worker->pool.reason != IDLE_WITHHELD, "a worker has idled although it could claim a job");
		world->count[idle_reason_has_work(worker->pool.reason) ? IDLED_WITH_WORK : IDLED_WITHOUT_WORK]++;
	}
	job_pool_fini(&worker->pool);
	worker->is_up = false;
	worker->link = 0;
}

static struct pool_intent intent_of(const struct job_pool *pool, const struct job_slot *slot)
{
	if (slot->state == JOB_CLAIMING)
		return (struct pool_intent){.kind = slot->form == JOB_SENT_IN_EXCHANGE ? INTENT_EXCHANGE : INTENT_CLAIM,
			.limit = pool->options.take.tries_max};
	if (slot->form == JOB_SENT_IDLE_CHECK)
		return (struct pool_intent){.kind = INTENT_REASON};
	if (slot->state != JOB_RETURNING || slot->verdict != JOB_FAILED)
		return (struct pool_intent){.kind = INTENT_OTHER};
	return (struct pool_intent){INTENT_FAILURE, slot->attempts_max, slot->part[PART_KEY].data[0], slot->attempt,
		slot->failure, slot->settlement};
}

static void send_request(struct pool_world *world, struct pool_worker *worker, struct job_slot *slot)
{
	struct buffer text = {0};
	enum job_request kind = job_pool_request(&worker->pool, world->now, slot, &text);
	uint64_t ticket = worker->link != 0 ? ++world->last_id : 0;

	if (kind == JOB_REQUEST_NONE)
		return;
	trace(world, worker, "sends a request in state", slot->state);
	if (ticket != 0) {
		struct pool_message *request = post(world, worker, kind == JOB_REQUEST_QUERY ? POOL_QUERY : POOL_COMMAND,
			buffer_bytes(&text));

		request->answer.ticket = ticket;
		request->intent = intent_of(&worker->pool, slot);
	}
	job_pool_sent(&worker->pool, world->now, slot, ticket);
	buffer_fini(&text);
}

static void run_worker(struct pool_world *world, struct pool_worker *worker)
{
	struct job_pool *pool = &worker->pool;

	if (worker->link == 0 && world->now >= worker->cut_until) {
		worker->link = ++world->last_id;
		worker->last_arrival = 0;
		trace(world, worker, "fails over to link", worker->link);
		world->count[FAILOVERS]++;
		job_pool_on_failover(pool, world->now, 0);
	} else if (!worker->is_woken && world->now < job_pool_deadline(pool)) {
		return;
	}
	worker->is_woken = false;
	for (size_t n = 0; n < pool->options.slots; n++)
		supervise(world, pool, &pool->slot[n], &worker->attempt[n]);
	for (const struct job_slot *first; (first = job_pool_start_next(pool, world->now)) != NULL;)
		start_batch(world, worker, first);
	for (size_t n = 0; n < pool->options.slots; n++)
		send_request(world, worker, &pool->slot[n]);
	for (size_t n = 0, held = 0; n < pool->options.slots; n++) {
		held += pool->slot[n].state >= JOB_CLAIMING && pool->slot[n].state <= JOB_RUNNING;
		require(world, held <= pool->options.slots - pool->options.spare,
			"a worker claims more jobs than it can start");
	}
	if (job_pool_is_over(pool, world->now))
		end_worker(world, worker, EXITS);
}

static void inject_fault(struct pool_world *world, struct pool_worker *worker)
{
	msec until = within(world, has_fault(world, 2) ? 20000 : 2000);
	uint64_t draw = rng_below(&world->rng, 12);

	trace(world, worker, "fault", draw);
	worker->is_woken = true;
	if (draw < 4) {
		worker->link = 0;
		worker->cut_until = until;
	} else if (draw < 6) {
		worker->paused_until = until;
	} else if (draw < 8) {
		worker->slow_until = until;
	} else if (draw == 8) {
		world->leaderless_until = until;
		if (has_fault(world, 2))
			replace_leader(world);
		world->queue.ops->idle(world->queue.self);
	} else if (draw == 9) {
		job_pool_drain(&worker->pool);
	} else if (draw == 10) {
		job_pool_abort(&worker->pool, world->now);
	} else {
		end_worker(world, worker, CRASHES);
	}
}

static void run_host(struct pool_world *world, struct pool_worker *worker)
{
	bool has_processes = false;

	for (size_t n = 0; n < SLOTS_MAX; n++) {
		struct job_attempt *attempt = &worker->attempt[n];

		if (attempt->phase == ATTEMPT_RUNNING && world->phase == PHASE_FATAL_JOB && is_fatal(world, attempt) &&
			world->now >= attempt->ends_at) {
			attempt->phase = ATTEMPT_GONE;
			end_worker(world, worker, CRASHES);
		}
		if (attempt->first == NULL)
			run_guardian(world, worker, attempt);
	}
	for (size_t n = 0; n < SLOTS_MAX; n++) {
		follow_command(world, &worker->attempt[n]);
		has_processes |= worker->attempt[n].phase != ATTEMPT_GONE;
	}
	if (!worker->is_up && !has_processes)
		start_worker(world, worker);
	if (worker->is_up && has_fault(world, 300))
		inject_fault(world, worker);
	if (worker->is_up && world->now >= worker->paused_until)
		run_worker(world, worker);
}

/* ---- seeds ---- */

static bool is_settled(const struct pool_world *world)
{
	for (size_t i = 0; i < world->workers; i++) {
		const struct job_pool *pool = &world->worker[i].pool;

		if (!world->worker[i].is_up || pool->phase != JOB_POOL_WORKING || job_pool_deadline(pool) != MSEC_NEVER)
			return false;
		for (size_t n = 0; n < pool->options.slots; n++)
			if (pool->slot[n].state != JOB_FREE)
				return false;
	}
	return !world->is_on_hold && world->queue.ops->count(world->queue.self) == 0;
}

static void run_until_settled(struct pool_world *world)
{
	msec deadline = world->now + SETTLED_BY;

	while (!world->failure && (world->now < FAULTS_UNTIL || world->messages > 0 || !is_settled(world))) {
		world->now += STEP;
		job_caller_stop_expired(world);
		if (world->now >= world->leaderless_until)
			run_queue(world);
		deliver(world);
		for (size_t i = 0; i < world->workers; i++)
			run_host(world, &world->worker[i]);
		require(world, world->now < deadline, "after the faults, a job remains or a worker is not idle");
	}
}

/* New workers run every job once more. A fatal job is replaced when it has failed. */
static void run_phase(struct pool_world *world, enum pool_phase phase)
{
	if (world->failure)
		return;
	world->phase = phase;
	world->leaderless_until = 0;
	if (is_upgraded(world))
		edit(world, (struct retry_policy){2, retry_policy_of_queues.backoff});
	for (size_t i = 0; i < world->workers; i++)
		end_worker(world, &world->worker[i], EXITS);
	if (phase != PHASE_BROKEN_WORKER)
		world->fatal_revision = world->job[0].revision + 1;
	else
		world->workers = 2;
	for (uint8_t job = 0; job < JOBS; job++)
		push(world, job);
	run_until_settled(world);
}

/* The queue loses its leader right after the push, until before or after the job is due. */
static void run_delay(struct pool_world *world)
{
	struct buffer jobs = {0}, command = {0};
	uint8_t revision[8];

	world->phase = PHASE_DELAY;
	world->due_at = within(world, 20000) + 1;
	bytes_put_be64(revision, ++world->job[0].revision);
	pqueue_job_put(&jobs, &(struct pqueue_entry){.key = bytes_of("", 1), .value = bytes_of(revision, sizeof revision)},
		&(struct pqueue_job_state){.delay = (uint64_t)(world->due_at - world->now)});
	pqueue_push_jobs(&command, buffer_bytes(&jobs));
	apply(world, &command);
	buffer_fini(&jobs);
	buffer_fini(&command);
	world->leaderless_until = within(world, 20000);
	world->queue.ops->idle(world->queue.self);
	run_until_settled(world);
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct pool_world *world = memory_new(sizeof *world);
	const char *failure;

	rng_init(&world->rng, seed);
	world->queue = collection_new(&shape);
	world->workers = 2 + rng_below(&world->rng, WORKERS_MAX - 1);
	world->upgraded_at = rng_below(&world->rng, 5) == 0 ? MSEC_NEVER : within(world, FAULTS_UNTIL / 2);
	world->latest_at = rng_below(&world->rng, 4) == 0 ? MSEC_NEVER
							  : msec_max(world->upgraded_at, within(world, FAULTS_UNTIL / 2));
	world->count = count;
	world->is_verbose = is_verbose;
	run_until_settled(world);
	run_phase(world, PHASE_FATAL_JOB);
	run_phase(world, PHASE_BAD_JOB);
	run_phase(world, PHASE_BROKEN_WORKER);
	run_delay(world);
	for (size_t job = 0; job < JOBS; job++)
		require(world, world->job[job].succeeded == world->job[job].revision, "a job was lost");
	collection_check(&world->queue);
	for (size_t i = 0; i < world->workers; i++)
		if (world->worker[i].is_up)
			job_pool_fini(&world->worker[i].pool);
	for (size_t i = 0; i < world->messages; i++)
		buffer_fini(&world->message[i].bytes);
	world->queue.ops->free(world->queue.self);
	failure = world->failure;
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "job_pool_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
