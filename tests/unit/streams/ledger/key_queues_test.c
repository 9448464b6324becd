/* key_queues_test.c - which records of an ordered group may run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "streams/ledger/ledger.h"

/* Adds one record for each letter, which is its key. */
static void add_records(struct key_queues *keys, const char *letters, struct open_record **record)
{
	key_queues_init(keys);
	for (size_t i = 0; letters[i] != '\0'; i++) {
		record[i] = memory_copy(&(struct open_record){.offset = i}, sizeof **record);
		list_init(&record[i]->queue);
		key_queues_add(keys, (uint64_t)letters[i], record[i]);
	}
}

static void finish(struct key_queues *keys, struct open_record *record)
{
	list_remove(&record->queue);
	key_queues_remove(keys, record);
	memory_free(record);
}

static bool has_released_only(const struct key_queues *keys, const struct open_record *record)
{
	return keys->released.next == &record->queue && keys->released.prev == &record->queue;
}

static void a_record_waits_for_every_earlier_one_of_its_key_and_no_other(void **state)
{
	struct open_record *record[5];
	struct key_queues keys;

	(void)state;
	add_records(&keys, "abaaa", record);
	for (size_t i = 0; i < 5; i++)
		assert_int_equal(key_queues_park(&keys, record[i]), i >= 2);
	finish(&keys, record[1]);
	finish(&keys, record[2]);
	assert_true(list_is_empty(&keys.released));
	finish(&keys, record[0]);
	for (size_t i = 3; i < 5; i++) {
		assert_true(has_released_only(&keys, record[i]));
		assert_false(key_queues_park(&keys, record[i]));
		finish(&keys, record[i]);
	}
	assert_int_equal(keys.queues.count, 0);
	key_queues_fini(&keys);
}

static void locks_are_counted_and_outlast_the_records_of_their_key(void **state)
{
	struct open_record *record;
	struct key_queues keys;

	(void)state;
	add_records(&keys, "a", &record);
	key_queues_lock(&keys, 'a');
	key_queues_lock(&keys, 'a');
	key_queues_remove(&keys, record);
	key_queues_add(&keys, 'a', record);
	assert_true(key_queues_park(&keys, record));
	key_queues_unlock(&keys, 'a');
	assert_true(list_is_empty(&keys.released));
	key_queues_unlock(&keys, 'a');
	assert_true(has_released_only(&keys, record));
	finish(&keys, record);
	key_queues_fini(&keys);
}

static void unlocking_does_not_release_a_running_record(void **state)
{
	struct open_record *record;
	struct key_queues keys;

	(void)state;
	add_records(&keys, "a", &record);
	key_queues_lock(&keys, 'a');
	key_queues_unlock(&keys, 'a');
	assert_true(list_is_empty(&keys.released));
	finish(&keys, record);
	key_queues_fini(&keys);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_waits_for_every_earlier_one_of_its_key_and_no_other),
		cmocka_unit_test(locks_are_counted_and_outlast_the_records_of_their_key),
		cmocka_unit_test(unlocking_does_not_release_a_running_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
