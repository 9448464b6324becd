/*
 * encoding_test.c - only a byte-order mark causes a conversion, and the result does not depend on the size of the pieces.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/encoding.h"

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)

static void expect(struct bytes file, struct bytes text, enum error error)
{
	struct buffer out = {0};
	const char *problem;

	assert_int_equal(encoding_decode(file, &out, &problem), error);
	assert_int_equal(problem != NULL, error != OK);
	assert_true(bytes_equal(buffer_bytes(&out), text));
	for (size_t piece = 1; piece < file.size; piece++) {
		struct encoding_reader reader = {0};

		buffer_clear(&out);
		for (size_t at = 0; at < file.size; at += piece) {
			size_t size = file.size - at < piece ? file.size - at : piece;

			(void)encoding_reader_put(&reader, bytes_of(file.data + at, size), false, &out);
		}
		assert_int_equal(encoding_reader_put(&reader, bytes_of(NULL, 0), true, &out), error);
		assert_true(bytes_equal(buffer_bytes(&out), text));
		encoding_reader_fini(&reader);
	}
	buffer_fini(&out);
}

static void input_without_a_mark_is_unchanged(void **unused)
{
	const struct bytes files[] = {LITERAL(""), LITERAL("\0"), LITERAL("\0\0\xFE"), LITERAL("\0\0\xFEx"), LITERAL("\xFF"),
		LITERAL("\xEF\xBB"), LITERAL("x\0y\0\n\0"), LITERAL("caf\xE9"), LITERAL("x\xFF\xFEy\0")};

	(void)unused;
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		expect(files[i], files[i], OK);
}

static void the_mark_names_the_encoding(void **unused)
{
	const struct bytes text = LITERAL("x\u20AC\U0001F600");

	(void)unused;
	expect(LITERAL("\xEF\xBB\xBFx\u20AC\U0001F600"), text, OK);
	expect(LITERAL("\xFF\xFEx\0\xAC\x20\x3D\xD8\0\xDE"), text, OK);
	expect(LITERAL("\xFE\xFF\0x\x20\xAC\xD8\x3D\xDE\0"), text, OK);
	expect(LITERAL("\xFF\xFE\0\0x\0\0\0\xAC\x20\0\0\0\xF6\1\0"), text, OK);
	expect(LITERAL("\0\0\xFE\xFF\0\0\0x\0\0\x20\xAC\0\1\xF6\0"), text, OK);
	expect(LITERAL("\xFF\xFE\0\x4E"), LITERAL("\u4E00"), OK);
	expect(LITERAL("\xFF\xFE"), LITERAL(""), OK);
}

static void invalid_text_is_converted_up_to_its_fault(void **unused)
{
	(void)unused;
	expect(LITERAL("\xFF\xFEx\0\0\xDEy\0"), LITERAL("x"), ERROR_BAD_TEXT);
	expect(LITERAL("\xFF\xFEx\0\x3D\xD8y\0"), LITERAL("x"), ERROR_BAD_TEXT);
	expect(LITERAL("\xFF\xFEx\0\x3D\xD8"), LITERAL("x"), ERROR_BAD_TEXT);
	expect(LITERAL("\xFF\xFEx\0y"), LITERAL("x"), ERROR_BAD_TEXT);
	expect(LITERAL("\xFF\xFEx\0\0\0y\0"), LITERAL("x"), ERROR_BAD_TEXT);
	expect(LITERAL("\0\0\xFE\xFF\0\0\0x\0\x11\0\0"), LITERAL("x"), ERROR_BAD_TEXT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(input_without_a_mark_is_unchanged),
		cmocka_unit_test(the_mark_names_the_encoding),
		cmocka_unit_test(invalid_text_is_converted_up_to_its_fault),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
