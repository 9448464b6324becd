/*
 * beacon_test.c - a LAN beacon is valid only for one network, one port and a short time.
 */
#include "core/wire/beacon.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#define WALL 1700000000000

static const uint8_t nonce[BEACON_NONCE_SIZE] = {1, 2, 3, 4, 5, 6, 7, 8};

static void a_beacon_is_valid_for_one_network_and_port(void **state)
{
	struct id ours = id_hash(bytes_of_text("ours")), other = id_hash(bytes_of_text("other"));
	char text[BEACON_TEXT_SIZE], again[BEACON_TEXT_SIZE];

	(void)state;
	beacon_make(&ours, nonce, 6677, WALL, text);
	assert_int_equal(strlen(text), BEACON_TEXT_SIZE - 1);
	assert_true(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL));
	assert_false(beacon_is_valid(&other, bytes_of_text(text), 6677, WALL));
	assert_false(beacon_is_valid(&ours, bytes_of_text(text), 6678, WALL));
	beacon_make(&ours, (const uint8_t[BEACON_NONCE_SIZE]){9}, 6677, WALL, again);
	assert_string_not_equal(text + 2 + 2 * BEACON_NONCE_SIZE, again + 2 + 2 * BEACON_NONCE_SIZE);
}

static void a_beacon_is_valid_in_adjacent_time_slots_only(void **state)
{
	struct id ours = id_hash(bytes_of_text("ours"));
	char text[BEACON_TEXT_SIZE];

	(void)state;
	beacon_make(&ours, nonce, 6677, WALL, text);
	for (int slot = -1; slot <= 1; slot++)
		assert_true(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL + slot * BEACON_SLOT));
	assert_false(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL + 2 * BEACON_SLOT));
	assert_false(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL - 2 * BEACON_SLOT));
	assert_false(beacon_is_valid(&ours, bytes_of_text(text), 6677, 0));
}

static void any_changed_byte_invalidates_a_beacon(void **state)
{
	struct id ours = id_hash(bytes_of_text("ours"));
	char text[BEACON_TEXT_SIZE];

	(void)state;
	beacon_make(&ours, nonce, 6677, WALL, text);
	for (size_t i = 0; i < BEACON_TEXT_SIZE - 1; i++) {
		char before = text[i];

		text[i] = before == 'a' ? 'b' : 'a';
		assert_false(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL));
		text[i] = '`'; /* between the digits and the letters */
		assert_false(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL));
		text[i] = before;
		assert_false(beacon_is_valid(&ours, bytes_of(text, i), 6677, WALL));
	}
	assert_true(beacon_is_valid(&ours, bytes_of_text(text), 6677, WALL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_beacon_is_valid_for_one_network_and_port),
		cmocka_unit_test(a_beacon_is_valid_in_adjacent_time_slots_only),
		cmocka_unit_test(any_changed_byte_invalidates_a_beacon),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
