/*
 * journal_clock.h - the clock for time-based retention: the wall clock, except that a forward jump is ignored for an hour.
 *
 * A jump is measured against the monotonic clock, and between two runs against the system's uptime. A reboot resets the uptime,
 * so the whole pause then counts as a jump.
 */
#ifndef JOURNAL_JOURNAL_CLOCK_H
#define JOURNAL_JOURNAL_CLOCK_H

#include "core/base/id.h"
#include "core/base/time.h"

#define JOURNAL_CLOCK_GRACE ((msec)3600 * 1000)

struct journal_boot {
	struct id id; /* zero: unknown */
	msec uptime;
};

/* The last observation, which is stored in the offsets file. All zero: there was none. */
struct journal_clock {
	struct journal_boot boot;
	msec wall;
	msec skew;    /* how far the wall clock is ahead of the retention clock */
	msec grace;   /* how much longer the skew applies */
};

struct id journal_clock_boot_id(void); /* reads /proc */
msec journal_clock_uptime(void);       /* includes time in suspend; precise to a second */

/* The time since the stored observation, or 0 if the system was rebooted. */
msec journal_clock_pause(const struct journal_clock *clock, const struct journal_boot *boot);
/* Observes `wall`, `elapsed` after the last observation. Returns the size of a forward jump of more than `age`, or 0. */
msec journal_clock_observe(struct journal_clock *clock, msec elapsed, msec wall, msec age);

#endif
