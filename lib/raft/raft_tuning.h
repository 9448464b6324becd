/*
 * raft_tuning.h - timing that each member chooses for itself. Members of one group may differ in it.
 */
#ifndef RAFT_RAFT_TUNING_H
#define RAFT_RAFT_TUNING_H

#include "raft/raft.h"

#define RAFT_RELUCTANCE_DEFAULT 2
#define RAFT_RELUCTANCE_MAX 100

/* For slow links. Its heartbeats are frequent enough for a follower with raft_timing_default, so the two can be mixed. */
extern const struct raft_timing raft_timing_wan;

/* Sets the factor by which a reluctant member multiplies its election timeout, from 2 to RAFT_RELUCTANCE_MAX. */
void raft_election_set_reluctance(struct raft *raft, unsigned factor);

#endif
