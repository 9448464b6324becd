/*
 * level.h - feature levels. Each release has one, and a group uses only the log commands of its own level and below.
 *
 * Logs, snapshots and messages contain these numbers. consensus/member/group_gate.h decides the level of a group.
 */
#ifndef WIRE_LEVEL_H
#define WIRE_LEVEL_H

#include "core/wire/skill.h"

#define LEVEL_MAX 15u /* the id of a history has four bits for a level */

unsigned level_latest(void); /* of this release */
unsigned level_previous(void); /* of the oldest release that we talk to; every group has at least this level */

/* Returns the markers of the levels up to this one, which is at most level_latest(). */
uint64_t level_markers(unsigned level);
/* Returns the highest level whose marker is among these capabilities, or 0. */
unsigned level_needed(uint64_t needs);
/* Whether a node with these capabilities runs this release or a later one. */
bool level_is_upgraded(uint64_t skills);

/* Returns the bit that a node sets in its card while it is a voter of a group below this level. level: 1 to level_latest(). */
uint64_t level_closed_bit(unsigned level);

#endif
