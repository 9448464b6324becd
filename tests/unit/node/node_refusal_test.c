/*
 * node_refusal_test.c - a node reports a refusal of its host only if no peer admits it in time.
 */
#include "tests/unit/node/lone.h"

#include "node/node_refusal.h"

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
	node_refusal_on_unlinked(lone->node, LONE_NOW, ERROR_NO_ANSWER);
	assert_int_equal(node_refusal(lone->node).reason, OK);
	node_refusal_on_unlinked(lone->node, LONE_NOW, ERROR_REVOKED);
	node_refusal_on_unlinked(lone->node, LONE_NOW + 1, ERROR_PEER_UNCERTIFIED);
	assert_int_equal(node_refusal(lone->node).reason, ERROR_REVOKED);
	assert_true(node_deadline(lone->node) <= LONE_NOW + REFUSAL_GRACE);
	assert_false(reports_at(lone, LONE_NOW + REFUSAL_GRACE - 1));
	assert_true(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	lone_free(lone);
}

static void a_node_without_a_certificate_passes_the_refusal_on_for_a_while(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	node_add_bootstrap(lone->node, LONE_NOW, &(struct dial){.count = 1, .address = {world_address(1, 1)}});
	node_refusal_on_unlinked(lone->node, LONE_NOW, ERROR_NO_CERTIFICATE);
	assert_false(node_refusal_passes_on(lone->node, LONE_NOW));
	assert_true(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	assert_true(node_refusal_passes_on(lone->node, LONE_NOW + REFUSAL_GRACE));
	node_refusal_on_gossip(lone->node, LONE_NOW + REFUSAL_GRACE); /* the bootstrap peer is not reached */
	assert_true(node_refusal_passes_on(lone->node, LONE_NOW + REFUSAL_GRACE));
	assert_false(node_refusal_passes_on(lone->node, LONE_NOW + REFUSAL_PASSED_FOR));
	lone_free(lone);
}

static void another_peer_outweighs_a_close_code(void **state)
{
	struct lone *lone = lone_new();

	(void)state;
	node_refusal_on_unlinked(lone->node, LONE_NOW, ERROR_REVOKED);
	node_refusal_on_gossip(lone->node, LONE_NOW + 1);
	assert_false(reports_at(lone, LONE_NOW + REFUSAL_GRACE));
	assert_true(node_refusal(lone->node).reason == OK && node_refusal(lone->node).was_admitted);
	lone_free(lone);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refusal_is_reported_after_the_grace_time),
		cmocka_unit_test(a_node_without_a_certificate_passes_the_refusal_on_for_a_while),
		cmocka_unit_test(another_peer_outweighs_a_close_code),
	};

	return cmocka_run_group_tests_name("node refusal", tests, NULL, NULL);
}
