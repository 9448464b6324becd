/*
 * job_raft_test.c - job pools, a caller of the gateway and an operator against a queue in real Raft; see "Jobs" in README.md.
 *
 * The model follows the log: it checks each command when the first member applies it.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include <inttypes.h>
#include <stdio.h>

#include "consensus/member/group_gate.h"
#include "consensus/member/group_settings.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"
#include "stores/collections/change.h"
#include "stores/collections/export.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/pqueue_workers.h"
#include "stores/collections/sequence.h"
#include "stores/collections/staging.h"
#include "stores/jobs/job_pool.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 12
#define MEMBERS 3
#define WORKERS 3
#define SLOTS 6
#define JOBS 12
#define BAD_JOB 0 /* its command rejects it */
#define EDITS_MAX 32
#define BACKOFF_STEP 150 /* msec, as are the next three; the backoff of the nth edit is n steps */
#define FAULTS_FOR 60000
#define SETTLED_WITHIN 400000
#define WORKER_STEP 10
#define WALL_AHEAD 1700000000000 /* of the members, as in cluster_options */

enum counter {
	COMPLETED,
	REJECTED,
	EXHAUSTED,
	DELAYED,
	EXCHANGES,
	BATCHED,
	CLAIMED_MORE,
	SETTLED,
	SETTLED_LATE,
	EDITS,
	EDITED_TERMS,
	PAUSES,
	RESTORES,
	CRASHES,
	CUTS,
	DEATHS,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"completed jobs", "rejected jobs", "jobs without attempts",
	"claims after a backoff", "exchanges", "jobs in batches", "further jobs of the caller", "settled leases",
	"expired leases in settlements", "edits", "claims after an edit", "pauses", "restores", "crashes of members",
	"partitions", "deaths of workers"};

static const struct collection_shape shape = {.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};

struct raft_job {
	enum { JOB_IS_ABSENT, JOB_IS_OPEN, JOB_HAS_FAILED } state;
	bool has_succeeded; /* since it was last absent */
	bool is_running;
	bool shares_rejection; /* its latest attempt ran beside BAD_JOB */
	bool may_be_replaced; /* by a push with an unknown outcome */
	uint64_t token;
	uint64_t claims, claims_max; /* since it was pushed; the queue's attempts at the latest claim, or 0 */
	msec due_at; /* since 1970; 0: it has no backoff */
};

struct raft_worker {
	struct job_pool pool;
	msec ends_at[SLOTS];
	size_t member;
	uint64_t incarnation; /* of that member; another one means that the link has ended */
	bool is_woken;
};

struct raft_proposal {
	size_t member;
	uint64_t incarnation;
	uint64_t ticket; /* 0: none */
	msec sent_at;
};

/* It claims several jobs under one holder, and renews or ends them together. It may act after its leases have expired. */
struct raft_caller {
	enum { CALLER_CLAIMS, CALLER_CLAIMS_MORE, CALLER_SETTLES } step;
	struct id holder;
	uint32_t span;
	uint8_t key[SLOTS];
	uint64_t token[SLOTS];
	size_t jobs;
	bool is_working;
	msec stop_at;
	enum pqueue_settlement settlement;
	struct raft_proposal proposal;
};

/* A state has no context for the wrapper of its `apply`. */
static struct raft_world {
	struct cluster cluster;
	struct rng rng;
	struct state_ops ops;
	const struct state_ops *real_ops;
	struct raft_job job[JOBS];
	struct raft_worker worker[WORKERS];
	struct raft_caller caller;
	struct retry_policy policy; /* of the last edit in the log */
	unsigned edits; /* that were proposed */
	bool is_edit_applied[EDITS_MAX + 1];
	unsigned changes[MEMBERS]; /* that each member has reported */
	uint64_t position; /* of the last command that was checked */
	bool is_paused;
	size_t victim; /* the member that is down or cut off; MEMBERS: none */
	msec workers_at; /* until then, jobs pile up for the caller's batches */
	msec heals_at, upgrades_at, faults_until;
	uint64_t *count;
	bool is_verbose;
	const char *failure;
} world;

static void require(bool holds, const char *failure)
{
	if (!holds && !world.failure)
		world.failure = failure;
}

static uint64_t below(uint64_t limit)
{
	return rng_below(&world.rng, limit);
}

static bool has_fault(uint64_t one_in)
{
	return world.cluster.now < world.faults_until && below(one_in) == 0;
}

/* ---- the model ---- */

static bool is_command(struct bytes command, void (*put)(struct buffer *out))
{
	struct buffer expected = {0};

	put(&expected);
	bool is_equal = bytes_equal(command, buffer_bytes(&expected));

	buffer_fini(&expected);
	return is_equal;
}

static void check_change(const struct change *change)
{
	struct raft_job *job = &world.job[change->key.data[0]];

	if (world.is_verbose)
		printf("%" PRId64 " change %d of job %d\n", world.cluster.now, change->op, change->key.data[0]);
	if (change->op == CHANGE_REMOVE) {
		require(!world.is_paused, "a job was claimed during a pause");
		require(world.cluster.now + WALL_AHEAD >= job->due_at, "a job was claimed before its due time");
		require(job->state == JOB_IS_OPEN, "a failed or finished job was claimed");
		world.count[DELAYED] += job->due_at > 0;
		job->due_at = 0;
		job->claims++;
		job->claims_max = world.policy.attempts;
		job->shares_rejection = false;
	} else if (change->op == CHANGE_DONE) {
		require(job->has_succeeded, "a job was removed before its command had succeeded");
		job->state = JOB_IS_ABSENT;
		job->has_succeeded = false;
		world.count[COMPLETED]++;
	} else if (change->op == CHANGE_FAILED) {
		bool is_bad = change->key.data[0] == BAD_JOB;

		require(is_bad || !job->shares_rejection, "a good job has failed beside a bad one");
		require(is_bad || (job->claims_max > 0 && job->claims >= job->claims_max),
			"a job has failed before its last attempt");
		job->state = JOB_HAS_FAILED;
		world.count[is_bad ? REJECTED : EXHAUSTED]++;
	} else if (change->op == CHANGE_PUT) {
		job->claims = job->state == JOB_IS_ABSENT ? 0 : job->claims;
		job->state = JOB_IS_OPEN;
	}
}

static void check_terms(struct bytes encoded)
{
	struct pqueue_terms terms;
	struct result result;

	(void)world.ops.take_token(&encoded);
	if (world.policy.backoff.first == 0 || result_decode(encoded, &result) != OK || !pqueue_terms_read(&result, &terms))
		return;
	require(terms.backoff == world.policy.backoff.first, "a claim does not have the backoff of the last edit");
	require(terms.attempts_max == 0 || terms.attempts_max == world.policy.attempts,
		"a claim does not have the attempts of the last edit");
	world.count[EDITED_TERMS]++;
}

static void check_job(const void *queue, uint8_t key)
{
	struct buffer query = {0}, answer = {0};
	struct raft_job *job = &world.job[key];
	struct pqueue_status status;
	struct result found;

	pqueue_get_status(&query, bytes_of(&key, 1));
	ASSERT(world.ops.query(queue, buffer_bytes(&query), &answer) == OK);
	ASSERT(result_decode(buffer_bytes(&answer), &found) == OK && pqueue_status_read(&found, &status));
	require((found.outcome == OUTCOME_DONE) == (job->state != JOB_IS_ABSENT), "a job has vanished, or is back");
	require((status.phase == PQUEUE_HAS_FAILED) == (job->state == JOB_HAS_FAILED), "a job has the wrong state");
	job->due_at = job->due_at > 0 ? job->due_at : status.ready_at;
	buffer_fini(&query);
	buffer_fini(&answer);
}

static void apply(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	struct buffer own = {0};
	struct change change;
	struct cbor in;
	const size_t before = result->size;

	world.real_ops->apply(self, moment, command, result, &own);
	if (changes != NULL)
		buffer_append(changes, buffer_bytes(&own));
	if (moment->position > world.position) {
		world.position = moment->position;
		world.is_paused = is_command(command, pqueue_pause) || (world.is_paused && !is_command(command, pqueue_resume));
		for (size_t from = 0; from < own.size; from += in.at) {
			cbor_init(&in, bytes_of(own.data + from, own.size - from));
			cbor_skip(&in);
			if (change_decode(bytes_of(own.data + from, in.at), &change) == OK)
				check_change(&change);
		}
		for (uint8_t key = 0; key < JOBS; key++)
			check_job(self, key);
		check_terms(bytes_of(result->data + before, result->size - before));
	}
	buffer_fini(&own);
}

/* Other members and snapshots repeat an edit. Its backoff identifies it. */
static bool configure(void *self, const struct store_settings *edit)
{
	const struct retry_policy policy = store_settings_retry_policy(edit);
	size_t number = (size_t)(policy.backoff.first / BACKOFF_STEP);

	if (number > 0 && !world.is_edit_applied[number]) {
		world.is_edit_applied[number] = true;
		world.policy = policy;
		world.count[EDITS]++;
	}
	return world.real_ops->configure(self, edit);
}

static struct state new_queue(void)
{
	struct state queue = collection_new(&shape);

	world.real_ops = queue.ops;
	world.ops = *queue.ops;
	world.ops.apply = apply;
	world.ops.configure = configure;
	queue.ops = &world.ops;
	return queue;
}

static void begin_attempt(uint8_t key, uint64_t token)
{
	struct raft_job *job = &world.job[key];

	require(!job->is_running, "two attempts of a job overlap");
	require(token > job->token, "a fencing token did not increase");
	job->is_running = true;
	job->token = token;
}

/* ---- proposals ---- */

static size_t any_member(void)
{
	size_t member = (size_t)below(MEMBERS);

	return world.cluster.node[member].group != NULL ? member : (member + 1) % MEMBERS;
}

/* Frees the command. */
static struct raft_proposal propose(size_t member, struct buffer *command)
{
	struct cluster *cluster = &world.cluster;
	const struct node *node = &cluster->node[member];
	const struct raft_proposal proposal = {member, node->incarnation, ++cluster->last_ticket, cluster->now};

	if (node->group != NULL)
		group_propose(node->group, cluster->now, proposal.ticket, buffer_bytes(command));
	buffer_fini(command);
	return proposal;
}

static bool is_pending(const struct raft_proposal *proposal)
{
	const struct node *node = &world.cluster.node[proposal->member];

	return node->result[proposal->ticket].answers == 0 && node->group != NULL &&
		node->incarnation == proposal->incarnation && world.cluster.now < proposal->sent_at + SETTLED_WITHIN;
}

/* Returns whether the command is known to have had the outcome DONE. *token: of a claim. */
static bool read_result(const struct raft_proposal *proposal, uint64_t *token, struct result *out)
{
	const struct outcome_told *told = &world.cluster.node[proposal->member].result[proposal->ticket];

	if (told->answers == 0 || told->reason != OK)
		return false;
	*token = told->position;
	return result_decode(blob_bytes(told->bytes), out) == OK && out->outcome == OUTCOME_DONE;
}

/* ---- workers ---- */

static void connect_worker(struct raft_worker *worker)
{
	worker->member = any_member();
	worker->incarnation = world.cluster.node[worker->member].incarnation;
	worker->is_woken = true;
	job_pool_on_failover(&worker->pool, world.cluster.now, 0);
}

static void start_worker(struct raft_worker *worker)
{
	struct job_pool_options options = {.shape = shape, .slots = SLOTS, .exchanges = true};

	if (below(2) == 0)
		options.batch = (struct batch_options){.size = SLOTS / (1 + below(2)), .wait = (msec)below(2) * 500};
	else
		options.spare = SLOTS / 2;
	options.take.tries_max = below(3) == 0 ? PQUEUE_UNLIMITED : 0;
	bytes_put_be64(options.take.holder.byte + 8, rng_next(&world.rng));
	job_pool_init(&worker->pool, &options);
	connect_worker(worker);
}

static void end_processes(const struct job_slot *first, enum job_exit how)
{
	for (const struct job_slot *slot = first; slot != NULL; slot = slot->next) {
		world.job[slot->part[PART_KEY].data[0]].is_running = false;
		world.job[slot->part[PART_KEY].data[0]].has_succeeded |= how == JOB_EXIT_SUCCESS;
	}
}

static void kill_worker(struct raft_worker *worker)
{
	for (const struct job_slot *slot = worker->pool.slot; slot < worker->pool.slot + SLOTS; slot++)
		if (slot->state == JOB_RUNNING && !slot->is_follower)
			end_processes(slot, JOB_EXIT_FAILURE);
	job_pool_fini(&worker->pool);
}

static void start_command(struct raft_worker *worker, const struct job_slot *first)
{
	worker->ends_at[first - worker->pool.slot] = world.cluster.now + (msec)below(has_fault(8) ? 15000 : 500);
	for (const struct job_slot *slot = first; slot != NULL; slot = slot->next) {
		begin_attempt(slot->part[PART_KEY].data[0], slot->version);
		world.count[BATCHED] += first->next != NULL;
	}
}

/* The command resists until SIGKILL. */
static void supervise(struct raft_worker *worker, struct job_slot *first)
{
	msec now = world.cluster.now;
	bool is_killed = now >= job_pool_stop_at(&worker->pool, first) + LEASE_CLIENT_GRACE - WORKER_STEP;
	struct work_failure failure = WORK_FAILURE(1);

	if (!is_killed && now < worker->ends_at[first - worker->pool.slot])
		return;
	for (const struct job_slot *slot = first; slot != NULL; slot = slot->next)
		failure.is_rejected |= slot->part[PART_KEY].data[0] == BAD_JOB;
	for (const struct job_slot *slot = first; slot != NULL; slot = slot->next)
		world.job[slot->part[PART_KEY].data[0]].shares_rejection = failure.is_rejected;
	enum job_exit how = failure.is_rejected || has_fault(6) ? JOB_EXIT_FAILURE : JOB_EXIT_SUCCESS;

	how = is_killed ? JOB_EXIT_LEASE_OVER : how;
	failure.delay = below(2) == 0 ? MSEC_NEVER : (msec)below(4000);
	end_processes(first, how);
	job_pool_on_exit(&worker->pool, now, first, how, &failure);
	worker->is_woken = true;
}

static void send_request(struct raft_worker *worker, struct job_slot *slot)
{
	struct cluster *cluster = &world.cluster;
	struct group *group = cluster->node[worker->member].group;
	struct buffer text = {0};
	enum job_request kind = job_pool_request(&worker->pool, cluster->now, slot, &text);

	if (kind == JOB_REQUEST_NONE)
		return;
	world.count[EXCHANGES] += slot->form == JOB_SENT_IN_EXCHANGE;
	job_pool_sent(&worker->pool, cluster->now, slot, ++cluster->last_ticket);
	if (kind == JOB_REQUEST_COMMAND)
		group_propose(group, cluster->now, cluster->last_ticket, buffer_bytes(&text));
	else
		group_query(group, cluster->now,
			&(struct group_query){.ticket = cluster->last_ticket,
				.level = QUERY_STRONG,
				.query = buffer_bytes(&text),
				.deadline = cluster->now + 5000});
	buffer_fini(&text);
}

static void run_worker(struct raft_worker *worker)
{
	const struct node *member = &world.cluster.node[worker->member];
	struct job_pool *pool = &worker->pool;
	bool is_done;

	if (member->group == NULL || member->incarnation != worker->incarnation || has_fault(1000))
		connect_worker(worker);
	for (struct job_slot *slot = pool->slot; slot < pool->slot + SLOTS; slot++) {
		if (slot->state == JOB_RUNNING && !slot->is_follower)
			supervise(worker, slot);
		if (job_batch_is_sweeping(slot, &is_done))
			job_pool_on_swept(slot);
	}
	if (!worker->is_woken && world.cluster.now < job_pool_deadline(pool))
		return;
	worker->is_woken = false;
	for (const struct job_slot *first; (first = job_pool_start_next(pool, world.cluster.now)) != NULL;)
		start_command(worker, first);
	for (struct job_slot *slot = pool->slot; slot < pool->slot + SLOTS; slot++)
		send_request(worker, slot);
}

/* A pool ignores the tickets of other pools. The source of a change is the member whose count has grown. */
static void observe(struct cluster *cluster, const struct group_fact *fact)
{
	struct bytes bytes = fact->bytes != NULL ? blob_bytes(fact->bytes) : bytes_of(NULL, 0);

	for (struct raft_worker *worker = world.worker; worker < world.worker + WORKERS; worker++) {
		bool is_change = fact->kind == GROUP_CHANGED &&
			cluster->node[worker->member].facts[GROUP_CHANGED] != world.changes[worker->member];

		if (fact->kind == GROUP_RESULT || fact->kind == GROUP_ANSWER)
			job_pool_on_answer(&worker->pool, cluster->now,
				&(struct job_answer){fact->ticket, fact->position, fact->reason, bytes, false});
		else if (is_change || fact->kind == GROUP_RESTORED)
			job_pool_on_change(&worker->pool, is_change ? bytes : bytes_of(NULL, 0));
		worker->is_woken = true;
	}
	for (size_t n = 0; n < MEMBERS; n++)
		world.changes[n] = cluster->node[n].facts[GROUP_CHANGED];
}

/* ---- the caller ---- */

static void stop_work(struct raft_caller *caller)
{
	for (size_t i = 0; caller->is_working && i < caller->jobs; i++)
		world.job[caller->key[i]].is_running = false;
	caller->is_working = false;
}

static void add_job(struct raft_caller *caller, struct bytes key, uint64_t token)
{
	ASSERT(caller->jobs < SLOTS);
	caller->key[caller->jobs] = key.data[0];
	caller->token[caller->jobs++] = token;
}

static void on_more(struct raft_caller *caller, struct bytes rest)
{
	for (struct pqueue_claimed job; pqueue_claimed_next(&rest, &job); world.count[CLAIMED_MORE]++)
		add_job(caller, job.part[PART_KEY], job.token);
	caller->step = CALLER_SETTLES;
	caller->stop_at = caller->proposal.sent_at + caller->span;
	caller->is_working = world.cluster.now < caller->stop_at;
	for (size_t i = 0; caller->is_working && i < caller->jobs; i++)
		begin_attempt(caller->key[i], caller->token[i]);
}

static void on_settled(struct raft_caller *caller, struct bytes held)
{
	bool all_hold = true;

	ASSERT(held.size == caller->jobs);
	for (size_t i = 0; i < caller->jobs; i++) {
		require(held.data[i] || world.cluster.now >= caller->stop_at || world.job[caller->key[i]].may_be_replaced,
			"a valid lease was refused");
		world.count[held.data[i] ? SETTLED : SETTLED_LATE]++;
		all_hold &= held.data[i];
	}
	if (caller->settlement == PQUEUE_RENEWS && all_hold)
		caller->stop_at = caller->proposal.sent_at + caller->span;
	else
		caller->step = CALLER_CLAIMS;
}

/* After an error, and until the upgrade has ended, the caller lets its leases expire. */
static void on_caller_result(struct raft_caller *caller)
{
	struct pqueue_terms terms;
	struct result result;
	uint64_t token;

	if (!read_result(&caller->proposal, &token, &result)) {
		caller->step = CALLER_CLAIMS;
	} else if (caller->step == CALLER_SETTLES) {
		on_settled(caller, result.value[0]);
	} else if (caller->step == CALLER_CLAIMS_MORE) {
		on_more(caller, result.value[0]);
	} else if (result.values == PARTS && pqueue_terms_read(&result, &terms)) {
		add_job(caller, result.value[PART_KEY], token);
		caller->step = CALLER_CLAIMS_MORE;
	}
	caller->proposal.ticket = 0;
}

/* A caller whose time is up has stopped its work, and so has nothing to acknowledge. */
static void put_settlement(struct raft_caller *caller, struct buffer *out)
{
	struct work_failure failure = WORK_FAILURE(1);
	struct buffer leases = {0};

	failure.is_rejected = caller->is_working && memchr(caller->key, BAD_JOB, caller->jobs) != NULL;
	caller->settlement = below(2) == 0 ? PQUEUE_ACKNOWLEDGES : (enum pqueue_settlement)below(PQUEUE_RELEASES + 1);
	if (caller->settlement == PQUEUE_ACKNOWLEDGES && (failure.is_rejected || !caller->is_working))
		caller->settlement = PQUEUE_FAILS;
	for (size_t i = 0; i < caller->jobs; i++) {
		pqueue_lease_put(&leases, bytes_of(&caller->key[i], 1), &caller->holder);
		world.job[caller->key[i]].has_succeeded |= caller->settlement == PQUEUE_ACKNOWLEDGES;
		world.job[caller->key[i]].shares_rejection |= failure.is_rejected;
	}
	if (caller->settlement != PQUEUE_RENEWS)
		stop_work(caller);
	failure = batch_failure(failure, caller->jobs);
	pqueue_settle(out, caller->settlement, buffer_bytes(&leases), &failure);
	buffer_fini(&leases);
}

static void run_caller(struct raft_caller *caller)
{
	struct buffer command = {0};

	if (caller->proposal.ticket != 0 && !is_pending(&caller->proposal))
		on_caller_result(caller);
	if (caller->step == CALLER_CLAIMS || world.cluster.now >= caller->stop_at)
		stop_work(caller);
	if (caller->proposal.ticket != 0 || !has_fault(caller->step == CALLER_SETTLES ? 60 : 5))
		return;
	if (caller->step == CALLER_CLAIMS) {
		*caller = (struct raft_caller){.span = 1000 + (uint32_t)below(LEASE_DURATION)};
		bytes_put_be64(caller->holder.byte + 8, rng_next(&world.rng));
		pqueue_tag_holder(&caller->holder, YIELD_NOTHING);
		lease_claim(&command, &(struct lease_take){.holder = caller->holder}, false);
	} else if (caller->step == CALLER_CLAIMS_MORE) {
		pqueue_claim_more(&command,
			&(struct pqueue_more){bytes_of(caller->key, 1), caller->holder, false, 2 + below(SLOTS - 1),
				caller->span});
	} else {
		put_settlement(caller, &command);
	}
	caller->proposal = propose(any_member(), &command);
}

/* ---- faults and time ---- */

static void inject_faults(void)
{
	struct cluster *cluster = &world.cluster;

	if (world.victim < MEMBERS && cluster->now >= world.heals_at) {
		if (cluster->node[world.victim].group == NULL)
			cluster_start(cluster, world.victim);
		cluster_isolate(cluster, world.victim, false);
		world.victim = MEMBERS;
	} else if (world.victim == MEMBERS && has_fault(400)) {
		enum counter kind = below(2) == 0 ? CRASHES : CUTS;

		world.victim = (has_fault(3) ? any_member() : cluster_leader(cluster)) % MEMBERS;
		world.heals_at = cluster->now + (msec)below(15000);
		world.count[kind]++;
		if (kind == CRASHES)
			cluster_stop(cluster, world.victim);
		else
			cluster_isolate(cluster, world.victim, true);
	}
	if (has_fault(2000)) {
		struct raft_worker *worker = &world.worker[below(WORKERS)];

		kill_worker(worker);
		start_worker(worker);
		world.count[DEATHS]++;
	}
}

static void run_for(msec span)
{
	for (msec until = world.cluster.now + span; world.cluster.now < until;) {
		inject_faults();
		run_caller(&world.caller);
		for (size_t i = 0; i < WORKERS && world.cluster.now >= world.workers_at; i++)
			run_worker(&world.worker[i]);
		cluster_run(&world.cluster, WORKER_STEP);
	}
}

/* ---- the operator ---- */

/* Frees the command. Returns whether it is known to have had the outcome DONE. */
static bool perform(size_t member, struct buffer *command)
{
	const struct raft_proposal proposal = propose(member, command);
	struct result result;
	uint64_t token;

	while (is_pending(&proposal))
		run_for(WORKER_STEP);
	return read_result(&proposal, &token, &result);
}

static void edit(size_t member)
{
	const msec backoff = (msec)++world.edits * BACKOFF_STEP;
	const struct store_settings settings = {.named = SETTING_BIT(SETTING_ATTEMPTS) | SETTING_BIT(SETTING_BACKOFF),
		.attempts = below(4) == 0 ? RETRY_UNLIMITED : 1 + below(4),
		.backoff = {backoff, backoff}};
	struct buffer command = {0};

	settings_edit_encode(&settings, &command);
	(void)perform(member, &command);
}

static void push(uint8_t key)
{
	struct buffer command = {0};

	pqueue_push(&command, &(struct pqueue_entry){.key = bytes_of(&key, 1)});
	if (!perform(any_member(), &command))
		world.job[key].may_be_replaced = true;
}

/* The queue refuses a restore while a job runs, and the pause keeps its jobs as they are in the backup. */
static void restore(size_t member)
{
	struct staging_upload upload = {.id = {{(uint8_t)world.position, (uint8_t)(world.position >> 8)}}};
	struct buffer command = {0}, answer = {0};
	struct result part;
	void *view = NULL;

	staging_begin(&command, &upload);
	if (!perform(member, &command) || world.cluster.node[member].group == NULL)
		return;
	export_items(&command, 0);
	ASSERT(world.ops.read(group_state(world.cluster.node[member].group), &view, buffer_bytes(&command), &answer) == OK);
	ASSERT(result_decode(buffer_bytes(&answer), &part) == OK && part.count == 0);
	buffer_clear(&command);
	staging_part(&command, &upload, part.value[0]);
	buffer_fini(&answer);
	if (perform(member, &command)) {
		staging_commit(&command, &upload);
		world.count[RESTORES] += perform(member, &command);
	}
	staging_end(&command, &upload);
	(void)perform(member, &command);
}

static void run_operator(void)
{
	struct buffer command = {0};
	uint8_t key = (uint8_t)below(JOBS);
	size_t leader = cluster_leader(&world.cluster);

	if (leader < MEMBERS && world.cluster.now >= world.upgrades_at)
		(void)!group_gate_open(world.cluster.node[leader].group, world.cluster.now, level_latest());
	if (has_fault(40)) {
		pqueue_pause(&command);
		if (perform(any_member(), &command)) {
			world.count[PAUSES]++;
			run_for((msec)below(below(3) == 0 ? 15000 : 3000));
			restore(any_member());
		}
	} else if (world.edits < EDITS_MAX && has_fault(20)) {
		edit(any_member());
	} else if (world.is_paused) {
		pqueue_resume(&command);
		(void)perform(any_member(), &command);
	} else if (world.job[key].state != JOB_IS_OPEN && has_fault(1)) {
		push(key);
	}
}

/* ---- seeds ---- */

static bool is_settled(void)
{
	for (size_t key = 0; key < JOBS; key++)
		if (world.job[key].state == JOB_IS_OPEN)
			return false;
	return world.cluster.now >= world.faults_until && world.victim == MEMBERS;
}

static void check_replicas(void)
{
	struct id hash[MEMBERS];

	for (size_t n = 0; n < MEMBERS; n++) {
		const struct state *queue = group_state(world.cluster.node[n].group);
		const struct retry_policy policy = store_settings_retry_policy(
			&group_settings_logged(world.cluster.node[n].group)->values);

		require(policy.attempts == world.policy.attempts && backoff_range_equal(policy.backoff, world.policy.backoff),
			"a member does not have the settings of the last edit");
		hash[n] = queue->ops->hash(queue->self);
		require(id_equal(&hash[n], &hash[0]), "the replicas differ");
	}
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct cluster *cluster = &world.cluster;

	world = (struct raft_world){.victim = MEMBERS, .count = count, .is_verbose = is_verbose};
	rng_init(&world.rng, seed);
	cluster_init_empty(cluster, MEMBERS);
	cluster->new_state = new_queue;
	for (size_t n = 0; n < MEMBERS; n++) {
		cluster->node[n].durable = true;
		cluster->node[n].compact_entries = 64;
		cluster_start(cluster, n);
	}
	CLUSTER_UNTIL(cluster, cluster_has_voters(cluster, MEMBERS), 20000);
	world.upgrades_at = cluster->now + (msec)below(FAULTS_FOR / 4);
	world.workers_at = cluster->now + (msec)below(2) * FAULTS_FOR / 2;
	world.faults_until = cluster->now + FAULTS_FOR;
	for (size_t i = 0; i < WORKERS; i++)
		start_worker(&world.worker[i]);
	cluster->observe = observe;
	while (!world.failure && !is_settled()) {
		run_operator();
		run_for((msec)below(200));
		require(cluster->now < world.faults_until + SETTLED_WITHIN, "a job remains after the faults");
	}
	run_for(LEASE_DURATION);
	if (!world.failure)
		check_replicas();
	cluster->observe = NULL;
	for (size_t i = 0; i < WORKERS; i++)
		kill_worker(&world.worker[i]);
	cluster_fini(cluster);
	return world.failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "job_raft_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
