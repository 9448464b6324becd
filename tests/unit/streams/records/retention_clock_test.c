/* retention_clock_test.c - the ages of records under steps of the wall clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/records/retention_clock.h"

#define HOUR ((msec)3600 * 1000)
#define DAY (24 * HOUR)
#define TODAY (20000 * DAY)
#define KEEP (7 * DAY)

struct clock_scene {
	struct retention_clock clock;
	struct dated_records record;
	msec now; /* the right date */
};

/* Lets time pass, and then observes a clock that is ahead by `error`. */
static bool expires_after(struct clock_scene *scene, msec elapsed, msec error)
{
	scene->now += elapsed;
	(void)retention_clock_observe(&scene->clock, elapsed, scene->now + error, KEEP);
	retention_clock_note(&scene->clock, scene->record);
	return retention_clock_is_older(&scene->clock, scene->record, retention_clock_expiry(&scene->clock, KEEP));
}

static struct clock_scene store_record(msec error)
{
	struct clock_scene scene = {.record = {0, 1, TODAY + error}, .now = TODAY};

	assert_false(expires_after(&scene, 0, error));
	return scene;
}

static bool is_older(const struct clock_scene *scene, msec age)
{
	return retention_clock_is_older(&scene->clock, scene->record, (struct age_limit){scene->now, age});
}

static void a_backward_step_and_its_correction_add_no_age(void **state)
{
	static const msec errors[][3] = {{-30 * DAY, -30 * DAY, 0}, {-5 * DAY, 0, -5 * DAY}, {-30 * DAY, -2 * HOUR, 0},
		{-30 * DAY, 0, -20 * DAY}, {-30 * DAY, -60 * DAY, -30 * DAY}, {-TODAY, -TODAY, -DAY}};

	(void)state;
	for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
		struct clock_scene scene = store_record(0);

		for (size_t n = 0; n < 3; n++) {
			assert_false(expires_after(&scene, 0, errors[i][n]));
			assert_false(expires_after(&scene, DAY, errors[i][n]));
		}
		assert_false(expires_after(&scene, 0, 0));
		assert_false(is_older(&scene, 3 * DAY));
		assert_false(expires_after(&scene, 4 * DAY, 0));
		assert_true(expires_after(&scene, 1, 0));
	}
}

static void a_record_with_a_future_date_ages_from_its_sighting(void **state)
{
	(void)state;
	for (msec error = HOUR; error < 1000 * DAY; error *= 5) {
		struct clock_scene scene = store_record(error);

		assert_false(expires_after(&scene, 0, 0));
		assert_false(expires_after(&scene, KEEP, 0));
		assert_true(expires_after(&scene, 1, 0));
	}
}

static void downtime_counts_for_a_record_with_a_future_date(void **state)
{
	struct clock_scene scene = store_record(365 * DAY);

	(void)state;
	assert_false(expires_after(&scene, 0, 0));
	scene.now += 8 * HOUR;
	assert_false(expires_after(&scene, 0, 0));
	assert_true(is_older(&scene, HOUR));
	scene.now += 30 * DAY;
	assert_false(expires_after(&scene, 0, 0));
	assert_true(is_older(&scene, 30 * DAY));
	assert_true(expires_after(&scene, HOUR, 0));
}

static void a_short_forward_step_counts(void **state)
{
	struct clock_scene scene = store_record(0);

	(void)state;
	assert_false(expires_after(&scene, 3 * DAY, 0));
	assert_true(expires_after(&scene, 0, 5 * DAY));
}

static void a_steady_clock_is_stored_only_once(void **state)
{
	struct clock_scene scene = store_record(0);

	(void)state;
	assert_true(retention_clock_take_change(&scene.clock));
	assert_false(expires_after(&scene, DAY, 0));
	assert_false(retention_clock_take_change(&scene.clock));
}

static void thinned_sightings_expire_records_a_little_late_and_never_early(void **state)
{
	const uint64_t kept = KEEP / HOUR;
	struct retention_clock clock = {0};
	struct dated_records oldest = {0, 1, 2 * TODAY};

	(void)state;
	for (uint64_t hour = 0; hour < 5 * kept; hour++) {
		assert_int_equal(retention_clock_observe(&clock, HOUR, TODAY + (msec)hour * HOUR, KEEP), 0);
		retention_clock_forget(&clock, oldest.first);
		retention_clock_note(&clock, (struct dated_records){oldest.first, hour + 1, oldest.date});
		while (retention_clock_is_older(&clock, oldest, retention_clock_expiry(&clock, KEEP)))
			oldest.first = oldest.end++;
		assert_in_range(hour - oldest.first, hour < kept ? hour : kept, kept + kept / 8);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_backward_step_and_its_correction_add_no_age),
		cmocka_unit_test(a_record_with_a_future_date_ages_from_its_sighting),
		cmocka_unit_test(downtime_counts_for_a_record_with_a_future_date),
		cmocka_unit_test(a_short_forward_step_counts),
		cmocka_unit_test(a_steady_clock_is_stored_only_once),
		cmocka_unit_test(thinned_sightings_expire_records_a_little_late_and_never_early),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
