/*
 * fair_queue_test.c - the rate limit and fairness of an overloaded relay.
 */
#include "io/quic/fair_queue.h"

#include "core/base/memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define RATE (1 << 20)
#define SIZE 1200
#define START NSEC_PER_SEC

static const uint8_t target[RELAY_PREFIX_SIZE] = "target";

/* Bytes forwarded for a sender, and the delay of its last packet. Each packet starts with its enqueue time. */
struct sender {
	uint8_t name[RELAY_PREFIX_SIZE];
	size_t carried;
	nsec waited;
};

static void offer(struct fair_queue *queue, struct sender *sender, nsec now)
{
	uint8_t data[SIZE] = {0};

	if (fair_queue_bypass(queue, now, SIZE)) {
		sender->carried += SIZE;
		return;
	}
	memcpy(data, &now, sizeof now);
	fair_queue_push(queue, sender->name, target, 2, bytes_of(data, sizeof data));
}

static void drain(struct fair_queue *queue, struct sender *sender, size_t senders, nsec now)
{
	struct fair_queue_packet *packet;

	while ((packet = fair_queue_pop(queue, now)) != NULL) {
		nsec queued_at;

		memcpy(&queued_at, packet->data, sizeof queued_at);
		assert_int_equal(packet->size, SIZE);
		assert_int_equal(packet->ecn, 2);
		assert_memory_equal(packet->to, target, RELAY_PREFIX_SIZE);
		for (size_t i = 0; i < senders; i++) {
			if (memcmp(sender[i].name, packet->from, RELAY_PREFIX_SIZE) != 0)
				continue;
			sender[i].carried += SIZE;
			sender[i].waited = now - queued_at;
		}
		memory_free(packet);
	}
}

/* For a second, sender i sends a packet every pace[i] msec, or ten each msec if that is 0. */
static void run(struct fair_queue *queue, struct sender *sender, const unsigned *pace, size_t senders)
{
	for (nsec now = START; now < START + NSEC_PER_SEC; now += NSEC_PER_MSEC) {
		for (size_t i = 0; i < senders; i++)
			for (int n = 0; n < (pace[i] == 0 ? 10 : (now / NSEC_PER_MSEC) % pace[i] == 0); n++)
				offer(queue, &sender[i], now);
		drain(queue, sender, senders, now);
		assert_true(fair_queue_deadline(queue, now) > now || queue->backlog == 0);
	}
}

static void traffic_below_the_rate_is_not_queued(void **state)
{
	struct sender sender = {.name = "calm"};
	struct fair_queue queue;

	(void)state;
	fair_queue_init(&queue, 1);
	queue.rate = RATE;
	run(&queue, &sender, &(unsigned){2}, 1);
	assert_int_equal(sender.carried, 500 * SIZE);
	assert_int_equal(queue.backlog, 0);
	assert_int_equal(fair_queue_deadline(&queue, START), 0);
	fair_queue_fini(&queue);
}

static void flood_is_rate_limited_with_bounded_delay(void **state)
{
	struct sender sender = {.name = "flood"};
	struct fair_queue queue;

	(void)state;
	fair_queue_init(&queue, 1);
	queue.rate = RATE;
	run(&queue, &sender, &(unsigned){0}, 1);
	assert_in_range(sender.carried, RATE - RATE / 50, RATE + RATE / 20);
	assert_in_range(sender.waited, FAIR_QUEUE_DELAY / 2, FAIR_QUEUE_DELAY + 2 * NSEC_PER_MSEC);
	assert_true(queue.backlog > 0);
	fair_queue_fini(&queue);
}

static void floods_share_the_rate_without_starving_a_light_sender(void **state)
{
	struct sender sender[] = {{.name = "flood 1"}, {.name = "flood 2"}, {.name = "little"}};
	struct fair_queue queue;
	size_t rest;

	(void)state;
	fair_queue_init(&queue, 1);
	queue.rate = RATE;
	run(&queue, sender, (const unsigned[]){0, 0, 20}, 3);
	assert_in_range(sender[2].carried, 49 * SIZE, 50 * SIZE);
	assert_in_range(sender[2].waited, 0, 5 * NSEC_PER_MSEC);
	rest = (RATE - sender[2].carried) / 2;
	for (size_t i = 0; i < 2; i++)
		assert_in_range(sender[i].carried, rest - rest / 20, rest + rest / 20);
	fair_queue_fini(&queue);
}

static void backlog_is_bounded_with_many_senders(void **state)
{
	struct fair_queue queue;

	(void)state;
	fair_queue_init(&queue, 1);
	queue.rate = RATE;
	for (uint32_t i = 0; i < 100000; i++) {
		struct sender sender = {.name = {0}};

		memcpy(sender.name, &i, sizeof i);
		offer(&queue, &sender, START);
	}
	assert_in_range(queue.backlog, RATE / 20, RATE / 10 + SIZE);
	fair_queue_fini(&queue);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(traffic_below_the_rate_is_not_queued),
		cmocka_unit_test(flood_is_rate_limited_with_bounded_delay),
		cmocka_unit_test(floods_share_the_rate_without_starving_a_light_sender),
		cmocka_unit_test(backlog_is_bounded_with_many_senders),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
