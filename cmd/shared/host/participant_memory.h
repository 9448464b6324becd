/*
 * participant_memory.h - passes the memory limit and a store's quota to the node, and reports a fault when either is near.
 */
#ifndef CMD_PARTICIPANT_MEMORY_H
#define CMD_PARTICIPANT_MEMORY_H

#include "core/base/time.h"

struct participant;

/* The percentages that were last reported; 0: none. Only the largest store reports the budget of the process. */
struct participant_memory {
	unsigned of_budget, of_quota;
};

/* All three need an open group. */
void participant_memory_open(struct participant *participant, msec now);
void participant_memory_turn(struct participant *participant, msec now);
void participant_memory_close(struct participant *participant);

#endif
