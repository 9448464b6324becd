/*
 * spin.h - whether to keep polling for a while before sleeping, and for how long.
 *
 * When processes exchange messages as fast as they can, most of the time of a hop goes into falling asleep and being
 * woken: an idle processor has to be interrupted, and its caches are cold. A process that polls instead, and lets
 * others run in between, hears the next message at once. But polling keeps a processor busy, so it is done only where
 * it pays:
 *
 *   - Turns are light: nobody waits for a process that moves a lot of data.
 *   - Turns follow each other within SPIN_NEAR: then polling costs hardly more than falling asleep and waking up.
 *
 * Turns between SPIN_NEAR and SPIN_FAR apart may get closer if every process on the path polls instead of sleeping.
 * That is tried for SPIN_TRIAL at the start of each SPIN_PERIOD of the shared clock, so all processes of a host try
 * at the same time. A steady stream pays for the trial only, an idle process nothing.
 *
 * On a slow host every hop takes longer, and so does waking up. There both limits grow with the time that our own turns take.
 *
 * Where other processes want the processors all the time, a process that yields waits long until it runs again. There
 * nobody polls. Each attempt to poll again delays a message by a time slice, so the attempts back off exponentially.
 *
 * This is a machine: time comes from outside.
 */
#ifndef RUNTIME_SPIN_H
#define RUNTIME_SPIN_H

#include <stdbool.h>
#include <stddef.h>

#include "io/os/timers.h"

/*
 * Measured with round trips through four processes on two processors of a slow virtual machine: 190 us when all of
 * them sleep, 40 us when all of them poll. With a SPIN_NEAR of 75 us, or a SPIN_FAR of 200 us, they never got from
 * the first state to the second.
 */
#define SPIN_NEAR (100 * (NSEC_PER_MSEC / 1000))     /* between turns: close enough to poll */
#define SPIN_FAR (400 * (NSEC_PER_MSEC / 1000))      /* between turns: close enough to try it */
#define SPIN_TURNS 16                                /* on a slow host, near is as long as so many turns, */
#define SPIN_NEAR_MAX (3 * SPIN_NEAR)                /* up to this */
#define SPIN_PERIOD (20 * NSEC_PER_MSEC)
#define SPIN_TRIAL NSEC_PER_MSEC
#define SPIN_LIGHT 4096                     /* most bytes in and out in a light turn */
#define SPIN_CROWDED (50 * NSEC_PER_MSEC)   /* no polling for this long after others had the processor for SPIN_FAR */
#define SPIN_CROWDED_MAX (64 * SPIN_CROWDED) /* that pause grows up to this, */
#define SPIN_CALM 16                        /* unless polling was undisturbed for this many rests in between */
#define SPIN_EARNED 8                       /* turns in a row that must be near, or not far */

struct spin {             /* starts as all zeros */
	nsec woke_at;     /* when the last turn began */
	nsec work;        /* how long turns take */
	nsec rested_at;   /* when the last turn ended */
	unsigned near;    /* near turns, minus a penalty for each that was not */
	unsigned not_far; /* turns in a row that were not far */
	nsec looked_at;   /* the last poll of this rest */
	nsec until;       /* when the polling of this rest ends */
	nsec not_before;
	nsec pause;       /* the last one after a crowd; 0: none, or it was calm since */
	unsigned calm;    /* rests with polling since that pause */
};

/* A turn begins. bytes: what went in and out since the previous turn began. */
void spin_wake(struct spin *spin, nsec now, size_t bytes);
/* A turn ended. Returns how long to poll before sleeping; 0: not at all. */
nsec spin_rest(struct spin *spin, nsec now);
/* Returns whether to poll now, or once more after others had the processor. */
bool spin_looks(struct spin *spin, nsec now);

#endif
