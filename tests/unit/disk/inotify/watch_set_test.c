/* Tests of the set of watches. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "disk/inotify/watch_set.h"

static void an_id_is_found_until_its_last_slot_is_free(void **state)
{
	struct watch_set set = {0};

	(void)state;
	for (size_t slot = 0; slot < 1000; slot++)
		watch_set_put(&set, slot, (struct file_watch){.id = (int)(slot % 500)});
	for (int id = 0; id < 500; id++) {
		assert_int_equal(watch_set_next(&set, id, 0), id);
		assert_int_equal(watch_set_remove(&set, (size_t)id), id);
		assert_int_equal(watch_set_next(&set, id, 0), id + 500);
		assert_int_equal(watch_set_remove(&set, (size_t)id + 500), id);
		assert_int_equal(watch_set_next(&set, id, 0), SIZE_MAX);
	}
	watch_set_fini(&set);
}

static void a_reused_slot_does_not_grow_the_index(void **state)
{
	struct watch_set set = {0};

	(void)state;
	for (int id = 0; id < 1000; id++) {
		watch_set_put(&set, 0, (struct file_watch){id, .names = memory_copy_text("*")});
		assert_int_equal(watch_set_next(&set, id, 0), 0);
		assert_int_equal(watch_set_next(&set, id - 1, 0), SIZE_MAX);
		(void)watch_set_remove(&set, 0);
	}
	assert_true(set.indexed <= 3);
	watch_set_fini(&set);
}

static void a_refused_watch_is_polled_and_has_no_id(void **state)
{
	struct watch_set set = {0};

	(void)state;
	watch_set_put(&set, 5, (struct file_watch){-1, .needs_polling = true});
	assert_true(watch_set_needs_polling(&set));
	assert_int_equal(watch_set_next(&set, -1, 0), SIZE_MAX);
	assert_int_equal(watch_set_remove(&set, 5), -1);
	assert_false(watch_set_needs_polling(&set));
	watch_set_fini(&set);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_id_is_found_until_its_last_slot_is_free),
		cmocka_unit_test(a_reused_slot_does_not_grow_the_index),
		cmocka_unit_test(a_refused_watch_is_polled_and_has_no_id),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
