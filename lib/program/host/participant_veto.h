/*
 * participant_veto.h - keeps a replica without a history from bootstrapping an empty store while the real one may exist.
 *
 * The replica vetoes the bootstrap while it has a quarantined copy (participant_quarantine.h). Without --expect, it also does
 * while a peer that its node names has not answered, and while its directory has the store under another secret
 * (other_secret.h). It still joins a history.
 */
#ifndef CMD_PARTICIPANT_VETO_H
#define CMD_PARTICIPANT_VETO_H

#include "core/base/time.h"

struct participant;

enum veto_wait { VETO_WAITS_FOR_NOTHING, VETO_WAITS_FOR_PEER, VETO_WAITS_FOR_REPLICA /* which has cast a veto */ };

struct participant_veto {
	bool is_cast; /* by this replica */
	enum veto_wait wait;
	msec report_at; /* when the wait is reported; MSEC_NEVER: it was */
	msec check_at;
};

/* All three need the participant's group. The first turn must precede the group's first tick. */
bool participant_veto_is_cautious(const struct participant *participant); /* it could bootstrap, but has no --expect */
void participant_veto_turn(struct participant *participant, msec now);
msec participant_veto_deadline(const struct participant *participant);

#endif
