/* fuzz_setting_text.c - reads the input as the value of each setting. An accepted value is valid, and survives printing. */
#include "program/options/setting_text.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_setting(enum setting setting, const char *text)
{
	char problem[SETTING_PROBLEM_SIZE], printed[SETTING_TEXT_SIZE];
	struct store_settings read = {0}, again = {0};

	if (!setting_text_parse(&read, setting, text, problem)) {
		ASSERT(read.named == 0 && problem[0] != '\0');
		return;
	}
	bool is_read_again = setting_text_parse(&again, setting, setting_text_format(&read, setting, printed), problem);

	ASSERT(is_read_again && read.named == SETTING_BIT(setting) && store_settings_equal(&read, &again));
	ASSERT(store_settings_invalid(&read, "pqueue") == 0 || store_settings_invalid(&read, "stream") == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer text = {0};

	buffer_append(&text, bytes_of(data, size));
	buffer_append(&text, bytes_of("", 1));
	SETTING_EACH (setting)
		if (setting != SETTING_TYPES)
			check_setting(setting, (const char *)text.data);
	buffer_fini(&text);
	return 0;
}
