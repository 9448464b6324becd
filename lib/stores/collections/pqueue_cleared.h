/*
 * pqueue_cleared.h - distinguishes a queue that was cleared from one whose workers have emptied it.
 */
#ifndef COLLECTIONS_PQUEUE_CLEARED_H
#define COLLECTIONS_PQUEUE_CLEARED_H

#include "consensus/state/state.h"

/* Whether the queue has had no job since a `clear`. Snapshots do not store that, so it is false after one was loaded. */
bool pqueue_is_cleared(const struct state *state);

#endif
