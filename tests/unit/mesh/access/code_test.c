/*
 * code_test.c - a code is read as it was written, or refused with the cause.
 */
#include "mesh/access/code.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "core/base/base64.h"

static const struct code sample = {.use = CODE_CONSUME, .secret = {{1, 2, 3}}, .addresses = "10.0.0.1:7000,[fd00::1]:7000"};

static void assert_read(struct bytes text, const struct code *expected)
{
	struct code read;

	assert_true(code_has_mark(text));
	assert_null(code_parse(text, expected->use, &read));
	assert_true(id_equal(&read.secret, &expected->secret));
	assert_string_equal(read.addresses, expected->addresses);
}

static void assert_refused(struct bytes text, enum code_use use, const char *cause)
{
	struct code read;
	const char *problem = code_parse(text, use, &read);

	assert_non_null(problem);
	assert_non_null(strstr(problem, cause));
}

static void addresses_of_every_size_give_a_word_that_needs_no_quotes(void **)
{
	struct code code = {.use = CODE_JOIN, .secret = {{0xFF, 0xFE, 0xFB}}};

	for (size_t i = 0; i < CODE_ADDRESSES_SIZE - 1; i++) {
		struct buffer text = {0};

		code.addresses[i] = "[a:1],"[i % 6];
		code_format(&code, &text);
		assert_read(buffer_bytes(&text), &code);
		for (size_t at = 0; at < text.size; at++)
			assert_non_null(
				strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_", text.data[at]));
		buffer_fini(&text);
	}
}

static void every_mistyped_character_and_every_cut_is_refused(void **)
{
	struct buffer text = {0};

	code_format(&sample, &text);
	for (size_t i = strlen(CODE_PREFIX); i < text.size; i++) {
		uint8_t right = text.data[i];

		for (unsigned wrong = 0; wrong <= UINT8_MAX; wrong++) {
			text.data[i] = (uint8_t)wrong;
			if (wrong != right)
				assert_refused(buffer_bytes(&text), sample.use, "");
		}
		text.data[i] = right;
		assert_refused(bytes_of(text.data, i), sample.use, "its end is missing");
		assert_true(code_is_incomplete(bytes_of(text.data, i)));
	}
	for (size_t i = 1; i <= text.size - strlen(CODE_SUFFIX); i++) {
		assert_true(code_has_mark(bytes_of(text.data + i, text.size - i)));
		assert_refused(bytes_of(text.data + i, text.size - i), sample.use, "its start is missing");
	}
	assert_false(code_is_incomplete(buffer_bytes(&text)));
	buffer_append(&text, bytes_of_text("\nRegards"));
	assert_refused(buffer_bytes(&text), sample.use, "text after it");
	buffer_append(&text, bytes_of_text("."));
	assert_refused(buffer_bytes(&text), sample.use, "punctuation");
	buffer_fini(&text);
}

static void wrapped_and_indented_utf16_is_read(void **)
{
	struct buffer text = {0}, saved = {0};

	code_format(&sample, &text);
	buffer_append(&saved, bytes_of_text("\xFF\xFE"));
	for (size_t i = 0; i < text.size; i++) {
		if (i % 7 == 0)
			buffer_append(&saved, bytes_of("\r\0\n\0\t\0 \0", 8));
		buffer_append(&saved, bytes_of((uint8_t[]){text.data[i], 0}, 2));
	}
	assert_read(buffer_bytes(&saved), &sample);
	buffer_fini(&text);
	buffer_fini(&saved);
}

static void a_code_for_another_use_names_its_command(void **)
{
	struct buffer text = {0};

	code_format(&sample, &text);
	assert_refused(buffer_bytes(&text), CODE_PRODUCE, "'mosaik consume'");
	assert_refused(buffer_bytes(&text), CODE_JOIN, "'mosaik consume'");
	buffer_fini(&text);
}

/* Builds a code with a correct checksum, and with fields that code_format does not write. */
static void assert_forgery_refused(uint8_t use, const char *addresses, const char *cause)
{
	struct buffer body = {0}, text = {0};

	buffer_append(&body, bytes_of((uint8_t[]){use, 0, (uint8_t)strlen(addresses)}, 3));
	buffer_append(&body, bytes_of(sample.secret.byte, ID_SIZE));
	buffer_append(&body, bytes_of_text(addresses));
	struct id checksum = id_hash(buffer_bytes(&body));
	buffer_append(&body, bytes_of(checksum.byte, 4));
	buffer_append(&text, bytes_of_text(CODE_PREFIX));
	base64url_encode(&text, buffer_bytes(&body));
	buffer_append(&text, bytes_of_text(CODE_SUFFIX));
	assert_refused(buffer_bytes(&text), CODE_JOIN, cause);
	buffer_fini(&body);
	buffer_fini(&text);
}

static void a_correct_checksum_admits_no_command_and_no_unknown_use(void **)
{
	assert_forgery_refused(CODE_JOIN, "exec:true", "addresses");
	assert_forgery_refused(CODE_JOIN, "a:1,exec:true", "addresses");
	assert_forgery_refused(CODE_JOIN, "a:1\npool", "addresses");
	assert_forgery_refused(CODE_JOIN, "", "addresses");
	assert_forgery_refused(CODE_PRODUCE + 1, "a:1", "newer version");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(addresses_of_every_size_give_a_word_that_needs_no_quotes),
		cmocka_unit_test(every_mistyped_character_and_every_cut_is_refused),
		cmocka_unit_test(wrapped_and_indented_utf16_is_read),
		cmocka_unit_test(a_code_for_another_use_names_its_command),
		cmocka_unit_test(a_correct_checksum_admits_no_command_and_no_unknown_use),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
