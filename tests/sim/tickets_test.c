/*
 * tickets_test.c - a replicated log that requires tickets, on whole nodes whose clocks differ. README.md lists the checks.
 *
 *     tickets_test [FIRST SEEDS]
 *
 * Every write is a unique number, and the oracle is the sequence of commands that the members apply.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "consensus/raft/arbiter.h"
#include "consensus/state/log_state.h"
#include "tests/sim/sim.h"
#include "tests/unit/mesh/tickets/ticket_office.h"

#define MEMBERS_MAX 3
#define CLIENTS 3
#define PLACES (MEMBERS_MAX + CLIENTS)
#define WRITES_MAX 8192
#define PAIRS_MAX 64
#define STEP 50          /* msec */
#define SKEW_MAX 2000    /* msec, in both directions */
#define LIFETIME 8       /* seconds; it outlasts the skew and RENEW_EVERY */
#define RENEW_EVERY 2000 /* msec */
#define HOUR 3600

enum setup { ON_DISK, IN_MEMORY, PAIR, SETUPS };

struct place {
	struct ticket_policy policy;
	struct group *group;
	struct buffer token;
	msec expires; /* wall clock */
	msec renew_at;
	bool has_bootstrapped;

	struct client *client;
	size_t member;
	bool is_up, is_calling;
	uint64_t write, read_floor, request;
};

struct tally {
	uint64_t acknowledged, reads, unknown_at_expiry, clients_refused, members_refused, elections;
};

struct run {
	struct arbiter arbiter; /* first, so that `claim` finds the run */
	struct id pair[PAIRS_MAX];
	struct member survivor[PAIRS_MAX];
	size_t pairs;
	struct sim *sim;
	struct keypair issuer;
	enum setup setup;
	size_t members;
	struct id group;
	struct place place[PLACES];
	uint64_t writes, observed, term;
	uint64_t applied_at[WRITES_MAX]; /* by number */
	uint64_t log[WRITES_MAX];        /* by position */
	bool is_not_applied[WRITES_MAX];
	bool validator_answers;
	struct tally tally;
};

static uint64_t first_seed = 1, seeds = 18;

static uint64_t draw(struct run *run, uint64_t below)
{
	return rng_below(&run->sim->faults, below);
}

static struct node *node_at(const struct run *run, size_t at)
{
	return run->sim->node[at].node;
}

static msec wall_at(const struct run *run, size_t at)
{
	return SIM_WALL_ZERO + run->sim->now + run->sim->node[at].skew;
}

static bool claim(const struct arbiter *arbiter, const struct id *pair, const struct member *claimant, struct member *survivor)
{
	struct run *run = (struct run *)(uintptr_t)arbiter;
	size_t i = 0;

	while (i < run->pairs && !id_equal(&run->pair[i], pair))
		i++;
	assert_true(i < PAIRS_MAX);
	if (i == run->pairs) {
		run->pair[run->pairs] = *pair;
		run->survivor[run->pairs++] = *claimant;
	}
	*survivor = run->survivor[i];
	return true;
}

/* ---- the oracle ---- */

static void on_group_fact(struct run *run, struct place *place, const struct group_fact *fact)
{
	uint64_t number;

	assert_true(fact->kind != GROUP_SPLIT && fact->kind != GROUP_CONFLICT && fact->kind != GROUP_DISSOLVED &&
		fact->kind != GROUP_DIVERGED);
	place->has_bootstrapped |= fact->kind == GROUP_BOOTSTRAPPED;
	if (fact->kind == GROUP_LEADER && !id_is_zero(&fact->peer) && fact->term > run->term) {
		run->tally.elections += run->term > 0;
		run->term = fact->term;
	}
	if (fact->kind != GROUP_APPLIED)
		return;
	memcpy(&number, blob_bytes(fact->bytes).data, sizeof number);
	assert_true(run->applied_at[number] == 0 || run->applied_at[number] == fact->position);
	assert_true(run->log[fact->position] == 0 || run->log[fact->position] == number);
	run->applied_at[number] = fact->position;
	run->log[fact->position] = number;
}

static void on_result(struct run *run, struct place *user, const struct client_fact *result)
{
	bool is_unknown = result->reason == ERROR_INDETERMINATE || result->reason == ERROR_TIMEOUT;

	user->is_calling = false;
	if (result->reason != OK) {
		run->is_not_applied[user->write] = user->write != 0 && !is_unknown;
		run->tally.unknown_at_expiry += result->reason == ERROR_INDETERMINATE && client_link(user->client) == 0;
		return;
	}
	assert_true(wall_at(run, user->member) < user->expires + 1000);
	if (user->write != 0)
		assert_int_equal(run->applied_at[user->write], result->position);
	else
		assert_true(result->position >= user->read_floor);
	run->tally.acknowledged += user->write != 0;
	run->tally.reads += user->write == 0;
	if (result->position > run->observed)
		run->observed = result->position;
}

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct run *run = sim->observer;
	struct place *place = &run->place[node->place];
	const struct client_fact *told = &fact->client_fact;

	if (fact->kind == NODE_GROUP) {
		on_group_fact(run, place, &fact->group_fact);
	} else if (fact->kind == NODE_GROUP_PERSIST) {
		node_group_persisted(node->node, sim->now, &fact->group, fact->persist->token, OK);
	} else if (fact->kind == NODE_CLIENT && told->kind == CLIENT_RESULT) {
		on_result(run, place, told);
	} else if (fact->kind == NODE_CLIENT && told->kind != CLIENT_ROOM) {
		place->is_up = told->kind == CLIENT_UP;
		if (told->reason == ERROR_BOND_NOT_ALLOWED && client_refusal(fact->client)->is_of_client)
			run->tally.clients_refused++;
		else if (told->reason == ERROR_BOND_NOT_ALLOWED)
			run->tally.members_refused++;
	}
}

/* ---- nodes ---- */

static struct run *run_new(uint64_t seed, enum setup setup)
{
	struct run *run = memory_new(sizeof *run);
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = PLACES;
	options.check_every = 16;
	run->sim = sim_new(&options);
	run->sim->fact = on_fact;
	run->sim->observer = run;
	run->arbiter = (struct arbiter){UINT64_C(1) << 48 | 1, claim};
	run->issuer = ticket_office(1);
	run->setup = setup;
	run->members = setup == PAIR ? 2 : MEMBERS_MAX;
	for (size_t at = 0; at < PLACES; at++) {
		struct jwt_rule jwt = {.algorithm = JWT_EDDSA, .key = run->issuer.public_key};

		run->place[at].policy = (struct ticket_policy){{ticket_rule_new(&jwt)}, 1};
		run->place[at].renew_at = MSEC_NEVER;
		run->sim->node[at].is_guest = at >= MEMBERS_MAX;
	}
	return run;
}

static void run_free(struct run *run)
{
	for (uint64_t number = 1; number <= run->writes; number++)
		assert_false(run->is_not_applied[number] && run->applied_at[number] != 0);
	run->sim->fact = NULL;
	sim_free(run->sim);
	for (size_t at = 0; at < PLACES; at++) {
		ticket_policy_fini(&run->place[at].policy);
		buffer_fini(&run->place[at].token);
	}
	memory_free(run);
}

/* The issuer's clock is the true one. */
static void issue(struct run *run, size_t at, uint64_t seconds)
{
	struct place *place = &run->place[at];
	struct sim *sim = run->sim;
	uint64_t until = (uint64_t)(SIM_WALL_ZERO + sim->now) / 1000 + seconds;

	node_remove_ticket(node_at(run, at), sim->now, buffer_bytes(&place->token));
	buffer_clear(&place->token);
	ticket_office_issue(&place->token, &run->issuer, &sim->node[at].identity.public_key, 0, until);
	assert_true(node_add_ticket(node_at(run, at), sim->now, buffer_bytes(&place->token)));
	place->expires = (msec)until * 1000;
	sim_turn(sim, &sim->node[at]);
}

/* seconds: the lifetime of its first ticket; 0: it has none. */
static void start_node(struct run *run, size_t at, uint64_t seconds)
{
	sim_start(run->sim, at, false);
	if (seconds > 0)
		issue(run, at, seconds);
	for (size_t other = 0; at < MEMBERS_MAX && other < run->members; other++)
		if (other != at)
			sim_bootstrap(run->sim, at, other);
}

/* A false member has the right group id, but checks nothing. */
static void join(struct run *run, size_t at, uint8_t expect, bool is_false)
{
	struct place *place = &run->place[at];
	struct group_options options = {
		.terms = {.key = {{1}}, .timing = raft_timing_default, .rules = ticket_policy_digest(&place->policy)},
		.state = log_state_new(),
		.incarnation = at + 1,
		.expect = expect,
		.durable = run->setup == ON_DISK,
		.arbiter = run->setup == PAIR ? &run->arbiter : NULL,
		.tell_applied = true,
		.seed = draw(run, UINT32_MAX)};
	struct node_group wanted = {.name = "log", .options = &options, .policy = is_false ? NULL : &place->policy};

	options = node_group_options(node_at(run, at), &options);
	assert_int_equal(group_new(&options, NULL, run->sim->now, &place->group), OK);
	assert_int_equal(node_group_adopt(node_at(run, at), run->sim->now, &wanted, place->group), OK);
	run->group = *group_id(place->group);
	sim_turn(run->sim, &run->sim->node[at]);
}

static void dial(struct run *run, size_t at, size_t member)
{
	struct place *user = &run->place[at];
	struct client_options options = {.group = run->group, .key = {{1}}, .is_key_public = true, .policy = &user->policy};
	struct dial to = {.peer = run->sim->node[member].identity.public_key, .count = 1, .address = {sim_address(member)}};

	user->member = member;
	if (user->client)
		node_client_dial(node_at(run, at), run->sim->now, user->client, &to);
	else
		user->client = node_client(node_at(run, at), run->sim->now, &options, &to);
	sim_turn(run->sim, &run->sim->node[at]);
}

static void call(struct run *run, size_t at, bool writes)
{
	struct place *user = &run->place[at];
	struct client_request request = {.kind = REQUEST_QUERY, .level = QUERY_STRONG, .wait = 3000};

	user->write = writes ? ++run->writes : 0;
	assert_true(run->writes < WRITES_MAX);
	if (writes)
		request = (struct client_request){.kind = REQUEST_PROPOSE, .bytes = bytes_of(&user->write, sizeof user->write)};
	request.ticket = ++user->request;
	user->read_floor = run->observed;
	user->is_calling = true;
	assert_int_equal(node_client_ask(node_at(run, at), user->client, &request), OK);
	sim_turn(run->sim, &run->sim->node[at]);
}

static void wait_for(struct run *run, msec span)
{
	sim_run_until(run->sim, run->sim->now + span);
}

/* Renews the tickets that are due, and keeps every client busy. */
static void work_for(struct run *run, msec span)
{
	for (msec until = run->sim->now + span; run->sim->now < until; wait_for(run, STEP)) {
		for (size_t at = 0; at < PLACES; at++) {
			struct place *place = &run->place[at];

			if (run->sim->now >= place->renew_at) {
				issue(run, at, LIFETIME);
				place->renew_at = run->sim->now + RENEW_EVERY;
			}
			if (at >= MEMBERS_MAX && (!place->client || client_link(place->client) == 0))
				dial(run, at, draw(run, run->members));
			else if (place->is_up && !place->is_calling)
				call(run, at, draw(run, 2) == 0);
		}
	}
}

static struct group_status status_at(const struct run *run, size_t at)
{
	struct group_status status;

	group_status(run->place[at].group, &status);
	return status;
}

static struct run *start_all(uint64_t seed, enum setup setup)
{
	struct run *run = run_new(seed, setup);

	for (size_t at = 0; at < PLACES; at++) {
		if (at >= run->members && at < MEMBERS_MAX)
			continue;
		run->sim->node[at].skew = (msec)draw(run, 2 * SKEW_MAX) - SKEW_MAX;
		start_node(run, at, LIFETIME);
		run->place[at].renew_at = (msec)draw(run, RENEW_EVERY);
		if (at < MEMBERS_MAX)
			join(run, at, (uint8_t)run->members, false);
	}
	work_for(run, 15000);
	assert_int_equal(status_at(run, 0).voters, run->members);
	return run;
}

/* ---- tests ---- */

static void cause_fault(struct run *run)
{
	size_t at = draw(run, PLACES);

	if (draw(run, 3) == 0)
		for (size_t i = 0; i < run->members; i++)
			at = group_leads(run->place[i].group) ? i : at;
	if (!node_at(run, at))
		return;
	if (draw(run, 4) > 0) {
		run->place[at].renew_at = run->sim->now + 4000 + (msec)draw(run, 12000);
		return;
	}
	run->sim->node[at].skew = (msec)draw(run, 2 * SKEW_MAX) - SKEW_MAX;
	node_set_wall(node_at(run, at), run->sim->now, wall_at(run, at));
	sim_turn(run->sim, &run->sim->node[at]);
}

static void run_seed(uint64_t seed, struct tally *sum)
{
	struct run *run = start_all(seed, (enum setup)(seed % SETUPS));
	uint64_t acknowledged;

	for (unsigned faults = 0; faults < 10; faults++) {
		cause_fault(run);
		work_for(run, 1000 + (msec)draw(run, 6000));
	}
	work_for(run, 30000);
	acknowledged = run->tally.acknowledged;
	work_for(run, 3000);
	assert_true(run->tally.acknowledged > acknowledged);
	for (size_t at = 0; at < run->members; at++)
		assert_true(status_at(run, at).online && status_at(run, at).voters_up == run->members);
	sum->reads += run->tally.reads;
	sum->unknown_at_expiry += run->tally.unknown_at_expiry;
	sum->clients_refused += run->tally.clients_refused;
	sum->members_refused += run->tally.members_refused;
	sum->elections += run->tally.elections;
	run_free(run);
}

static void expiry_with_skewed_clocks_keeps_operations_linearizable(void **state)
{
	struct tally sum = {0};

	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + seeds; seed++) {
		print_message("seed %" PRIu64 "\n", seed);
		run_seed(seed, &sum);
	}
	if (seeds >= 10)
		assert_true(sum.reads && sum.unknown_at_expiry && sum.clients_refused && sum.members_refused && sum.elections);
}

static void renewals_cause_no_election_and_close_no_link(void **state)
{
	(void)state;
	for (enum setup setup = 0; setup < SETUPS; setup++) {
		struct run *run = start_all(1, setup);

		run->tally = (struct tally){0};
		work_for(run, 30000);
		assert_true(run->tally.acknowledged > 100);
		assert_int_equal(run->tally.elections + run->tally.clients_refused + run->tally.members_refused, 0);
		for (size_t at = MEMBERS_MAX; at < PLACES; at++)
			assert_true(run->place[at].is_up);
		run_free(run);
	}
}

static void an_expired_voter_is_silent_within_a_second_but_not_dead(void **state)
{
	struct run *run = start_all(1, IN_MEMORY);
	size_t leader = 0, follower;
	msec expiry;

	(void)state;
	while (!group_leads(run->place[leader].group))
		leader++;
	follower = (leader + 1) % MEMBERS_MAX;
	run->place[follower].renew_at = MSEC_NEVER;
	expiry = run->place[follower].expires - wall_at(run, leader);
	work_for(run, expiry + 1000);
	for (unsigned seconds = 0; seconds < 10; seconds++) {
		struct group_member member;

		for (size_t n = 0; group_member_at(run->place[leader].group, n, &member); n++)
			if (id_equal(&member.member.peer, &run->sim->node[follower].identity.public_key))
				assert_true(member.voter && !member.up);
		assert_int_equal(status_at(run, leader).voters, MEMBERS_MAX);
		assert_int_equal(status_at(run, leader).voters_up, MEMBERS_MAX - 1);
		work_for(run, 1000);
	}
	run_free(run);
}

/* The survivor of a pair claims it at once if the other process has ended. */
static void a_refusal_does_not_count_as_the_end_of_a_process(void **state)
{
	struct run *run = start_all(1, PAIR);

	(void)state;
	run->place[0].renew_at = MSEC_NEVER;
	for (unsigned steps = 0; steps < 1000 && status_at(run, 1).voters_up == 2; steps++)
		work_for(run, STEP);
	work_for(run, 4 * STEP);
	assert_int_equal(status_at(run, 1).voters_up, 1);
	assert_int_equal(run->pairs, 0);
	run_free(run);
}

static void a_member_without_a_ticket_neither_bootstraps_nor_delays_a_bootstrap(void **state)
{
	struct run *run = run_new(1, ON_DISK);
	msec delay = raft_timing_default.election_timeout * 3 / 2;

	(void)state;
	start_node(run, 0, 0);
	join(run, 0, 1, false);
	wait_for(run, 60000);
	assert_false(run->place[0].has_bootstrapped);
	start_node(run, 1, HOUR);
	join(run, 1, 1, false);
	wait_for(run, delay + 500);
	assert_true(run->place[1].has_bootstrapped);
	assert_false(status_at(run, 0).online);
	issue(run, 0, HOUR);
	wait_for(run, 1000);
	assert_true(status_at(run, 0).online);
	assert_false(run->place[0].has_bootstrapped);
	run_free(run);
}

/* The first member knows only the old key. The second has a ticket of the new key, and knows that key or both. */
static void a_refusal_in_either_direction_prevents_a_second_history(void **state)
{
	const struct jwt_rule keys[] = {{.algorithm = JWT_EDDSA, .key = ticket_office(2).public_key},
		{.algorithm = JWT_EDDSA, .key = ticket_office(1).public_key}};

	(void)state;
	for (size_t known = 1; known <= 2; known++) {
		struct run *run = run_new(1, ON_DISK);

		for (size_t at = 0; at < 2; at++)
			ticket_rule_set_name(run->place[at].policy.rule[0], "office");
		ticket_rule_set_keys(run->place[1].policy.rule[0], keys, known);
		start_node(run, 0, HOUR);
		join(run, 0, 1, false);
		wait_for(run, 10000);
		run->issuer = ticket_office(2);
		start_node(run, 1, HOUR);
		join(run, 1, 1, false);
		wait_for(run, 120000);
		assert_false(status_at(run, 1).online);
		for (size_t at = 0; at < 2; at++) {
			ticket_rule_set_keys(run->place[at].policy.rule[0], keys, 2);
			node_rules_changed(node_at(run, at), run->sim->now);
			sim_turn(run->sim, &run->sim->node[at]);
		}
		wait_for(run, 10000);
		assert_true(status_at(run, 1).online && !run->place[1].has_bootstrapped);
		run_free(run);
	}
}

static void a_false_member_receives_neither_requests_nor_entries(void **state)
{
	static const char secret[] = "a secret";
	struct client_request query = {.kind = REQUEST_QUERY, .ticket = 1, .bytes = bytes_of_text(secret)};
	struct run *run = run_new(1, IN_MEMORY);

	(void)state;
	start_node(run, 0, HOUR);
	join(run, 0, 1, false);
	start_node(run, 1, 0);
	join(run, 1, 2, true);
	start_node(run, MEMBERS_MAX, HOUR);
	wait_for(run, 30000);
	assert_true(status_at(run, 0).online);
	assert_false(status_at(run, 1).online);
	run->sim->watch = query.bytes;
	dial(run, MEMBERS_MAX, 1);
	assert_int_equal(node_client_ask(node_at(run, MEMBERS_MAX), run->place[MEMBERS_MAX].client, &query), OK);
	wait_for(run, 1000);
	assert_int_equal(run->tally.members_refused, 1);
	assert_int_equal(run->sim->count.watched[PROTOCOL_GROUPS], 0);
	run_free(run);
}

static struct ticket_verdict validate(void *self, const struct id *peer, const struct card_ticket *ticket, msec wall)
{
	const struct run *run = self;

	(void)ticket, (void)wall;
	if (run->validator_answers || id_equal(peer, &run->sim->node[0].identity.public_key))
		return (struct ticket_verdict){.fault = JWT_FINE, .until = MSEC_NEVER};
	return (struct ticket_verdict){.until = MSEC_NEVER, .is_pending = true};
}

static void a_client_waits_for_a_pending_verdict(void **state)
{
	struct run *run = run_new(1, IN_MEMORY);
	struct ticket_policy *policy = &run->place[0].policy;

	(void)state;
	policy->rule[policy->count++] = ticket_rule_new_validator(&(struct ticket_validator){validate, run}, "slow");
	start_node(run, 0, HOUR);
	join(run, 0, 1, false);
	start_node(run, MEMBERS_MAX, HOUR);
	wait_for(run, 10000);
	dial(run, MEMBERS_MAX, 0);
	call(run, MEMBERS_MAX, true);
	wait_for(run, 2000);
	assert_true(!run->place[MEMBERS_MAX].is_up && run->place[MEMBERS_MAX].is_calling);
	run->validator_answers = true;
	node_rules_changed(node_at(run, 0), run->sim->now);
	sim_turn(run->sim, &run->sim->node[0]);
	wait_for(run, 500);
	assert_int_equal(run->tally.acknowledged, 1);
	run_free(run);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expiry_with_skewed_clocks_keeps_operations_linearizable),
		cmocka_unit_test(renewals_cause_no_election_and_close_no_link),
		cmocka_unit_test(an_expired_voter_is_silent_within_a_second_but_not_dead),
		cmocka_unit_test(a_member_without_a_ticket_neither_bootstraps_nor_delays_a_bootstrap),
		cmocka_unit_test(a_refusal_in_either_direction_prevents_a_second_history),
		cmocka_unit_test(a_false_member_receives_neither_requests_nor_entries),
		cmocka_unit_test(a_client_waits_for_a_pending_verdict),
		cmocka_unit_test(a_refusal_does_not_count_as_the_end_of_a_process),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seeds = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
