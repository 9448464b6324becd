/* setting_options.c - see setting_options.h. */
#include "program/options/setting_options.h"

#include <stdio.h>
#include <string.h>

#include "program/options/setting_text.h"
#include "core/base/text.h"

#define KIND_SIZE 16
#define FIELD(member, type) OPTION_FIELD(struct common, store.member, type)

static const struct option_row lan = {0, "lan", OPTION_FLAG, FIELD(lan, bool), NULL, NULL, "use short Raft timeouts"};
static const struct option_row wan = {0, "wan", OPTION_FLAG, FIELD(wan, bool), NULL, NULL,
	"use long Raft timeouts, for slow links"};

static uint32_t settings_of(const char *kinds)
{
	uint32_t set = 0;

	for (struct bytes rest = bytes_of_text(kinds); rest.size > 0;) {
		struct bytes kind = text_take(&rest, " ");
		char name[KIND_SIZE];

		snprintf(name, sizeof name, "%.*s", (int)kind.size, (const char *)kind.data);
		set |= store_settings_of_kind(name);
	}
	return set & ~SETTING_BIT(SETTING_TYPES);
}

size_t setting_options_rows(const char *kinds, struct option_row out[SETTING_OPTIONS_MAX])
{
	const uint32_t set = settings_of(kinds);
	size_t count = 0;

	SETTING_EACH (setting) {
		const struct setting_row *row = &setting_rows[setting];

		if (!(set & SETTING_BIT(setting)))
			continue;
		if (setting == SETTING_TIMING) {
			out[count++] = lan;
			out[count++] = wan;
		} else {
			out[count++] = (struct option_row){0, row->name, OPTION_TEXTS,
				FIELD(texts[0], struct texts) + setting * sizeof(struct texts), row->value, NULL, row->help};
		}
	}
	return count;
}

static uint32_t setting_of(const char *option)
{
	if (strcmp(option, lan.name) == 0 || strcmp(option, wan.name) == 0)
		return SETTING_BIT(SETTING_TIMING);
	SETTING_EACH (setting)
		if (setting != SETTING_TIMING && strcmp(setting_rows[setting].name, option) == 0)
			return SETTING_BIT(setting);
	return 0;
}

bool setting_options_include(const char *kinds, const char *words, const char *option)
{
	uint32_t taken = 0;

	if (options_has_word(words, "@create"))
		taken = UINT32_MAX;
	else if (options_has_word(words, "@edit"))
		taken = store_settings_with(SETTING_IS_EDITABLE);
	else if (options_has_word(words, "@serve"))
		taken = ~store_settings_with(SETTING_IS_PLACED) & ~store_settings_with(SETTING_IS_ONLY_LOGGED);
	return taken != 0 && (taken & setting_of(option) & settings_of(kinds)) != 0;
}

static void parse(struct store_settings *settings, enum setting setting, const char *text)
{
	char problem[SETTING_PROBLEM_SIZE];

	if (!setting_text_parse(settings, setting, text, problem))
		usage_error("%s", problem);
}

/* A retention may be given in two parts. Otherwise the last value applies, except that a tag selects something. */
static void read_setting(struct store_settings *settings, enum setting setting, const struct texts *given)
{
	const struct setting_row *row = &setting_rows[setting];
	struct buffer joined = {0};

	for (size_t i = 0; i < given->count; i++) {
		if (row->form == SETTING_AS_TAG && strcmp(given->text[i], given->text[0]) != 0)
			usage_error("--%s is given twice, but takes one value; give it once", row->name);
		if (row->form == SETTING_AS_RETENTION) {
			buffer_append(&joined, bytes_of_text(given->text[i]));
			buffer_append(&joined, bytes_of(i + 1 < given->count ? " " : "", 1));
		} else {
			parse(settings, setting, given->text[i]);
		}
	}
	if (joined.size > 0)
		parse(settings, setting, (const char *)joined.data);
	buffer_fini(&joined);
}

struct store_settings setting_options_read(const struct setting_words *words)
{
	struct store_settings settings = {0};

	if (words->lan && words->wan)
		usage_error("--lan and --wan exclude each other");
	if (words->lan || words->wan)
		store_settings_set_number(&settings, SETTING_TIMING, words->lan ? STORE_TIMING_LAN : STORE_TIMING_WAN);
	SETTING_EACH (setting)
		read_setting(&settings, setting, &words->texts[setting]);
	return settings;
}
