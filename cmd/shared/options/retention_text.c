/* retention_text.c - see retention_text.h. */
#include "cmd/shared/options/retention_text.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/text.h"

struct text_unit {
	uint64_t factor;
	const char *suffix;
};

static const struct text_unit time_units[] = {
	{86400000, "d"},
	{3600000, "h"},
	{1000, "s"},
	{1, "ms"},
};
static const struct text_unit size_units[] = {
	{1024 * MIB, "G"},
	{MIB, "M"},
	{KIB, "K"},
	{1, "B"},
};

static bool read_size(const char *text, const char *unit, uint64_t *out)
{
	if (strcmp(unit, "B") == 0)
		return text_number(bytes_of(text, (size_t)(unit - text)), UINT64_MAX, out);
	return options_size(text, out) == OK;
}

enum retention_limit retention_text_read_limit(const char *text, struct stream_retention *retention)
{
	const char *unit = text + strspn(text, "0123456789.");

	if (*unit == '\0')
		return unit > text ? RETENTION_LACKS_UNIT : RETENTION_IS_INVALID;
	if (strchr("smhdw", *unit) && options_duration(text, &retention->age) == OK)
		return strcmp(unit, "m") == 0 ? RETENTION_IS_AMBIGUOUS : RETENTION_IS_TIME;
	return read_size(text, unit, &retention->bytes) ? RETENTION_IS_SIZE : RETENTION_IS_INVALID;
}

bool retention_text_is_limit(const char *text)
{
	return retention_text_read_limit(text, &(struct stream_retention){0}) > RETENTION_LACKS_UNIT;
}

static void append_value(char out[RETENTION_TEXT_SIZE], uint64_t value, const struct text_unit *unit)
{
	size_t used = strlen(out);

	while (unit->factor > 1 && value % unit->factor != 0)
		unit++;
	snprintf(out + used, RETENTION_TEXT_SIZE - used, "%s%" PRIu64 "%s", used > 0 ? " " : "", value / unit->factor,
		unit->suffix);
}

_Noreturn static void refuse_ambiguous(const char *text, msec age)
{
	char time[RETENTION_TEXT_SIZE] = "";

	append_value(time, (uint64_t)age, time_units);
	usage_error("retention '%s' could be a time or a size; write %s for minutes, or %.*sM for mebibytes", text, time,
		(int)strcspn(text, ".m"), text);
}

/* is_ambiguous: NULL refuses such a value. */
static void add_limit(struct stream_retention *retention, const char *text, bool *is_ambiguous)
{
	struct stream_retention before = *retention;
	enum retention_limit kind = retention_text_read_limit(text, retention);
	bool is_time = kind != RETENTION_IS_SIZE;

	if (kind == RETENTION_IS_INVALID)
		usage_error("retention '%s' is not a size (100G), a time (7d) or 'all'", text);
	if (kind == RETENTION_LACKS_UNIT)
		usage_error("retention '%s' has no unit; write %sd for days, %sM for mebibytes, or %sB for bytes", text, text,
			text, text);
	if (kind == RETENTION_IS_AMBIGUOUS && !is_ambiguous)
		refuse_ambiguous(text, retention->age);
	if (kind == RETENTION_IS_AMBIGUOUS)
		*is_ambiguous = true;
	if (retention->age == 0 || retention->bytes == 0)
		usage_error("retention '%s' would delete every record at once", text);
	if (is_time ? before.age != MSEC_NEVER : before.bytes != UINT64_MAX)
		usage_error("retention '%s' is a second %s; give at most one size and one time", text,
			is_time ? "time" : "size");
}

struct stream_retention retention_text_parse_line(const struct texts *values, bool *is_ambiguous)
{
	struct stream_retention retention = STREAM_KEEP_ALL;

	if (values->count == 0)
		usage_error("a replicated stream needs --keep, such as 100G, 7d or 'all'; its producers need --replicated");
	for (size_t i = 0; i < values->count; i++) {
		if (strcmp(values->text[i], "all") != 0)
			add_limit(&retention, values->text[i], is_ambiguous);
		else if (values->count > 1)
			usage_error("retention 'all' cannot be combined with a limit");
	}
	return retention;
}

struct stream_retention retention_text_parse(const struct texts *values)
{
	return retention_text_parse_line(values, NULL);
}

void retention_text_format(struct stream_retention retention, char out[RETENTION_TEXT_SIZE])
{
	out[0] = '\0';
	if (retention.age != MSEC_NEVER)
		append_value(out, (uint64_t)retention.age, time_units);
	if (retention.bytes != UINT64_MAX)
		append_value(out, retention.bytes, size_units);
	if (out[0] == '\0')
		snprintf(out, RETENTION_TEXT_SIZE, "all");
}
