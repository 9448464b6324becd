/*
 * participant_disk.h - passes the state of a participant's disk to its group, and reports disk faults on stderr and as
 * faults of the node (node_set_trouble).
 */
#ifndef CMD_MEMBER_PARTICIPANT_DISK_H
#define CMD_MEMBER_PARTICIPANT_DISK_H

#include "cmd/member/participant.h"

void participant_disk_turn(struct participant *participant, msec now);   /* before node_group_turn */
void participant_disk_close(struct participant *participant);            /* withdraws the fault */
/* Tells the store whether the group has other members. Both must be open. */
void participant_disk_update_members(struct participant *participant);

#endif
