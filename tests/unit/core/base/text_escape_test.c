/* text_escape_test.c - no input leaves a control character, and printable text stays as it is. */
#include "core/base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void each_mode_has_its_escapes(void **state)
{
	static const char input[] = "a\\\t\r\n\r\0\x1b\x7f\xc2\x9b\x9b\xc3\xa9\xf0\x9f\x99\x82\xe2\x82";
	static const char *const start[] =
		{[ESCAPE_MESSAGE] = "a\\\\t\\r\\n", [ESCAPE_FIELD] = "a\\\\\\t\\r\\n", [ESCAPE_LINES] = "a\\\t\r\n"};
	char out[128];

	(void)state;
	for (enum text_escape_mode mode = ESCAPE_MESSAGE; mode <= ESCAPE_LINES; mode++) {
		assert_int_equal(text_escape_into(bytes_of(input, sizeof input - 1), mode, out, sizeof out), sizeof input - 1);
		assert_memory_equal(out, start[mode], strlen(start[mode]));
		assert_string_equal(out + strlen(start[mode]),
			"\\r\\0\\x1b\\x7f\\xc2\\x9b\\x9b\xc3\xa9\xf0\x9f\x99\x82\\xe2\\x82");
	}
}

static void any_two_bytes_become_printable(void **state)
{
	char once[2 * ESCAPE_GROWTH + 1], twice[sizeof once];

	(void)state;
	for (unsigned pair = 0; pair <= UINT16_MAX; pair++) {
		const uint8_t data[] = {(uint8_t)(pair >> 8), (uint8_t)pair};
		const struct bytes text = bytes_of(data, sizeof data);

		assert_int_equal(text_escape_into(text, ESCAPE_MESSAGE, once, sizeof once), sizeof data);
		assert_true(text_is_printable(bytes_of_text(once)));
		assert_int_equal(text_is(text, once), text_is_printable(text));
		text_escape_into(bytes_of_text(once), ESCAPE_MESSAGE, twice, sizeof twice);
		assert_string_equal(twice, once);
	}
}

static void no_character_or_escape_is_split(void **state)
{
	struct buffer text = {0}, expected = {0}, escaped = {0};
	char out[4];

	(void)state;
	assert_int_equal(text_escape_into(bytes_of_text("ab\xc3\xa9"), ESCAPE_MESSAGE, out, sizeof out), 2);
	assert_int_equal(text_escape_into(bytes_of_text("a\x1b"), ESCAPE_MESSAGE, out, sizeof out), 1);
	assert_string_equal(out, "a");
	for (int i = 0; i < 1000; i++) {
		buffer_append(&text, bytes_of_text("\xe2\x82\xac\x1b"));
		buffer_append(&expected, bytes_of_text("\xe2\x82\xac\\x1b"));
	}
	text_escape_append(buffer_bytes(&text), ESCAPE_MESSAGE, &escaped);
	assert_true(bytes_equal(buffer_bytes(&escaped), buffer_bytes(&expected)));
	buffer_fini(&text);
	buffer_fini(&expected);
	buffer_fini(&escaped);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_mode_has_its_escapes),
		cmocka_unit_test(any_two_bytes_become_printable),
		cmocka_unit_test(no_character_or_escape_is_split),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
