/*
 * policy_wait_test.c - whom a starting node serves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "mesh/access/policy_wait.h"

static const struct host_certificate own = {.name = "a"}, b = {.name = "b"}, b_users = {.name = "b"}, c = {.name = "c"};
static const struct id client = {{99}};
static const struct dial single = {.address = {{.port = 1}}, .count = 1};
static const struct dial several = {.address = {{.port = 1}, {.port = 2}, {.port = 3}}, .count = 3};

static void answer(struct policy_wait *wait, const struct dial *dial, uint8_t node, const struct host_certificate *certificate)
{
	policy_wait_answer(wait, 0, dial, &(struct policy_answer){{{node}}, {.port = node}, certificate});
}

static void only_a_named_peer_or_the_time_ends_the_wait(void **state)
{
	struct policy_wait wait = {.until = POLICY_WAIT_MAX, .named = 1, .own = &own};

	(void)state;
	answer(&wait, &single, 7, &c);
	assert_true(policy_wait_holds(&wait, POLICY_WAIT_MAX - 1, &client, &b));
	assert_true(policy_wait_holds(&wait, 0, &client, NULL));
	assert_false(policy_wait_holds(&wait, 0, &client, &own));
	assert_false(policy_wait_holds(&wait, POLICY_WAIT_MAX, &client, &b));
	answer(&wait, &single, 1, &b);
	assert_true(policy_wait_is_over(&wait, 0));
	policy_wait_fini(&wait);
}

static void an_answer_does_not_count_for_the_clients_of_the_same_host(void **state)
{
	struct policy_wait wait = {.until = POLICY_WAIT_MAX, .named = 2, .own = &own};

	(void)state;
	answer(&wait, &single, 1, &b);
	assert_true(policy_wait_holds(&wait, 0, &client, &b_users));
	assert_false(policy_wait_holds(&wait, 0, &client, &c));
	assert_false(policy_wait_holds(&wait, 0, &(struct id){{1}}, &b));
	policy_wait_skip(&wait, 1);
	assert_false(policy_wait_holds(&wait, 0, &client, &b_users));
	policy_wait_fini(&wait);
}

static void a_name_of_several_hosts_needs_two_other_hosts(void **state)
{
	struct policy_wait wait = {.until = POLICY_WAIT_MAX, .named = 1, .own = &own};

	(void)state;
	answer(&wait, &several, 1, &own);
	assert_true(policy_wait_holds(&wait, 0, &client, &c));
	answer(&wait, &several, 2, &b);
	assert_false(policy_wait_is_over(&wait, 0));
	answer(&wait, &several, 3, &c);
	assert_true(policy_wait_is_over(&wait, 0));
	policy_wait_fini(&wait);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_named_peer_or_the_time_ends_the_wait),
		cmocka_unit_test(an_answer_does_not_count_for_the_clients_of_the_same_host),
		cmocka_unit_test(a_name_of_several_hosts_needs_two_other_hosts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
