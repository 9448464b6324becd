/*
 * participant_quarantine.h - a member whose data directory has a quarantined copy of its store.
 *
 * That copy may be the only one. So the member joins a history but vetoes a new one (participant_veto.h), and reports a fault
 * until the operator has moved every such copy away. The lock group is exempt, because it holds only leases.
 */
#ifndef CMD_PARTICIPANT_QUARANTINE_H
#define CMD_PARTICIPANT_QUARANTINE_H

#include "core/base/time.h"

struct participant;
struct store_found;

struct participant_quarantine {
	enum { QUARANTINE_NONE, QUARANTINE_WAITING, QUARANTINE_JOINED } phase; /* JOINED: the member has a history */
	msec check_at;
};

/* Both need the participant's group. */
void participant_quarantine_open(struct participant *participant, msec now, const struct store_found *found);
void participant_quarantine_turn(struct participant *participant, msec now);
msec participant_quarantine_deadline(const struct participant *participant);

#endif
