/* stream_offset.c - see stream_offset.h. */
#include "cmd/shared/options/stream_offset.h"

#include <string.h>
#include <time.h>

#include "cmd/shared/options/options.h"
#include "io/os/host.h"

/* A date with an optional time, in local time or, with a Z, in UTC. */
static bool read_time(const char *text, msec *out)
{
	static const char *const shapes[] = {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M",
		"%Y-%m-%d"};

	for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
		struct tm parts = {.tm_isdst = -1};
		const char *rest = strptime(text, shapes[i], &parts);

		if (!rest || (*rest != '\0' && strcmp(rest, "Z") != 0))
			continue;
		*out = (msec)(*rest == 'Z' ? timegm(&parts) : mktime(&parts)) * 1000;
		return true;
	}
	return false;
}

static bool read_count(const char *text, uint64_t *out)
{
	return text[strspn(text, "0123456789")] == '\0' && options_size(text, out) == OK && *out <= INT64_MAX;
}

bool stream_offset_lacks_unit(const char *text)
{
	return *text == '-' && text[strspn(text, "-.0123456789")] == '\0' && strpbrk(text, "123456789");
}

struct origin stream_offset_parse(const char *option, const char *text)
{
	msec wall = host_wall(), time;
	uint64_t number;

	if (strcmp(text, "begin") == 0)
		return (struct origin){.kind = ORIGIN_OLDEST};
	if (strcmp(text, "end") == 0)
		return (struct origin){.kind = ORIGIN_NEW};
	if (strncmp(text, "end-", strlen("end-")) == 0 && read_count(text + strlen("end-"), &number))
		return (struct origin){ORIGIN_LAST, number};
	if (read_count(text, &number))
		return (struct origin){ORIGIN_RECORD, number};
	if (*text == '-' && options_duration(text + 1, &time) == OK && time != MSEC_NEVER) {
		if (stream_offset_lacks_unit(text))
			warn("%s: '%s' counts seconds, not records; write %ss for seconds, or end%s for records", option, text,
				text, text);
		return (struct origin){ORIGIN_AGE, (uint64_t)time};
	}
	if (read_time(text, &time) && time <= wall)
		return (struct origin){ORIGIN_AGE, (uint64_t)(wall - time)};
	usage_error("%s: '%s' is not begin, end, end-N, an offset, an age (-10m) or a past time (2026-01-31, 2026-01-31T12:00)",
		option, text);
}
