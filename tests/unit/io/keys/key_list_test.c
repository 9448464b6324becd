/*
 * key_list_test.c - lists of issuers' keys, as people and editors write them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "io/keys/key_list.h"

#define ED25519 "5a0295d654ca8871a21abcec529b78fc8571a20cb6f3a3f70ea7ff7f7a6261ac"
#define P256 \
	"0414780598627be4dfc3593e2a35002b4f99d8c50b4daa0492807f24aac83cfee2" \
	"1976cdaf679421a75efbdb36d85a6a9e364cedb1f546063376a37070cf7b6351"
#define PEM \
	"-----BEGIN PUBLIC KEY-----\r\n" \
	"MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEFHgFmGJ75N/DWT4qNQArT5nYxQtN\r\n" \
	"qgSSgH8kqsg8/uIZds2vZ5Qhp1772zbYWmqeNkztsfVGBjN2o3Bwz3tjUQ==\r\n" \
	"-----END PUBLIC KEY-----\r\n"

static void expect_error(const char *text, enum error error, size_t line)
{
	struct key_list list = {.count = 99};
	size_t at;

	assert_int_equal(key_list_parse(bytes_of_text(text), &list, &at), error);
	assert_int_equal(at, line);
	assert_int_equal(list.count, 99);
}

static void all_forms_of_keys_are_read_in_all_encodings(void **state)
{
	static const char text[] = "# issuers\r\n\r\n  " ED25519 "\t# old\r" PEM P256;
	static const char *const marks[] = {"", "\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"};

	(void)state;
	for (size_t encoding = 0; encoding < 4; encoding++) {
		struct buffer file = {0};
		struct key_list list;
		size_t line;

		buffer_append(&file, bytes_of_text(marks[encoding]));
		for (const char *at = text; *at; at++) {
			const char unit[] = {0, *at, 0};

			buffer_append(&file, bytes_of(unit + (encoding != 3), encoding < 2 ? 1 : 2));
		}
		assert_int_equal(key_list_parse(buffer_bytes(&file), &list, &line), OK);
		assert_int_equal(list.count, 3);
		assert_int_equal(list.key[0].kind, PUBLIC_KEY_ED25519);
		assert_int_equal(list.key[1].kind, PUBLIC_KEY_P256);
		assert_memory_equal(&list.key[1].p256, &list.key[2].p256, sizeof list.key[1].p256);
		buffer_fini(&file);
	}
}

static void an_invalid_list_names_the_line(void **state)
{
	char many[(KEY_LIST_MAX + 1) * sizeof ED25519 + 1] = "";

	(void)state;
	expect_error("", ERROR_BAD_TEXT, 0);
	expect_error("# none yet\n", ERROR_BAD_TEXT, 0);
	expect_error(ED25519 "\n0123", ERROR_BAD_TEXT, 2);
	expect_error(PEM "x", ERROR_BAD_TEXT, 5);
	expect_error(ED25519 "\n-----BEGIN PUBLIC KEY-----\nMFkw", ERROR_BAD_TEXT, 2);
	for (size_t i = 0; i <= KEY_LIST_MAX; i++)
		memcpy(many + i * sizeof ED25519, ED25519 "\n", sizeof ED25519);
	expect_error(many, ERROR_FULL, KEY_LIST_MAX + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_forms_of_keys_are_read_in_all_encodings),
		cmocka_unit_test(an_invalid_list_names_the_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
