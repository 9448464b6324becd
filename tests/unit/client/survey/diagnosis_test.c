/*
 * diagnosis_test.c - the cause that each combination of addresses and relays yields.
 */
#include "client/survey/diagnosis.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define V4 "192.0.2.1:1 127.0.0.1:1"
#define V6 "[2001:db8:1::1]:1 [::1]:1"
#define HOME "192.168.1.2:1"
#define FAR_V4 "198.51.100.1:1"
#define FAR_V6 "[2001:db8:2::1]:1"
#define FAR_HOME "192.168.2.2:1 127.0.0.1:1"
#define RELAY_V4 "203.0.113.1:1"
#define RELAY_BOTH "203.0.113.1:1 [2001:db8:3::1]:1"
#define THROUGH " [100::1]:1"

enum { OURS = 1, PEER, RELAY };

/* text: addresses separated by spaces. */
static struct dial dial_of(uint8_t id, const char *text)
{
	struct dial dial = {.peer = {{id}}};
	char word[ADDRESS_TEXT_SIZE];

	for (int size; sscanf(text, "%55s%n", word, &size) == 1; text += size)
		assert_int_equal(address_parse(word, &dial.address[dial.count++]), OK);
	return dial;
}

static void named_peers(void **state)
{
	static const struct {
		const char *ours, *peer;
		bool answers_small_packet;
		enum diagnosis expected;
	} rows[] = {
		{V4, FAR_V4, false, DIAGNOSIS_SILENT},
		{V4, FAR_V4, true, DIAGNOSIS_LARGE_PACKETS},
		{V4, FAR_V6, false, DIAGNOSIS_NEEDS_IPV6},
		{V6, FAR_V4, false, DIAGNOSIS_NEEDS_IPV4},
		{V6, RELAY_BOTH, false, DIAGNOSIS_SILENT},
		{"127.0.0.1:1", FAR_V4, false, DIAGNOSIS_LOOPBACK},
		{"127.0.0.1:1", "127.0.0.1:2", false, DIAGNOSIS_SILENT},
		{HOME, FAR_HOME, false, DIAGNOSIS_PRIVATE},
		{HOME, FAR_HOME, true, DIAGNOSIS_LARGE_PACKETS},
		{HOME, "192.168.1.3:1", false, DIAGNOSIS_SILENT},
		{V4, "172.31.0.1:1", false, DIAGNOSIS_PRIVATE},
		{V4, "172.32.0.1:1", false, DIAGNOSIS_SILENT},
		{V4, "100.64.0.1:1 10.0.0.1:1 " FAR_V6, false, DIAGNOSIS_PRIVATE},
		{V6, "[fd00::1]:1", false, DIAGNOSIS_PRIVATE},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct dial ours = dial_of(OURS, rows[i].ours), peer = dial_of(PEER, rows[i].peer);

		if (diagnosis_of_named(&ours, &peer, rows[i].answers_small_packet) != rows[i].expected)
			fail_msg("row %zu", i);
	}
}

static void listed_peers(void **state)
{
	static const struct {
		const char *ours, *peer, *live_relay, *silent_relay;
		enum diagnosis expected;
	} rows[] = {
		{V4, FAR_V4, "", "", DIAGNOSIS_NO_RELAY},
		{V4, FAR_V4, RELAY_V4, "", DIAGNOSIS_DESPITE_RELAY},
		{V4, FAR_V6, "", "", DIAGNOSIS_NEEDS_IPV6},
		{V4, FAR_V6, RELAY_V4, "", DIAGNOSIS_NEEDS_IPV6},
		{V6, FAR_HOME THROUGH, RELAY_V4, "", DIAGNOSIS_NEEDS_IPV4},
		{V4, FAR_V6, RELAY_BOTH, "", DIAGNOSIS_DESPITE_RELAY},
		{V4, FAR_V6, RELAY_V4, RELAY_BOTH, DIAGNOSIS_RELAYS_DOWN},
		{HOME, FAR_HOME, "", "", DIAGNOSIS_NAT_NO_RELAY},
		{HOME, FAR_HOME THROUGH, "", "", DIAGNOSIS_RELAYS_DOWN},
		{HOME, FAR_HOME THROUGH, "", RELAY_V4, DIAGNOSIS_RELAYS_DOWN},
		{HOME, FAR_HOME THROUGH, RELAY_BOTH, RELAY_V4, DIAGNOSIS_DESPITE_RELAY},
		{HOME, HOME THROUGH, "", RELAY_V4, DIAGNOSIS_RELAYS_DOWN},
		{V4, V4, "", "", DIAGNOSIS_SILENT},
		{"127.0.0.1:1", FAR_V4, RELAY_V4, "", DIAGNOSIS_LOOPBACK},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct dial ours = dial_of(OURS, rows[i].ours), peer = dial_of(PEER, rows[i].peer);
		const struct dial live = dial_of(RELAY, rows[i].live_relay), silent = dial_of(RELAY, rows[i].silent_relay);
		struct diagnosis_relays relays = {0};

		diagnosis_add_relay(&relays, &ours, &peer, &live, false);
		diagnosis_add_relay(&relays, &ours, &peer, &silent, true);
		diagnosis_add_relay(&relays, &ours, &peer, &peer, true);
		diagnosis_add_relay(&relays, &ours, &peer, &ours, false);
		if (diagnosis_of_listed(&ours, &peer, &relays) != rows[i].expected)
			fail_msg("row %zu", i);
		assert_non_null(diagnosis_text(rows[i].expected));
	}
}

static void advertised_addresses(void **state)
{
	static const struct {
		const char *relay;
		bool answers_at_others, expected;
	} rows[] = {
		{FAR_V4 " 10.0.0.2:1", false, true},
		{FAR_V4 " 10.0.0.2:1", true, false},   /* seen from its LAN, whose NAT has no hairpinning */
		{FAR_V4 " " RELAY_V4, true, true},
		{"10.0.0.9:1 10.0.0.2:1", true, true},
		{"172.17.0.1:1 " RELAY_V4, true, false},
		{"172.17.0.1:1 10.0.0.2:1", false, false},
		{FAR_V6 " " RELAY_V4 " [::1]:1", true, false},
	};
	const struct dial ours = dial_of(OURS, V4), both = dial_of(RELAY, RELAY_BOTH);
	const struct dial other_family = dial_of(RELAY, FAR_V6 " " RELAY_V4), hidden = dial_of(RELAY, FAR_V4 THROUGH);

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct dial relay = dial_of(RELAY, rows[i].relay);

		if (diagnosis_is_misadvertised(&relay, rows[i].answers_at_others) != rows[i].expected)
			fail_msg("row %zu", i);
	}
	assert_true(diagnosis_can_test_advertised(&ours, &both));
	assert_false(diagnosis_can_test_advertised(&ours, &other_family));
	assert_false(diagnosis_can_test_advertised(&ours, &hidden));
}

static void names(void **state)
{
	static const char *const others[] = {"10.0.0.1:1", "[::1]:1", "localhost:1", "00@host:1", "exec:ssh host"};
	const struct dial ours = dial_of(OURS, V4), own = dial_of(PEER, "127.0.1.1:2 192.0.2.1:2");
	const struct dial mixed = dial_of(PEER, "192.0.2.1:2 " FAR_V4);

	(void)state;
	assert_true(diagnosis_is_shared_name("mosaik.default.svc:6677"));
	assert_true(diagnosis_is_shared_name("10.example.org:6677"));
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		assert_false(diagnosis_is_shared_name(others[i]));
	assert_true(diagnosis_is_this_host(&ours, &own));
	assert_false(diagnosis_is_this_host(&ours, &mixed));
}

static void shared_hosts(void **state)
{
	static const struct {
		const char *ours, *peer;
		bool expected;
	} rows[] = {
		{HOME " 172.17.0.1:1", FAR_HOME " 172.17.0.1:1", false},
		{"172.17.0.1:1 " HOME, FAR_V4 " 172.17.0.1:1 " FAR_HOME, false},
		{HOME " 172.17.0.1:1", FAR_V4 " " HOME, true},
		{"10.0.0.1:1 172.17.0.1:1", FAR_V4 " 10.0.0.1:2 172.17.0.1:2", true},
		{"10.0.0.1:1 172.17.0.1:1", "10.0.0.1:2", true},
		{V4, "127.0.0.1:2", true},
		{"127.0.0.1:1", FAR_HOME, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct dial ours = dial_of(OURS, rows[i].ours), peer = dial_of(PEER, rows[i].peer);

		if (diagnosis_shares_host(&ours, &peer) != rows[i].expected)
			fail_msg("row %zu", i);
	}
}

static void missing_advertise(void **state)
{
	static const struct {
		const char *named, *relay;
		bool expected;
	} rows[] = {
		{FAR_V4, FAR_HOME, true},
		{FAR_V4, "127.0.1.1:1 " FAR_HOME THROUGH, true},
		{HOME, "172.17.0.2:1", true},
		{FAR_V4, FAR_V4 " " FAR_HOME, false},
		{FAR_V4, RELAY_V4 " " FAR_HOME, false},
		{HOME, HOME, false},
		{"127.0.0.1:1", FAR_HOME, false},
		{FAR_V4, "", false},
	};
	const struct dial loopback = dial_of(PEER, "127.0.1.1:1 [::1]:1"), mixed = dial_of(PEER, V4);

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct dial named = dial_of(RELAY, rows[i].named), relay = dial_of(RELAY, rows[i].relay);

		if (diagnosis_lacks_advertise(&named, &relay) != rows[i].expected)
			fail_msg("row %zu", i);
	}
	assert_true(diagnosis_is_loopback_alias("a.example.org:1", &loopback));
	assert_false(diagnosis_is_loopback_alias("localhost:1", &loopback));
	assert_false(diagnosis_is_loopback_alias("a.example.org:1", &mixed));
}

static void small_packets(void **state)
{
	static const struct {
		const char *peer, *targets;
	} rows[] = {
		{FAR_V4 " " FAR_V6 " 127.0.0.1:1", FAR_V4 " " FAR_V6},
		{FAR_HOME " 172.17.0.1:1", "192.168.2.2:1"},
		{FAR_HOME " " FAR_V6 THROUGH, FAR_V6},
	};
	const struct dial ours = dial_of(OURS, HOME " 172.17.0.1:1");

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct dial peer = dial_of(PEER, rows[i].peer), expected = dial_of(PEER, rows[i].targets);
		const struct dial targets = diagnosis_small_probe_targets(&ours, &peer);

		if (!dial_equal(&targets, &expected))
			fail_msg("row %zu", i);
	}
	assert_int_equal(diagnosis_refine(DIAGNOSIS_DESPITE_RELAY, true), DIAGNOSIS_LARGE_PACKETS);
	assert_int_equal(diagnosis_refine(DIAGNOSIS_DESPITE_RELAY, false), DIAGNOSIS_DESPITE_RELAY);
}

static void nodes_that_left_the_lan(void **state)
{
	const struct dial announced = dial_of(PEER, "192.168.1.2:1 192.168.1.3:1");
	const struct dial silent = dial_of(PEER, "192.168.1.3:1 192.168.1.3:2");

	(void)state;
	assert_false(diagnosis_has_left_lan(&silent.address[0], announced.address, announced.count));
	assert_true(diagnosis_has_left_lan(&silent.address[1], announced.address, announced.count));
}

static void seeds_of_a_lone_node(void **state)
{
	static const struct {
		const char *seed;
		size_t listed;
		bool is_missed;
		enum diagnosis_seed_state expected;
	} rows[] = {
		{FAR_V4, 1, true, DIAGNOSIS_SEED_MISSED}, {FAR_V4, 3, true, DIAGNOSIS_SEED_MISSED},
		{"", 3, true, DIAGNOSIS_SEED_MISSED}, {FAR_V4, 1, false, DIAGNOSIS_SEED_FINE},
		{"127.0.0.1:2", 1, true, DIAGNOSIS_SEED_MISSED}, {"127.0.0.1:2", 2, true, DIAGNOSIS_SEED_FINE},
		{"127.0.0.1:2", 2, false, DIAGNOSIS_SEED_FINE}, {"127.0.0.2:1", 1, true, DIAGNOSIS_SEED_MISSED},
		{"127.0.1.1:1", 1, false, DIAGNOSIS_SEED_SELF}, {"192.0.2.1:1", 1, false, DIAGNOSIS_SEED_SELF},
		{"192.0.2.1:1", 1, true, DIAGNOSIS_SEED_SELF}, /* its advertised address, behind a NAT without hairpinning */
	};
	const struct dial node = dial_of(OURS, V4);

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct diagnosis_seed seed = {dial_of(PEER, rows[i].seed).address[0], rows[i].is_missed, OK};

		if (diagnosis_of_seed(&node, rows[i].listed, &seed) != rows[i].expected)
			fail_msg("row %zu", i);
	}
}

static void causes_of_a_missed_seed(void **state)
{
	static const struct {
		const char *seed;
		enum error failure;
		bool answers_small_packet;
		const char *words;
	} rows[] = {
		{FAR_V4, ERROR_DIFFERENT_NETWORK, false, "another network secret"},
		{FAR_V4, ERROR_WRONG_PEER, false, "another peer id"},
		{FAR_V4, ERROR_OLDER_RELEASE, false, "incompatible version"},
		{FAR_V4, ERROR_REFUSED, false, "no process listens"},
		{FAR_V4, ERROR_NO_ANSWER, false, "UDP is blocked"},
		{FAR_V4, ERROR_NO_ANSWER, true, "drops large packets"},
		{FAR_V6, ERROR_UNREACHABLE, false, "only IPv6"},
		{"", OK, false, "a name has no address"},
	};
	const struct dial node = dial_of(OURS, V4);

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct diagnosis_seed seed = {dial_of(PEER, rows[i].seed).address[0], true, rows[i].failure};

		if (!strstr(diagnosis_seed_text(&node, &seed, rows[i].answers_small_packet), rows[i].words))
			fail_msg("row %zu", i);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(named_peers),
		cmocka_unit_test(listed_peers),
		cmocka_unit_test(advertised_addresses),
		cmocka_unit_test(names),
		cmocka_unit_test(shared_hosts),
		cmocka_unit_test(missing_advertise),
		cmocka_unit_test(small_packets),
		cmocka_unit_test(nodes_that_left_the_lan),
		cmocka_unit_test(seeds_of_a_lone_node),
		cmocka_unit_test(causes_of_a_missed_seed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
