/* retention_text.h - the retention of a replicated stream, as users type and read it. */
#ifndef CMD_REPLICATED_RETENTION_TEXT_H
#define CMD_REPLICATED_RETENTION_TEXT_H

#include "cmd/shared/options/options.h"
#include "streams/replica/stream_command.h"

#define RETENTION_TEXT_SIZE 48

/* Reads a size, a time, one of each, or "all". Anything else, or no value, exits with status 64. */
struct stream_retention retention_text_parse(const struct texts *values);
/* Writes those values exactly, separated by a space: "7d 100G". */
void retention_text_format(struct stream_retention retention, char out[RETENTION_TEXT_SIZE]);
bool retention_text_is_limit(const char *text); /* a size or a time */

#endif
