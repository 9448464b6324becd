/*
 * black_hole.c - see black_hole.h.
 */
#include "io/quic/black_hole.h"

#include "core/base/backoff.h"

#define STALL_MIN 500   /* msec */
#define STALL_PROBE_TIMEOUTS 3
#define LATE 50         /* msec; after a check this late, acknowledgements may be waiting in the socket */

#define BLOCKED_PROBE_TIMEOUTS 8
#define BLOCKED_BYTES_MIN 512   /* less data fits into a packet that any path carries */
#define PAUSE_MAX 1500          /* msec; a live peer sends a keep-alive packet every second */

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

/* A pause may be a stall of either process or an outage, so the time before it does not count. */
bool black_hole_heard(struct blockage *blockage, msec now, const struct blockage_path *path)
{
	msec since = path->stall.stalled_since;
	msec patience = msec_max(path->stall_min, BLOCKED_PROBE_TIMEOUTS * path->stall.probe_timeout);

	if (now - blockage->heard_at > PAUSE_MAX)
		blockage->steady_since = now;
	blockage->heard_at = now;
	if (blockage->since == since)
		return false;
	blockage->since = 0;
	if (path->flying < BLOCKED_BYTES_MIN || now < msec_after(msec_max(since, blockage->steady_since), patience))
		return false;
	blockage->since = since;
	return true;
}
