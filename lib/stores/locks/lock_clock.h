/*
 * lock_clock.h - the timers that the leader of the lock group runs for the replicated locks (lock_state.h).
 *
 * The leader expires a lease that was not renewed for LOCK_EXPIRY, opens a new history once running holders have had time to
 * reclaim their locks, and ends a pause after lock_clock_pause. A new leader restarts all timers.
 *
 *     while (lock_clock_next(&clock, now, state, &command))
 *             propose(&command);
 */
#ifndef LOCKS_LOCK_CLOCK_H
#define LOCKS_LOCK_CLOCK_H

#include "core/base/time.h"
#include "stores/locks/lock_state.h"
#include "stores/collections/lease_expiry.h"

#define LOCK_EXPIRY 10500            /* msec without a renewal, unless the holder has chosen a span */

struct lock_clock {
	struct lease_expiry lease_expiry;
	msec open_at;                /* MSEC_NEVER: the history is open, or was not yet seen closed */
	uint64_t pause;              /* number of the pause that open_at ends; 0: the start of a history */
};
#define LOCK_CLOCK_NEW {.open_at = MSEC_NEVER}

/* Gets the next command that is due; its name is borrowed from the state. false: none before lock_clock_deadline. */
bool lock_clock_next(struct lock_clock *clock, msec now, const struct state *state, struct lock_command *out);
msec lock_clock_deadline(const struct lock_clock *clock, const struct state *state);
void lock_clock_stop(struct lock_clock *clock);      /* resets the timers after losing leadership; the clock stays usable */
/* Returns the msec until all commands of an ended history have stopped. grace: their longest, below LOCK_ENDLESS. */
msec lock_clock_pause(uint64_t grace);
/* Returns the msec by which the work of a holder may outlast LOCK_EXPIRY. See lock_command for the arguments. */
uint64_t lock_clock_overrun(uint64_t grace, uint32_t span);

#endif
