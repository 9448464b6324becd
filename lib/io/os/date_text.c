/* date_text.c - see date_text.h. */
#include "io/os/date_text.h"

#include <string.h>
#include <time.h>

#include "core/base/text.h"

#define SECONDS_MAX UINT64_C(253402300799) /* the end of the year 9999 */
#define YEAR_DIGITS 4 /* strptime would read 27 as a year of the first century */
#define DAY 86400 /* seconds */

/* Returns msec. A point without digits stays in *rest. */
static msec take_fraction(struct bytes *rest)
{
	struct bytes after = *rest;
	msec fraction = 0;

	if (!text_skip(&after, ".") && !text_skip(&after, ","))
		return 0;
	struct bytes digits = text_span(&after, TEXT_DIGITS);

	for (size_t i = 0; i < 3; i++)
		fraction = 10 * fraction + (i < digits.size ? digits.data[i] - '0' : 0);
	if (digits.size > 0)
		*rest = after;
	return fraction;
}

static bool parse_seconds(struct bytes text, struct date_readings *out)
{
	uint64_t seconds;

	if (!text_number(text_span(&text, TEXT_DIGITS), SECONDS_MAX, &seconds))
		return false;
	out->earlier = out->later = (msec)seconds * 1000 + take_fraction(&text);
	return text.size == 0;
}

/* *out: seconds east of UTC. */
static bool parse_zone(struct bytes text, time_t *out)
{
	uint64_t hours = 0, minutes = 0;

	*out = 0;
	if (text_is(text, "Z") || text_is(text, "z"))
		return true;
	text_skip(&text, " ");
	bool is_west = text_skip(&text, "-");

	if ((!is_west && !text_skip(&text, "+")) || text.size < 2 || !text_number(bytes_of(text.data, 2), 23, &hours))
		return false;
	text = bytes_of(text.data + 2, text.size - 2);
	if (text_skip(&text, ":") || text.size > 0)
		if (text.size != 2 || !text_number(text, 59, &minutes))
			return false;
	*out = (time_t)(hours * 60 + minutes) * (is_west ? -60 : 60);
	return true;
}

static time_t local_offset(time_t at)
{
	struct tm parts;

	return localtime_r(&at, &parts) ? parts.tm_gmtoff : 0;
}

/* shown: the local time, counted as if it were UTC. Tries the offsets that apply a day before and after it. */
static struct date_readings read_local(time_t shown, msec fraction)
{
	tzset();
	time_t before = local_offset(shown - DAY), after = local_offset(shown + DAY);
	bool fits_before = local_offset(shown - before) == before, fits_after = local_offset(shown - after) == after;

	if (fits_before != fits_after)
		before = after = fits_before ? before : after;
	msec one = (msec)(shown - before) * 1000 + fraction, other = (msec)(shown - after) * 1000 + fraction;

	return (struct date_readings){msec_min(one, other), msec_max(one, other)};
}

/* Returns what follows the time of day and its fraction, or NULL. */
static const char *read_time_of_day(const char *text, struct tm *parts, msec *fraction)
{
	const char *rest = strptime(text + (*text == 'T' || *text == 't'), " %H:%M", parts);

	if (!rest || *rest != ':')
		return rest;
	rest = strptime(rest, ":%S", parts);
	if (!rest || parts->tm_sec > 60)
		return NULL;
	struct bytes after = bytes_of_text(rest);

	*fraction = take_fraction(&after);
	return (const char *)after.data;
}

/* timegm moves a day that does not exist into the next month. */
static bool has_day(const struct tm *parts)
{
	struct tm day = {.tm_year = parts->tm_year, .tm_mon = parts->tm_mon, .tm_mday = parts->tm_mday};

	(void)timegm(&day);
	return day.tm_mon == parts->tm_mon;
}

enum date_verdict date_text_parse(const char *text, struct date_readings *out)
{
	struct tm parts = {0};
	msec fraction = 0;
	time_t offset;

	if (*text == '@')
		return parse_seconds(bytes_of_text(text + 1), out) ? DATE_VALID : DATE_MALFORMED;
	const char *rest = strspn(text, TEXT_DIGITS) == YEAR_DIGITS ? strptime(text, "%Y-%m-%d", &parts) : NULL;

	if (rest && !has_day(&parts))
		return DATE_NO_SUCH_DAY;
	if (rest && *rest != '\0' && !text_is(bytes_of_text(rest), "Z"))
		rest = read_time_of_day(rest, &parts, &fraction);
	if (rest && *rest == '\0')
		*out = read_local(timegm(&parts), fraction);
	else if (rest && parse_zone(bytes_of_text(rest), &offset))
		out->earlier = out->later = (msec)(timegm(&parts) - offset) * 1000 + fraction;
	else
		return DATE_MALFORMED;
	return DATE_VALID;
}
