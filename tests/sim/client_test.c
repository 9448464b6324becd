/*
 * client_test.c - the client machines of lib/client/group on guest nodes, against a replicated log on whole nodes with faults.
 *
 *     client_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * Each client acts like program/client/remote.c. Every write is a unique number, and the oracle is the sequence of commands
 * that the members apply. README.md lists the checks.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "client/group/group_outcome.h"
#include "tests/sim/log_cluster.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/sim.h"

#define SEEDS 40
#define CLIENTS 4
#define PIPELINE 4          /* writes in flight */
#define CALLS 4             /* open calls of a concurrent client */
#define WRITES_MAX 4096
#define SILENCE_MAX 5100     /* msec, in addition to the wait */
#define FAULTS_FROM 10000    /* msec; the group has formed by then */
#define FAULTS_UNTIL 50000
#define FINISH_WITHIN 90000  /* msec after the faults; a dead link times out after 30 s */

enum counter {
	ACKNOWLEDGED_WRITES,
	REFUSED_WRITES,
	UNKNOWN_WRITES,
	READS,
	EVENTS,
	RESENDS,
	PREFETCHED_READS,
	FAILOVERS,
	FOLLOWER_FAILOVERS,
	SCOUT_FAILOVERS,
	CATALOG_FAILOVERS,
	PIPELINED_WRITES,
	SILENT_MEMBERS,
	STANDBY_FAILOVERS,
	CONCURRENT_CALLS,
	EXPIRED_CALLS,
	GIVE_UPS,
	LEADER_CHANGES,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"acknowledged writes", "refused writes", "unknown writes", "reads", "events",
	"resends", "prefetched reads", "failovers", "follower failovers", "scout failovers", "catalog failovers",
	"pipelined writes", "silent members", "standby failovers", "concurrent calls", "expired calls", "give-ups",
	"leader changes"};

struct user_call {
	struct group_call call;
	msec called_at;          /* 0: the slot is free */
	uint64_t write;          /* the number being written; 0: a read */
	uint64_t read_floor;     /* the highest position that any client had seen when the read began */
};

struct user {
	struct run *run;
	struct sim_node *node;
	struct sim_event timer;
	struct catalog_fetch fetch;
	struct group_client client;
	bool follows, calls, pipelines;
	enum { USER_IDLE, USER_CALLING, USER_PIPELINING, USER_FAILED, USER_DONE } state;
	msec next_at;            /* of the next call */
	struct user_call call[CALLS];
	size_t open, open_max;   /* calls */
	uint64_t next_event;
	uint64_t unknown_write; /* the last one, unless a request has succeeded since */
	struct {
		uint64_t write, ticket;   /* ticket 0: not in flight */
	} piped[PIPELINE];
	enum error refusal;      /* of a pipelined write */
	msec heard_at;           /* the last fact of the link, or the start of the pipeline */
};

struct run {
	struct sim *sim;
	struct log_cluster cluster;
	struct user user[CLIENTS];
	uint64_t writes, position, observed, term;
	bool is_disowned[WRITES_MAX]; /* by number: its effect was reported as OUTCOME_NOT_APPLIED */
	uint64_t applied_at[WRITES_MAX];    /* by number; 0: not applied */
	uint64_t log[WRITES_MAX];           /* numbers, by position */
	uint64_t *count;
	const char *failure;
};

static void expect(struct run *run, bool holds, const char *failure)
{
	if (!holds && !run->failure)
		run->failure = failure;
}

static uint64_t draw(struct run *run, uint64_t below)
{
	return rng_below(&run->sim->faults, below);
}

static uint64_t number_of(struct bytes command)
{
	uint64_t number;

	ASSERT(command.size == sizeof number);
	memcpy(&number, command.data, sizeof number);
	ASSERT(number > 0 && number < WRITES_MAX);
	return number;
}

/* ---- members ---- */

static void on_group_fact(struct run *run, const struct group_fact *fact)
{
	uint64_t number;

	if (fact->kind == GROUP_LEADER && !id_is_zero(&fact->peer) && fact->term > run->term) {
		run->count[LEADER_CHANGES] += run->sim->now > FAULTS_FROM;
		run->term = fact->term;
	}
	if (fact->kind != GROUP_APPLIED)
		return;
	number = number_of(blob_bytes(fact->bytes));
	ASSERT(fact->position < WRITES_MAX);
	expect(run, run->applied_at[number] == 0 || run->applied_at[number] == fact->position, "a write was applied twice");
	expect(run, run->log[fact->position] == 0 || run->log[fact->position] == number, "the members disagree");
	run->applied_at[number] = fact->position;
	run->log[fact->position] = number;
	if (fact->position > run->position)
		run->position = fact->position;
}

/* ---- clients ---- */

/* Right only if the first call is a read. That call begins at the start, so before the prefetch. */
static bool predict_read(void *self, const char *types, struct client_request *out)
{
	(void)self;
	(void)types;
	*out = (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG};
	return true;
}

/* As a new process would, after the last one gave up. A follower continues at its next event. */
static void start_user(struct user *user)
{
	static const msec waits[] = {0, 3000, MSEC_NEVER};
	struct run *run = user->run;
	struct sim *sim = run->sim;
	msec wait = waits[draw(run, 3)];
	struct group_client_options options = {.query = {.kind = "group", .name = "log"},
		.key = log_cluster_key(),
		.is_key_public = draw(run, 4) > 0,
		.connects_early = draw(run, 4) > 0,
		.has_session = !user->pipelines && draw(run, 2) == 0,
		.predict = predict_read,
		.wait = wait,
		.target = wait > 0 ? TARGET_QUORUM : TARGET_ANY,
		.waiting = user->pipelines ? WAITS_WHILE_RESPONSIVE
			: user->follows    ? WAITS_FOR_FAILOVER
					   : WAITS_FOR_RESULT};

	if (user->node->node)
		group_client_fini(&user->client);
	sim_crash(sim, user->node->place, false);
	sim_start(sim, user->node->place, false);
	user->node->shares = options.connects_early;
	user->fetch = (struct catalog_fetch){.node = user->node->node,
		.started_at = sim->now,
		.retry_until = wait == MSEC_NEVER ? MSEC_NEVER : sim->now + wait,
		.is_persistent = draw(run, 4) == 0};
	if (user->fetch.is_persistent)
		node_stay(user->node->node);
	group_client_init(&user->client, &user->fetch, &options);
	if (user->follows)
		group_client_follow(&user->client, FOLLOW_LOG, user->next_event, bytes_of(NULL, 0));
	user->state = USER_IDLE;
	user->unknown_write = 0;
	user->open_max = user->pipelines || draw(run, 2) == 0 ? 1 : CALLS;
}

static bool may_call(const struct user *user, msec now)
{
	return user->calls &&
		(user->state == USER_IDLE ||
			(user->state == USER_CALLING && user->open < user->open_max && now < FAULTS_UNTIL));
}

static void begin_call(struct user *user, msec now)
{
	struct run *run = user->run;
	struct user_call *own = user->call;

	while (own->called_at != 0)
		own++;
	own->write = now < FAULTS_UNTIL && draw(run, 2) == 0 ? 0 : ++run->writes;
	ASSERT(run->writes < WRITES_MAX);
	own->read_floor = run->observed;
	own->called_at = now;
	own->call.request = (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG};
	if (own->write != 0)
		own->call.request = (struct client_request){.kind = REQUEST_PROPOSE,
			.bytes = bytes_of(&own->write, sizeof own->write)};
	own->call.deadline = user->open_max > 1 && draw(run, 2) == 0 ? now + 1 + (msec)draw(run, 3000) : MSEC_NEVER;
	run->count[CONCURRENT_CALLS] += user->open++ > 0;
	user->state = USER_CALLING;
	user->next_at = now + (msec)draw(run, 100);
	group_client_call(&user->client, now, &own->call);
}

static void record_write(struct user *user, uint64_t write, enum error reason)
{
	enum outcome_effect effect = group_outcome_of_request(&user->client, reason, true).effect;

	user->run->is_disowned[write] |= effect == OUTCOME_NOT_APPLIED;
	if (effect != OUTCOME_NOT_APPLIED)
		user->unknown_write = effect == OUTCOME_UNKNOWN ? write : 0;
	user->run->count[effect == OUTCOME_APPLIED  ? ACKNOWLEDGED_WRITES
			: effect == OUTCOME_UNKNOWN ? UNKNOWN_WRITES
						    : REFUSED_WRITES]++;
}

/* A client is done when a write that began after the faults has been acknowledged. */
static void end_call(struct user *user, msec now, struct user_call *own)
{
	struct run *run = user->run;
	struct client_fact result = group_client_end_call(&user->client, &own->call);

	run->count[RESENDS] += own->call.sends > 1;
	run->count[EXPIRED_CALLS] += now == own->call.deadline;
	expect(run, now <= own->call.deadline, "a call outlived its deadline");
	/* These users also give up at a warning, which an injected refusal can cause. */
	if (own->write != 0 && user->client.options.has_session && user->client.options.wait == MSEC_NEVER &&
		user->client.warnings == 0)
		expect(run, result.reason == OK || now == own->call.deadline,
			"a write with a session failed before its deadline");
	blob_drop(result.message);
	if (--user->open == 0)
		user->state = result.reason == OK && own->called_at >= FAULTS_UNTIL ? USER_DONE : USER_IDLE;
	own->called_at = 0;
	user->next_at = now + 1 + (msec)draw(run, 600);
	if (own->write != 0)
		record_write(user, own->write, result.reason);
	if (result.reason != OK)
		return;
	user->unknown_write = 0;
	run->count[READS] += own->write == 0;
	if (own->write != 0)
		expect(run, run->applied_at[own->write] == result.position, "an acknowledged write is not at its position");
	else
		expect(run, result.position >= own->read_floor, "a linearizable read is stale");
	if (result.position > run->observed)
		run->observed = result.position;
}

static void end_done_calls(struct user *user, msec now)
{
	struct group_call *call;

	while ((call = group_client_done_call(&user->client)) != NULL)
		end_call(user, now, LIST_OF(call, struct user_call, call));
}

static void begin_pipeline(struct user *user, msec now)
{
	for (size_t i = 0; i < PIPELINE; i++) {
		uint64_t write = ++user->run->writes;

		ASSERT(write < WRITES_MAX);
		user->piped[i].write = write;
		user->piped[i].ticket = group_client_send(&user->client, now,
			&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = bytes_of(&write, sizeof write)});
		ASSERT(user->piped[i].ticket != 0);
	}
	user->state = USER_PIPELINING;
	user->refusal = OK;
	user->heard_at = now;
}

static void on_piped_result(struct user *user, msec now, const struct client_fact *result)
{
	struct run *run = user->run;
	size_t i = 0;

	while (i < PIPELINE && user->piped[i].ticket != result->ticket)
		i++;
	ASSERT(i < PIPELINE);
	user->piped[i].ticket = 0;
	record_write(user, user->piped[i].write, result->reason);
	if (result->reason == OK)
		expect(run, run->applied_at[user->piped[i].write] == result->position,
			"an acknowledged write is not at its position");
	else if (run->is_disowned[user->piped[i].write])
		user->refusal = result->reason;
	run->count[PIPELINED_WRITES]++;
	if (user->client.in_flight > 0)
		return;
	(void)group_client_retry(&user->client, now, user->refusal);
	user->state = USER_IDLE;
	user->next_at = now + 1 + (msec)draw(run, 600);
}

static void check_pipeline(struct user *user, msec now)
{
	expect(user->run, user->client.in_flight > 0, "a pipelined write got no result");
	expect(user->run, now - user->heard_at - SILENCE_MAX <= user->client.options.wait,
		"pipelined writes stayed with a silent member");
}

/* With no request in flight, the programs report that no write is pending. */
static void give_up(struct user *user, msec now)
{
	bool is_unchanged = group_outcome_of_client(&user->client).effect == OUTCOME_NOT_APPLIED;

	user->run->is_disowned[user->unknown_write] |= is_unchanged;
	for (struct user_call *own = user->call; own < user->call + CALLS; own++) {
		if (own->called_at == 0)
			continue;
		user->run->is_disowned[own->write] |= is_unchanged;
		expect(user->run, own->call.state != CALL_PINNED || user->client.in_flight > 0,
			"a pending write is not counted");
		end_call(user, now, own);
	}
	user->run->count[GIVE_UPS]++;
	user->state = USER_FAILED;
	user->next_at = now + 500;
}

/* As -W does, at a random moment. */
static void time_out(struct user *user, msec now)
{
	if (user->state != USER_CALLING || now >= FAULTS_UNTIL || draw(user->run, 40) != 0)
		return;
	for (struct user_call *own = user->call; own < user->call + CALLS; own++)
		own->call.deadline = now;
	give_up(user, now);
}

static void on_event(struct user *user, const struct client_fact *event, bool is_injected)
{
	struct run *run = user->run;

	expect(run, event->position == user->next_event, "a follower got an event twice or out of order");
	if (event->event == EVENT_RESET)
		expect(run, is_injected, "a follower was reset without a cause");
	else
		expect(run, run->log[event->position] == number_of(event->bytes), "a follower got a wrong event");
	user->next_event = event->position + 1;
	run->count[EVENTS]++;
}

/* These members retain everything and accept every follower, so a reset or a refusal is injected in place of a new event. */
static bool inject(struct user *user, msec now, struct client_fact *fact)
{
	if (fact->ticket != user->client.follow.ticket)
		return false; /* a member refuses each follow at most once */
	if (fact->kind != CLIENT_EVENT || fact->position != user->next_event || now >= FAULTS_UNTIL || draw(user->run, 50) != 0)
		return false;
	if (draw(user->run, 2) == 0)
		fact->event = EVENT_RESET;
	else
		*fact = (struct client_fact){.kind = CLIENT_RESULT, .ticket = fact->ticket, .reason = ERROR_BUSY};
	return true;
}

static void on_client_fact(struct user *user, msec now, const struct client *link, struct client_fact fact)
{
	bool is_injected = inject(user, now, &fact), is_scout = link == user->client.scout;
	struct id previous = user->client.member;
	uint64_t *count = user->run->count, prefetched = user->client.prefetch.ticket;

	if (link == user->client.link) {
		if (user->state == USER_PIPELINING)
			check_pipeline(user, now);
		user->heard_at = now;
		count[SILENT_MEMBERS] += fact.kind == CLIENT_DOWN && fact.reason == ERROR_CANCELLED;
	}
	if (!group_client_on_fact(&user->client, now, link, &fact))
		return;
	if (fact.kind == CLIENT_UP && user->client.connections > 1) {
		count[FAILOVERS]++;
		count[FOLLOWER_FAILOVERS] += user->follows;
		count[SCOUT_FAILOVERS] += is_scout && !id_equal(&previous, &user->client.member);
	}
	count[STANDBY_FAILOVERS] += fact.kind == CLIENT_UP && user->client.options.wait == 0 && user->client.reroutes > 0 &&
		id_equal(&user->client.member, &user->client.standby);
	if (fact.kind == CLIENT_RESULT && fact.reason == OK)
		user->unknown_write = 0; /* also the late result of a call that has expired */
	if (fact.kind == CLIENT_EVENT)
		on_event(user, &fact, is_injected);
	else if (user->state == USER_PIPELINING && fact.kind == CLIENT_RESULT)
		on_piped_result(user, now, &fact);
	count[PREFETCHED_READS] += prefetched != 0 && user->call[0].call.ticket == prefetched;
}

static void on_user_fact(struct user *user, msec now, const struct node_fact *fact)
{
	struct id source = user->fetch.member;

	if (user->state == USER_FAILED)
		return;
	if (fact->kind == NODE_CLIENT) {
		on_client_fact(user, now, fact->client, fact->client_fact);
	} else if (fact->kind == NODE_GREETED) {
		group_client_on_hello(&user->client, now, &fact->peer);
	} else if (fact->kind == NODE_LIST_FAILED && !catalog_fetch_on_failure(&user->fetch, now, fact->reason)) {
		give_up(user, now);
	} else if (fact->kind == NODE_LISTED && catalog_fetch_on_response(&user->fetch, now, &fact->peer)) {
		user->run->count[CATALOG_FAILOVERS] += user->fetch.answers > 1 && !id_equal(&source, &fact->peer);
		group_client_on_catalog(&user->client, now);
	}
	end_done_calls(user, now);
	if (group_client_next(&user->client) != GROUP_CLIENT_WAIT)
		give_up(user, now);
	sim_at(user->run->sim, &user->timer, now);
}

/* Each client has a single seed, so it depends on the peers of the last response when that member is down. */
static void on_timer(struct sim *sim, void *subject)
{
	struct user *user = subject;
	struct dial seed = {.count = 1, .address = {sim_address(user->node->place % user->run->cluster.members)}};
	msec now = sim->now, due;

	if (user->state == USER_FAILED && now >= user->next_at)
		start_user(user);
	if (user->state != USER_FAILED)
		group_client_tick(&user->client, now);
	end_done_calls(user, now);
	if (group_client_next(&user->client) != GROUP_CLIENT_WAIT)
		give_up(user, now);
	time_out(user, now);
	if (user->state == USER_FAILED) {
		sim_at(sim, &user->timer, user->next_at);
		return;
	}
	if (user->state == USER_IDLE && user->pipelines && now >= user->next_at && now < FAULTS_UNTIL &&
		user->client.state == MEMBER_CONNECTED)
		begin_pipeline(user, now);
	if (may_call(user, now) && now >= user->next_at)
		begin_call(user, now);
	if (catalog_fetch_next(&user->fetch, now) == CATALOG_FETCH_ASK_SEEDS) {
		node_ask(user->node->node, now, &seed);
		catalog_fetch_ask_peers(&user->fetch, now);
	}
	due = may_call(user, now) ? user->next_at : MSEC_NEVER;
	due = msec_min(due, msec_min(group_client_deadline(&user->client), catalog_fetch_deadline(&user->fetch)));
	if (due != MSEC_NEVER)
		sim_at(sim, &user->timer, msec_max(due, now));
	sim_turn(sim, user->node);
}

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct run *run = sim->observer;

	if (node->is_guest) {
		on_user_fact(&run->user[node->place - run->cluster.members], sim->now, fact);
	} else if (fact->kind == NODE_GROUP) {
		on_group_fact(run, &fact->group_fact);
	} else if (fact->kind == NODE_GROUP_PERSIST) {
		log_cluster_persist(&run->cluster, node, fact);
	}
}

/* ---- a run ---- */

static bool is_finished(const struct run *run)
{
	for (const struct user *user = run->user; user < run->user + CLIENTS; user++)
		if ((user->calls && user->state != USER_DONE) || (user->follows && user->next_event != run->position + 1))
			return false;
	return true;
}

static void play(struct run *run)
{
	struct sim *sim = run->sim;

	log_cluster_repair(&run->cluster);
	sim_run_until(sim, FAULTS_FROM);
	for (size_t i = 0; i < CLIENTS; i++) {
		struct user *user = &run->user[i];

		*user = (struct user){.run = run,
			.node = &sim->node[run->cluster.members + i],
			.timer = {.happen = on_timer, .subject = user},
			.follows = i < 2,
			.calls = i > 0,
			.pipelines = i == CLIENTS - 1,
			.next_event = 1};
		user->node->is_guest = true;
		start_user(user);
		sim_at(sim, &user->timer, sim->now);
	}
	while (sim->now < FAULTS_UNTIL && !run->failure) {
		sim_run_until(sim, msec_min(sim->now + 200 + (msec)draw(run, 3000), FAULTS_UNTIL));
		log_cluster_cause_fault(&run->cluster, FAULTS_UNTIL);
	}
	log_cluster_repair(&run->cluster);
	while (!is_finished(run) && sim->now < FAULTS_UNTIL + FINISH_WITHIN && !run->failure)
		sim_run_until(sim, sim->now + 100);
	expect(run, is_finished(run), "a client did not finish after the faults");
	sim_run_until(sim, sim->now + 2000);
	for (uint64_t number = 1; number <= run->writes; number++)
		expect(run, !run->is_disowned[number] || run->applied_at[number] == 0,
			"a write was applied although it was reported as not applied");
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct run *run = memory_new(sizeof *run);
	struct sim_options options = sim_defaults;
	const char *failure;

	run->cluster.members = seed % 4 == 0 ? LOG_CLUSTER_MEMBERS_MAX : 3;
	run->count = count;
	options.seed = seed;
	options.places = run->cluster.members + CLIENTS;
	options.check_every = 64;
	options.events_max = 2000000;
	options.log = is_verbose ? stdout : NULL;
	run->sim = run->cluster.sim = sim_new(&options);
	run->sim->fact = on_fact;
	run->sim->observer = run;
	play(run);
	for (size_t i = 0; i < CLIENTS; i++) {
		sim_cancel(run->sim, &run->user[i].timer);
		group_client_fini(&run->user[i].client);
	}
	run->sim->fact = NULL;
	sim_free(run->sim);
	log_cluster_fini(&run->cluster);
	failure = run->failure;
	memory_free(run);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "client_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
