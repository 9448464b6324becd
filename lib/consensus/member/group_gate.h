/*
 * group_gate.h - the gate, which keeps a group readable by version 0.4 until an operator ends the upgrade.
 *
 *      CLOSED --- group_gate_open ---> OPEN <--- group_gate_open, or the first gated command --- ON_USE
 *
 * A command is gated if it needs a capability of SKILLS_GATED (wire/skill.h). The id of a history records whether it starts as
 * ON_USE (lineage_id.h). The log and the snapshots record that it is OPEN (state/replica.h), which is permanent.
 */
#ifndef GROUPS_GROUP_GATE_H
#define GROUPS_GROUP_GATE_H

#include "consensus/member/group.h"

/* Reports carry these numbers. */
enum gate_state {
	GATE_UNKNOWN, /* this member is no voter, so it may not have the entry that opened the gate yet */
	GATE_CLOSED, /* gated commands fail with ERROR_OLDER_MEMBER */
	GATE_ON_USE, /* the history was created outside an upgrade, and 0.4 can still join it */
	GATE_OPEN /* 0.4 receives no data, and refuses the store */
};

enum gate_state group_gate(const struct group *group);

/* During an upgrade, a new history starts as CLOSED, and one that is ON_USE refuses gated commands. It is set at first. */
void group_gate_set_upgrading(struct group *group, bool is_upgrading);
bool group_gate_is_upgrading(const struct group *group);

/*
 * Opens the gate. Returns OK only once that is committed, and ERROR_BUSY until then, so call it again.
 * ERROR_OLDER_MEMBER: a member is older, or a voter is not connected. ERROR_NOT_LEADER: this member cannot append entries.
 */
MUST_CHECK enum error group_gate_open(struct group *group, msec now);

#endif
