/*
 * learned_peers_test.c - which addresses a daemon keeps, and their file.
 */
#include "io/local/learned_peers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

/* port 0: the member is down. */
static struct dial member(uint8_t key, uint16_t port)
{
	struct dial dial = {.peer = {{key, 7}}, .count = port != 0};

	assert_int_equal(address_parse("192.0.2.1:1", &dial.address[0]), OK);
	dial.address[0].port = port;
	return dial;
}

static void a_member_that_is_down_stays_until_its_address_is_taken(void **)
{
	struct learned_peers peers = {};

	assert_true(learned_peers_update(&peers, (struct dial[]){member(1, 10), member(2, 20)}, 2));
	assert_false(learned_peers_update(&peers, (struct dial[]){member(2, 20), member(1, 0)}, 2));
	assert_true(learned_peers_update(&peers, (struct dial[]){member(1, 0), member(2, 20), member(3, 10)}, 3));
	assert_int_equal(peers.count, 2);
	assert_int_equal(peers.peer[1].peer.byte[0], 3);
	assert_true(learned_peers_update(&peers, (struct dial[]){member(2, 21), member(3, 0)}, 2));
	assert_int_equal(peers.peer[0].address[0].port, 21);
}

static void a_former_member_stays_until_two_others_are_known(void **)
{
	struct learned_peers peers = {};

	assert_true(learned_peers_update(&peers, (struct dial[]){member(1, 10), member(2, 20)}, 2));
	assert_false(learned_peers_update(&peers, (struct dial[]){member(2, 20)}, 1));
	assert_true(learned_peers_update(&peers, (struct dial[]){member(2, 20), member(3, 30)}, 2));
	assert_int_equal(peers.count, 2);
}

static void the_file_keeps_the_first_members_and_skips_damage(void **)
{
	struct dial members[LEARNED_PEERS_MAX + 1];
	struct learned_peers peers = {}, stored;
	char path[] = "/tmp/learned-peers-XXXXXX";

	for (uint8_t i = 0; i <= LEARNED_PEERS_MAX; i++)
		members[i] = member(i + 1, i + 1);
	assert_true(learned_peers_update(&peers, members, LEARNED_PEERS_MAX + 1));
	assert_int_equal(close(mkstemp(path)), 0);
	assert_int_equal(learned_peers_write(path, &peers), 0);
	learned_peers_read(path, &stored);
	assert_int_equal(stored.count, LEARNED_PEERS_MAX);
	assert_false(learned_peers_update(&stored, members, LEARNED_PEERS_MAX));

	FILE *file = fopen(path, "r+");
	assert_true(fputs("exec:", file) >= 0 && fclose(file) == 0);
	learned_peers_read(path, &stored);
	assert_int_equal(stored.count, LEARNED_PEERS_MAX - 1);
	assert_int_equal(unlink(path), 0);
	learned_peers_read(path, &stored);
	assert_int_equal(stored.count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_member_that_is_down_stays_until_its_address_is_taken),
		cmocka_unit_test(a_former_member_stays_until_two_others_are_known),
		cmocka_unit_test(the_file_keeps_the_first_members_and_skips_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
