/*
 * date_text.h - parses a point in time.
 *
 *      2026-01-31   2026-01-31T12:00   2026-01-31 12:00:05.25      in the local time zone
 *      2026-01-31Z  2026-01-31T12:00Z  2026-01-31T12:00:05+05:30   also +0530 and +05
 *      @1769860805  @1769860805.25                                 seconds since 1970
 */
#ifndef OS_DATE_TEXT_H
#define OS_DATE_TEXT_H

#include "core/base/time.h"

/* Both are msec since 1970. They differ for a local time that a change of the zone's offset repeats or skips. */
struct date_readings {
	msec earlier, later;
};

enum date_verdict { DATE_VALID, DATE_NO_SUCH_DAY, DATE_MALFORMED }; /* *out is valid only with the first */

/* Cuts a fraction to whole milliseconds. A leap second counts as the second after it. */
enum date_verdict date_text_parse(const char *text, struct date_readings *out);

#endif
