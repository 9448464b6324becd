/* pool_reports_test.c - the notes that carry a daemon's reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/limits.h"
#include "stores/pool/pool_reports.h"

static void the_reports_of_a_full_daemon_survive_its_card(void **unused)
{
	const uint64_t most = UINT64_MAX - (MIB - 1);
	struct pool_reports own = {.room = {most, (uint64_t)3 * MIB}}, read = {0};
	struct card card = {.peer = {{1}}};
	char text[POOL_NOTE_SIZE];

	(void)unused;
	assert_false(pool_reports_read(&card, &read));
	for (uint64_t n = 1; n <= ENTRY_SET_MAX; n++)
		pool_reports_put(&own, 0 - n,
			(struct pool_report){n % 9 ? ROLE_LEADS : ROLE_CANNOT_SERVE, {most, most - n * MIB}});
	for (size_t at = 0, page = 0; pool_reports_format(&own, &at, text); page++) {
		const struct id id = pool_reports_note_id(&card.peer, page);

		card_set_name(&card, &id, text);
	}
	assert_true(pool_reports_read(&card, &read));
	assert_memory_equal(&read.room, &own.room, sizeof own.room);
	assert_int_equal(read.stores.count, ENTRY_SET_MAX);
	for (uint64_t n = 1; n <= ENTRY_SET_MAX; n++) {
		assert_int_equal(pool_reports_get(&read, 0 - n).role, pool_reports_get(&own, 0 - n).role);
		assert_true(pool_reports_get(&read, 0 - n).size.memory == most - n * MIB);
	}
	pool_reports_fini(&own);
	pool_reports_fini(&read);
	card_fini(&card);
}

static void unknown_words_and_numbers_are_skipped(void **unused)
{
	struct pool_reports read = {0};

	(void)unused;
	pool_reports_parse(bytes_of_text("x0000000000000001,1 l02 r,1,2,3  l0000000000000003,4,5,6 f0000000000000004"), &read);
	assert_int_equal(read.room.memory, (uint64_t)2 * MIB);
	assert_int_equal(read.stores.count, 2);
	assert_int_equal(pool_reports_get(&read, 3).size.disk, (uint64_t)4 * MIB);
	assert_int_equal(pool_reports_get(&read, 4).role, ROLE_CANNOT_SERVE);
	pool_reports_fini(&read);
}

static void a_small_change_of_size_is_not_reported(void **unused)
{
	const struct pool_size reported = {(uint64_t)160 * MIB, 0};
	struct pool_size next = pool_size_to_report(reported, (struct pool_size){(uint64_t)169 * MIB, MIB});

	(void)unused;
	assert_memory_equal(&next, &reported, sizeof next);
	next = pool_size_to_report(reported, (struct pool_size){(uint64_t)149 * MIB, (uint64_t)3 * MIB});
	assert_true(next.disk == (uint64_t)149 * MIB && next.memory == (uint64_t)3 * MIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_reports_of_a_full_daemon_survive_its_card),
		cmocka_unit_test(unknown_words_and_numbers_are_skipped),
		cmocka_unit_test(a_small_change_of_size_is_not_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
