/* retention_text.c - see retention_text.h. */
#include "program/options/retention_text.h"

#include <inttypes.h>
#include <stdarg.h>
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
static const struct text_unit minute_units[] = {
	{60000, "m"},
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

__attribute__((format(printf, 2, 3))) static bool refuse(char problem[RETENTION_PROBLEM_SIZE], const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(problem, RETENTION_PROBLEM_SIZE, format, arguments);
	va_end(arguments);
	return false;
}

static bool refuse_ambiguous(const char *text, msec age, char problem[RETENTION_PROBLEM_SIZE])
{
	char time[RETENTION_TEXT_SIZE] = "";

	append_value(time, (uint64_t)age, time_units);
	return refuse(problem, "retention '%s' could be a time or a size; write %s for minutes, or %.*sM for mebibytes", text,
		time, (int)strcspn(text, ".m"), text);
}

static bool add_limit(struct stream_retention *retention, const char *text, bool *is_ambiguous,
	char problem[RETENTION_PROBLEM_SIZE])
{
	struct stream_retention before = *retention;
	enum retention_limit kind = retention_text_read_limit(text, retention);
	bool is_time = kind != RETENTION_IS_SIZE;

	if (strcmp(text, RETENTION_UNFINISHED) == 0) {
		retention->deletes_finished = true;
		return !before.deletes_finished || refuse(problem, "retention '%s' is given twice", text);
	}
	if (kind == RETENTION_IS_INVALID)
		return refuse(problem, "retention '%s' is not a size (100G), a time (7d), 'unfinished' or 'all'", text);
	if (kind == RETENTION_LACKS_UNIT)
		return refuse(problem, "retention '%s' has no unit; write %sd for days, %sM for mebibytes, or %sB for bytes",
			text, text, text, text);
	if (kind == RETENTION_IS_AMBIGUOUS && !is_ambiguous)
		return refuse_ambiguous(text, retention->age, problem);
	if (kind == RETENTION_IS_AMBIGUOUS)
		*is_ambiguous = true;
	if (retention->age == 0 || retention->bytes == 0)
		return refuse(problem, "retention '%s' would delete every record at once", text);
	if (is_time ? before.age != MSEC_NEVER : before.bytes != UINT64_MAX)
		return refuse(problem, "retention '%s' is a second %s; give at most one size and one time", text,
			is_time ? "time" : "size");
	return true;
}

bool retention_text_read(const struct texts *values, bool *is_ambiguous, struct stream_retention *out,
	char problem[RETENTION_PROBLEM_SIZE])
{
	*out = STREAM_KEEP_ALL;
	if (values->count == 0)
		return refuse(problem, RETENTION_IS_MISSING);
	for (size_t i = 0; i < values->count; i++) {
		bool is_all = strcmp(values->text[i], "all") == 0;

		if (is_all && values->count > 1)
			return refuse(problem, "retention 'all' cannot be combined with a limit");
		if (!is_all && !add_limit(out, values->text[i], is_ambiguous, problem))
			return false;
	}
	return true;
}

struct stream_retention retention_text_parse_line(const struct texts *values, bool *is_ambiguous)
{
	char problem[RETENTION_PROBLEM_SIZE];
	struct stream_retention retention;

	if (!retention_text_read(values, is_ambiguous, &retention, problem))
		usage_error("%s", problem);
	return retention;
}

struct stream_retention retention_text_parse(const struct texts *values)
{
	return retention_text_parse_line(values, NULL);
}

void retention_text_format(struct stream_retention retention, char out[RETENTION_TEXT_SIZE])
{
	snprintf(out, RETENTION_TEXT_SIZE, "%s", retention.deletes_finished ? RETENTION_UNFINISHED : "");
	if (retention.age != MSEC_NEVER)
		append_value(out, (uint64_t)retention.age, time_units);
	if (retention.bytes != UINT64_MAX)
		append_value(out, retention.bytes, size_units);
	if (out[0] == '\0')
		snprintf(out, RETENTION_TEXT_SIZE, "all");
}

void retention_text_format_duration(msec duration, char out[RETENTION_TEXT_SIZE])
{
	out[0] = '\0';
	append_value(out, (uint64_t)duration, duration % 3600000 == 0 ? time_units : minute_units);
}
