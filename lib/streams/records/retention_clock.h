/*
 * retention_clock.h - the age of a stream's records, for expiry and for searches, under a wall clock that can be wrong.
 *
 * A record's age follows from its date, which is never changed. Two rules limit the effect of a step of the clock:
 *
 *      1. Expiry ignores a forward step that is longer than the retention for an hour. Searches do not.
 *      2. A record with a future date also ages from its sighting: the moment at which that date was noticed.
 *
 * A future date means that the clock was ahead or is behind, and nothing shows which. Rule 2 is right in both cases.
 * The time since a sighting is measured without the wall clock. A forward step adds to it, as downtime, only while the clock is
 * nearer to the sighting than to the record's date. Otherwise the step is a correction, and adds nothing.
 *
 * Dates are in msec since 1970. A zero-initialised clock has made no observation.
 */
#ifndef RECORDS_RETENTION_CLOCK_H
#define RECORDS_RETENTION_CLOCK_H

#include <stddef.h>
#include <stdint.h>

#include "core/base/time.h"

#define RETENTION_CLOCK_GRACE ((msec)3600 * 1000)
#define RETENTION_SIGHTINGS_MAX 32
#define STREAM_OFFSET_UNKNOWN UINT64_MAX /* the result of a search by time that cannot be answered now */

/* Covers the records from the previous sighting up to `end`. */
struct record_sighting {
	uint64_t end;
	msec elapsed; /* since the sighting, at least */
	msec date; /* the earliest of their dates that is ahead of the wall clock; 0: none */
	msec seen; /* the date of the sighting, which only corrections move; unused without `date` */
};

struct retention_clock {
	msec wall; /* at the last observation */
	msec skew; /* the forward steps that expiry ignores */
	msec grace; /* how much longer it does */
	uint64_t history; /* the owner's tag for the log to which the offsets belong */
	size_t sightings;
	struct record_sighting sighting[RETENTION_SIGHTINGS_MAX]; /* ascending */
	msec save_in; /* see retention_clock_take_change */
};

struct dated_records {
	uint64_t first, end; /* offsets */
	msec date; /* of the newest */
};

/* Divides records into those that are older than `age` at the date `wall`, and the rest. */
struct age_limit {
	msec wall, age;
};

/*
 * elapsed: the time that has certainly passed since the last observation. retention: MSEC_NEVER for no limit.
 * Returns the size of a step that expiry starts to ignore, or 0.
 */
msec retention_clock_observe(struct retention_clock *clock, msec elapsed, msec wall, msec retention);
/* Call it after each observation for all retained records, in order. */
void retention_clock_note(struct retention_clock *clock, struct dated_records records);
void retention_clock_forget(struct retention_clock *clock, uint64_t first); /* the records before this offset were deleted */
/* Returns whether the owner should store the clock now. An older copy stays valid, but can delay expiry. */
bool retention_clock_take_change(struct retention_clock *clock);

struct age_limit retention_clock_expiry(const struct retention_clock *clock, msec retention); /* at the last observation */
bool retention_clock_is_older(const struct retention_clock *clock, struct dated_records records, struct age_limit limit);

#endif
