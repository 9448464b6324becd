/*
 * retention_text.h - the retention of a stream or a producer, as users type and read it.
 *
 * A misread limit deletes records, so it needs a unit that has one meaning: 30 and 100m are neither read nor written.
 */
#ifndef CMD_REPLICATED_RETENTION_TEXT_H
#define CMD_REPLICATED_RETENTION_TEXT_H

#include "program/options/options.h"
#include "streams/replica/stream_command.h"

#define RETENTION_TEXT_SIZE 64
#define RETENTION_PROBLEM_SIZE 256
#define RETENTION_UNFINISHED "unfinished"
#define RETENTION_IS_MISSING "a replicated stream needs --keep, such as 100G, 7d or 'all'; its producers need --replicated"

enum retention_limit {
	RETENTION_IS_INVALID,
	RETENTION_LACKS_UNIT,
	RETENTION_IS_AMBIGUOUS, /* minutes or mebibytes; the age is set to the minutes */
	RETENTION_IS_TIME,
	RETENTION_IS_SIZE
};

enum retention_limit retention_text_read_limit(const char *text, struct stream_retention *retention); /* sets one field */
bool retention_text_is_limit(const char *text); /* a number with a unit */
/* Reads any of a size, a time and "unfinished"; or "all". Anything else, or no value, exits with status 64. */
struct stream_retention retention_text_parse(const struct texts *values);
/* The same, but an ambiguous value counts as minutes, and sets *is_ambiguous. No stream may be created with the result then. */
struct stream_retention retention_text_parse_line(const struct texts *values, bool *is_ambiguous);
/* The same without an exit: returns false and a message. is_ambiguous: NULL refuses such a value. */
bool retention_text_read(const struct texts *values, bool *is_ambiguous, struct stream_retention *out,
	char problem[RETENTION_PROBLEM_SIZE]);
/* Writes those values exactly, separated by a space: "unfinished 7d 100G". */
void retention_text_format(struct stream_retention retention, char out[RETENTION_TEXT_SIZE]);
/* For a value that cannot be a size, so it may have the unit m. duration: positive. */
void retention_text_format_duration(msec duration, char out[RETENTION_TEXT_SIZE]);

#endif
