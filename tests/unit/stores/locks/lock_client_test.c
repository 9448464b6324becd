/*
 * lock_client_test.c - the requests of a lock client, and when its command may run. tests/sim covers faults and contention.
 */
#include "stores/locks/lock_client.h"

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
static struct lock_client begin(msec now)
{
	struct lock_client lock_client;
	struct lock_command proposal;

	lock_client_init(&lock_client, now,
		&(struct lock_client_options){.name = bytes_of_text("a"), .owner = self, .token = 5, .grace = 1000});
	assert_int_equal(lock_client_next(&lock_client, now, &proposal), LOCK_CLIENT_GET_STATUS);
	assert_int_equal(lock_client_next(&lock_client, now, &proposal), LOCK_CLIENT_WAIT);
	lock_client_on_status(&lock_client, true);
	assert_int_equal(lock_client_next(&lock_client, now, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.verb, LOCK_ACQUIRE);
	assert_int_equal(proposal.token_min, 5);
	return lock_client;
}

/* Grants the lock to a client that started at 0. The reply to its first renewal arrives at `answered`. */
static void grant(struct lock_client *lock_client, msec answered, const struct lock_standing *standing)
{
	struct lock_command proposal;

	lock_client_on_reply(lock_client, 0, standing);
	assert_int_equal(lock_client_next(lock_client, 0, &proposal), LOCK_CLIENT_PROPOSE);
	lock_client_on_reply(lock_client, answered, standing);
}

/* Reconnects the client. *proposal: its first command to the new server. */
static void reconnect(struct lock_client *lock_client, msec now, struct lock_command *proposal)
{
	lock_client_connected(lock_client);
	assert_int_equal(lock_client_next(lock_client, now, proposal), LOCK_CLIENT_GET_STATUS);
	lock_client_on_status(lock_client, true);
	assert_int_equal(lock_client_next(lock_client, now, proposal), LOCK_CLIENT_PROPOSE);
}

static void a_timeout_does_not_wait_for_a_silent_server(void **unused)
{
	struct lock_client silent = begin(0), answering = begin(900);
	struct lock_command proposal;

	(void)unused;
	lock_client_time_out(&silent, 1000);
	lock_client_time_out(&answering, 1000);
	assert_int_equal(lock_client_next(&silent, 1000, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.verb, LOCK_RELEASE);
	assert_int_equal(silent.release_by, 1250);
	assert_int_equal(answering.release_by, 3000);
}

/* Lets a holder renew for a minute in a group that needs `latency` for each command. Returns how often it failed over. */
static unsigned renew_with_latency(struct lock_client *lock_client, msec from, msec latency)
{
	struct lock_standing standing = ours(0);
	struct lock_command proposal;
	msec reply_at = MSEC_NEVER;
	unsigned failovers = 0;

	for (msec now = from; now < from + 60000 || reply_at != MSEC_NEVER; now += 100) {
		assert_true(now < lock_client->lease_until);
		if (now >= reply_at) {
			assert_int_equal(lock_client_on_reply(lock_client, now, &standing), LOCK_CLIENT_RENEWED);
			reply_at = MSEC_NEVER;
			continue;
		}
		enum lock_client_action action = lock_client_next(lock_client, now, &proposal);

		if (action == LOCK_CLIENT_GET_STATUS) {
			lock_client_on_status(lock_client, true);
		} else if (action == LOCK_CLIENT_PROPOSE) {
			reply_at = now + latency;
		} else if (action == LOCK_CLIENT_FAIL_OVER) {
			lock_client_failed_over(lock_client, now, true);
			reply_at = MSEC_NEVER;
			failovers++;
		}
	}
	return failovers;
}

static void a_holder_keeps_its_lease_when_every_server_replies_late(void **unused)
{
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(0);

	(void)unused;
	grant(&lock_client, 0, &standing);
	lock_client_started(&lock_client);
	assert_int_equal(renew_with_latency(&lock_client, 0, 3500), 1);
	assert_int_equal(renew_with_latency(&lock_client, lock_client.sent_at + 3500, 100), 0);
	/* After quick replies, it leaves a silent server early again. */
	assert_int_equal(renew_with_latency(&lock_client, lock_client.sent_at + 100, 3000), 1);
}

static void only_a_renewal_starts_the_lease(void **unused)
{
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(100);
	struct lock_command proposal;

	(void)unused;
	assert_int_equal(lock_client_on_reply(&lock_client, 200, &standing), LOCK_CLIENT_NO_EVENT);
	assert_int_equal(lock_client_lease(&lock_client, 200), 0);
	assert_int_equal(lock_client_next(&lock_client, 300, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.verb, LOCK_RENEW);
	assert_int_equal(proposal.token_min, 9);
	assert_int_equal(lock_client_on_reply(&lock_client, 700, &standing), LOCK_CLIENT_NO_EVENT);
	assert_int_equal(lock_client_lease(&lock_client, 700), LOCK_CLIENT_LEASE - 400);   /* since the renewal was sent */
	assert_int_equal(lock_client_lease(&lock_client, 300 + LOCK_CLIENT_LEASE), 0);
	lock_client_started(&lock_client);
	assert_int_equal(lock_client_next(&lock_client, 2299, &proposal), LOCK_CLIENT_WAIT);
	assert_int_equal(lock_client_next(&lock_client, 2300, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(lock_client_on_reply(&lock_client, 2800, &standing), LOCK_CLIENT_RENEWED);
	assert_int_equal(lock_client.lease_until, 2300 + LOCK_CLIENT_LEASE);
	lock_client_end(&lock_client, 3000, false);
	assert_int_equal(lock_client_next(&lock_client, 3000, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.verb, LOCK_RELEASE);
	assert_int_equal(proposal.renewals, 0);
	assert_int_equal(lock_client_on_reply(&lock_client, 3100, &(struct lock_standing){.is_open = true}),
		LOCK_CLIENT_NO_EVENT);
	assert_int_equal(lock_client.phase, LOCK_PHASE_OVER);
}

/* Servers that start a new history during the wait have no other source for the fencing token. */
static void the_requested_fencing_token_grows_with_the_clock(void **unused)
{
	struct lock_standing standing = {.is_open = true, .held = true, .holder = other, .queued = true, .ahead = 1};
	struct lock_client lock_client = begin(1000);
	struct lock_command proposal;

	(void)unused;
	assert_int_equal(lock_client_on_reply(&lock_client, 1000, &standing), LOCK_CLIENT_QUEUED);
	assert_int_equal(lock_client_next(&lock_client, 6000, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.verb, LOCK_ACQUIRE);
	assert_int_equal(proposal.token_min, 5005);
	standing = ours(0);
	standing.token = 2;
	lock_client_on_reply(&lock_client, 6000, &standing);
	reconnect(&lock_client, 7000, &proposal);
	assert_int_equal(proposal.token_min, 6005);
	standing.token = 6005;
	lock_client_on_reply(&lock_client, 7000, &standing);
	reconnect(&lock_client, 8000, &proposal);
	assert_int_equal(proposal.token_min, 7005);
}

static void a_client_waits_for_the_grace_of_an_expired_holder(void **unused)
{
	struct lock_standing standing = ours(30000);
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	grant(&lock_client, 0, &standing);
	assert_int_equal(lock_client_lease(&lock_client, 0), 0);
	for (msec now = 2000; now < 30000; now += 2000) {
		assert_int_equal(lock_client_next(&lock_client, now, &proposal), LOCK_CLIENT_PROPOSE);
		lock_client_on_reply(&lock_client, now, &standing);
		assert_int_equal(lock_client_lease(&lock_client, now), 0);
	}
	assert_int_equal(lock_client_deadline(&lock_client, 29000), 30000);
	assert_true(lock_client_lease(&lock_client, 30500) > 0);
	lock_client_end(&lock_client, 30400, false);                /* it gives up, so the next holder inherits the wait */
	assert_int_equal(lock_client_next(&lock_client, 30400, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.renewals, 1);
}

static void a_client_fails_over_after_a_timeout(void **unused)
{
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	assert_int_equal(lock_client_deadline(&lock_client, 0), 2500);
	assert_int_equal(lock_client_next(&lock_client, 2500, &proposal), LOCK_CLIENT_FAIL_OVER);
	lock_client_failed_over(&lock_client, 2500, true);
	assert_int_equal(lock_client_next(&lock_client, 3000, &proposal), LOCK_CLIENT_GET_STATUS);
	lock_client_on_status(&lock_client, false);
	assert_int_equal(lock_client_next(&lock_client, 3000, &proposal), LOCK_CLIENT_FAIL_OVER);
	lock_client_failed_over(&lock_client, 3000, false);
	assert_int_equal(lock_client_next(&lock_client, 3499, &proposal), LOCK_CLIENT_WAIT);
	assert_int_equal(lock_client_next(&lock_client, 3500, &proposal), LOCK_CLIENT_REDISCOVER);
	assert_int_equal(lock_client_next(&lock_client, 4000, &proposal), LOCK_CLIENT_GET_STATUS);
}

/* Servers that lost their disks grant the lock again after 5 s, so the holder must have reconnected by then. */
static void a_holder_rediscovers_servers_before_they_regrant_its_lock(void **unused)
{
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	grant(&lock_client, 900, &standing);   /* the last reply, much delayed */
	lock_client_started(&lock_client);
	assert_int_equal(lock_client_next(&lock_client, 2000, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(lock_client_next(&lock_client, 4500, &proposal), LOCK_CLIENT_FAIL_OVER);
	lock_client_failed_over(&lock_client, 4500, false);
	assert_int_equal(lock_client_next(&lock_client, 4500, &proposal), LOCK_CLIENT_REDISCOVER);
}

static void only_a_running_holder_reclaims_its_lock(void **unused)
{
	struct lock_standing standing = ours(8000);
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	grant(&lock_client, 0, &standing);
	reconnect(&lock_client, 1000, &proposal);
	assert_int_equal(proposal.verb, LOCK_ACQUIRE);
	lock_client_on_reply(&lock_client, 1000, &standing);   /* same history: the grant is still valid */
	assert_int_equal(lock_client_next(&lock_client, 1000, &proposal), LOCK_CLIENT_PROPOSE);
	lock_client_on_reply(&lock_client, 1000, &standing);
	assert_int_equal(lock_client_lease(&lock_client, 8499), 0);
	assert_true(lock_client_lease(&lock_client, 8500) > 0);
	lock_client_started(&lock_client);
	reconnect(&lock_client, 9000, &proposal);
	assert_int_equal(proposal.verb, LOCK_RENEW);
}

static void an_early_release_passes_the_wait_to_the_next_holder(void **unused)
{
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	lock_client_end(&lock_client, 100, false);
	assert_int_equal(lock_client_next(&lock_client, 100, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(proposal.verb, LOCK_RELEASE);
	assert_int_equal(proposal.renewals, 1);
}

static void a_release_fails_over_while_the_lease_lasts(void **unused)
{
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(0), late, interrupted;
	struct lock_command proposal;

	(void)unused;
	grant(&lock_client, 0, &standing);
	lock_client_started(&lock_client);
	late = lock_client;
	lock_client_end(&lock_client, 1000, false);
	interrupted = lock_client;
	assert_int_equal(lock_client_next(&lock_client, 1000, &proposal), LOCK_CLIENT_PROPOSE);
	assert_int_equal(lock_client_next(&lock_client, 3500, &proposal), LOCK_CLIENT_FAIL_OVER);
	lock_client_failed_over(&lock_client, 3500, true);
	reconnect(&lock_client, 3600, &proposal);
	assert_int_equal(proposal.verb, LOCK_RELEASE);
	assert_int_equal(lock_client_next(&lock_client, 8000, &proposal), LOCK_CLIENT_WAIT);
	assert_int_equal(lock_client.phase, LOCK_PHASE_OVER);
	lock_client_end(&late, LOCK_CLIENT_LEASE, false);
	assert_int_equal(late.release_by, LOCK_CLIENT_LEASE + 2000);
	lock_client_end(&interrupted, 1500, false);
	assert_int_equal(interrupted.release_by, 3500);
}

static void the_next_holder_polls_more_often_than_other_waiters(void **unused)
{
	struct lock_standing standing = {.is_open = true, .held = true, .holder = other, .queued = true, .ahead = 1000};
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	lock_client_on_reply(&lock_client, 0, &standing);
	assert_int_equal(lock_client_deadline(&lock_client, 0), 5000);
	assert_int_equal(lock_client_next(&lock_client, 5000, &proposal), LOCK_CLIENT_PROPOSE);
	standing.ahead = 1;
	lock_client_on_reply(&lock_client, 5000, &standing);
	assert_int_equal(lock_client_deadline(&lock_client, 5000), 6000);
}

/* Its server may die, and the clients ahead may hold the lock only briefly. */
static void a_waiter_near_the_front_polls_almost_as_often_as_the_next_holder(void **unused)
{
	struct lock_standing standing = {.is_open = true, .held = true, .holder = other, .queued = true, .ahead = 11};
	struct lock_client lock_client = begin(0);

	(void)unused;
	lock_client_on_reply(&lock_client, 0, &standing);
	assert_int_equal(lock_client_deadline(&lock_client, 0), 1100);
}

static void a_lost_lease_stops_the_command_and_sends_no_release(void **unused)
{
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	for (msec now = 0; now < 2; now++) {
		lock_client_on_reply(&lock_client, now, &standing);
		assert_int_equal(lock_client_next(&lock_client, now + 2000 * now, &proposal), LOCK_CLIENT_PROPOSE);
		lock_client_started(&lock_client);
	}
	standing.holder = other;
	assert_int_equal(lock_client_on_reply(&lock_client, 2100, &standing), LOCK_CLIENT_LOST);
	lock_client_woken(&lock_client);
	assert_int_equal(lock_client_next(&lock_client, 2100, &proposal), LOCK_CLIENT_WAIT);
	lock_client_connected(&lock_client);
	assert_int_equal(lock_client_next(&lock_client, 90000, &proposal), LOCK_CLIENT_WAIT);
	lock_client_end(&lock_client, 90000, false);
	assert_int_equal(lock_client.phase, LOCK_PHASE_OVER);
}

static enum lock_client_event try_with(const struct lock_standing *standing)
{
	struct lock_client lock_client = begin(0);

	lock_client.options.is_try = true;
	return lock_client_on_reply(&lock_client, 0, standing);
}

static void a_try_does_not_wait_for_a_long_grace_or_a_pause(void **unused)
{
	const struct lock_standing brief = ours(LOCK_CLIENT_TRY_WAIT_MAX), hour = ours(3600000), endless = ours(LOCK_ENDLESS);

	(void)unused;
	assert_int_equal(try_with(&brief), LOCK_CLIENT_NO_EVENT);
	assert_int_equal(try_with(&hour), LOCK_CLIENT_TOO_EARLY);
	assert_int_equal(try_with(&endless), LOCK_CLIENT_TOO_EARLY);
	assert_int_equal(try_with(&(struct lock_standing){.wait = 15500}), LOCK_CLIENT_TOO_EARLY);
	assert_int_equal(try_with(&(struct lock_standing){.wait = 0}), LOCK_CLIENT_NO_EVENT);
}

static void no_command_starts_while_the_history_is_closed(void **unused)
{
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(0);

	(void)unused;
	standing.is_open = false;
	grant(&lock_client, 100, &standing);
	assert_int_equal(lock_client_lease(&lock_client, 100), 0);
}

static void only_a_started_command_skips_the_quorum_check_and_only_in_its_history(void **unused)
{
	const struct id first = {{7}}, second = {{8}}, none = {{0}};
	struct lock_standing standing = ours(0);
	struct lock_client lock_client = begin(0);
	struct lock_command proposal;

	(void)unused;
	assert_false(lock_client_on_history(&lock_client, &first));
	grant(&lock_client, 10, &standing);
	assert_false(lock_client_on_history(&lock_client, &first));
	lock_client_started(&lock_client);
	assert_true(lock_client_on_history(&lock_client, &first));
	assert_false(lock_client_on_history(&lock_client, &none));
	assert_false(lock_client_on_history(&lock_client, &second));
	assert_false(lock_client_on_history(&lock_client, &second));

	/* The second history passes the quorum check and confirms the lease, so the first one no longer counts. */
	reconnect(&lock_client, 20, &proposal);
	assert_int_equal(lock_client_on_reply(&lock_client, 30, &standing), LOCK_CLIENT_RENEWED);
	assert_false(lock_client_on_history(&lock_client, &first));
	lock_client_end(&lock_client, 40, false);
	assert_true(lock_client_on_history(&lock_client, &second));
}

static void a_holder_can_miss_two_renewals_without_a_warning(void **state)
{
	struct lock_client client;

	(void)state;
	lock_client_init(&client, 0, &(struct lock_client_options){.token = 1});
	assert_false(lock_client_has_ample_lease(&client, 0));
	lock_client_resume(&client, 0, &(struct id){{1}});
	assert_true(lock_client_has_ample_lease(&client, 6000));
	assert_false(lock_client_has_ample_lease(&client, 7000));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_holder_can_miss_two_renewals_without_a_warning),
		cmocka_unit_test(a_timeout_does_not_wait_for_a_silent_server),
		cmocka_unit_test(only_a_renewal_starts_the_lease),
		cmocka_unit_test(a_holder_keeps_its_lease_when_every_server_replies_late),
		cmocka_unit_test(the_requested_fencing_token_grows_with_the_clock),
		cmocka_unit_test(a_client_waits_for_the_grace_of_an_expired_holder),
		cmocka_unit_test(a_client_fails_over_after_a_timeout),
		cmocka_unit_test(a_holder_rediscovers_servers_before_they_regrant_its_lock),
		cmocka_unit_test(only_a_running_holder_reclaims_its_lock),
		cmocka_unit_test(an_early_release_passes_the_wait_to_the_next_holder),
		cmocka_unit_test(a_release_fails_over_while_the_lease_lasts),
		cmocka_unit_test(the_next_holder_polls_more_often_than_other_waiters),
		cmocka_unit_test(a_waiter_near_the_front_polls_almost_as_often_as_the_next_holder),
		cmocka_unit_test(a_lost_lease_stops_the_command_and_sends_no_release),
		cmocka_unit_test(a_try_does_not_wait_for_a_long_grace_or_a_pause),
		cmocka_unit_test(only_a_started_command_skips_the_quorum_check_and_only_in_its_history),
		cmocka_unit_test(no_command_starts_while_the_history_is_closed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
