/* replica_life_internal.h - shared by replica_life.c, which opens and closes replicas, and replica_life_leave.c. */
#ifndef HOSTING_REPLICA_LIFE_INTERNAL_H
#define HOSTING_REPLICA_LIFE_INTERNAL_H

#include "stores/hosting/replica_life.h"

void replica_life_advance_removal(struct replica_life *life, msec now); /* it is not configured */
/* Advances a handover or a drain, or undoes one that was cancelled. The replica is configured and served. */
void replica_life_advance_drain(struct replica_life *life, msec now);
bool replica_life_hands_over(const struct replica_life *life, bool is_forced);

#endif
