/* fields_test.c - optional fields, between an earlier and a later table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/fields.h"

struct sample {
	uint8_t narrow;
	uint32_t medium;
	uint64_t wide;
	struct id id;
	char text[4];
};

static const struct field_row later[] = {FIELD_NUMBER(1, struct sample, narrow, 5),
	FIELD_NUMBER(2, struct sample, medium, UINT32_MAX), FIELD_BYTES(3, struct sample, id),
	FIELD_TEXT(4, struct sample, text), FIELD_NUMBER(30, struct sample, wide, UINT64_MAX), FIELDS_END};
static const struct field_row numbers[] = {FIELD_NUMBER(1, struct sample, narrow, 5),
	FIELD_NUMBER(30, struct sample, wide, UINT64_MAX), FIELDS_END};
static const struct sample full = {5, UINT32_MAX, UINT64_MAX, {{7}}, "abc"};

static enum error decode(struct bytes encoded, const struct field_row *table, struct sample *out)
{
	struct cbor in;

	*out = (struct sample){0};
	cbor_init(&in, encoded);
	fields_get(&in, 1, table, out);
	return cbor_end(&in);
}

static void defaults_are_not_encoded(void **unused)
{
	struct buffer encoded = {0};

	(void)unused;
	fields_put(&encoded, later, &(struct sample){0});
	assert_int_equal(encoded.size, 0);
	fields_put(&encoded, later, &(struct sample){.medium = 9});
	assert_true(bytes_equal(buffer_bytes(&encoded), bytes_of_text("\xa1\x02\x09")));
	buffer_fini(&encoded);
}

static void a_reader_skips_the_fields_that_it_does_not_know(void **unused)
{
	struct buffer encoded = {0};
	struct sample read;

	(void)unused;
	fields_put(&encoded, later, &full);
	assert_int_equal(decode(buffer_bytes(&encoded), later, &read), OK);
	assert_true(read.narrow == 5 && read.medium == UINT32_MAX && read.wide == UINT64_MAX && id_equal(&read.id, &full.id));
	assert_string_equal(read.text, "abc");
	assert_int_equal(decode(buffer_bytes(&encoded), numbers, &read), OK);
	assert_true(read.narrow == 5 && read.medium == 0 && read.wide == UINT64_MAX && id_is_zero(&read.id));
	buffer_fini(&encoded);
}

static void a_known_field_must_fit_its_member(void **unused)
{
	static const char *const wrong[] = {"\xa1\x01\x06", "\xa1\x03\x41z", "\xa1\x04\x64wxyz", "\xa1\x04\x61\n",
		"\xa1\x02\x61z"};
	struct sample read;

	(void)unused;
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
		assert_int_equal(decode(bytes_of_text(wrong[i]), later, &read), ERROR_MALFORMED);
}

static void a_note_ignores_the_words_that_it_cannot_use(void **unused)
{
	struct sample read = {0};
	char text[64];

	(void)unused;
	fields_format(numbers, &full, text, sizeof text);
	assert_string_equal(text, "1=5 30=18446744073709551615");
	fields_parse(bytes_of_text("1=6 2=1 word 30=12 31=x"), numbers, &read);
	assert_true(read.narrow == 0 && read.medium == 0 && read.wide == 12);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(defaults_are_not_encoded),
		cmocka_unit_test(a_reader_skips_the_fields_that_it_does_not_know),
		cmocka_unit_test(a_known_field_must_fit_its_member),
		cmocka_unit_test(a_note_ignores_the_words_that_it_cannot_use),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
