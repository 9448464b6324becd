/*
 * removal_test.c - which peers a text names, and what is left to do about them in a group.
 */
#include "client/survey/removal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct id peer_of(uint8_t first, uint8_t third)
{
	return (struct id){{first, 0xcd, third}};
}

static struct removal cluster(void)
{
	static const struct {
		uint8_t first, third;
		const char *host;
	} nodes[] = {{0xab, 1, ""}, {0xab, 1, "web1"}, {0xab, 2, "twin"}, {0x11, 3, "twin"}, {0x22, 4, "11cd"}, {0x33, 5, ""}};
	struct removal removal = {0};

	for (size_t i = 0; i < sizeof nodes / sizeof nodes[0]; i++) {
		struct id peer = peer_of(nodes[i].first, nodes[i].third);

		removal_learn(&removal, &peer, bytes_of_text(nodes[i].host));
	}
	return removal;
}

static void a_text_is_a_host_name_first_and_then_an_id_prefix(void **state)
{
	static const struct {
		const char *text;
		size_t count;
		enum removal_choice choice;
		uint8_t first;
	} cases[] = {{"web1", 1, REMOVAL_CHOSEN, 0xab}, {"twin", 2, REMOVAL_CHOSEN, 0}, {"11cd", 1, REMOVAL_CHOSEN, 0x22},
		{"33CD", 1, REMOVAL_CHOSEN, 0x33}, {"abcd", 2, REMOVAL_AMBIGUOUS, 0}, {"33c", 0, REMOVAL_UNKNOWN, 0},
		{"", 0, REMOVAL_UNKNOWN, 0}, {"web12", 0, REMOVAL_UNKNOWN, 0},
		{"7700000000000000000000000000000000000000000000000000000000000000", 1, REMOVAL_CHOSEN, 0x77}};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct removal removal = cluster();

		assert_int_equal(removal_choose(&removal, cases[i].text), cases[i].choice);
		assert_int_equal(removal.named.count, cases[i].count);
		if (cases[i].count == 1)
			assert_int_equal(removal.named.slot[0].key.byte[0], cases[i].first);
		removal_fini(&removal);
	}
}

static void only_a_voter_that_is_down_is_declared_dead(void **state)
{
	struct removal removal = cluster();
	struct group_member member[2] = {{.member.peer = peer_of(0xab, 2), .voter = true, .up = true},
		{.member.peer = peer_of(0x11, 3)}};
	struct client_status status = {.member = member, .member_count = 1};
	struct id peer;

	(void)state;
	assert_int_equal(removal_choose(&removal, "twin"), REMOVAL_CHOSEN);
	assert_int_equal(removal_judge(&removal, &status, &peer), REMOVAL_ALIVE);
	member->up = false;
	assert_int_equal(removal_judge(&removal, &status, &peer), REMOVAL_DECLARE);
	assert_true(id_equal(&peer, &member->member.peer));
	member->voter = false;
	status.status.joint = true;
	assert_int_equal(removal_judge(&removal, &status, &peer), REMOVAL_CHANGING);
	status.status.joint = false;
	assert_int_equal(removal_judge(&removal, &status, &peer), REMOVAL_ABSENT);
	member->up = true;
	assert_int_equal(removal_judge(&removal, &status, &peer), REMOVAL_STANDBY);
	assert_false(removal_is_ambiguous(&removal, &status));
	status.member_count = 2;
	assert_true(removal_is_ambiguous(&removal, &status));
	removal_fini(&removal);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_text_is_a_host_name_first_and_then_an_id_prefix),
		cmocka_unit_test(only_a_voter_that_is_down_is_declared_dead),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
