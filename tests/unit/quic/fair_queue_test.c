/*
 * fair_queue_test.c - the rate limit and fairness of an overloaded relay.
 */
#include "quic/fair_queue.h"

#include "base/memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define RATE (1 << 20)
#define SIZE 1200
#define START NSEC_PER_SEC

static const uint8_t target[RELAY_NAME_SIZE] = "target";

/* Bytes forwarded for a sender, and the delay of its last packet. Each packet starts with its enqueue time. */
struct sender {
	uint8_t name[RELAY_NAME_SIZE];
	size_t carried;
	nsec waited;
};

static void offer(struct relay_lines *lines, struct sender *sender, nsec now)
{
	uint8_t data[SIZE] = {0};

	if (relay_lines_pass(lines, now, SIZE)) {
		sender->carried += SIZE;
		return;
	}
	memcpy(data, &now, sizeof now);
	relay_lines_join(lines, sender->name, target, 2, bytes_of(data, sizeof data));
}

static void carry(struct relay_lines *lines, struct sender *sender, size_t senders, nsec now)
{
	struct relay_parcel *parcel;

	while ((parcel = relay_lines_next(lines, now)) != NULL) {
		nsec came_at;

		memcpy(&came_at, parcel->data, sizeof came_at);
		assert_int_equal(parcel->size, SIZE);
		assert_int_equal(parcel->ecn, 2);
		assert_memory_equal(parcel->to, target, RELAY_NAME_SIZE);
		for (size_t i = 0; i < senders; i++) {
			if (memcmp(sender[i].name, parcel->from, RELAY_NAME_SIZE) != 0)
				continue;
			sender[i].carried += SIZE;
			sender[i].waited = now - came_at;
		}
		memory_free(parcel);
	}
}

/* For a second, sender i sends a packet every pace[i] msec, or ten each msec if that is 0. */
static void run(struct relay_lines *lines, struct sender *sender, const unsigned *pace, size_t senders)
{
	for (nsec now = START; now < START + NSEC_PER_SEC; now += NSEC_PER_MSEC) {
		for (size_t i = 0; i < senders; i++)
			for (int n = 0; n < (pace[i] == 0 ? 10 : (now / NSEC_PER_MSEC) % pace[i] == 0); n++)
				offer(lines, &sender[i], now);
		carry(lines, sender, senders, now);
		assert_true(relay_lines_due(lines, now) > now || lines->waiting == 0);
	}
}

static void what_is_below_the_rate_never_waits(void **state)
{
	struct sender sender = {.name = "calm"};
	struct relay_lines lines;

	(void)state;
	relay_lines_init(&lines, 1);
	lines.rate = RATE;
	run(&lines, &sender, &(unsigned){2}, 1);
	assert_int_equal(sender.carried, 500 * SIZE);
	assert_int_equal(lines.waiting, 0);
	assert_int_equal(relay_lines_due(&lines, START), 0);
	relay_lines_fini(&lines);
}

static void a_flood_has_the_rate_and_waits_no_longer_than_promised(void **state)
{
	struct sender sender = {.name = "flood"};
	struct relay_lines lines;

	(void)state;
	relay_lines_init(&lines, 1);
	lines.rate = RATE;
	run(&lines, &sender, &(unsigned){0}, 1);
	assert_in_range(sender.carried, RATE - RATE / 50, RATE + RATE / 20);
	assert_in_range(sender.waited, RELAY_WAIT / 2, RELAY_WAIT + 2 * NSEC_PER_MSEC);
	assert_true(lines.waiting > 0);
	relay_lines_fini(&lines);
}

static void who_sends_little_is_not_kept_out_and_the_others_share(void **state)
{
	struct sender sender[] = {{.name = "flood 1"}, {.name = "flood 2"}, {.name = "little"}};
	struct relay_lines lines;
	size_t rest;

	(void)state;
	relay_lines_init(&lines, 1);
	lines.rate = RATE;
	run(&lines, sender, (const unsigned[]){0, 0, 20}, 3);
	assert_in_range(sender[2].carried, 49 * SIZE, 50 * SIZE);
	assert_in_range(sender[2].waited, 0, 5 * NSEC_PER_MSEC);
	rest = (RATE - sender[2].carried) / 2;
	for (size_t i = 0; i < 2; i++)
		assert_in_range(sender[i].carried, rest - rest / 20, rest + rest / 20);
	relay_lines_fini(&lines);
}

static void the_room_is_bounded_however_many_wait(void **state)
{
	struct relay_lines lines;

	(void)state;
	relay_lines_init(&lines, 1);
	lines.rate = RATE;
	for (uint32_t i = 0; i < 100000; i++) {
		struct sender sender = {.name = {0}};

		memcpy(sender.name, &i, sizeof i);
		offer(&lines, &sender, START);
	}
	assert_in_range(lines.waiting, RATE / 20, RATE / 10 + SIZE);
	relay_lines_fini(&lines);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_below_the_rate_never_waits),
		cmocka_unit_test(a_flood_has_the_rate_and_waits_no_longer_than_promised),
		cmocka_unit_test(who_sends_little_is_not_kept_out_and_the_others_share),
		cmocka_unit_test(the_room_is_bounded_however_many_wait),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
