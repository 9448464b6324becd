/*
 * lock_clock.h - the clock of replicated locks (lock_state.h), which the leader of their keepers has. It expires a holder that has not
 * renewed its lock for LOCK_EXPIRY, and gives locks in a new history once running holders had time to take theirs back. Each leader
 * restarts the count. It ends a pause after lock_clock_pause.
 *
 *     while (lock_clock_next(&clock, now, state, &command))
 *             propose(&command);
 */
#ifndef COLLECTIONS_LOCK_CLOCK_H
#define COLLECTIONS_LOCK_CLOCK_H

#include "base/time.h"
#include "locks/lock_state.h"
#include "collections/lease_expiry.h"

#define LOCK_EXPIRY 10500            /* msec without a renewal */

struct lock_clock {
	struct silence silence;      /* of holders */
	msec open_at;                /* MSEC_NEVER: locks are given, or we have not seen that they are not */
	uint64_t pause;              /* number of the pause that open_at ends; 0: the start of a history */
};
#define LOCK_CLOCK_NEW {.open_at = MSEC_NEVER}

/* The next command that is due; its name is borrowed from the state. false: there is none before lock_clock_deadline. */
bool lock_clock_next(struct lock_clock *clock, msec now, const struct state *state, struct lock_command *out);
msec lock_clock_deadline(const struct lock_clock *clock, const struct state *state);
void lock_clock_stop(struct lock_clock *clock);      /* we lead no more: forgets all. It may go on later */
/* Msec until the work of every holder of an ended history is over, if none has a longer grace. grace: below LOCK_ENDLESS. */
msec lock_clock_pause(uint64_t grace);

#endif
