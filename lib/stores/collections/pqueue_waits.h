/*
 * pqueue_waits.h - carries the age of a queue across a restart. The log has no times, so a replica stores those of a sample.
 *
 * The sample is evenly spread over the ready jobs. For each, it has 8 bytes of the checksum of its priority and key, and the
 * second since 1970 in which it became ready (8 bytes, big-endian). Other jobs count from the restart.
 */
#ifndef COLLECTIONS_PQUEUE_WAITS_H
#define COLLECTIONS_PQUEUE_WAITS_H

#include "consensus/state/state.h"

/* queue: the state of a pqueue. wall_ahead: the wall clock minus the state's clock, in msec. */

/* Appends at most size_max bytes, and omits jobs that have only just become ready. */
void pqueue_waits_sample(const struct state *queue, msec wall_ahead, size_t size_max, struct buffer *out);
/* Accepts any bytes. The cost is linear in the number of ready jobs. */
void pqueue_waits_restore(const struct state *queue, msec wall_ahead, struct bytes sample);

#endif
