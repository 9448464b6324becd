/*
 * lock_clock.c - see lock_clock.h.
 */
#include "stores/locks/lock_clock.h"

#define OPEN_AFTER 5000      /* msec in which running holders can reclaim their locks in a new history */

/* ---- lease expiry ---- */

static bool has_expired(struct lock_clock *clock, msec now, const struct lock_holding *holding)
{
	struct lease_expiry_holder holder = {.name = holding->name,
		.renewals = holding->renewals,
		.span = holding->span > 0 ? holding->span : LOCK_EXPIRY};

	bytes_put_be64(holder.holder.byte, holding->token);      /* the fencing token identifies the grant */
	return lease_expiry_check(&clock->lease_expiry, now, &holder);
}

/* Continues the current scan up to the next expired holder. */
static bool next_expired(struct lock_clock *clock, msec now, const struct state *state, struct lock_holding *out)
{
	while (lease_expiry_scan(&clock->lease_expiry, now) &&
		(clock->lease_expiry.at = lock_state_held(state, clock->lease_expiry.at, out)) > 0)
		if (has_expired(clock, now, out))
			return true;
	lease_expiry_end_scan(&clock->lease_expiry);
	return false;
}

/* ---- the start of a history, and pauses ---- */

#define MARGIN 500           /* msec added to a pause */
#define DRIFT 500            /* grace / DRIFT is added for clock drift */

msec lock_clock_pause(uint64_t grace)
{
	return LOCK_EXPIRY + (msec)(grace + grace / DRIFT) + MARGIN;
}

uint64_t lock_clock_overrun(uint64_t grace, uint32_t span)
{
	return grace < LOCK_ENDLESS && span > LOCK_EXPIRY ? grace + span - LOCK_EXPIRY : grace;
}

static bool must_open(struct lock_clock *clock, msec now, const struct state *state)
{
	struct lock_pause pause = lock_state_pause(state);
	bool is_due = now >= clock->open_at && pause.number == clock->pause;

	if (lock_state_is_open(state))
		clock->open_at = MSEC_NEVER;
	else if (pause.number != clock->pause)
		clock->open_at = now + (pause.number != 0 ? lock_clock_pause(pause.grace) : OPEN_AFTER);
	else if (clock->open_at == MSEC_NEVER || is_due)
		clock->open_at = now + OPEN_AFTER;
	clock->pause = pause.number;
	return is_due && clock->open_at != MSEC_NEVER;
}

/* ---- interface ---- */

bool lock_clock_next(struct lock_clock *clock, msec now, const struct state *state, struct lock_command *out)
{
	struct lock_holding holding;
	uint64_t pause = lock_state_pause(state).number;

	if (next_expired(clock, now, state, &holding)) {
		*out = (struct lock_command){.verb = LOCK_EXPIRE,
			.name = holding.name,
			.owner = holding.holder,
			.renewals = holding.renewals};
		return true;
	}
	*out = (struct lock_command){.verb = pause != 0 ? LOCK_RESUME : LOCK_OPEN, .renewals = pause};
	return must_open(clock, now, state);
}

msec lock_clock_deadline(const struct lock_clock *clock, const struct state *state)
{
	struct lock_holding holding;

	return lock_state_held(state, 0, &holding) > 0 ? msec_min(clock->lease_expiry.scan_at, clock->open_at) : clock->open_at;
}

void lock_clock_stop(struct lock_clock *clock)
{
	lease_expiry_reset(&clock->lease_expiry);
	*clock = (struct lock_clock)LOCK_CLOCK_NEW;
}
