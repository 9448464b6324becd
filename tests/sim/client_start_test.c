/*
 * client_start_test.c - the first request of a short command, in fixed scenarios: its round trips, and which member answers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "mesh/access/host_certificate.h"
#include "client/group/group_client.h"
#include "consensus/state/log_state.h"
#include "tests/sim/sim.h"

#define TRIP 150      /* msec */
#define SETTLE 20000  /* msec for nodes to meet and elect, and for a command to end */
#define SECRET "a request that must stay secret"

enum place { FIRST, SECOND, BOOTSTRAP, GUEST, THIRD, PLACES };

static const struct client_request read_request = {.kind = REQUEST_QUERY, .level = QUERY_STRONG};
static const struct client_request secret_read = {.kind = REQUEST_QUERY, .bytes = {(const uint8_t *)SECRET, sizeof SECRET}};
static const struct client_request write_request = {.kind = REQUEST_PROPOSE, .bytes = {(const uint8_t *)SECRET, sizeof SECRET}};

struct command {
	enum place seed;
	const struct client_request *request;
	const struct client_request *predicted;   /* NULL: `request` */
	const char *key;     /* as with -k; NULL: the members' key, which is then public */
	bool has_second_seed;                     /* requests after the first also go to FIRST */
	msec wait;				/* as with -w */
	const struct group_client_options *direct;   /* replace the client once the catalog has arrived; NULL: do not */
	msec timeout;                             /* of the call; 0: none */
	msec catalog_lag;                         /* added to the arrival of the catalog */
};

struct outcome {
	bool has_result;
	enum error reason;
	uint64_t position;
	enum group_client_action failure;
	size_t member;          /* the place that answered */
	msec took;
	struct find_result found;
	bool is_redirected;
	uint64_t disclosed;     /* messages that contained SECRET */
};

struct world {
	struct sim *sim;
	struct sim_event timer, catalog;
	struct catalog_fetch fetch;
	struct group_client client;
	struct group_call call;
	bool is_calling;
	struct id group;        /* of the member that was started last */
	struct id source;       /* of the catalog that is held back */
	struct command command;
	struct outcome outcome;
	bool is_running;
};

static struct id key_of(const char *text)
{
	return id_hash(bytes_of_text(text ? text : "the key"));
}

/* ---- the client, driven as program/client/remote.c drives it ---- */

static bool predict(void *self, const char *types, struct client_request *out)
{
	const struct command *command = self;

	(void)types;
	*out = command->predicted ? *command->predicted : *command->request;
	return true;
}

static struct client_fact end_call(struct world *world)
{
	struct client_fact result = group_client_end_call(&world->client, &world->call);

	blob_drop(result.message);
	world->is_calling = false;
	return result;
}

static void take_result(struct world *world, msec now)
{
	struct client_fact result;

	if (!group_client_done_call(&world->client))
		return;
	result = end_call(world);
	world->outcome = (struct outcome){.has_result = true,
		.reason = result.reason,
		.position = result.position,
		.member = sim_place_of(world->sim, &world->client.member),
		.took = now - world->fetch.started_at};
	world->is_running = false;
}

static void on_timer(struct sim *sim, void *subject)
{
	struct world *world = subject;
	msec due;

	group_client_tick(&world->client, sim->now);
	take_result(world, sim->now);
	world->outcome.failure = group_client_next(&world->client);
	world->is_running &= world->outcome.failure == GROUP_CLIENT_WAIT;
	if (!world->is_running)
		return;
	if (catalog_fetch_next(&world->fetch, sim->now) == CATALOG_FETCH_ASK_SEEDS) {
		node_ask(world->fetch.node, sim->now,
			&(struct dial){.count = 1, .address = {sim_address(world->command.seed)}});
		if (world->command.has_second_seed && world->fetch.answers > 0)
			node_ask(world->fetch.node, sim->now, &(struct dial){.count = 1, .address = {sim_address(FIRST)}});
	}
	due = msec_min(group_client_deadline(&world->client), catalog_fetch_deadline(&world->fetch));
	if (due != MSEC_NEVER)
		sim_at(sim, &world->timer, msec_max(due, sim->now));
	sim_turn(sim, &sim->node[GUEST]);
}

static void on_catalog(struct sim *sim, void *subject)
{
	struct world *world = subject;

	assert_true(catalog_fetch_on_response(&world->fetch, sim->now, &world->source));
	if (world->command.direct) {
		group_client_fini(&world->client);
		group_client_init_direct(&world->client, sim->now, world->fetch.node, world->command.direct);
	} else {
		group_client_on_catalog(&world->client, sim->now);
	}
	sim_at(sim, &world->timer, sim->now);
}

static void on_client_fact(struct world *world, msec now, const struct client *link, struct client_fact fact)
{
	if (!group_client_on_fact(&world->client, now, link, &fact) || fact.kind == CLIENT_ROOM)
		return;
	assert_true(world->fetch.answers > 0);
	assert_int_equal(fact.kind, CLIENT_UP);
	if (world->is_calling)
		return;
	world->is_calling = true;
	world->call = (struct group_call){.request = *world->command.request,
		.deadline = world->command.timeout > 0 ? now + world->command.timeout : MSEC_NEVER};
	group_client_call(&world->client, now, &world->call);
}

static void on_fact(struct sim *sim, struct sim_node *node, const struct node_fact *fact)
{
	struct world *world = sim->observer;

	if (fact->kind == NODE_GROUP_PERSIST)
		node_group_persisted(node->node, sim->now, &fact->group, fact->persist->token, OK);
	if (!node->is_guest || !world->is_running)
		return;
	if (fact->kind == NODE_GREETED) {
		group_client_on_hello(&world->client, sim->now, &fact->peer);
	} else if (fact->kind == NODE_LISTED) {
		world->source = fact->peer;
		sim_at(sim, &world->catalog, sim->now + world->command.catalog_lag);
	} else if (fact->kind == NODE_CLIENT) {
		on_client_fact(world, sim->now, fact->client, fact->client_fact);
	}
	sim_at(sim, &world->timer, sim->now);
}

static void begin(struct world *world, struct command command)
{
	struct sim *sim = world->sim;

	world->command = command;
	world->outcome = (struct outcome){.has_result = false};
	world->is_running = true;
	sim->count.watched_sent = 0;
	sim_start(sim, GUEST, false);
	world->fetch = (struct catalog_fetch){.node = sim->node[GUEST].node, .started_at = sim->now};
	group_client_init(&world->client, &world->fetch,
		&(struct group_client_options){.query = {.kind = "group", .name = "log"},
			.key = key_of(command.key),
			.is_key_public = !command.key,
			.connects_early = true,
			.wait = command.wait,
			.target = command.wait > 0 ? TARGET_QUORUM : TARGET_ANY,
			.writes = command.request->kind == REQUEST_PROPOSE,
			.has_session = command.request->kind == REQUEST_PROPOSE,
			.predict = predict,
			.predict_self = &world->command});
	sim_at(sim, &world->timer, sim->now);
}

static void settle(struct world *world)
{
	sim_run_until(world->sim, world->sim->now + SETTLE);
}

static struct outcome finish(struct world *world)
{
	settle(world);
	assert_false(world->is_running);
	sim_cancel(world->sim, &world->timer);
	sim_cancel(world->sim, &world->catalog);
	if (world->is_calling)
		(void)end_call(world);
	if (!world->outcome.has_result)
		world->outcome.reason = world->client.failure;
	world->outcome.found = world->client.found;
	world->outcome.is_redirected = world->client.is_redirected;
	group_client_fini(&world->client);
	sim_crash(world->sim, GUEST, false);
	world->outcome.disclosed = world->sim->count.watched_sent;
	return world->outcome;
}

static struct outcome run(struct world *world, struct command command)
{
	begin(world, command);
	return finish(world);
}

/* ---- the nodes ---- */

/* Members with different values of voters_cap form different groups. */
static void start_member(struct world *world, enum place place, uint8_t voters_cap, uint8_t expect)
{
	struct sim *sim = world->sim;
	struct group_options options = {.terms = {.key = key_of(NULL), .timing = raft_timing_default, .voters_cap = voters_cap},
		.state = log_state_new(),
		.incarnation = (uint64_t)place + 1,
		.expect = expect,
		.wall_ahead = SIM_WALL_ZERO,
		.durable = true, /* histories in memory would merge */
		.seed = (uint64_t)place + 1};
	struct group *group;

	sim_start(sim, place, false);
	options = node_group_options(sim->node[place].node, &options);
	assert_int_equal(group_new(&options, NULL, sim->now, &group), OK);
	world->group = *group_id(group);
	assert_int_equal(node_group_adopt(sim->node[place].node, sim->now,
				 &(struct node_group){.name = "log", .options = &options, .permit.target = {"group", "log"}},
				 group),
		OK);
	sim_turn(sim, &sim->node[place]);
	settle(world);
}

static void introduce(struct world *world, enum place place)
{
	sim_bootstrap(world->sim, place, BOOTSTRAP);
	settle(world);
}

static void expect_result(struct outcome outcome, enum place member, uint64_t position)
{
	assert_true(outcome.has_result);
	assert_int_equal(outcome.reason, OK);
	assert_int_equal(outcome.member, member);
	assert_int_equal(outcome.position, position);
}

static void write_at(struct world *world, enum place place, uint64_t count)
{
	for (uint64_t i = 1; i <= count; i++)
		expect_result(run(world, (struct command){.seed = place, .request = &write_request}), place, i);
}

/* The member FIRST has one write, and knows the bootstrap node. */
static int set_up(void **state)
{
	struct world *world = test_calloc(1, sizeof *world);
	struct sim_options options = sim_defaults;

	options.seed = 1;
	options.places = PLACES;
	options.latency_min = options.latency_max = TRIP / 2;
	options.check_every = 1;
	world->sim = sim_new(&options);
	world->sim->fact = on_fact;
	world->sim->observer = world;
	world->sim->watch = bytes_of_text(SECRET);
	world->sim->node[GUEST].is_guest = world->sim->node[GUEST].shares = true;
	world->timer = (struct sim_event){.happen = on_timer, .subject = world};
	world->catalog = (struct sim_event){.happen = on_catalog, .subject = world};
	sim_start(world->sim, BOOTSTRAP, false);
	start_member(world, FIRST, 5, 1);
	introduce(world, FIRST);
	write_at(world, FIRST, 1);
	*state = world;
	return 0;
}

static int tear_down(void **state)
{
	struct world *world = *state;

	world->sim->fact = NULL;
	sim_free(world->sim);
	test_free(world);
	return 0;
}

/* ---- round trips ---- */

static void expect_trips(struct world *world, struct command command, msec trips)
{
	struct outcome outcome = run(world, command);

	assert_true(outcome.has_result && outcome.reason == OK);
	assert_int_equal(outcome.took, trips * TRIP);
}

static void a_read_takes_three_round_trips_at_a_member_and_six_through_a_bootstrap_node(void **state)
{
	expect_trips(*state, (struct command){.seed = FIRST, .request = &read_request}, 3);
	expect_trips(*state, (struct command){.seed = BOOTSTRAP, .request = &read_request}, 6);
}

static void a_write_and_a_read_with_a_key_file_wait_for_the_proof(void **state)
{
	expect_trips(*state, (struct command){.seed = FIRST, .request = &write_request}, 4);
	expect_trips(*state, (struct command){.seed = BOOTSTRAP, .request = &write_request}, 7);
	expect_trips(*state, (struct command){.seed = FIRST, .request = &read_request, .key = "the key"}, 4);
	expect_trips(*state, (struct command){.seed = BOOTSTRAP, .request = &read_request, .key = "the key"}, 7);
}

static void a_result_and_a_write_wait_for_a_slow_catalog(void **state)
{
	expect_trips(*state, (struct command){.seed = FIRST, .request = &read_request, .catalog_lag = 5 * TRIP}, 3 + 5);
	expect_trips(*state, (struct command){.seed = FIRST, .request = &write_request, .catalog_lag = 5 * TRIP}, 4 + 5);
}

static void the_result_of_a_wrong_prediction_is_dropped(void **state)
{
	struct outcome outcome = run(*state,
		(struct command){.seed = FIRST, .request = &read_request, .predicted = &secret_read});

	expect_result(outcome, FIRST, 1);
	assert_int_equal(outcome.took, 4 * TRIP);
	assert_int_equal(outcome.disclosed, 1);
	expect_result(run(*state, (struct command){.seed = FIRST, .request = &write_request, .predicted = &read_request}),
		FIRST, 2);
}

/* ---- the choice of a member ---- */

static void a_wrong_key_fails_and_discloses_no_request(void **state)
{
	for (int i = 0; i < 8; i++) {
		struct outcome outcome = run(*state,
			(struct command){.seed = i & 1 ? FIRST : BOOTSTRAP,
				.request = i & 2 ? &secret_read : &write_request,
				.key = "another key",
				.catalog_lag = i & 4 ? 5 * TRIP : 0});

		assert_false(outcome.has_result);
		assert_int_equal(outcome.failure, GROUP_CLIENT_WRONG_KEY);
		assert_int_equal(outcome.disclosed, 0);
	}
}

static void two_groups_with_leaders_are_ambiguous_although_one_has_answered(void **state)
{
	struct world *world = *state;
	struct outcome outcome;

	start_member(world, SECOND, 3, 1);
	introduce(world, SECOND);
	for (int i = 0; i < 4; i++) {
		outcome = run(world,
			(struct command){.seed = FIRST,
				.request = i & 1 ? &secret_read : &write_request,
				.catalog_lag = i & 2 ? 5 * TRIP : 0});
		assert_false(outcome.has_result);
		assert_int_equal(outcome.failure, GROUP_CLIENT_NO_MEMBER);
		assert_int_equal(world->outcome.found.outcome, FIND_AMBIGUOUS);
		assert_int_equal(outcome.disclosed, i & 1);
	}
}

static void of_two_groups_the_one_with_a_leader_answers(void **state)
{
	static const struct client_request local_read = {.kind = REQUEST_QUERY, .level = QUERY_LOCAL};

	start_member(*state, SECOND, 3, 3);
	introduce(*state, SECOND);
	expect_result(run(*state, (struct command){.seed = SECOND, .request = &local_read, .catalog_lag = 5 * TRIP}), FIRST, 1);
	expect_result(run(*state, (struct command){.seed = SECOND, .request = &write_request}), FIRST, 2);
}

/* The older history serves clients, although it has fewer writes. */
static void of_two_conflicting_histories_only_the_serving_one_answers(void **state)
{
	struct world *world = *state;

	start_member(world, SECOND, 5, 1);
	write_at(world, SECOND, 3);
	introduce(world, SECOND);
	for (enum place seed = FIRST; seed <= BOOTSTRAP; seed++)
		for (msec lag = 0; lag <= 5 * TRIP; lag += 5 * TRIP)
			expect_result(run(world, (struct command){.seed = seed, .request = &read_request, .catalog_lag = lag}),
				FIRST, 1);
	expect_result(run(world, (struct command){.seed = SECOND, .request = &write_request}), FIRST, 2);
	assert_true(world->outcome.is_redirected);
}

static void an_early_link_that_has_ended_is_dialled_again(void **state)
{
	struct world *world = *state;
	struct sim *sim = world->sim;

	begin(world, (struct command){.seed = FIRST, .request = &read_request, .catalog_lag = 5 * TRIP});
	sim_run_until(sim, sim->now + 2 * TRIP + 1);
	assert_non_null(world->client.early.link);
	node_client_hang_up(world->fetch.node, world->client.early.link);
	sim_turn(sim, &sim->node[GUEST]);
	expect_result(finish(world), FIRST, 1);
}

/* A dial through a relay takes more than a second. The member that is dialled next is silent, or its port is closed. */
static void a_slow_dial_succeeds_although_the_last_member_is_dead(void **state)
{
	static const struct client_request local_read = {.kind = REQUEST_QUERY, .level = QUERY_LOCAL};
	struct world *world = *state;
	struct sim *sim = world->sim;

	start_member(world, SECOND, 5, 2);
	introduce(world, SECOND);
	for (int crashes = 0; crashes <= 1; crashes++) {
		begin(world, (struct command){.seed = BOOTSTRAP, .request = &local_read});
		while (world->client.state == MEMBER_SEARCHING)
			sim_run_until(sim, sim->now + 1);
		enum place slow = sim_place_of(sim, &world->client.member) == FIRST ? FIRST : SECOND;
		enum place dead = slow == FIRST ? SECOND : FIRST;
		sim_pause(sim, slow, 2000);
		if (crashes)
			sim_crash(sim, dead, false);
		else
			sim_cut(sim, GUEST, dead, true);
		struct outcome outcome = finish(world);
		expect_result(outcome, slow, 1);
		assert_in_range(outcome.took, 2000, 3000);
		sim_heal(sim);
	}
}

static void the_refusal_of_a_slow_dial_is_reported(void **state)
{
	struct world *world = *state;
	struct sim *sim = world->sim;

	start_member(world, SECOND, 5, 2);
	introduce(world, SECOND);
	begin(world, (struct command){.seed = BOOTSTRAP, .request = &read_request, .key = "another key"});
	while (world->client.state == MEMBER_SEARCHING)
		sim_run_until(sim, sim->now + 1);
	enum place slow = sim_place_of(sim, &world->client.member) == FIRST ? FIRST : SECOND;
	sim_pause(sim, slow, 2000);
	sim_cut(sim, GUEST, slow == FIRST ? SECOND : FIRST, true);
	assert_int_equal(finish(world).failure, GROUP_CLIENT_WRONG_KEY);
}

/* ---- a member that cannot serve ---- */

static void form_three_on_a_lan(struct world *world)
{
	world->sim->options.latency_min = world->sim->options.latency_max = 5;
	start_member(world, SECOND, 5, 2);
	introduce(world, SECOND);
	start_member(world, THIRD, 5, 2);
	introduce(world, THIRD);
}

static void isolate(struct world *world, enum place place)
{
	for (enum place other = FIRST; other < PLACES; other++) {
		sim_cut(world->sim, place, other, other != GUEST && other != place);
		sim_cut(world->sim, other, place, other != GUEST && other != place);
	}
	settle(world);
}

/* In the end, the catalog of the isolated member lists no other. The positions show that no write is applied twice. */
static void a_write_avoids_a_member_without_a_leader(void **state)
{
	struct world *world = *state;

	form_three_on_a_lan(world);
	isolate(world, THIRD);
	for (uint64_t i = 0; i < 6; i++) {
		struct outcome outcome = run(world,
			(struct command){.seed = THIRD, .has_second_seed = true, .request = &write_request});

		assert_true(outcome.has_result && outcome.reason == OK);
		assert_int_equal(outcome.position, 2 + i);
		assert_in_range(outcome.took, 0, 300);
	}
}

enum stop { STOP_HANDS_OVER, STOP_EXITS, STOPS };

/* The leader stops `delay` msec after it has sent the catalog. */
static void expect_result_despite_stop(const struct client_request *request, enum stop stop, msec delay)
{
	void *state;

	set_up(&state);
	struct world *world = state;
	struct sim *sim = world->sim;

	sim->options.check_every = 64;
	form_three_on_a_lan(world);
	begin(world, (struct command){.seed = FIRST, .request = request, .predicted = &write_request});
	while (world->fetch.answers == 0)
		sim_run_until(sim, sim->now + 1);
	sim_run_until(sim, sim->now + delay);
	if (stop == STOP_HANDS_OVER) {
		node_refuse_clients(sim->node[FIRST].node, sim->now);
		sim_turn(sim, &sim->node[FIRST]);
		sim_run_until(sim, sim->now + TRIP);
	}
	sim_crash(sim, FIRST, false);
	struct outcome outcome = finish(world);

	assert_true(outcome.has_result);
	assert_int_equal(outcome.reason, OK);
	assert_int_equal(outcome.position, request->kind == REQUEST_PROPOSE ? 2 : 1);
	tear_down(&state);
}

static void a_command_without_a_wait_outlasts_the_stop_of_its_member(void **state)
{
	(void)state;
	for (enum stop stop = STOP_HANDS_OVER; stop < STOPS; stop++) {
		for (msec delay = 0; delay < 30; delay += 5) {
			expect_result_despite_stop(&read_request, stop, delay);
			expect_result_despite_stop(&write_request, stop, delay);
		}
	}
}

static void without_any_leader_a_write_is_refused_before_the_default_timeout(void **state)
{
	struct world *world = *state;
	struct outcome outcome;

	form_three_on_a_lan(world);
	sim_crash(world->sim, FIRST, true);
	isolate(world, THIRD);
	outcome = run(world, (struct command){.seed = THIRD, .has_second_seed = true, .request = &write_request});
	assert_true(outcome.has_result);
	assert_int_equal(outcome.reason, ERROR_NOT_LEADER);
	assert_in_range(outcome.took, 4000, 4500);
}

/* The client reaches only one member. That member loses its leader, and the two remaining members elect another. */
static void a_waiting_client_returns_to_a_member_that_had_no_leader(void **state)
{
	struct world *world = *state;
	struct outcome outcome;

	form_three_on_a_lan(world);
	sim_cut(world->sim, GUEST, SECOND, true);
	sim_cut(world->sim, GUEST, FIRST, true);
	for (enum place other = SECOND; other <= THIRD; other++) {
		sim_cut(world->sim, FIRST, other, true);
		sim_cut(world->sim, other, FIRST, true);
	}
	outcome = run(world, (struct command){.seed = THIRD, .request = &write_request, .wait = 60000});
	assert_true(outcome.has_result && outcome.reason == OK);
	assert_in_range(outcome.took, 1000, 4500);
}

/* THIRD is silent for this long after the request for a further page. */
static struct outcome read_page_during_pause(struct world *world, msec pause)
{
	static const struct client_request page = {.kind = REQUEST_QUERY, .level = QUERY_STRONG, .snapshot = SNAPSHOT_CONTINUE};
	struct sim *sim = world->sim;

	begin(world, (struct command){.seed = THIRD, .request = &page, .predicted = &read_request});
	for (msec until = sim->now + SETTLE; !world->is_calling && sim->now < until;)
		sim_run_until(sim, sim->now + 1);
	assert_int_equal(sim_place_of(sim, &world->client.member), THIRD);
	sim_cut(sim, THIRD, GUEST, true);
	sim_run_until(sim, sim->now + pause);
	sim_cut(sim, THIRD, GUEST, false);
	return finish(world);
}

static void a_snapshot_read_leaves_its_member_only_after_a_long_silence(void **state)
{
	struct outcome outcome;

	form_three_on_a_lan(*state);
	expect_result(read_page_during_pause(*state, 1500), THIRD, 1);
	outcome = read_page_during_pause(*state, SETTLE);
	assert_true(outcome.has_result && outcome.reason == OK);
	assert_int_not_equal(outcome.member, THIRD);
	assert_in_range(outcome.took, 2500, 4000);
}

/* ---- deadlines ---- */

static void a_deadline_cancels_a_read_and_makes_a_write_indeterminate(void **state)
{
	struct outcome read = run(*state,
		(struct command){.seed = FIRST, .request = &read_request, .key = "the key", .timeout = 1});
	struct outcome write = run(*state, (struct command){.seed = FIRST, .request = &write_request, .timeout = 1});

	assert_int_equal(read.reason, ERROR_CANCELLED);
	assert_int_equal(write.reason, ERROR_INDETERMINATE);
	assert_int_equal(write.took, 3 * TRIP + 1);
}

/* ---- the leader and one peer ---- */

static struct group_client_options direct_options(const struct world *world, enum group_client_target target)
{
	return (struct group_client_options){.target = target,
		.query = {"group", "log"},
		.key = key_of(NULL),
		.wait = 1000,
		.group = world->group};
}

static struct outcome read_direct(struct world *world, const struct group_client_options *options)
{
	return run(world, (struct command){.seed = BOOTSTRAP, .request = &read_request, .direct = options});
}

static void the_leader_is_found_despite_a_silent_member_and_a_wrong_hint(void **state)
{
	struct world *world = *state;
	struct group_client_options options = direct_options(world, TARGET_LEADER);
	struct client_status status = {.member_count = 0};
	struct id_table silent = {0};

	form_three_on_a_lan(world);
	options.status = &status;
	options.silent = &silent;
	sim_cut(world->sim, GUEST, THIRD, true);
	for (enum place hint = SECOND; hint <= THIRD; hint++) {
		status.status.leader = world->sim->node[hint].identity.public_key;
		expect_result(read_direct(world, &options), FIRST, 1);
		assert_int_equal(status.member_count, 3);
	}
	assert_int_equal(silent.count, 1);
	assert_int_equal(sim_place_of(world->sim, &silent.slot[0].key), THIRD);
	options.history = &options.key;   /* the id of no history */
	assert_int_equal(read_direct(world, &options).reason, ERROR_NOT_LEADER);
	options.key = key_of("another key");
	assert_int_equal(read_direct(world, &options).reason, ERROR_BOND_PROOF);
	client_status_fini(&status);
	id_table_fini(&silent);
}

static void a_client_of_one_peer_does_not_fail_over(void **state)
{
	struct world *world = *state;
	struct group_client_options options = direct_options(world, TARGET_PEER);

	form_three_on_a_lan(world);
	options.peer.peer = world->sim->node[THIRD].identity.public_key;
	expect_result(read_direct(world, &options), THIRD, 1);
	sim_cut(world->sim, GUEST, THIRD, true);
	assert_int_equal(read_direct(world, &options).reason, ERROR_NO_ANSWER);
}

/* ---- permissions ---- */

#define CERTIFICATE(text) \
	{ \
		.serial = 1, .permission_count = 1, .permission = { {(const uint8_t *)(text), sizeof(text) - 1} } \
	}

static const struct host_certificate reader = CERTIFICATE("read:group/log");

/* The false member has bootstrapped a history of its own, and the client asks it first. */
static void expect_true_member(struct world *world, uint8_t voters_cap)
{
	struct outcome outcome;

	world->sim->node[SECOND].certificate = &reader;
	start_member(world, SECOND, voters_cap, 1);
	introduce(world, SECOND);
	expect_result(run(world, (struct command){.seed = SECOND, .request = &write_request}), FIRST, 2);
	expect_result(run(world, (struct command){.seed = SECOND, .request = &read_request}), FIRST, 2);
	sim_crash(world->sim, FIRST, false);
	for (int i = 0; i < 5; i++)
		settle(world);
	outcome = run(world, (struct command){.seed = SECOND, .request = &secret_read});
	assert_int_equal(outcome.failure, GROUP_CLIENT_DENIED);
	assert_int_equal(outcome.disclosed, 0);
}

static void a_member_without_serve_causes_no_conflict_and_gets_no_request(void **state)
{
	expect_true_member(*state, 5);
}

static void a_group_of_the_same_name_without_serve_causes_no_ambiguity(void **state)
{
	expect_true_member(*state, 3);
}

static void a_client_with_read_cannot_write(void **state)
{
	struct world *world = *state;

	world->sim->node[GUEST].certificate = &reader;
	assert_int_equal(run(world, (struct command){.seed = FIRST, .request = &write_request, .wait = MSEC_NEVER}).failure,
		GROUP_CLIENT_DENIED);
	expect_result(run(world, (struct command){.seed = FIRST, .request = &read_request}), FIRST, 1);
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		SCENARIO(a_read_takes_three_round_trips_at_a_member_and_six_through_a_bootstrap_node),
		SCENARIO(a_write_and_a_read_with_a_key_file_wait_for_the_proof),
		SCENARIO(a_result_and_a_write_wait_for_a_slow_catalog),
		SCENARIO(the_result_of_a_wrong_prediction_is_dropped),
		SCENARIO(a_wrong_key_fails_and_discloses_no_request),
		SCENARIO(two_groups_with_leaders_are_ambiguous_although_one_has_answered),
		SCENARIO(of_two_groups_the_one_with_a_leader_answers),
		SCENARIO(of_two_conflicting_histories_only_the_serving_one_answers),
		SCENARIO(an_early_link_that_has_ended_is_dialled_again),
		SCENARIO(a_slow_dial_succeeds_although_the_last_member_is_dead),
		SCENARIO(the_refusal_of_a_slow_dial_is_reported),
		SCENARIO(a_member_without_serve_causes_no_conflict_and_gets_no_request),
		SCENARIO(a_group_of_the_same_name_without_serve_causes_no_ambiguity),
		SCENARIO(a_deadline_cancels_a_read_and_makes_a_write_indeterminate),
		SCENARIO(the_leader_is_found_despite_a_silent_member_and_a_wrong_hint),
		SCENARIO(a_client_of_one_peer_does_not_fail_over),
		SCENARIO(a_snapshot_read_leaves_its_member_only_after_a_long_silence),
		SCENARIO(a_client_with_read_cannot_write),
		SCENARIO(a_write_avoids_a_member_without_a_leader),
		cmocka_unit_test(a_command_without_a_wait_outlasts_the_stop_of_its_member),
		SCENARIO(a_waiting_client_returns_to_a_member_that_had_no_leader),
		SCENARIO(without_any_leader_a_write_is_refused_before_the_default_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
