/*
 * date_text.h - parses a point in time.
 *
 *      2026-01-31   2026-01-31T12:00   2026-01-31 12:00:05.25      in the local time zone
 *      2026-01-31Z  2026-01-31T12:00Z  2026-01-31T12:00:05+05:30   also +0530 and +05
 *      @1769860805  @1769860805.25                                 seconds since 1970
 */
#ifndef OS_DATE_TEXT_H
#define OS_DATE_TEXT_H

#include <stdbool.h>

#include "core/base/time.h"

/* Both are msec since 1970. They differ for a local time that a change of the zone's offset repeats or skips. */
struct date_readings {
	msec earlier, later;
};

/* Cuts a fraction to whole milliseconds. Returns false for any other text. */
bool date_text_parse(const char *text, struct date_readings *out);

#endif
