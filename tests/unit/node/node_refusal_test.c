/*
 * node_refusal_test.c - a node reports a refusal of its host only if no peer admits it in time.
 */
#include "tests/unit/node/lone.h"

#include "node/node_refusal.h"
#include "tests/unit/io/links/certified.h"

enum { DIALLED = 1000, ACCEPTED = 1001 }; /* link ids */

static bool reports_at(struct lone *lone, msec at)
{
	struct node_fact fact;
	bool is_reported = false;

	node_tick(lone->node, at);
	while (node_next_fact(lone->node, &fact))
		is_reported |= fact.kind == NODE_REFUSED;
	return is_reported;
}

static void a_refusal_is_reported_after_the_grace_time(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	node_refusal_on_unlinked(lone->node, LONE_NOW, DIALLED, ERROR_NO_ANSWER);
	assert_int_equal(node_refusal(lone->node).reason, OK);
	node_refusal_on_unlinked(lone->node, LONE_NOW, DIALLED, ERROR_REVOKED);
	node_refusal_on_unlinked(lone->node, LONE_NOW + 1, DIALLED, ERROR_PEER_UNCERTIFIED);
	assert_int_equal(node_refusal(lone->node).reason, ERROR_REVOKED);
	assert_true(node_deadline(lone->node) <= LONE_NOW + REFUSAL_GRACE);
	assert_false(reports_at(lone, LONE_NOW + REFUSAL_GRACE - 1));
	assert_true(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	lone_free(lone);
}

static enum error own_note(struct node *node, msec now)
{
	(void)node_hello(node, now);
	return node_cut_off_reason(node_catalog(node), &node_catalog(node)->self);
}

static void a_close_code_on_an_incoming_link_does_not_count(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	node_linked(lone->node, LONE_NOW, PROTOCOL_GROUPS, &(struct link){.id = ACCEPTED, .peer = fake_pair(1).public_key});
	node_unlinked(lone->node, LONE_NOW, PROTOCOL_GROUPS, ACCEPTED, ERROR_NO_CERTIFICATE);
	assert_false(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	assert_int_equal(own_note(lone->node, LONE_NOW + REFUSAL_GRACE), OK);
	assert_true(node_refusal(lone->node).was_admitted);
	lone_free(lone);
}

/* Otherwise a peer could greet a lone program, refuse the dial that follows, and so end it. */
static void a_greeting_counts_as_an_admission(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	lone_hear(lone, &(struct saying){.peer = 1});
	assert_true(node_refusal(lone->node).was_admitted);
	lone_free(lone);
}

static void a_refusal_is_published_at_once_and_expires(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	node_refusal_on_unlinked(lone->node, LONE_NOW, DIALLED, ERROR_REVOKED);
	node_settle(lone->node, LONE_NOW);
	assert_int_equal(own_note(lone->node, LONE_NOW), ERROR_REVOKED);
	assert_true(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	assert_false(reports_at(lone, LONE_NOW + REFUSAL_COUNTS_FOR));
	assert_int_equal(node_refusal(lone->node).reason, OK);
	assert_int_equal(own_note(lone->node, LONE_NOW + REFUSAL_COUNTS_FOR), OK);
	lone_free(lone);
}

static void a_refused_node_still_accepts_neighbours(void **state)
{
	struct world *world = world_new(2);

	(void)state;
	world_start(world, 0);
	world_start(world, 1);
	node_refusal_on_unlinked(world->node[0].node, world->now, DIALLED, ERROR_NO_CERTIFICATE);
	world_run(world, 2 * REFUSAL_GRACE);
	world_bootstrap(world, 1, 0);
	world_run(world, 1000);
	assert_int_equal(node_neighbours(world->node[0].node), 1);
	assert_int_equal(node_cut_off_reason(node_catalog(world->node[1].node), world_id(world, 0)), OK);
	world_free(world);
}

/* Node 0 names itself and node 1, which starts late. Node 2 stands for another process of its host. */
static void an_enforcing_node_is_cut_off_until_it_reaches_a_bootstrap_peer(void **state)
{
	(void)state;
	for (int is_enforcing = 0; is_enforcing < 2; is_enforcing++) {
		struct world *world = world_new(3);
		struct test_ca ca;
		struct access *access;

		ca_init(&ca, "ca", is_enforcing);
		world->node[0].access = access = host_of(&ca, NULL, 1);
		world_start(world, 0);
		world_bootstrap(world, 0, 0);
		world_bootstrap(world, 0, 1);
		assert_int_equal(own_note(world->node[0].node, world->now), is_enforcing ? ERROR_UNREACHABLE : OK);
		world_start(world, 2);
		world_bootstrap(world, 2, 0);
		world_run(world, 2000);
		assert_int_equal(own_note(world->node[0].node, world->now), is_enforcing ? ERROR_UNREACHABLE : OK);
		world_start(world, 1);
		world_run(world, 60000);
		assert_int_equal(own_note(world->node[0].node, world->now), OK);
		world_free(world);
		access_free(access);
		ca_fini(&ca);
	}
}

static void another_peer_outweighs_a_close_code(void **state)
{
	struct id peer = fake_pair(1).public_key;
	struct lone *lone = lone_new();

	(void)state;
	node_refusal_on_unlinked(lone->node, LONE_NOW, DIALLED, ERROR_REVOKED);
	node_refusal_on_contact(lone->node, LONE_NOW + 1, &peer);
	node_refusal_on_gossip(lone->node);
	assert_false(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	assert_true(node_refusal(lone->node).reason == OK && node_refusal(lone->node).was_admitted);
	lone_free(lone);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refusal_is_reported_after_the_grace_time),
		cmocka_unit_test(a_close_code_on_an_incoming_link_does_not_count),
		cmocka_unit_test(a_greeting_counts_as_an_admission),
		cmocka_unit_test(a_refusal_is_published_at_once_and_expires),
		cmocka_unit_test(a_refused_node_still_accepts_neighbours),
		cmocka_unit_test(an_enforcing_node_is_cut_off_until_it_reaches_a_bootstrap_peer),
		cmocka_unit_test(another_peer_outweighs_a_close_code),
	};

	return cmocka_run_group_tests_name("node refusal", tests, NULL, NULL);
}
