/* Times and other positions in a stream. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#include "program/options/stream_offset.h"

#define HOUR INT64_C(3600000)
#define NOON INT64_C(1769860800000) /* 2026-01-31T12:00Z */
#define AUTUMN INT64_C(1761440400000) /* 2025-10-26T01:00Z, when the clocks go back */
#define SPRING INT64_C(1743296400000) /* 2025-03-30T01:00Z, when they go forward */
#define NOW (NOON + HOUR)

static void expect(const char *text, enum position_use use, enum position_verdict verdict, msec time)
{
	struct given_position position;

	assert_int_equal(stream_offset_read(text, use, NOW, &position), verdict);
	assert_int_equal(position.origin.kind, ORIGIN_AGE);
	assert_int_equal(NOW - (msec)position.origin.value, time);
	assert_int_equal(NOW + HOUR - (msec)stream_offset_at(position, NOW + HOUR).value, time);
}

static void every_form_names_its_time(void **state)
{
	static const struct {
		const char *text;
		msec after_noon;
	} rows[] = {{"2026-01-31T12:00:00Z", 0}, {"2026-01-31t12:00:01.5z", 1500}, {"2026-01-31T17:30:00+05:30", 0},
		{"2026-01-31T04:00:00,123999999-08:00", 123}, {"2026-01-31 13:00:00 +0100", 0}, {"2026-01-31 14:00+02", 0},
		{"2026-01-31T13:00", 0}, {"2026-1-31 13:0:5", 5000}, {"2026-01-31", -13 * HOUR}, {"2026-01-31Z", -12 * HOUR},
		{"@1769860800", 0}, {"@1769860800.25", 250}, {"-1h", 0}, {"-1h30m", -HOUR / 2}, {"@0", -NOON}};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		for (enum position_use use = POSITION_START; use <= POSITION_END; use++)
			expect(rows[i].text, use, POSITION_VALID, NOON + rows[i].after_noon);
}

static void an_ambiguous_time_widens_the_range(void **state)
{
	struct given_position position;

	(void)state;
	expect("2025-10-26T02:00", POSITION_START, POSITION_AMBIGUOUS, AUTUMN - HOUR);
	expect("2025-10-26T02:00", POSITION_END, POSITION_AMBIGUOUS, AUTUMN);
	expect("2025-10-26T01:59:59", POSITION_END, POSITION_VALID, AUTUMN - HOUR - 1000);
	expect("2025-10-26T03:00", POSITION_START, POSITION_VALID, AUTUMN + HOUR);
	expect("2025-10-26T02:00+01:00", POSITION_START, POSITION_VALID, AUTUMN);
	expect("2025-03-30T02:00", POSITION_START, POSITION_AMBIGUOUS, SPRING - HOUR);
	expect("2025-03-30T02:00", POSITION_END, POSITION_AMBIGUOUS, SPRING);
	assert_int_equal(stream_offset_read("2025-10-26T02:00", POSITION_END, AUTUMN - 1, &position), POSITION_AMBIGUOUS);
	assert_int_equal(position.origin.value, 0);
}

static void other_texts_are_refused(void **state)
{
	static const char *const malformed[] = {"", "@", "@-1", "@1.", "@1x", "@1769860800000", "-inf", "12:00", "2026-01-31T",
		"2026-01-31T12", "2026-01-31-12:00", "2026-01-31T12:00.5", "2026-01-31T12:00:", "2026-01-31T12:00+1",
		"2026-01-31T12:00+24:00", "2026-01-31T12:00+01:", "2026-01-31T12:00+01:60", "2026-01-31T12:00Z+01", "begin",
		"end-1", "2025-13-01", "2025-01-32", "2025-01-00", "2025-01-01T24:00", "2025-01-01T12:00:61", "27-01-04",
		"025-01-04", " 2025-01-04"};
	static const char *const bare[] = {"-2", "-0", "-1.5"};
	struct given_position position;

	(void)state;
	for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
		if (stream_offset_read(malformed[i], POSITION_END, NOW, &position) != POSITION_MALFORMED)
			fail_msg("'%s' is accepted", malformed[i]);
	for (size_t i = 0; i < sizeof bare / sizeof *bare; i++)
		assert_int_equal(stream_offset_read(bare[i], POSITION_START, NOW, &position), POSITION_LACKS_UNIT);
	assert_int_equal(stream_offset_read("2026-01-31T13:00:00.001Z", POSITION_END, NOW, &position), POSITION_IN_FUTURE);
}

static void a_day_must_exist(void **state)
{
	static const char *const impossible[] = {"2025-11-31", "2025-02-29Z", "2024-02-30T12:00", "1900-02-29",
		"2025-04-31T00:00:00+01:00"};
	struct given_position position;

	(void)state;
	for (size_t i = 0; i < sizeof impossible / sizeof *impossible; i++)
		assert_int_equal(stream_offset_read(impossible[i], POSITION_START, NOW, &position), POSITION_NO_SUCH_DAY);
	expect("2024-02-29Z", POSITION_START, POSITION_VALID, INT64_C(1709164800000));
	expect("2016-12-31T23:59:60Z", POSITION_START, POSITION_VALID, INT64_C(1483228800000));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_form_names_its_time),
		cmocka_unit_test(an_ambiguous_time_widens_the_range),
		cmocka_unit_test(other_texts_are_refused),
		cmocka_unit_test(a_day_must_exist),
	};

	setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
