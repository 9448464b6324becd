/* spool_counter_test.c - damage to the stored counts of a spool or a server is never read as another count. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/publish/spool_counter.h"
#include "node/holders.h"

static const struct spool_counter sample = {.number = {7, 2, 3, 4, 5, 6}};

static void every_flipped_bit_is_damage(void **state)
{
	(void)state;
	for (enum counter_file file = 0; file < COUNTER_FILES; file++) {
		uint8_t encoded[COUNTER_SIZE_MAX];
		struct bytes content = spool_counter_encode(file, sample, encoded);

		for (size_t bit = 0; bit < 8 * content.size; bit++) {
			assert_int_equal(spool_counter_decode(file, content).state, COUNTER_VERIFIED);
			encoded[bit / 8] ^= (uint8_t)(1u << bit % 8);
			assert_int_equal(spool_counter_decode(file, content).state, COUNTER_DAMAGED);
			encoded[bit / 8] ^= (uint8_t)(1u << bit % 8);
		}
	}
}

static void a_cut_zeroed_or_extended_file_gives_no_other_count(void **state)
{
	(void)state;
	for (enum counter_file file = 0; file < COUNTER_FILES; file++) {
		uint8_t encoded[COUNTER_SIZE_MAX + 1] = {0}, zeros[COUNTER_SIZE_MAX] = {0};
		size_t size = spool_counter_encode(file, sample, encoded).size;

		assert_int_equal(spool_counter_decode(file, bytes_of(zeros, size)).state, COUNTER_DAMAGED);
		assert_int_equal(spool_counter_decode(file, bytes_of(encoded, size + 1)).state, COUNTER_DAMAGED);
		while (size-- > 0) {
			struct spool_counter read = spool_counter_decode(file, bytes_of(encoded, size));

			assert_true(read.state == COUNTER_DAMAGED || (read.state == COUNTER_UNCHECKED && read.number[0] == 7));
		}
	}
}

static void a_count_without_a_checksum_must_be_plausible(void **state)
{
	struct spool_counter read = spool_counter_decode(COUNTER_GAPS, bytes_of("\0\0\0\0\0\0\1\2", 8));

	(void)state;
	assert_true(read.state == COUNTER_UNCHECKED && read.number[0] == 258);
	assert_int_equal(spool_counter_decode(COUNTER_GAPS, bytes_of_text("garbage\n")).state, COUNTER_DAMAGED);
}

static void the_table_of_a_server_is_checked_too(void **state)
{
	struct holder_table table = {0}, read = {0};
	struct buffer stored = {0};
	struct report_backlog row = {.name = bytes_of_text("table"), .label = bytes_of_text("a:d"), .damaged_files = 2};

	(void)state;
	holders_note_damage(&table, 1, 1000, row);
	holders_encode(&table, 1, 1000, &stored);
	for (size_t at = 0; at < stored.size; at++) {
		assert_int_equal(holders_decode(&read, 1, 1000, bytes_of(stored.data, at)), ERROR_MALFORMED);
		stored.data[at] ^= 1;
		assert_int_equal(holders_decode(&read, 1, 1000, buffer_bytes(&stored)), ERROR_MALFORMED);
		stored.data[at] ^= 1;
	}
	assert_int_equal(holders_decode(&read, 1, 1000, buffer_bytes(&stored)), OK);
	assert_true(holders_at(&read, 1, 0, &row) && row.lost == 2 && row.damaged_files == 2);
	holders_fini(&table);
	holders_fini(&read);
	buffer_fini(&stored);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(every_flipped_bit_is_damage),
		cmocka_unit_test(a_cut_zeroed_or_extended_file_gives_no_other_count),
		cmocka_unit_test(a_count_without_a_checksum_must_be_plausible),
		cmocka_unit_test(the_table_of_a_server_is_checked_too)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
