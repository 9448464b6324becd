/*
 * groups_gate.h - the input that the gates of all hosted groups share (member/group_gate.h).
 */
#ifndef SERVICE_GROUPS_GATE_H
#define SERVICE_GROUPS_GATE_H

#include "consensus/service/groups.h"

void groups_set_upgrading(struct groups *groups, bool is_upgrading); /* group_gate_set_upgrading */

#endif
