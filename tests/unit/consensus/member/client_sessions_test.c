/*
 * client_sessions_test.c - entries of a client's session, proposed at several members.
 */
#include "groups_cluster.h"

#include "stores/collections/collection.h"
#include "consensus/member/client_sessions.h"
#include "consensus/member/group_memory.h"
#include "consensus/state/session.h"

static struct session_seal first_seal(struct cluster *c, size_t n)
{
	struct session_seal seal = {.sequence = 1};

	for (int step = 0; !client_sessions_take(c->node[n].group, &seal.grant); step++) {
		assert_true(step < 5000);
		(void)client_sessions_set_demand(c->node[n].group, c->now, 1, MSEC_NEVER);
		cluster_step(c);
	}
	(void)client_sessions_set_demand(c->node[n].group, c->now, 0, MSEC_NEVER);
	return seal;
}

static struct outcome_told propose(struct cluster *c, size_t n, struct session_seal seal)
{
	uint64_t ticket = ++c->last_ticket;

	client_sessions_propose(c->node[n].group, c->now,
		&(struct client_entry){seal, ticket, ticket, 1, bytes_of_text("\x41x")});
	CLUSTER_UNTIL(c, c->node[n].result[ticket].answers > 0, 20000);
	return c->node[n].result[ticket];
}

static void start(struct cluster *c)
{
	cluster_init(c, 3);
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 20000);
}

static void a_member_that_needs_a_snapshot_recognises_a_repeat(void **state)
{
	struct session_seal seal;
	struct cluster c;
	size_t leader, late;

	(void)state;
	start(&c);
	leader = cluster_leader(&c);
	late = (leader + 1) % 3;
	cluster_isolate(&c, late, true);
	seal = first_seal(&c, leader);
	assert_int_equal(propose(&c, leader, seal).position, 1);
	cluster_fill_up(&c, leader);
	cluster_isolate(&c, late, false);
	seal.is_repeat = true;
	assert_int_equal(propose(&c, late, seal).position, 1);
	assert_int_equal(c.node[late].facts[GROUP_RESTORED], 1);
	assert_int_equal(cluster_times(&c, late, "x"), 1);
	cluster_fini(&c);
}

static void an_evicted_session_and_another_history_apply_nothing(void **state)
{
	struct session_seal seal[2];
	struct cluster c;

	(void)state;
	start(&c);
	seal[0] = first_seal(&c, 0);
	for (size_t i = 0; i < SESSIONS_MAX; i++)
		seal[1] = first_seal(&c, 0);
	seal[1].grant.history.byte[0] ^= 1;
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(propose(&c, 0, seal[i]).reason, ERROR_GRACEFUL);
		seal[i].is_repeat = true;
		assert_int_equal(propose(&c, 1, seal[i]).reason, ERROR_INDETERMINATE);
	}
	assert_int_equal(cluster_status(&c, 0).position, 0);
	cluster_fini(&c);
}

static void an_entry_without_its_predecessor_is_refused(void **state)
{
	struct session_seal seal;
	struct cluster c;

	(void)state;
	start(&c);
	seal = first_seal(&c, 0);
	seal.sequence = 2;
	assert_int_equal(propose(&c, 0, seal).reason, ERROR_GRACEFUL);
	cluster_fini(&c);
}

static void only_the_first_burst_of_clients_waits_for_sessions(void **state)
{
	struct session_seal seal = {.sequence = 1};
	const size_t clients = 32;
	struct cluster c;

	(void)state;
	start(&c);
	(void)client_sessions_set_demand(c.node[0].group, c.now, clients, MSEC_NEVER);
	cluster_run(&c, 100);
	(void)client_sessions_set_demand(c.node[0].group, c.now, 0, MSEC_NEVER);
	for (size_t burst = 0; burst < 10; burst++) {
		for (size_t i = 0; i < clients; i++)
			assert_true(client_sessions_take(c.node[0].group, &seal.grant));
		assert_int_equal(propose(&c, 0, seal).reason, OK);
		cluster_run(&c, 100);
	}
	cluster_fini(&c);
}

static void apply_with_large_result(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	static const uint8_t large[STATE_RESULT_MAX];

	(void)self;
	(void)command;
	(void)changes;
	if (moment->position > 1)
		buffer_append(result, bytes_of(large, sizeof large - 100));
}

static struct state new_with_large_results(void)
{
	struct state state = collection_new(&(struct collection_shape){.kind = COLLECTION_CELL});
	static struct state_ops ops;

	ops = *state.ops;
	ops.apply = apply_with_large_result;
	state.ops = &ops;
	return state;
}

static void idle_sessions_retain_only_the_newest_16_mib_of_large_results(void **state)
{
	struct session_seal seal[260];   /* the first has a small result, and 256 large ones fit */
	struct cluster c;

	(void)state;
	cluster_init_empty(&c, 1);
	c.new_state = new_with_large_results;
	cluster_start(&c, 0);
	for (size_t i = 0; i < 260; i++) {
		seal[i] = first_seal(&c, 0);
		assert_int_equal(propose(&c, 0, seal[i]).reason, OK);
		seal[i].is_repeat = true;
	}
	for (size_t opened = 0; opened < 700; opened++) {
		(void)first_seal(&c, 0);
		if (opened == 300)
			assert_int_equal(propose(&c, 0, seal[1]).reason, OK);   /* too few are idle yet */
	}
	for (size_t i = 0; i < 260; i++)
		assert_int_equal(propose(&c, 0, seal[i]).reason, i >= 1 && i <= 3 ? ERROR_INDETERMINATE : OK);
	assert_int_equal(cluster_status(&c, 0).position, 260);
	cluster_fini(&c);
}

static void sessions_retain_fewer_results_near_a_memory_limit(void **state)
{
	const struct memory_share share = {UINT64_MAX, UINT64_MAX, .log_max = 8u << 20};
	struct cluster c;

	(void)state;
	cluster_init_empty(&c, 1);
	c.new_state = new_with_large_results;
	cluster_start(&c, 0);
	(void)group_memory_set_share(c.node[0].group, &share);
	for (size_t i = 0; i < 400; i++)
		assert_int_equal(propose(&c, 0, first_seal(&c, 0)).reason, OK);
	assert_in_range(group_memory_use(c.node[0].group).log, 1u << 20, 10u << 20);
	cluster_run(&c, 10000); /* no further entry makes the last sessions idle */
	assert_in_range(group_memory_use(c.node[0].group).log, 1u << 19, 2u << 20);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_member_that_needs_a_snapshot_recognises_a_repeat),
		cmocka_unit_test(an_evicted_session_and_another_history_apply_nothing),
		cmocka_unit_test(an_entry_without_its_predecessor_is_refused),
		cmocka_unit_test(only_the_first_burst_of_clients_waits_for_sessions),
		cmocka_unit_test(sessions_retain_fewer_results_near_a_memory_limit),
		cmocka_unit_test(idle_sessions_retain_only_the_newest_16_mib_of_large_results),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
