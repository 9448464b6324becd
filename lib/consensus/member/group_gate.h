/*
 * group_gate.h - the gates, which keep a group readable by earlier releases until an operator ends the upgrade.
 *
 * Each feature level (wire/level.h) has a gate for its commands. Opening one also opens those below it.
 *
 *      CLOSED --- group_gate_open ---> OPEN <--- group_gate_open, or the first command of that level --- ON_USE
 *
 * The id of a history records the highest gate that starts as ON_USE (lineage_id.h). The log and the snapshots record the
 * highest that is OPEN (state/replica.h), which is permanent.
 */
#ifndef GROUPS_GROUP_GATE_H
#define GROUPS_GROUP_GATE_H

#include "consensus/member/group.h"

/* Reports carry these numbers. */
enum gate_state {
	GATE_UNKNOWN, /* this member is no voter, so it may not have the entry that opened the gate yet */
	GATE_CLOSED, /* its commands fail with ERROR_OLDER_MEMBER */
	GATE_ON_USE, /* the history was created at this level, and earlier releases can still join it */
	GATE_OPEN /* earlier releases receive no data, and refuse the store */
};

enum gate_state group_gate(const struct group *group, unsigned level);
unsigned group_gate_level(const struct group *group); /* the group's level: the highest that is ON_USE or OPEN */
unsigned group_gate_open_level(const struct group *group); /* the highest that is OPEN */

/* A new history starts at most at the network's level, and no gate above that opens on use. It is 0 at first. */
void group_gate_set_network_level(struct group *group, unsigned level);
unsigned group_gate_network_level(const struct group *group);

/*
 * Opens a gate. Returns OK only once that is committed, and ERROR_BUSY until then, so call it again.
 * ERROR_OLDER_MEMBER: a member is older, or a voter is not connected. ERROR_NOT_LEADER: this member cannot append entries.
 */
MUST_CHECK enum error group_gate_open(struct group *group, msec now, unsigned level);

#endif
