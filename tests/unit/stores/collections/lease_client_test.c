/*
 * lease_client_test.c - a holder renews in time, and stops a job before another worker can take it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/rng.h"
#include "stores/collections/lease.h"
#include "stores/collections/lease_client.h"

static void a_slow_take_is_renewed_before_the_job_starts(void **unused)
{
	struct lease_client holder;

	(void)unused;
	lease_client_init(&holder, true, 1000);
	assert_true(lease_client_may_begin(&holder, 1500));
	assert_false(lease_client_may_begin(&holder, 10000));
	assert_int_equal(lease_client_next(&holder, 10000), LEASE_CLIENT_RENEW);
	lease_client_answered(&holder, 10020, true);
	assert_true(lease_client_may_begin(&holder, 10020));
	assert_int_equal(lease_client_phase(&holder, 10020 + LEASE_RENEW_EVERY), LEASE_CLIENT_RUN);
}

static void an_entry_needs_no_renewal_before_the_work(void **unused)
{
	struct lease_client holder;

	(void)unused;
	lease_client_init(&holder, false, 1000);
	assert_true(lease_client_may_begin(&holder, 100000));
	assert_int_equal(lease_client_phase(&holder, 100000), LEASE_CLIENT_RUN);
}

static void an_entry_that_was_lost_is_put_back_once(void **unused)
{
	struct lease_client holder;

	(void)unused;
	lease_client_init(&holder, false, 0);
	assert_int_equal(lease_client_next(&holder, 20000), LEASE_CLIENT_RENEW);
	lease_client_answered(&holder, 20010, false);
	assert_int_equal(lease_client_next(&holder, 20010), LEASE_CLIENT_PUT);
	lease_client_answered(&holder, 20020, true);
	assert_int_equal(lease_client_next(&holder, 20020), LEASE_CLIENT_WAIT);
	assert_int_equal(lease_client_next(&holder, 20010 + LEASE_RENEW_EVERY), LEASE_CLIENT_RENEW);
}

/* The put was applied, but its answer was lost. The retry finds the key, and a renewal shows that the lease is ours. */
static void a_put_whose_answer_was_lost_keeps_the_lease(void **unused)
{
	struct lease_client holder;

	(void)unused;
	lease_client_init(&holder, false, 0);
	assert_int_equal(lease_client_next(&holder, 20000), LEASE_CLIENT_RENEW);
	lease_client_answered(&holder, 20010, false);
	assert_int_equal(lease_client_next(&holder, 20010), LEASE_CLIENT_PUT);
	lease_client_unanswered(&holder, 21000);
	assert_int_equal(lease_client_next(&holder, 21000), LEASE_CLIENT_PUT);
	lease_client_answered(&holder, 21010, false);
	assert_int_equal(lease_client_next(&holder, 21010), LEASE_CLIENT_RENEW);
	lease_client_answered(&holder, 21020, true);
	assert_false(holder.is_lost);
	assert_int_equal(lease_client_next(&holder, 30000), LEASE_CLIENT_RENEW);
}

static void an_entry_put_by_another_client_ends_the_lease(void **unused)
{
	struct lease_client holder;

	(void)unused;
	lease_client_init(&holder, false, 0);
	for (msec now = 3000; !holder.is_lost && now < 4000; now += 10)
		if (lease_client_next(&holder, now) != LEASE_CLIENT_WAIT)
			lease_client_answered(&holder, now, false);
	assert_true(holder.is_lost);
	assert_int_equal(lease_client_next(&holder, 100000), LEASE_CLIENT_WAIT);
	assert_int_equal(lease_client_phase(&holder, 100000), LEASE_CLIENT_RUN);
}

static void a_late_refusal_does_not_extend_the_lease(void **unused)
{
	struct lease_client holder;

	(void)unused;
	for (msec refused_at = LEASE_RENEW_EVERY; refused_at < LEASE_DURATION; refused_at += 500) {
		lease_client_init(&holder, true, 0);
		assert_int_equal(lease_client_next(&holder, LEASE_RENEW_EVERY), LEASE_CLIENT_RENEW);
		lease_client_answered(&holder, refused_at, false);
		assert_true(lease_client_stop_at(&holder) <= refused_at);
		assert_true(lease_client_stop_at(&holder) + LEASE_CLIENT_GRACE < LEASE_DURATION);
	}
}

/* However renewals fail, a running job was renewed within LEASE_DURATION, and has time to stop. */
static void a_job_never_runs_after_its_lease_may_have_expired(void **unused)
{
	struct rng rng;
	unsigned late = 0;

	(void)unused;
	rng_init(&rng, 1);
	for (unsigned life = 0; life < 300; life++) {
		struct lease_client holder;
		msec now = 5000, applied_at = now, signalled_at = 0;

		lease_client_init(&holder, true, now);
		while (now < 60000 && lease_client_phase(&holder, now) != LEASE_CLIENT_KILL) {
			msec sent_at = now;

			assert_true(now < applied_at + LEASE_DURATION);
			if (lease_client_phase(&holder, now) == LEASE_CLIENT_STOP && signalled_at == 0)
				signalled_at = now;
			if (lease_client_next(&holder, now) == LEASE_CLIENT_WAIT) {
				now += 50;
				continue;
			}
			now += (msec)rng_below(&rng, 100);
			if (rng_below(&rng, 3) > 0) {      /* worst case: applied at the moment it is sent */
				applied_at = sent_at;
				lease_client_answered(&holder, now, true);
				signalled_at = 0;
			} else {
				now += (msec)rng_below(&rng, 4000);
				lease_client_unanswered(&holder, now);
			}
		}
		late += lease_client_phase(&holder, now) == LEASE_CLIENT_KILL;
	}
	assert_true(late > 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_slow_take_is_renewed_before_the_job_starts),
		cmocka_unit_test(an_entry_needs_no_renewal_before_the_work),
		cmocka_unit_test(an_entry_that_was_lost_is_put_back_once),
		cmocka_unit_test(a_put_whose_answer_was_lost_keeps_the_lease),
		cmocka_unit_test(an_entry_put_by_another_client_ends_the_lease),
		cmocka_unit_test(a_late_refusal_does_not_extend_the_lease),
		cmocka_unit_test(a_job_never_runs_after_its_lease_may_have_expired),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
