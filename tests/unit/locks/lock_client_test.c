/*
 * lock_client_test.c - the requests of a lock client, and when its command may run. tests/sim covers faults and contention.
 */
#include "locks/lock_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct id self = {{1}}, other = {{2}};

static struct lock_standing ours(uint64_t wait)
{
	return (struct lock_standing){.is_open = true, .held = true, .holder = self, .token = 9, .wait = wait, .queued = true};
}

/* Returns a client that has passed the quorum check and sent ACQUIRE. */
static struct locker begin(msec now)
{
	struct locker locker;
	struct lock_command order;

	locker_init(&locker, now,
		&(struct locker_options){.name = bytes_of_text("a"), .owner = self, .token = 5, .grace = 1000});
	assert_int_equal(locker_next(&locker, now, &order), LOCKER_ASKS);
	assert_int_equal(locker_next(&locker, now, &order), LOCKER_WAITS);
	locker_hear_group(&locker, true);
	assert_int_equal(locker_next(&locker, now, &order), LOCKER_ORDERS);
	assert_int_equal(order.verb, LOCK_ACQUIRE);
	assert_int_equal(order.token_min, 5);
	return locker;
}

/* Grants the lock to a client that started at 0. The reply to its first renewal arrives at `answered`. */
static void have_turn(struct locker *locker, msec answered, const struct lock_standing *standing)
{
	struct lock_command order;

	locker_hear(locker, 0, standing);
	assert_int_equal(locker_next(locker, 0, &order), LOCKER_ORDERS);
	locker_hear(locker, answered, standing);
}

/* Reconnects the client. *proposal: its first command to the new server. */
static void meet_again(struct locker *locker, msec now, struct lock_command *order)
{
	locker_met(locker);
	assert_int_equal(locker_next(locker, now, order), LOCKER_ASKS);
	locker_hear_group(locker, true);
	assert_int_equal(locker_next(locker, now, order), LOCKER_ORDERS);
}

static void only_a_renewal_gives_the_right_to_run(void **unused)
{
	struct lock_standing standing = ours(0);
	struct locker locker = begin(100);
	struct lock_command order;

	(void)unused;
	assert_int_equal(locker_hear(&locker, 200, &standing), LOCKER_NO_NEWS);
	assert_int_equal(locker_lease(&locker, 200), 0);
	assert_int_equal(locker_next(&locker, 300, &order), LOCKER_ORDERS);
	assert_int_equal(order.verb, LOCK_RENEW);
	assert_int_equal(order.token_min, 9);
	assert_int_equal(locker_hear(&locker, 700, &standing), LOCKER_NO_NEWS);
	assert_int_equal(locker_lease(&locker, 700), LOCKER_LEASE - 400);   /* since the renewal was sent */
	assert_int_equal(locker_lease(&locker, 300 + LOCKER_LEASE), 0);
	locker_runs(&locker);
	assert_int_equal(locker_next(&locker, 2299, &order), LOCKER_WAITS);
	assert_int_equal(locker_next(&locker, 2300, &order), LOCKER_ORDERS);
	assert_int_equal(locker_hear(&locker, 2800, &standing), LOCKER_RENEWED);
	assert_int_equal(locker.lease_until, 2300 + LOCKER_LEASE);
	locker_end(&locker, 3000, false);
	assert_int_equal(locker_next(&locker, 3000, &order), LOCKER_ORDERS);
	assert_int_equal(order.verb, LOCK_RELEASE);
	assert_int_equal(order.renewals, 0);
	assert_int_equal(locker_hear(&locker, 3100, &(struct lock_standing){.is_open = true}), LOCKER_NO_NEWS);
	assert_true(locker.is_over);
}

/* Servers that start a new history during the wait have no other source for the fencing token. */
static void the_token_that_is_asked_for_grows_with_the_clock(void **unused)
{
	struct lock_standing standing = {.is_open = true, .held = true, .holder = other, .queued = true, .ahead = 1};
	struct locker locker = begin(1000);
	struct lock_command order;

	(void)unused;
	assert_int_equal(locker_hear(&locker, 1000, &standing), LOCKER_QUEUED);
	assert_int_equal(locker_next(&locker, 6000, &order), LOCKER_ORDERS);
	assert_int_equal(order.verb, LOCK_ACQUIRE);
	assert_int_equal(order.token_min, 5005);
	standing = ours(0);
	standing.token = 2;
	locker_hear(&locker, 6000, &standing);
	meet_again(&locker, 7000, &order);
	assert_int_equal(order.token_min, 6005);
	standing.token = 6005;
	locker_hear(&locker, 7000, &standing);
	meet_again(&locker, 8000, &order);
	assert_int_equal(order.token_min, 7005);
}

static void the_work_of_an_expired_holder_is_waited_for(void **unused)
{
	struct lock_standing standing = ours(30000);
	struct locker locker = begin(0);
	struct lock_command order;

	(void)unused;
	have_turn(&locker, 0, &standing);
	assert_int_equal(locker_lease(&locker, 0), 0);
	for (msec now = 2000; now < 30000; now += 2000) {
		assert_int_equal(locker_next(&locker, now, &order), LOCKER_ORDERS);
		locker_hear(&locker, now, &standing);
		assert_int_equal(locker_lease(&locker, now), 0);
	}
	assert_int_equal(locker_deadline(&locker, 29000), 30000);
	assert_true(locker_lease(&locker, 30500) > 0);
	locker_end(&locker, 30400, false);                /* it gives up, so the next holder inherits the wait */
	assert_int_equal(locker_next(&locker, 30400, &order), LOCKER_ORDERS);
	assert_int_equal(order.renewals, 1);
}

static void who_hears_nothing_asks_elsewhere(void **unused)
{
	struct locker locker = begin(0);
	struct lock_command order;

	(void)unused;
	assert_int_equal(locker_deadline(&locker, 0), 2500);
	assert_int_equal(locker_next(&locker, 2500, &order), LOCKER_MOVES);
	locker_moved(&locker, 2500, true);
	assert_int_equal(locker_next(&locker, 3000, &order), LOCKER_ASKS);
	locker_hear_group(&locker, false);
	assert_int_equal(locker_next(&locker, 3000, &order), LOCKER_MOVES);
	locker_moved(&locker, 3000, false);
	assert_int_equal(locker_next(&locker, 3499, &order), LOCKER_WAITS);
	assert_int_equal(locker_next(&locker, 3500, &order), LOCKER_LOOKS_ANEW);
	assert_int_equal(locker_next(&locker, 4000, &order), LOCKER_ASKS);
}

/* Servers that lost their disks grant the lock again after 5 s, so the holder must have reconnected by then. */
static void a_holder_looks_for_silent_keepers_before_they_give_its_lock_away(void **unused)
{
	struct lock_standing standing = ours(0);
	struct locker locker = begin(0);
	struct lock_command order;

	(void)unused;
	have_turn(&locker, 900, &standing);   /* the last reply, much delayed */
	locker_runs(&locker);
	assert_int_equal(locker_next(&locker, 2000, &order), LOCKER_ORDERS);
	assert_int_equal(locker_next(&locker, 4500, &order), LOCKER_MOVES);
	locker_moved(&locker, 4500, false);
	assert_int_equal(locker_next(&locker, 4500, &order), LOCKER_LOOKS_ANEW);
}

static void only_who_runs_a_command_takes_a_lock_back(void **unused)
{
	struct lock_standing standing = ours(8000);
	struct locker locker = begin(0);
	struct lock_command order;

	(void)unused;
	have_turn(&locker, 0, &standing);
	meet_again(&locker, 1000, &order);
	assert_int_equal(order.verb, LOCK_ACQUIRE);
	locker_hear(&locker, 1000, &standing);   /* same history: the grant is still valid */
	assert_int_equal(locker_next(&locker, 1000, &order), LOCKER_ORDERS);
	locker_hear(&locker, 1000, &standing);
	assert_int_equal(locker_lease(&locker, 8499), 0);
	assert_true(locker_lease(&locker, 8500) > 0);
	locker_runs(&locker);
	meet_again(&locker, 9000, &order);
	assert_int_equal(order.verb, LOCK_RENEW);
}

static void who_gives_up_unaware_of_its_turn_leaves_the_wait_to_the_next(void **unused)
{
	struct locker locker = begin(0);
	struct lock_command order;

	(void)unused;
	locker_end(&locker, 100, false);
	assert_int_equal(locker_next(&locker, 100, &order), LOCKER_ORDERS);
	assert_int_equal(order.verb, LOCK_RELEASE);
	assert_int_equal(order.renewals, 1);
}

static void who_lost_the_lock_ends_its_command_and_gives_nothing_back(void **unused)
{
	struct lock_standing standing = ours(0);
	struct locker locker = begin(0);
	struct lock_command order;

	(void)unused;
	for (msec now = 0; now < 2; now++) {
		locker_hear(&locker, now, &standing);
		assert_int_equal(locker_next(&locker, now + 2000 * now, &order), LOCKER_ORDERS);
		locker_runs(&locker);
	}
	standing.holder = other;
	assert_int_equal(locker_hear(&locker, 2100, &standing), LOCKER_LOST);
	locker_met(&locker);
	assert_int_equal(locker_next(&locker, 90000, &order), LOCKER_WAITS);
	locker_end(&locker, 90000, false);
	assert_true(locker.is_over);
}

static void more_than_half_of_the_keepers_must_be_in_a_group(void **unused)
{
	static const struct id named[] = {{{1}}, {{2}}, {{0}}, {{4}}};
	struct group_member member[] = {{.member = {.peer = {{1}}}, .voter = true},
		{.member = {.peer = {{2}}}, .up = true, .match = 1}, {.member = {.peer = {{4}}}}};
	size_t missing;

	(void)unused;
	assert_true(locker_trusts(named, 3, member, 3, &missing));
	assert_int_equal(missing, 2);
	assert_false(locker_trusts(named, 4, member, 3, &missing));          /* only half: one is unknown and one is down */
	assert_false(locker_trusts(named, 2, member, 1, &missing));
	assert_int_equal(missing, 1);
	assert_true(locker_trusts(named, 2, member, 2, &missing));
	assert_int_equal(missing, 2);
	member[1].match = 0;   /* it has just joined */
	assert_false(locker_trusts(named, 2, member, 2, &missing));
}

static void a_server_counts_once_and_an_observer_does_not_count(void **unused)
{
	const struct id twice[] = {self, self, other}, silent[] = {self, {{0}}, {{0}}};
	struct group_member member = {.member.peer = self, .up = true, .match = 1};
	size_t missing;

	(void)unused;
	assert_true(locker_trusts(twice, 2, &member, 1, &missing));
	assert_false(locker_trusts(twice, 3, &member, 1, &missing));
	assert_int_equal(missing, 2);
	assert_false(locker_trusts(silent, 3, &member, 1, &missing));
	member.preference = PREFER_OBSERVER;
	assert_false(locker_trusts(twice, 1, &member, 1, &missing));
}

static enum locker_news try_with(const struct lock_standing *standing, bool has_old_server)
{
	struct locker locker = begin(0);

	locker.options.tries = true;
	locker_hear_version(&locker, has_old_server);
	return locker_hear(&locker, 0, standing);
}

static void a_try_does_not_wait_for_a_long_grace_or_a_pause(void **unused)
{
	const struct lock_standing brief = ours(LOCKER_TRY_WAIT_MAX), hour = ours(3600000), endless = ours(LOCK_ENDLESS);

	(void)unused;
	assert_int_equal(try_with(&brief, false), LOCKER_NO_NEWS);
	assert_int_equal(try_with(&hour, false), LOCKER_TOO_EARLY);
	assert_int_equal(try_with(&hour, true), LOCKER_NO_NEWS);
	assert_int_equal(try_with(&endless, true), LOCKER_TOO_EARLY);
	assert_int_equal(try_with(&(struct lock_standing){.wait = 15500}, false), LOCKER_TOO_EARLY);
	assert_int_equal(try_with(&(struct lock_standing){.wait = 0}, false), LOCKER_NO_NEWS);
}

static void no_command_starts_while_the_history_is_closed(void **unused)
{
	struct lock_standing standing = ours(0);
	struct locker locker = begin(0);

	(void)unused;
	standing.is_open = false;
	have_turn(&locker, 100, &standing);
	assert_int_equal(locker_lease(&locker, 100), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_renewal_gives_the_right_to_run),
		cmocka_unit_test(the_token_that_is_asked_for_grows_with_the_clock),
		cmocka_unit_test(the_work_of_an_expired_holder_is_waited_for),
		cmocka_unit_test(who_hears_nothing_asks_elsewhere),
		cmocka_unit_test(a_holder_looks_for_silent_keepers_before_they_give_its_lock_away),
		cmocka_unit_test(only_who_runs_a_command_takes_a_lock_back),
		cmocka_unit_test(who_gives_up_unaware_of_its_turn_leaves_the_wait_to_the_next),
		cmocka_unit_test(who_lost_the_lock_ends_its_command_and_gives_nothing_back),
		cmocka_unit_test(more_than_half_of_the_keepers_must_be_in_a_group),
		cmocka_unit_test(a_server_counts_once_and_an_observer_does_not_count),
		cmocka_unit_test(a_try_does_not_wait_for_a_long_grace_or_a_pause),
		cmocka_unit_test(no_command_starts_while_the_history_is_closed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
