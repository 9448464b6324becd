/* served_options_test.c - when the option of a served replica is disputed, across starts and edits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/state/served_options.h"

#define INDEX 50

static struct store_settings attempts(uint64_t count)
{
	return (struct store_settings){SETTING_BIT(SETTING_ATTEMPTS), .attempts = count};
}

/* The last state passes through its stored form. */
static struct served_options restart(struct served_options last, struct store_settings line)
{
	struct served_options read;
	struct buffer stored = {0};

	served_options_encode(&last, &stored);
	assert_int_equal(served_options_decode(buffer_bytes(&stored), &read), OK);
	buffer_fini(&stored);
	return served_options_start(&read, &line);
}

static bool is_disputed(struct served_options *options, uint64_t in_force, struct logged_settings logged)
{
	const struct store_settings present = attempts(in_force);

	served_options_judge(options, &present, &logged, INDEX);
	return served_options_may_dispute(options, SETTING_ATTEMPTS);
}

static void only_a_changed_option_that_differs_is_disputed(void **state)
{
	const struct store_settings three = attempts(3);
	struct served_options first = served_options_start(NULL, &three), next;

	(void)state;
	assert_false(is_disputed(&first, 7, (struct logged_settings){0}));
	next = restart(first, three);
	assert_false(is_disputed(&next, 7, (struct logged_settings){0}));
	next = restart(first, attempts(7));
	assert_true(served_options_may_dispute(&next, SETTING_ATTEMPTS));
	assert_false(is_disputed(&next, 7, (struct logged_settings){0}));
	next = restart(first, attempts(9));
	assert_true(is_disputed(&next, 7, (struct logged_settings){0}));
	next = restart(next, (struct store_settings){0});
	assert_false(is_disputed(&next, 7, (struct logged_settings){0}));
	next = restart(next, attempts(9));
	assert_true(is_disputed(&next, 7, (struct logged_settings){0}));
}

static void a_dispute_lasts_until_its_setting_is_edited(void **state)
{
	const struct logged_settings earlier = {.named_at = {[SETTING_ATTEMPTS] = INDEX, [SETTING_QUOTA] = INDEX + 1}};
	struct served_options disputed = restart((struct served_options){.given = attempts(3)}, attempts(9)), next;

	(void)state;
	assert_true(is_disputed(&disputed, 7, earlier));
	next = restart(disputed, attempts(9));
	assert_true(is_disputed(&next, 7, earlier));
	assert_false(is_disputed(&next, 7, (struct logged_settings){.named_at[SETTING_ATTEMPTS] = INDEX + 1}));
	next = restart(disputed, attempts(9));
	assert_false(is_disputed(&next, 8, (struct logged_settings){0}));
	next = restart(next, attempts(9));
	assert_false(is_disputed(&next, 7, (struct logged_settings){0}));
}

static void any_damage_is_noticed(void **state)
{
	struct served_options read;
	struct buffer stored = {0};

	(void)state;
	served_options_encode(&(struct served_options){attempts(3), attempts(7), .since = INDEX}, &stored);
	for (size_t i = 0; i < stored.size; i++) {
		assert_int_equal(served_options_decode(bytes_of(stored.data, i), &read), ERROR_MALFORMED);
		stored.data[i] ^= 1;
		assert_int_equal(served_options_decode(buffer_bytes(&stored), &read), ERROR_MALFORMED);
		stored.data[i] ^= 1;
	}
	buffer_fini(&stored);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_changed_option_that_differs_is_disputed),
		cmocka_unit_test(a_dispute_lasts_until_its_setting_is_edited),
		cmocka_unit_test(any_damage_is_noticed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
