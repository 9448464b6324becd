/* retention_text.c - see retention_text.h. */
#include "cmd/shared/options/retention_text.h"

#include <inttypes.h>
#include <stdio.h>

enum limit_kind { LIMIT_IS_INVALID, LIMIT_IS_TIME, LIMIT_IS_SIZE };

struct text_unit {
	uint64_t factor;
	const char *suffix;
};

static const struct text_unit time_units[] = {
	{86400000, "d"},
	{3600000, "h"},
	{60000, "m"},
	{1000, "s"},
	{1, "ms"},
};
static const struct text_unit size_units[] = {
	{1024 * MIB, "G"},
	{MIB, "M"},
	{KIB, "K"},
	{1, ""},
};

/* A bare number is refused: read as bytes, "30" would delete nearly everything. */
static enum limit_kind parse_limit(const char *text, struct stream_retention *retention)
{
	const char *unit = text + strspn(text, "0123456789.");

	if (*unit == '\0')
		return LIMIT_IS_INVALID;
	if (strchr("smhdw", *unit) && options_duration(text, &retention->age) == OK)
		return LIMIT_IS_TIME;
	return options_size(text, &retention->bytes) == OK ? LIMIT_IS_SIZE : LIMIT_IS_INVALID;
}

bool retention_text_is_limit(const char *text)
{
	return parse_limit(text, &(struct stream_retention){0}) != LIMIT_IS_INVALID;
}

static void add_limit(struct stream_retention *retention, const char *text)
{
	struct stream_retention before = *retention;
	enum limit_kind kind = parse_limit(text, retention);
	bool is_time = kind == LIMIT_IS_TIME;

	if (kind == LIMIT_IS_INVALID)
		usage_error("retention '%s' is not a size (100G), a time (7d) or 'all'", text);
	if (retention->age == 0 || retention->bytes == 0)
		usage_error("retention '%s' would delete every record at once", text);
	if (is_time ? before.age != MSEC_NEVER : before.bytes != UINT64_MAX)
		usage_error("retention '%s' is a second %s; give at most one size and one time", text,
			is_time ? "time" : "size");
}

struct stream_retention retention_text_parse(const struct texts *values)
{
	struct stream_retention retention = STREAM_KEEP_ALL;

	if (values->count == 0)
		usage_error("a replicated stream needs --keep, such as 100G, 7d or 'all'; its producers need --replicated");
	for (size_t i = 0; i < values->count; i++) {
		if (strcmp(values->text[i], "all") != 0)
			add_limit(&retention, values->text[i]);
		else if (values->count > 1)
			usage_error("retention 'all' cannot be combined with a limit");
	}
	return retention;
}

static void append_value(char out[RETENTION_TEXT_SIZE], uint64_t value, const struct text_unit *unit)
{
	size_t used = strlen(out);

	while (unit->factor > 1 && value % unit->factor != 0)
		unit++;
	snprintf(out + used, RETENTION_TEXT_SIZE - used, "%s%" PRIu64 "%s", used > 0 ? " " : "", value / unit->factor,
		unit->suffix);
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
