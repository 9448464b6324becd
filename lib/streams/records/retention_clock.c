/* retention_clock.c - see retention_clock.h. */
#include "streams/records/retention_clock.h"

#include <string.h>

#define TOLERANCE 2000 /* msec: the clocks are not read at the same instant, and the uptime is rounded */
#define SAVE_EVERY 60000 /* msec, while a reboot would lose measured time */

static msec expiry_date(const struct retention_clock *clock)
{
	return msec_max(0, clock->wall - clock->skew);
}

/* ---- sightings ---- */

/* Whether the steps since the sighting have brought the clock more than halfway to this date. */
static bool is_corrected(const struct record_sighting *sighting, msec wall, msec date)
{
	return wall - sighting->seen - sighting->elapsed > date - wall;
}

static void remove_sighting(struct retention_clock *clock, size_t n)
{
	memmove(&clock->sighting[n], &clock->sighting[n + 1], (--clock->sightings - n) * sizeof clock->sighting[0]);
	clock->save_in = 0;
}

/* Removes the sighting that leaves the shortest gap. Its records pass to the next one, and so become younger. */
static void thin_out(struct retention_clock *clock)
{
	const struct record_sighting *all = clock->sighting;
	size_t best = 1;

	for (size_t i = 2; i + 1 < clock->sightings; i++)
		if (all[i - 1].elapsed - all[i + 1].elapsed < all[best - 1].elapsed - all[best + 1].elapsed)
			best = i;
	remove_sighting(clock, best);
}

static void cover(struct retention_clock *clock, uint64_t end)
{
	struct record_sighting *last = clock->sightings > 0 ? &clock->sighting[clock->sightings - 1] : NULL;

	if (last && end <= last->end)
		return;
	clock->save_in = 0;
	if (last && last->elapsed == 0 && (last->date == 0 || last->seen == clock->wall)) {
		last->end = end;
		return;
	}
	if (clock->sightings == RETENTION_SIGHTINGS_MAX)
		thin_out(clock);
	clock->sighting[clock->sightings++] = (struct record_sighting){.end = end, .seen = expiry_date(clock)};
}

void retention_clock_note(struct retention_clock *clock, struct dated_records records)
{
	uint64_t first = 0;

	if (records.date > expiry_date(clock) + TOLERANCE)
		cover(clock, records.end);
	if (records.date <= clock->wall)
		return;
	for (size_t i = 0; i < clock->sightings && first < records.end; i++) {
		struct record_sighting *sighting = &clock->sighting[i];

		first = sighting->end;
		if (sighting->end <= records.first)
			continue;
		if (sighting->date == 0)
			sighting->seen = msec_max(sighting->seen, clock->wall - sighting->elapsed);
		if (sighting->date == 0 || records.date < sighting->date)
			sighting->date = records.date;
	}
}

void retention_clock_forget(struct retention_clock *clock, uint64_t first)
{
	while (clock->sightings > 0 && clock->sighting[0].end <= first)
		remove_sighting(clock, 0);
}

/* A step that corrects the clock for one record is no downtime for the others either. */
static void age_sightings(struct retention_clock *clock, msec elapsed)
{
	bool has_correction = false;

	for (size_t i = 0; i < clock->sightings; i++) {
		struct record_sighting *sighting = &clock->sighting[i];

		sighting->elapsed += elapsed;
		has_correction |= sighting->date != 0 && is_corrected(sighting, clock->wall, sighting->date);
	}
	for (size_t i = 0; i < clock->sightings && has_correction; i++)
		clock->sighting[i].date = 0;
}

/* ---- the clock ---- */

/* Returns whether the step starts a grace period. */
static bool update_skew(struct retention_clock *clock, msec elapsed, msec step, msec step_max)
{
	clock->grace = msec_max(0, clock->grace - elapsed);
	if (clock->grace == 0)
		clock->skew = 0;
	if (step > step_max)
		clock->grace = RETENTION_CLOCK_GRACE;
	if (clock->grace > 0)
		clock->skew += step;
	if (clock->skew <= TOLERANCE || (step < -TOLERANCE && clock->skew <= step_max))
		clock->skew = clock->grace = 0; /* the clock was set back, and the rest of the step counts */
	return step > step_max;
}

msec retention_clock_observe(struct retention_clock *clock, msec elapsed, msec wall, msec retention)
{
	msec step = clock->wall == 0 ? 0 : wall - clock->wall - elapsed;

	if (clock->wall == 0 || step > TOLERANCE || step < -TOLERANCE || (clock->grace > 0 && clock->grace <= elapsed))
		clock->save_in = 0;
	else if (clock->grace > 0 || clock->sightings > 0)
		clock->save_in = msec_max(0, clock->save_in - elapsed);
	clock->wall = wall;
	age_sightings(clock, elapsed);
	return update_skew(clock, elapsed, step, msec_max(retention, TOLERANCE)) ? step : 0;
}

bool retention_clock_take_change(struct retention_clock *clock)
{
	if (clock->save_in > 0)
		return false;
	clock->save_in = SAVE_EVERY;
	return true;
}

/* ---- ages ---- */

struct age_limit retention_clock_expiry(const struct retention_clock *clock, msec retention)
{
	return (struct age_limit){expiry_date(clock), retention};
}

static msec time_since(const struct record_sighting *sighting, msec wall, msec date)
{
	if (sighting->date == 0 || is_corrected(sighting, wall, msec_min(sighting->date, date)))
		return sighting->elapsed;
	return msec_max(sighting->elapsed, wall - sighting->seen);
}

bool retention_clock_is_older(const struct retention_clock *clock, struct dated_records records, struct age_limit limit)
{
	if (limit.wall - records.date > limit.age)
		return true;
	if (limit.age < 0)
		return false; /* the limit is a future date too, so only dates can be compared with it */
	for (size_t i = 0; i < clock->sightings; i++) {
		const struct record_sighting *sighting = &clock->sighting[i];

		if (sighting->end > records.first && time_since(sighting, limit.wall, records.date) <= limit.age)
			return false;
		if (sighting->end >= records.end)
			return true;
	}
	return false;
}
