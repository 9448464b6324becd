/*
 * bencode_test.c - a value is decoded completely or not at all, and only in its canonical form.
 */
#include "mesh/dht/bencode.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

static void values_round_trip(void **state)
{
	static const int64_t number[] = {0, 1, -1, 10, 1700000000000, INT64_MAX, -INT64_MAX};
	struct buffer text = {0};
	struct bytes value, string;
	int64_t found = 7;

	(void)state;
	for (size_t i = 0; i < sizeof number / sizeof *number; i++) {
		buffer_clear(&text);
		bencode_put_integer(&text, number[i]);
		assert_true(bencode_is_whole(buffer_bytes(&text)));
		assert_true(bencode_integer(buffer_bytes(&text), &found));
		assert_int_equal(found, number[i]);
		assert_false(bencode_string(buffer_bytes(&text), &string));
	}
	buffer_clear(&text);
	bencode_put_raw(&text, "d");
	bencode_put_text(&text, "a");
	bencode_put_text(&text, "");
	bencode_put_text(&text, "b");
	bencode_put_raw(&text, "ld1:ci3eei4ee");
	bencode_put_text(&text, "c");
	bencode_put_string(&text, bytes_of("\0e:", 3));
	bencode_put_raw(&text, "e");
	assert_true(bencode_is_whole(buffer_bytes(&text)));
	assert_true(bencode_find(buffer_bytes(&text), "a", &value) && bencode_string(value, &string));
	assert_int_equal(string.size, 0);
	assert_true(bencode_find(buffer_bytes(&text), "b", &value) && bytes_equal(value, bytes_of_text("ld1:ci3eei4ee")));
	assert_true(bencode_find(buffer_bytes(&text), "c", &value) && bencode_string(value, &string));
	assert_true(bytes_equal(string, bytes_of("\0e:", 3)));
	assert_false(bencode_find(buffer_bytes(&text), "d", &value));
	buffer_fini(&text);
}

static void malformed_input_is_rejected(void **state)
{
	static const char *const text[] = {"", "e", "i", "ie", "i-e", "i-0e", "i01e", "i1", "i1x", "i 1e",
		"i9223372036854775808e", "1", "1:", "2:a", "01:a", "-1:a", "1:ab", "18446744073709551617:a",
		"99999999999999999999999:a", "9:", ":", "l", "li1e", "d1:a", "i1ei1e", "lllllllllleeeeeeeeee", "lle", "x"};
	struct bytes string;
	int64_t integer;

	(void)state;
	for (size_t i = 0; i < sizeof text / sizeof *text; i++) {
		struct bytes one = bytes_of_text(text[i]);

		if (bencode_is_whole(one) || bencode_integer(one, &integer) || bencode_string(one, &string))
			fail_msg("'%s' was taken", text[i]);
	}
	assert_true(bencode_is_whole(bytes_of_text("lllllllleeeeeeee")));
}

static void a_dictionary_is_searched_up_to_its_first_flaw(void **state)
{
	struct bytes value;

	(void)state;
	assert_true(bencode_find(bytes_of_text("d1:ai1e1:ai2ee"), "a", &value) && bytes_equal(value, bytes_of_text("i1e")));
	assert_false(bencode_find(bytes_of_text("di1e1:ae"), "a", &value));
	assert_false(bencode_find(bytes_of_text("d1:b1:ae"), "a", &value));
	assert_false(bencode_find(bytes_of_text("d1:a"), "a", &value));
	assert_false(bencode_find(bytes_of_text("d1:ae"), "a", &value));
	assert_false(bencode_find(bytes_of_text("l1:ai1ee"), "a", &value));
	assert_false(bencode_find(bytes_of_text(""), "a", &value));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(values_round_trip),
		cmocka_unit_test(malformed_input_is_rejected),
		cmocka_unit_test(a_dictionary_is_searched_up_to_its_first_flaw),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
