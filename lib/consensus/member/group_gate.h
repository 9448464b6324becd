/*
 * group_gate.h - the gate, which keeps a group readable by the previous release until an operator ends the upgrade.
 *
 * It guards the commands of the latest feature level (wire/level.h). All others are always accepted.
 *
 *      CLOSED --- group_gate_open ---> OPEN <--- group_gate_open, or the first command of that level --- ON_USE
 *
 * The id of a history records whether the gate starts as ON_USE (lineage_id.h). The log and the snapshots record the level that
 * is in use (state/replica.h), which never falls. A leader raises it to that of the previous release.
 */
#ifndef GROUPS_GROUP_GATE_H
#define GROUPS_GROUP_GATE_H

#include "consensus/member/group.h"

/* Reports carry these numbers. */
enum gate_state {
	GATE_UNKNOWN, /* this member is no voter, so it may not have the entry that opened the gate yet */
	GATE_CLOSED, /* its commands fail with ERROR_OLDER_MEMBER */
	GATE_ON_USE, /* the history was created at this level, and the previous release can still join it */
	GATE_OPEN /* the previous release receives no data, and refuses the store */
};

enum gate_state group_gate(const struct group *group, unsigned level);
unsigned group_gate_level(
	const struct group *group); /* the latest level if the gate is ON_USE or OPEN, else the previous one */
unsigned group_gate_open_level(const struct group *group); /* the level that the log records */

/* A new history starts at most at the network's level, and the gate opens on use only at the latest. At first: the previous. */
void group_gate_set_network_level(struct group *group, unsigned level);
unsigned group_gate_network_level(const struct group *group);

/*
 * Raises the level that the log records. Returns OK only once that is committed, and ERROR_BUSY until then, so call it again.
 * For the latest level, ERROR_OLDER_MEMBER: a member is older, or a voter is not connected.
 * ERROR_NOT_LEADER: this member cannot append entries.
 */
MUST_CHECK enum error group_gate_open(struct group *group, msec now, unsigned level);

/* For group_turn.c. Returns whether it has appended the entry that raises the group to the previous level. */
bool group_gate_turn(struct group *group);

#endif
