/*
 * black_hole.c - see black_hole.h.
 */
#include "quic/black_hole.h"

#include "base/backoff.h"

#define STALL_MIN 500   /* msec */
#define STALL_PROBE_TIMEOUTS 3
#define LATE 50         /* msec; after a check this late, acknowledgements may be waiting in the socket */

static const struct backoff cap_backoff = {.min = 60000, .max = 600000, .growth_percent = 100};

static void cap(struct black_hole *hole, msec now)
{
	/* Large packets have worked for a long time, so this stall is unrelated to the last. */
	if (now >= hole->capped_until + cap_backoff.max)
		hole->cap_time = 0;
	hole->cap_time = backoff_next(&cap_backoff, hole->cap_time);
	hole->capped_until = now + hole->cap_time;
}

msec black_hole_check(struct black_hole *hole, msec now, struct black_hole_path path)
{
	msec stall_at = msec_after(path.stalled_since, msec_max(STALL_MIN, STALL_PROBE_TIMEOUTS * path.probe_timeout));
	bool is_late = !hole->is_deferred && now - LATE > hole->due;

	hole->is_deferred = false;
	if (black_hole_is_capped(hole, now)) {
		hole->due = MSEC_NEVER;
	} else if (now < stall_at) {
		hole->due = stall_at;
	} else if (is_late) {
		hole->is_deferred = true;
		hole->due = now + LATE + path.probe_timeout;
	} else {
		cap(hole, now);
		hole->due = MSEC_NEVER;
	}
	return hole->due;
}

bool black_hole_is_capped(const struct black_hole *hole, msec now)
{
	return now < hole->capped_until;
}
