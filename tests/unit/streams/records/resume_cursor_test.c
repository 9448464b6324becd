/* resume_cursor_test.c - the text of a cursor, which scripts store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/records/resume_cursor.h"

static void the_text_of_a_cursor_never_changes(void **state)
{
	struct resume_cursor cursor = resume_cursor_after(17, 1764000000098, bytes_of_text("hello")), parsed;
	char text[RESUME_CURSOR_TEXT_SIZE];

	(void)state;
	resume_cursor_format(cursor, text);
	assert_string_equal(text, "18@3999e061a6ab5203");
	assert_true(resume_cursor_parse(bytes_of_text(text), &parsed));
	assert_memory_equal(&parsed, &cursor, sizeof cursor);
}

static void other_texts_are_refused(void **state)
{
	static const char *const texts[] = {"", "@0123456789abcdef", "0@0123456789abcdef", "1@0123456789abcde",
		"1@0123456789abcdef0", "1:0123456789abcdef", "a@0123456789abcdef", "1@0123456789abcdeg",
		"9223372036854775808@0123456789abcdef"};
	struct resume_cursor cursor;

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_false(resume_cursor_parse(bytes_of_text(texts[i]), &cursor));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_text_of_a_cursor_never_changes),
		cmocka_unit_test(other_texts_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
