/*
 * stream_offset.h - parses a position in a stream, as --from and --rewind take it.
 */
#ifndef CMD_STREAM_OFFSET_H
#define CMD_STREAM_OFFSET_H

#include "node/node.h"

/*
 * Accepts "begin", "end", "end-N", an offset, an age such as "-10m", and a past date or time. An age or a time becomes
 * ORIGIN_AGE, counted from now. Exits with status 64 for anything else, and warns of an age without a unit.
 * `option` is named in the message.
 */
struct origin stream_offset_parse(const char *option, const char *text);
bool stream_offset_lacks_unit(const char *text); /* such as -5, which counts seconds but looks like a count of records */

#endif
