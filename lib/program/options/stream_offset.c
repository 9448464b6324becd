/* stream_offset.c - see stream_offset.h. */
#include "program/options/stream_offset.h"

#include <string.h>

#include "program/options/options.h"
#include "io/os/date_text.h"

static bool read_count(const char *text, uint64_t *out)
{
	return text[strspn(text, "0123456789")] == '\0' && options_size(text, out) == OK && *out <= INT64_MAX;
}

static bool lacks_unit(const char *text)
{
	return *text == '-' && text[strspn(text, "-.0123456789")] == '\0' && strpbrk(text, "0123456789");
}

static enum position_verdict read_date(const char *text, enum position_use use, struct given_position *out)
{
	struct date_readings date;
	enum date_verdict verdict = date_text_parse(text, &date);

	if (verdict != DATE_VALID)
		return verdict == DATE_NO_SUCH_DAY ? POSITION_NO_SUCH_DAY : POSITION_MALFORMED;
	if (date.earlier > out->wall)
		return POSITION_IN_FUTURE;
	msec chosen = use == POSITION_END ? msec_min(date.later, out->wall) : date.earlier;

	out->origin = (struct origin){ORIGIN_AGE, (uint64_t)(out->wall - chosen)};
	out->date = msec_max(chosen, 1);
	return date.earlier == date.later ? POSITION_VALID : POSITION_AMBIGUOUS;
}

enum position_verdict stream_offset_read(const char *text, enum position_use use, msec wall, struct given_position *out)
{
	uint64_t number;
	msec age;

	out->wall = wall;
	out->date = 0;
	if (use == POSITION_START && strcmp(text, "begin") == 0)
		out->origin = (struct origin){.kind = ORIGIN_OLDEST};
	else if (strcmp(text, "end") == 0)
		out->origin = (struct origin){.kind = ORIGIN_NEW};
	else if (use == POSITION_START && strncmp(text, "end-", strlen("end-")) == 0 &&
		read_count(text + strlen("end-"), &number))
		out->origin = (struct origin){ORIGIN_LAST, number};
	else if (read_count(text, &number))
		out->origin = (struct origin){ORIGIN_RECORD, number};
	else if (lacks_unit(text))
		return POSITION_LACKS_UNIT;
	else if (*text == '-' && options_duration(text + 1, &age) == OK && age != MSEC_NEVER)
		out->origin = (struct origin){ORIGIN_AGE, (uint64_t)age};
	else
		return read_date(text, use, out);
	return POSITION_VALID;
}

struct given_position stream_offset_parse(const char *option, const char *text, enum position_use use, msec wall)
{
	struct given_position position;
	enum position_verdict verdict = stream_offset_read(text, use, wall, &position);

	if (verdict == POSITION_MALFORMED)
		usage_error("%s: '%s' is not %s, an offset, " STREAM_OFFSET_TIMES, option, text,
			use == POSITION_START ? "begin, end, end-N" : "end");
	if (verdict == POSITION_LACKS_UNIT && use == POSITION_START)
		usage_error("%s: '%s' has no unit; write %ss for seconds, %sd for days, or end%s for records", option, text,
			text, text, text);
	if (verdict == POSITION_LACKS_UNIT)
		usage_error("%s: '%s' has no unit; write %ss for seconds, or %sd for days", option, text, text, text);
	if (verdict == POSITION_NO_SUCH_DAY)
		usage_error("%s: '%s' does not exist, because that month has fewer days", option, text);
	if (verdict == POSITION_IN_FUTURE)
		usage_error("%s: '%s' is in the future; give a past time, or end", option, text);
	if (verdict == POSITION_AMBIGUOUS)
		warn("%s: the clocks changed around the local time '%s', so its %s reading applies; "
		     "append an offset such as +01:00",
			option, text, use == POSITION_START ? "earlier" : "later");
	return position;
}

struct origin stream_offset_at(struct given_position position, msec wall)
{
	if (position.origin.kind == ORIGIN_AGE)
		position.origin.value = (uint64_t)msec_max(0, (msec)position.origin.value + wall - position.wall);
	return position.origin;
}
