/*
 * hung_disk_test.c - lock clients and queue workers on guest nodes, while one member at a time makes no progress:
 * its disk hangs, or the other members do not hear it. In some seeds, the sessions of idle workers expire instead.
 *
 *     hung_disk_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * Each seed runs a lock group and then a queue. A quorum is always healthy, so no lease may end, and no lock or job may go to a
 * client that has finished. Only a request for a lock that the network has delayed is granted, and then released at once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/group/group_client.h"
#include "consensus/member/group_internal.h"
#include "consensus/raft/raft_tuning.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/jobs/job_pool.h"
#include "stores/locks/lock_client.h"
#include "tests/sim/log_cluster.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 20
#define CLIENTS 5
#define JOBS 250
#define LOCKS 4

/* All times are in msec. */
#define HANG_MAX 16000
#define CATCH_UP 3000 /* between a recovery and the next hang */
#define RECONNECT 10000
#define RELEASE_WITHIN 1000
#define IDLE_WORKER 2000
#define LONG_WORK 20000
#define SHORT_WORK 500

enum counter { HUNG_LEADERS, HUNG_FOLLOWERS, UNHEARD, EXPIRED, COMMANDS_RUN, JOBS_RUN, MOVED_HOLDERS, WITHDRAWN, COUNTERS };

static const char *const counter_name[COUNTERS] = {"hung leaders", "hung followers", "unheard followers", "expired sessions",
	"commands under a lock", "jobs", "failovers of holders", "withdrawn requests"};

static const struct collection_shape shape = {.kind = COLLECTION_PQUEUE, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}};

/* One process after another, each for one lock or one job. */
struct user {
	struct sim_node *node;
	struct sim_event timer;
	struct catalog_fetch fetch;
	struct group_client client;
	enum { USER_ABSENT, USER_ACTIVE, USER_EXITING } state;
	struct id owner;
	msec work_until; /* MSEC_NEVER: no command runs */
	struct job_pool pool;
	struct lock_client lock;
	uint8_t lock_name;
	uint64_t ticket; /* of the lock client's last request */
};

struct run {
	struct log_cluster cluster;
	enum workload { WORK_LOCKS, WORK_JOBS } workload;
	const struct raft_timing *timing;
	struct user user[CLIENTS];
	enum { FAULT_HUNG_DISK, FAULT_UNHEARD, FAULT_EXPIRY } fault;
	msec release_by; /* of the lock that a finished client holds; MSEC_NEVER: there is none */
	size_t hung; /* the place of that member; SIZE_MAX: none */
	struct queue unsynced; /* uint64_t: the tokens of its writes */
	uint64_t owners, position, *count;
	size_t departed;
	bool is_done;
};

static void expect(struct run *run, bool holds, const char *failure)
{
	log_cluster_expect(&run->cluster, holds, failure);
}

static msec draw(struct run *run, uint64_t below)
{
	return (msec)log_cluster_draw(&run->cluster, below);
}

/* ---- members ---- */

static void start_member(struct log_cluster *cluster, size_t place)
{
	const struct run *run = LIST_OF(cluster, struct run, cluster);

	log_cluster_start_group(cluster, place, run->workload == WORK_LOCKS ? lock_state_new() : collection_new(&shape),
		run->timing);
}

static void fill_group(struct run *run)
{
	struct sim *sim = run->cluster.sim;
	struct buffer command = {0};

	for (size_t i = 0; i < (run->workload == WORK_JOBS ? JOBS : 1); i++) {
		if (run->workload == WORK_JOBS)
			pqueue_push(&command, &(struct pqueue_entry){.key = bytes_of(&i, sizeof i)});
		else
			lock_command_encode(&(struct lock_command){.verb = LOCK_OPEN}, &command);
		group_propose(run->cluster.host[0].group, sim->now, i + 1, buffer_bytes(&command));
		buffer_fini(&command);
	}
	node_group_turn(sim->node[0].node, sim->now, &run->cluster.group);
	sim_turn(sim, &sim->node[0]);
}

static void check_holders(struct run *run, const struct state *state)
{
	struct state_figures figures = {0};
	struct lock_holding holding;
	size_t busy = 0;

	if (run->workload == WORK_JOBS) {
		state->ops->figures(state->self, &figures);
		for (const struct user *user = run->user; user < run->user + CLIENTS; user++)
			busy += user->state == USER_ACTIVE && !job_pool_is_at_rest(&user->pool);
		expect(run, figures.jobs_running <= busy, "a job is leased to a worker that has finished");
		return;
	}
	msec now = run->cluster.sim->now, release_by = msec_min(run->release_by, now + RELEASE_WITHIN);

	expect(run, now <= release_by, "the lock of a client that has finished is not released");
	run->release_by = MSEC_NEVER;
	for (size_t at = 0; (at = lock_state_held(state, at, &holding)) > 0;) {
		bool is_active = false;

		for (const struct user *user = run->user; user < run->user + CLIENTS; user++)
			is_active |= user->state == USER_ACTIVE && id_equal(&user->owner, &holding.holder);
		if (!is_active)
			run->release_by = release_by;
		expect(run, is_active || run->fault == FAULT_UNHEARD, "a lock is granted to a client that has finished");
	}
}

static void on_member_fact(struct run *run, struct sim_node *node, const struct node_fact *fact)
{
	const struct group_fact *applied = &fact->group_fact;

	if (fact->kind == NODE_GROUP_PERSIST && node->place == run->hung) {
		*(uint64_t *)queue_put(&run->unsynced, sizeof(uint64_t)) = fact->persist->token;
	} else if (fact->kind == NODE_GROUP_PERSIST) {
		node_group_persisted(node->node, node->sim->now, &fact->group, fact->persist->token, OK);
	} else if (fact->kind == NODE_GROUP && applied->kind == GROUP_APPLIED && applied->position > run->position) {
		run->position = applied->position;
		run->count[WITHDRAWN] += blob_bytes(applied->bytes).data[0] == 0;
		check_holders(run, group_state(run->cluster.host[node->place].group));
	}
}

static void hang_and_recover(struct run *run)
{
	struct log_cluster *cluster = &run->cluster;
	struct sim *sim = cluster->sim;
	size_t place = (size_t)draw(run, cluster->members);
	uint64_t token;

	for (size_t i = 0; i < cluster->members; i++)
		if (group_leads(cluster->host[i].group) && draw(run, 2) == 0)
			place = i;
	run->count[group_leads(cluster->host[place].group) ? HUNG_LEADERS : HUNG_FOLLOWERS]++;
	run->hung = place;
	sim_run_until(sim, sim->now + draw(run, HANG_MAX));
	run->hung = SIZE_MAX;
	while (queue_take(&run->unsynced, &token, sizeof token))
		node_group_persisted(sim->node[place].node, sim->now, &cluster->group, token, OK);
	sim_turn(sim, &sim->node[place]);
	sim_run_until(sim, sim->now + CATCH_UP);
}

/* Its messages arrive when the fault ends, unless the connection has timed out. */
static void mute_and_recover(struct run *run)
{
	struct log_cluster *cluster = &run->cluster;
	struct sim *sim = cluster->sim;
	size_t place = (size_t)draw(run, cluster->members);

	if (group_leads(cluster->host[place].group))
		return;
	run->count[UNHEARD]++;
	for (size_t other = 0; other < cluster->members; other++)
		if (other != place)
			sim_cut(sim, place, other, true);
	sim_run_until(sim, sim->now + draw(run, HANG_MAX));
	sim_heal(sim);
	sim_run_until(sim, sim->now + RECONNECT);
}

static void expire_sessions(struct run *run)
{
	struct sim *sim = run->cluster.sim;

	for (size_t place = 0; place < run->cluster.members; place++) {
		struct group *group = run->cluster.host[place].group;

		for (const struct user *user = run->user; group_leads(group) && user < run->user + CLIENTS; user++) {
			if (user->state != USER_ACTIVE || user->pool.claims > 0 || user->client.state != MEMBER_CONNECTED)
				continue;
			uint64_t session = client_grant(user->client.link).session;

			if (session != 0)
				group_expire_session(group, session, session);
			run->count[EXPIRED] += session != 0;
		}
		node_group_turn(sim->node[place].node, sim->now, &run->cluster.group);
		sim_turn(sim, &sim->node[place]);
	}
	sim_run_until(sim, sim->now + CATCH_UP);
}

static void (*const cause_fault[])(struct run *run) = {hang_and_recover, mute_and_recover, expire_sessions};

/* ---- clients ---- */

static void start_work(struct run *run, struct user *user, msec now)
{
	user->work_until = now + draw(run, draw(run, 3) == 0 ? LONG_WORK : SHORT_WORK);
	run->count[run->workload == WORK_LOCKS ? COMMANDS_RUN : JOBS_RUN]++;
}

static void follow(struct run *run, struct user *user)
{
	group_client_follow(&user->client, FOLLOW_CHANGES, 0,
		bytes_of(user->owner.byte, run->workload == WORK_LOCKS ? ID_SIZE : 0));
}

/* proposal: NULL requests the status. */
static void send_lock_request(struct user *user, msec now, const struct lock_command *proposal)
{
	struct buffer text = {0};

	if (proposal)
		lock_command_encode(proposal, &text);
	user->ticket = group_client_send(&user->client, now,
		&(struct client_request){.kind = proposal ? REQUEST_PROPOSE : REQUEST_STATUS, .bytes = buffer_bytes(&text)});
	if (user->ticket == 0)
		lock_client_send_failed(&user->lock);
	buffer_fini(&text);
}

/* Both steps return their next deadline. */
static msec step_lock(struct run *run, struct user *user, msec now)
{
	struct lock_client *lock = &user->lock;
	struct lock_command proposal;
	enum lock_client_action action;

	if (lock_client_lease(lock, now) > 0) {
		lock_client_started(lock);
		start_work(run, user, now);
	}
	if (now >= user->work_until) {
		user->work_until = MSEC_NEVER;
		lock_client_end(lock, now, false);
	}
	while ((action = lock_client_next(lock, now, &proposal)) != LOCK_CLIENT_WAIT) {
		if (action == LOCK_CLIENT_FAIL_OVER) {
			lock_client_failed_over(lock, now, group_client_move(&user->client, now));
		} else if (action == LOCK_CLIENT_REDISCOVER) {
			group_client_unfollow(&user->client, now);
			follow(run, user);
		} else {
			send_lock_request(user, now, action == LOCK_CLIENT_PROPOSE ? &proposal : NULL);
		}
	}
	if (lock->phase == LOCK_PHASE_OVER)
		user->state = USER_EXITING;
	return lock_client_deadline(lock, now);
}

static msec step_job(struct run *run, struct user *user, msec now)
{
	struct job_pool *pool = &user->pool;
	struct buffer text = {0};

	if (job_pool_start(pool, now, pool->slot))
		start_work(run, user, now);
	if (now >= user->work_until) {
		user->work_until = MSEC_NEVER;
		job_pool_on_exit(pool, now, pool->slot, JOB_EXIT_SUCCESS, NULL);
	}
	if (pool->slot->state == JOB_SWEEPING) {
		expect(run, pool->slot->verdict == JOB_DONE, "a finished job was not acknowledged");
		job_pool_on_swept(pool->slot);
	}
	enum job_request kind = job_pool_request(pool, now, pool->slot, &text);
	struct client_request request = {.kind = kind == JOB_REQUEST_QUERY ? REQUEST_QUERY : REQUEST_PROPOSE,
		.level = QUERY_STRONG,
		.bytes = buffer_bytes(&text),
		.is_resendable = pool->slot->state == JOB_CLAIMING,
		.is_idempotent = true};

	if (kind != JOB_REQUEST_NONE)
		job_pool_sent(pool, now, pool->slot, group_client_send(&user->client, now, &request));
	buffer_fini(&text);
	if (job_pool_is_over(pool, now))
		user->state = USER_EXITING;
	return job_pool_deadline(pool);
}

static void on_lock_fact(struct user *user, msec now, const struct client_fact *fact)
{
	struct lock_standing standing;
	bool is_reply = fact->kind == CLIENT_RESULT && user->lock.in_flight && fact->ticket == user->ticket;

	if (fact->kind == CLIENT_UP)
		lock_client_connected(&user->lock);
	else if (fact->kind == CLIENT_EVENT)
		lock_client_woken(&user->lock);
	else if (is_reply && user->lock.check != LOCK_CHECK_PASSED)
		lock_client_on_status(&user->lock, fact->reason == OK);
	else if (is_reply)
		(void)lock_client_on_reply(&user->lock, now,
			lock_standing_decode(fact->bytes, &standing) == OK ? &standing : NULL);
}

static void on_job_fact(struct user *user, msec now, const struct client_fact *fact)
{
	if (fact->kind == CLIENT_UP)
		job_pool_on_failover(&user->pool, now, fact->ticket);
	if (fact->kind != CLIENT_RESULT)
		return;
	job_pool_on_answer(&user->pool, now,
		&(struct job_answer){fact->ticket, fact->position, fact->reason, fact->bytes, false});
	if (fact->reason != OK)
		(void)group_client_retry(&user->client, now, fact->reason);
}

static void check_lease(struct run *run, const struct user *user, msec now)
{
	if (user->work_until == MSEC_NEVER)
		return;
	if (run->workload == WORK_JOBS)
		expect(run, now < job_pool_stop_at(&user->pool, user->pool.slot), "the lease of a running job has ended");
	else
		expect(run, user->lock.is_ours && now < user->lock.lease_until, "the lease of a lock has ended");
}

static void start_user(struct run *run, struct user *user, msec now)
{
	sim_start(run->cluster.sim, user->node->place, false);
	run->owners++;
	user->state = USER_ACTIVE;
	user->owner = id_hash(bytes_of(&run->owners, sizeof run->owners));
	user->lock_name = (uint8_t)draw(run, LOCKS);
	user->work_until = MSEC_NEVER;
	user->fetch = (struct catalog_fetch){.node = user->node->node, .started_at = now, .retry_until = MSEC_NEVER};
	group_client_init(&user->client, &user->fetch,
		&(struct group_client_options){.query = {.kind = "group", .name = "log"},
			.key = log_cluster_key(),
			.has_session = run->workload == WORK_JOBS,
			.waiting = WAITS_FOR_GROUP});
	follow(run, user);
	lock_client_init(&user->lock, now,
		&(struct lock_client_options){.name = bytes_of(&user->lock_name, 1), .owner = user->owner, .token = 1});
	job_pool_init(&user->pool,
		&(struct job_pool_options){.shape = shape, .slots = 1, .jobs_max = 1, .take.holder = user->owner});
	if (run->fault == FAULT_EXPIRY)
		user->pool.claim_at = now + IDLE_WORKER;
}

static void stop_user(struct user *user)
{
	group_client_fini(&user->client);
	job_pool_fini(&user->pool);
	sim_crash(user->node->sim, user->node->place, false);
	user->state = USER_ABSENT;
}

static void on_timer(struct sim *sim, void *subject)
{
	struct run *run = sim->observer;
	struct user *user = subject;
	msec now = sim->now, due;

	if (user->state == USER_ABSENT)
		start_user(run, user, now);
	check_lease(run, user, now);
	group_client_tick(&user->client, now);
	due = run->workload == WORK_LOCKS ? step_lock(run, user, now) : step_job(run, user, now);
	if (user->state == USER_EXITING) {
		stop_user(user);
		if (now < LOG_CLUSTER_FAULTS_UNTIL)
			sim_at(sim, &user->timer, now + SHORT_WORK);
		else
			run->is_done = ++run->departed == CLIENTS;
		return;
	}
	if (catalog_fetch_next(&user->fetch, now) == CATALOG_FETCH_ASK_SEEDS)
		node_ask(user->node->node, now,
			&(struct dial){.count = 1, .address = {sim_address(user->node->place % run->cluster.members)}});
	due = msec_min(msec_min(due, user->work_until),
		msec_min(group_client_deadline(&user->client), catalog_fetch_deadline(&user->fetch)));
	if (due != MSEC_NEVER)
		sim_at(sim, &user->timer, msec_max(due, now));
	sim_turn(sim, user->node);
}

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct run *run = sim->observer;

	if (!node->is_guest) {
		on_member_fact(run, node, fact);
		return;
	}
	struct user *user = &run->user[node->place - run->cluster.members];
	struct client_fact result = fact->client_fact;

	check_lease(run, user, sim->now);
	if (fact->kind == NODE_LISTED && catalog_fetch_on_response(&user->fetch, sim->now, &fact->peer)) {
		group_client_on_catalog(&user->client, sim->now);
	} else if (fact->kind == NODE_CLIENT && group_client_on_fact(&user->client, sim->now, fact->client, &result)) {
		expect(run, run->fault != FAULT_EXPIRY || result.reason == OK, "an expired session has failed a request");
		run->count[MOVED_HOLDERS] += result.kind == CLIENT_UP && user->work_until != MSEC_NEVER;
		(run->workload == WORK_LOCKS ? on_lock_fact : on_job_fact)(user, sim->now, &result);
	}
	sim_at(sim, &user->timer, sim->now);
}

/* ---- a run ---- */

static void play(struct run *run)
{
	struct sim *sim = run->cluster.sim;

	sim->fact = on_fact;
	sim->observer = run;
	log_cluster_repair(&run->cluster);
	sim_run_until(sim, LOG_CLUSTER_FAULTS_FROM);
	fill_group(run);
	sim_run_until(sim, sim->now + CATCH_UP);
	for (size_t i = 0; i < CLIENTS; i++) {
		struct user *user = &run->user[i];

		*user = (struct user){.node = &sim->node[run->cluster.members + i],
			.timer = {.happen = on_timer, .subject = user}};
		user->node->is_guest = true;
		sim_at(sim, &user->timer, sim->now);
	}
	sim_run_until(sim, sim->now + draw(run, CATCH_UP));
	while (sim->now < LOG_CLUSTER_FAULTS_UNTIL)
		cause_fault[run->fault](run);
	log_cluster_await(&run->cluster, &run->is_done);
	for (struct user *user = run->user; user < run->user + CLIENTS; user++) {
		sim_cancel(sim, &user->timer);
		if (user->state != USER_ABSENT)
			stop_user(user);
	}
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	const struct raft_timing *const timings[] = {&raft_timing_default, &raft_timing_lan, &raft_timing_wan};
	const char *failure = NULL;

	for (enum workload workload = WORK_LOCKS; workload <= WORK_JOBS && !failure; workload++) {
		struct run run = {.cluster.start = start_member,
			.workload = workload,
			.timing = timings[seed % 3],
			.fault = seed % 5 < 3 ? FAULT_HUNG_DISK : FAULT_UNHEARD,
			.release_by = MSEC_NEVER,
			.hung = SIZE_MAX};

		if (seed % 10 == 0 && workload == WORK_JOBS)
			run.fault = FAULT_EXPIRY;
		run.count = count;
		log_cluster_open(&run.cluster, seed, CLIENTS, is_verbose);
		play(&run);
		failure = log_cluster_close(&run.cluster);
		queue_fini(&run.unsynced);
	}
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "hung_disk_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
