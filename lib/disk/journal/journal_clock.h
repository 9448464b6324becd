/*
 * journal_clock.h - carries the retention clock (records/retention_clock.h) from one run to the next.
 *
 * The pause between two runs is measured by the uptime. A reboot resets that, so the whole pause then counts as a step.
 * The offsets file has the clock without its sightings. While there are any, the file `clock` takes priority:
 *
 *      [1, boot id, uptime, wall, skew, grace, history, [[end, elapsed, date, seen], ...]] in CBOR, checksum [16]
 */
#ifndef JOURNAL_JOURNAL_CLOCK_H
#define JOURNAL_JOURNAL_CLOCK_H

#include "core/base/id.h"
#include "streams/records/retention_clock.h"

struct journal_boot {
	struct id id; /* zero: unknown */
	msec uptime;
};

/* The last observation. All zero: there was none. */
struct journal_clock {
	struct journal_boot boot;
	struct retention_clock time;
};

struct id journal_clock_boot_id(void); /* reads /proc */
msec journal_clock_uptime(void);       /* includes time in suspend; precise to a second */

/* The time since the stored observation, or 0 if the system was rebooted. */
msec journal_clock_pause(const struct journal_clock *clock, const struct journal_boot *boot);
/* Returns the clock for a search at the date `wall`, if no run has observed it since it was stored. */
struct retention_clock journal_clock_resumed(const struct journal_clock *clock, msec wall);

void journal_clock_encode(const struct journal_clock *clock, struct buffer *out); /* *out must be empty */
bool journal_clock_decode(struct bytes file, struct journal_clock *out); /* false: damaged; *out is unchanged */

/* These block. They ignore errors, because lost sightings are made again, which only delays expiry. */
void journal_clock_read(int directory, struct journal_clock *out); /* without a valid file, *out is unchanged */
void journal_clock_write(int directory, const struct journal_clock *clock); /* without sightings, it removes the file */

#endif
