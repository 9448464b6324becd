/* setting_text.c - see setting_text.h. */
#include "program/options/setting_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/options/retention_text.h"
#include "core/base/check.h"
#include "core/base/text.h"
#include "mesh/discovery/card.h"

#define INF "inf"
#define RANGE_MARK ".."
#define LIMITS_MAX 4 /* words of a retention: one more than is valid */

static_assert(SETTING_TEXT_SIZE >= RETENTION_TEXT_SIZE && SETTING_PROBLEM_SIZE >= RETENTION_PROBLEM_SIZE, "they are passed on");

static const char *const timings[] = {
	[STORE_TIMING_DEFAULT] = "default", [STORE_TIMING_LAN] = "lan", [STORE_TIMING_WAN] = "wan"};

/* ---- parsing ---- */

static bool parse_retention(struct store_settings *settings, const char *text, char problem[SETTING_PROBLEM_SIZE])
{
	struct stream_retention retention = STREAM_KEEP_ALL;
	char word[LIMITS_MAX][RETENTION_TEXT_SIZE];
	char *limit[LIMITS_MAX];
	struct bytes rest = bytes_of_text(text);
	size_t count = 0;

	do {
		struct bytes next = text_take(&rest, " ");

		limit[count] = word[count];
		snprintf(word[count++], RETENTION_TEXT_SIZE, "%.*s", (int)next.size, (const char *)next.data);
	} while (rest.size > 0 && count < LIMITS_MAX);
	if (strcmp(text, SETTING_NONE) != 0 && !retention_text_read(&(struct texts){limit, count}, NULL, &retention, problem))
		return false;
	settings->keep = retention;
	settings->named |= SETTING_BIT(SETTING_KEEP);
	return true;
}

static bool read_backoff(const char *text, struct backoff_range *out)
{
	const char *mark = strstr(text, RANGE_MARK);
	size_t size = mark ? (size_t)(mark - text) : strlen(text);
	char first[RETENTION_TEXT_SIZE];

	if (size >= sizeof first)
		return false;
	snprintf(first, sizeof first, "%.*s", (int)size, text);
	return options_duration(first, &out->first) == OK &&
		options_duration(mark ? mark + strlen(RANGE_MARK) : first, &out->last) == OK;
}

bool setting_text_parse_backoff(const char *text, struct backoff_range *out, char problem[SETTING_PROBLEM_SIZE])
{
	struct backoff_range range;

	if (!read_backoff(text, &range) || !backoff_range_is_valid(range)) {
		snprintf(problem, SETTING_PROBLEM_SIZE,
			"--backoff: '%.64s' is not a duration (1m) or an ascending range (30s..1h) between 1ms and 30d", text);
		return false;
	}
	*out = range;
	return true;
}

static bool parse_backoff(struct store_settings *settings, const char *text, char problem[SETTING_PROBLEM_SIZE])
{
	if (!setting_text_parse_backoff(text, &settings->backoff, problem))
		return false;
	settings->named |= SETTING_BIT(SETTING_BACKOFF);
	return true;
}

static bool parse_tag(struct store_settings *settings, enum setting setting, const char *text,
	char problem[SETTING_PROBLEM_SIZE])
{
	const struct setting_row *row = &setting_rows[setting];
	struct id id;

	if (strlen(text) > row->most || !card_is_name(bytes_of_text(text))) {
		snprintf(problem, SETTING_PROBLEM_SIZE,
			"--%s needs a tag of 1 to %" PRIu64 " bytes, without control characters", row->name, row->most);
		return false;
	}
	if (id_from_text(text, &id) != OK) {
		snprintf(problem, SETTING_PROBLEM_SIZE, "--%s: the tag has %zu hex digits, so it is a damaged id; an id has 64",
			row->name, strlen(text));
		return false;
	}
	store_settings_set_text(settings, setting, bytes_of_text(strcmp(text, SETTING_NONE) == 0 ? "" : text));
	return true;
}

static bool read_number(const struct setting_row *row, const char *text, uint64_t *out)
{
	if (row->form == SETTING_AS_DURATION) {
		msec duration = 0;
		enum error error = options_duration(text, &duration);

		*out = (uint64_t)duration;
		return error == OK;
	}
	if (row->form == SETTING_AS_SIZE)
		return options_size(text, out) == OK;
	if ((row->traits & SETTING_TAKES_INF) && strcmp(text, INF) == 0) {
		*out = UINT64_MAX;
		return true;
	}
	if (row->form != SETTING_AS_TIMING)
		return text_number(bytes_of_text(text), UINT64_MAX, out);
	for (*out = 0; *out < sizeof timings / sizeof timings[0]; ++*out)
		if (strcmp(text, timings[*out]) == 0)
			return true;
	return false;
}

static void explain_number(const struct setting_row *row, const char *text, char problem[SETTING_PROBLEM_SIZE])
{
	const char *or_word = row->traits & SETTING_TAKES_NONE ? " or " SETTING_NONE
		: row->traits & SETTING_TAKES_INF              ? " or " INF
							       : "";
	char least[RETENTION_TEXT_SIZE];

	if (row->form == SETTING_AS_DURATION)
		retention_text_format_duration((msec)row->least, least);
	else
		retention_text_format((struct stream_retention){.bytes = row->least, .age = MSEC_NEVER}, least);
	if (row->form == SETTING_AS_ODD_COUNT)
		snprintf(problem, SETTING_PROBLEM_SIZE, "--%s must be 1, 3 or 5", row->name);
	else if (row->form == SETTING_AS_DURATION)
		snprintf(problem, SETTING_PROBLEM_SIZE, "--%s: '%.64s' is not a duration from %s to 3650d%s", row->name, text,
			least, or_word);
	else if (row->form == SETTING_AS_SIZE)
		snprintf(problem, SETTING_PROBLEM_SIZE, "--%s: '%.64s' is not a size of at least %s (512M, 2G)%s", row->name,
			text, least, or_word);
	else
		snprintf(problem, SETTING_PROBLEM_SIZE, "--%s: '%.64s' is not %s%s", row->name, text,
			row->form == SETTING_AS_TIMING ? "default, lan or wan" : "a positive number", or_word);
}

static bool parse_number(struct store_settings *settings, enum setting setting, const char *text,
	char problem[SETTING_PROBLEM_SIZE])
{
	const struct setting_row *row = &setting_rows[setting];
	bool is_none = (row->traits & SETTING_TAKES_NONE) && strcmp(text, SETTING_NONE) == 0;
	uint64_t number = 0;

	if (!is_none && !(read_number(row, text, &number) && store_settings_allows(setting, number))) {
		explain_number(row, text, problem);
		return false;
	}
	store_settings_set_number(settings, setting, number);
	return true;
}

bool setting_text_parse(struct store_settings *settings, enum setting setting, const char *text,
	char problem[SETTING_PROBLEM_SIZE])
{
	enum setting_form form = setting_rows[setting].form;

	ASSERT(form != SETTING_AS_TYPES);
	if (form == SETTING_AS_RETENTION)
		return parse_retention(settings, text, problem);
	if (form == SETTING_AS_BACKOFF)
		return parse_backoff(settings, text, problem);
	return (form == SETTING_AS_TAG ? parse_tag : parse_number)(settings, setting, text, problem);
}

/* ---- printing ---- */

const char *setting_text_format_backoff(struct backoff_range range, char out[SETTING_TEXT_SIZE])
{
	char first[RETENTION_TEXT_SIZE], last[RETENTION_TEXT_SIZE];

	retention_text_format_duration(range.first, first);
	retention_text_format_duration(range.last, last);
	if (range.first == range.last)
		snprintf(out, SETTING_TEXT_SIZE, "%s", first);
	else
		snprintf(out, SETTING_TEXT_SIZE, "%s" RANGE_MARK "%s", first, last);
	return out;
}

bool setting_text_is_inf(const struct store_settings *settings, enum setting setting)
{
	return (setting_rows[setting].traits & SETTING_TAKES_INF) && store_settings_number(settings, setting) == UINT64_MAX;
}

const char *setting_text_format(const struct store_settings *settings, enum setting setting, char out[SETTING_TEXT_SIZE])
{
	enum setting_form form = setting_rows[setting].form;

	if (form == SETTING_AS_RETENTION) {
		retention_text_format(settings->keep, out);
	} else if (form == SETTING_AS_BACKOFF) {
		(void)setting_text_format_backoff(settings->backoff, out);
	} else if (setting_text_is_inf(settings, setting)) {
		snprintf(out, SETTING_TEXT_SIZE, INF);
	} else if (form == SETTING_AS_TYPES || form == SETTING_AS_TAG) {
		const char *text = store_settings_text(settings, setting);

		snprintf(out, SETTING_TEXT_SIZE, "%s", *text ? text : SETTING_NONE);
	} else if (form == SETTING_AS_TIMING) {
		snprintf(out, SETTING_TEXT_SIZE, "%s", timings[store_settings_number(settings, setting)]);
	} else if (store_settings_number(settings, setting) == 0) {
		snprintf(out, SETTING_TEXT_SIZE, SETTING_NONE);
	} else {
		uint64_t number = store_settings_number(settings, setting);

		if (form == SETTING_AS_DURATION)
			retention_text_format_duration((msec)number, out);
		else if (form == SETTING_AS_SIZE && number % KIB == 0)
			retention_text_format((struct stream_retention){.bytes = number, .age = MSEC_NEVER}, out);
		else
			snprintf(out, SETTING_TEXT_SIZE, "%" PRIu64, number);
	}
	return out;
}

/* Appends a quoted command without its quotes. */
static void append_unquoted(struct buffer *out, const char *quoted)
{
	buffer_append(out, bytes_of(quoted + 1, strlen(quoted) - 2));
}

const char *setting_text_edit_command(const char *kind, const char *name, const struct store_settings *settings,
	char out[ADVICE_SIZE])
{
	return setting_text_edit_command_of(&(struct edited_store){.kind = kind, .name = name}, settings, out);
}

const char *setting_text_edit_command_of(const struct edited_store *store, const struct store_settings *settings,
	char out[ADVICE_SIZE])
{
	const char *kind = store->kind, *name = store->name;
	char value[SETTING_TEXT_SIZE], id[ID_SHORT_SIZE];
	struct buffer line = {0};

	append_unquoted(&line, name[0] == '-' ? ADVICE("mosaik %s edit", kind) : ADVICE("mosaik %s edit %s", kind, name));
	SETTING_EACH (setting)
		if (store_settings_has(settings, setting))
			append_unquoted(&line,
				ADVICE(" --%s %s", setting_rows[setting].name, setting_text_format(settings, setting, value)));
	if (store->needs_force)
		buffer_append(&line, bytes_of_text(" --force"));
	if (store->group) {
		id_format_short(store->group, id);
		append_unquoted(&line, ADVICE(" --id %s", id));
	}
	if (store->key_path)
		append_unquoted(&line, ADVICE(" -k %s", store->key_path));
	if (name[0] == '-')
		append_unquoted(&line, ADVICE(" -- %s", name));
	snprintf(out, ADVICE_SIZE, "'%.*s'", (int)line.size, (const char *)line.data);
	buffer_fini(&line);
	return out;
}
