/* store_settings_test.c - the table of settings, edits, and the encoding. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/state/store_settings.h"

/* Names only this setting, with a valid value that is not its default. */
static struct store_settings example_of(enum setting setting)
{
	const struct setting_row *row = &setting_rows[setting];
	struct store_settings settings = {.named = SETTING_BIT(setting)};

	if (row->form == SETTING_AS_TYPES || row->form == SETTING_AS_TAG)
		store_settings_set_text(&settings, setting, bytes_of_text("str"));
	else if (row->form == SETTING_AS_RETENTION)
		settings.keep = (struct stream_retention){1000, 2000, false};
	else if (row->form == SETTING_AS_BACKOFF)
		settings.backoff = (struct backoff_range){1000, 2000};
	else
		store_settings_set_number(&settings, setting, row->least + 2);
	return settings;
}

static const char *kind_with(enum setting setting)
{
	return store_settings_of_kind("pqueue") & SETTING_BIT(setting) ? "pqueue" : "stream";
}

static void an_edit_changes_only_the_setting_that_it_names(void **state)
{
	(void)state;
	SETTING_EACH (setting) {
		const struct store_settings before = store_settings_defaults(kind_with(setting));
		const struct store_settings edit = example_of(setting);
		struct store_settings after = before;

		assert_int_equal(store_settings_invalid(&edit, kind_with(setting)), 0);
		store_settings_apply(&after, &edit);
		assert_int_equal(store_settings_differences(&after, &before), SETTING_BIT(setting));
		assert_int_equal(store_settings_differences(&edit, &after), 0);
		assert_false(store_settings_equal(&after, &before));
	}
}

static void every_setting_survives_the_encoding(void **state)
{
	struct store_settings all = {0}, decoded;
	struct buffer encoded = {0};

	(void)state;
	SETTING_EACH (setting) {
		const struct store_settings edit = example_of(setting);

		store_settings_apply(&all, &edit);
		buffer_clear(&encoded);
		store_settings_put(&encoded, &all);
		assert_int_equal(store_settings_decode(buffer_bytes(&encoded), &decoded), OK);
		assert_true(store_settings_equal(&all, &decoded));
	}
	buffer_fini(&encoded);
}

static void the_keys_are_stable_and_unknown_ones_are_skipped(void **state)
{
	static const char encoded[] = "\xa9\x00\x63str\x01\x02\x02\x03\x03\x62\x65u\x04\x1a\x00\x10\x00\x00\x05\x09"
				      "\x06\x82\x0a\x0b\x07\x04\x18\x28\x82\x01\x61x";
	const struct store_settings expected = {0xff, "str", STORE_TIMING_WAN, 3, "eu", 1 << 20, 9, {10, 11, false},
		.attempts = 4};
	struct store_settings decoded;

	(void)state;
	assert_int_equal(store_settings_decode(bytes_of(encoded, sizeof encoded - 1), &decoded), OK);
	assert_true(store_settings_equal(&expected, &decoded));
	assert_int_equal(store_settings_decode(bytes_of(encoded, sizeof encoded - 2), &decoded), ERROR_MALFORMED);
	assert_int_equal(store_settings_decode(bytes_of("\xa1\x02\x07", 3), &decoded), ERROR_MALFORMED);
}

static void values_outside_their_row_are_invalid(void **state)
{
	struct store_settings settings = store_settings_defaults("pqueue");

	(void)state;
	settings.replicas = 3;
	assert_int_equal(store_settings_invalid(&settings, "pqueue"), 0);
	assert_int_equal(store_settings_invalid(&settings, "map"),
		SETTING_BIT(SETTING_CAPACITY) | SETTING_BIT(SETTING_ATTEMPTS) | SETTING_BIT(SETTING_BACKOFF) |
			SETTING_BIT(SETTING_KEEP_DONE));
	assert_int_equal(store_settings_invalid(&settings, "group"), settings.named);
	settings.replicas = 2;
	settings.quota = SETTING_QUOTA_MIN - 1;
	assert_int_equal(store_settings_invalid(&settings, "pqueue"),
		SETTING_BIT(SETTING_REPLICAS) | SETTING_BIT(SETTING_QUOTA));
	settings = (struct store_settings){
		.named = SETTING_BIT(SETTING_KEEP) | SETTING_BIT(SETTING_ATTEMPTS) | SETTING_BIT(SETTING_BACKOFF)};
	assert_int_equal(store_settings_invalid(&settings, "stream"), settings.named);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_edit_changes_only_the_setting_that_it_names),
		cmocka_unit_test(every_setting_survives_the_encoding),
		cmocka_unit_test(the_keys_are_stable_and_unknown_ones_are_skipped),
		cmocka_unit_test(values_outside_their_row_are_invalid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
