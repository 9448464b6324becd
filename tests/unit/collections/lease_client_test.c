/*
 * lease_client_test.c - a holder renews in time, and stops a job before another worker can take it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"
#include "collections/lease.h"
#include "collections/lease_client.h"

static void an_item_that_was_long_in_coming_is_renewed_before_the_work_begins(void **unused)
{
	struct holder holder;

	(void)unused;
	holder_init(&holder, true, 1000);
	assert_true(holder_may_begin(&holder, 1500));
	assert_false(holder_may_begin(&holder, 10000));
	assert_int_equal(holder_next(&holder, 10000), HOLDER_RENEWS);
	holder_answered(&holder, 10020, true);
	assert_true(holder_may_begin(&holder, 10020));
	assert_int_equal(holder_work(&holder, 10020 + HOLD_RENEW_EVERY), HOLDER_WORKS);
}

static void an_entry_needs_no_renewal_before_the_work(void **unused)
{
	struct holder holder;

	(void)unused;
	holder_init(&holder, false, 1000);
	assert_true(holder_may_begin(&holder, 100000));
	assert_int_equal(holder_work(&holder, 100000), HOLDER_WORKS);
}

static void an_entry_that_was_lost_is_put_back_once(void **unused)
{
	struct holder holder;

	(void)unused;
	holder_init(&holder, false, 0);
	assert_int_equal(holder_next(&holder, 20000), HOLDER_RENEWS);
	holder_answered(&holder, 20010, false);
	assert_int_equal(holder_next(&holder, 20010), HOLDER_PUTS);
	holder_answered(&holder, 20020, true);
	assert_int_equal(holder_next(&holder, 20020), HOLDER_WAITS);
	assert_int_equal(holder_next(&holder, 20010 + HOLD_RENEW_EVERY), HOLDER_RENEWS);
}

/* The put was applied, but its answer was lost. The retry finds the key, and a renewal shows that the lease is ours. */
static void an_entry_that_is_back_without_our_knowing_is_still_held(void **unused)
{
	struct holder holder;

	(void)unused;
	holder_init(&holder, false, 0);
	assert_int_equal(holder_next(&holder, 20000), HOLDER_RENEWS);
	holder_answered(&holder, 20010, false);
	assert_int_equal(holder_next(&holder, 20010), HOLDER_PUTS);
	holder_unanswered(&holder, 21000);
	assert_int_equal(holder_next(&holder, 21000), HOLDER_PUTS);
	holder_answered(&holder, 21010, false);
	assert_int_equal(holder_next(&holder, 21010), HOLDER_RENEWS);
	holder_answered(&holder, 21020, true);
	assert_false(holder.is_over);
	assert_int_equal(holder_next(&holder, 30000), HOLDER_RENEWS);
}

static void an_entry_that_somebody_else_has_put_is_his(void **unused)
{
	struct holder holder;

	(void)unused;
	holder_init(&holder, false, 0);
	for (msec now = 3000; !holder.is_over && now < 4000; now += 10)
		if (holder_next(&holder, now) != HOLDER_WAITS)
			holder_answered(&holder, now, false);
	assert_true(holder.is_over);
	assert_int_equal(holder_next(&holder, 100000), HOLDER_WAITS);
	assert_int_equal(holder_work(&holder, 100000), HOLDER_WORKS);
}

static void a_late_refusal_does_not_extend_the_lease(void **unused)
{
	struct holder holder;

	(void)unused;
	for (msec refused_at = HOLD_RENEW_EVERY; refused_at < HOLD_SPAN; refused_at += 500) {
		holder_init(&holder, true, 0);
		assert_int_equal(holder_next(&holder, HOLD_RENEW_EVERY), HOLDER_RENEWS);
		holder_answered(&holder, refused_at, false);
		assert_true(holder_stop_at(&holder) <= refused_at);
		assert_true(holder_stop_at(&holder) + HOLDER_GRACE < HOLD_SPAN);
	}
}

/* However renewals fail, a running job was renewed within LEASE_DURATION, and has time to stop. */
static void nobody_works_on_an_item_that_may_be_another_s(void **unused)
{
	struct rng rng;
	unsigned late = 0;

	(void)unused;
	rng_init(&rng, 1);
	for (unsigned life = 0; life < 300; life++) {
		struct holder holder;
		msec now = 5000, carried_out = now, told_at = 0;

		holder_init(&holder, true, now);
		while (now < 60000 && holder_work(&holder, now) != HOLDER_IS_LATE) {
			msec sent_at = now;

			assert_true(now < carried_out + HOLD_SPAN);
			if (holder_work(&holder, now) == HOLDER_ENDS && told_at == 0)
				told_at = now;
			if (holder_next(&holder, now) == HOLDER_WAITS) {
				now += 50;
				continue;
			}
			now += (msec)rng_below(&rng, 100);
			if (rng_below(&rng, 3) > 0) {      /* worst case: applied at the moment it is sent */
				carried_out = sent_at;
				holder_answered(&holder, now, true);
				told_at = 0;
			} else {
				now += (msec)rng_below(&rng, 4000);
				holder_unanswered(&holder, now);
			}
		}
		late += holder_work(&holder, now) == HOLDER_IS_LATE;
	}
	assert_true(late > 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_item_that_was_long_in_coming_is_renewed_before_the_work_begins),
		cmocka_unit_test(an_entry_needs_no_renewal_before_the_work),
		cmocka_unit_test(an_entry_that_was_lost_is_put_back_once),
		cmocka_unit_test(an_entry_that_is_back_without_our_knowing_is_still_held),
		cmocka_unit_test(an_entry_that_somebody_else_has_put_is_his),
		cmocka_unit_test(a_late_refusal_does_not_extend_the_lease),
		cmocka_unit_test(nobody_works_on_an_item_that_may_be_another_s),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
