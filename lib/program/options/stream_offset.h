/*
 * stream_offset.h - parses a position in a stream, as --from, --to, rewind and trim take it.
 *
 * A position is "begin", "end", "end-N", an offset, an age such as "-10m", or a past time (io/os/date_text.h). An age or a time
 * becomes ORIGIN_AGE.
 */
#ifndef CMD_STREAM_OFFSET_H
#define CMD_STREAM_OFFSET_H

#include "node/node.h"

#define STREAM_OFFSET_TIMES "an age (-10m) or a past time (2026-01-31, 2026-01-31T12:00:00+01:00, @SECONDS)"

struct given_position {
	struct origin origin;
	msec wall; /* from which an age counts */
	msec date; /* since 1970, if the age was given as a time; otherwise 0 */
};

/*
 * The end of a read takes the later reading of an ambiguous local time, and any other use the earlier one. So a read returns
 * more, and a deletion removes less. The end cannot be "begin" or "end-N".
 */
enum position_use { POSITION_START, POSITION_END };

enum position_verdict {
	POSITION_VALID,
	POSITION_AMBIGUOUS,
	POSITION_IN_FUTURE,
	POSITION_NO_SUCH_DAY,
	POSITION_LACKS_UNIT, /* such as -5, which could count records or days */
	POSITION_MALFORMED
}; /* the first two set *out */

enum position_verdict stream_offset_read(const char *text, enum position_use use, msec wall, struct given_position *out);
/* Exits with status 64 if it is invalid, and warns if it is ambiguous. Messages name `option`. */
struct given_position stream_offset_parse(const char *option, const char *text, enum position_use use, msec wall);
/* The origin for a request that is sent at `wall`. An age grows meanwhile, so that it keeps naming the same time. */
struct origin stream_offset_at(struct given_position position, msec wall);

#endif
