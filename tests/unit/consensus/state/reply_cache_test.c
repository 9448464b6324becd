/*
 * reply_cache_test.c - the replies that a member retains for resent commands.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/state/reply_cache.h"

static void a_missing_reply_is_a_success_unless_it_was_dropped(void **state)
{
	static const uint8_t large[REPLY_CACHE_SIZE / 4];
	struct reply_cache cache = {0};
	struct bytes text;

	(void)state;
	reply_cache_reset(&cache, 1);
	reply_cache_put(&cache, 3, ERROR_BAD_TEXT, bytes_of_text("no"));
	reply_cache_put(&cache, 2, ERROR_BAD_TEXT, bytes_of_text("late"));
	assert_int_equal(reply_cache_get(&cache, 1, &text), ERROR_INDETERMINATE);
	assert_int_equal(reply_cache_get(&cache, 2, &text), OK);
	assert_int_equal(reply_cache_get(&cache, 3, &text), ERROR_BAD_TEXT);
	assert_true(bytes_equal(text, bytes_of_text("no")));
	for (uint64_t position = 4; position < 8; position++)
		reply_cache_put(&cache, position, OK, bytes_of(large, sizeof large));
	assert_true(cache.size <= REPLY_CACHE_SIZE);
	assert_int_equal(reply_cache_get(&cache, 4, &text), ERROR_INDETERMINATE);
	assert_int_equal(reply_cache_get(&cache, 5, &text), OK);
	assert_int_equal(text.size, sizeof large);
	reply_cache_reset(&cache, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_missing_reply_is_a_success_unless_it_was_dropped)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
