/*
 * participant_handover.h - the clean stop of a member that keeps its vote. The node refuses new clients, answers pending
 * requests and transfers its leaderships.
 */
#ifndef CMD_PARTICIPANT_HANDOVER_H
#define CMD_PARTICIPANT_HANDOVER_H

#include "core/base/time.h"

#define HANDOVER_MAX 1000 /* msec */

struct participant;

/*
 * Starts or continues the handover, and returns true when the member may stop. It affects all groups of the node, which must be
 * about to stop. The participant must have a group, which needs a turn afterwards.
 */
bool participant_handover_turn(struct participant *participant, msec now);
msec participant_handover_deadline(const struct participant *participant);

#endif
