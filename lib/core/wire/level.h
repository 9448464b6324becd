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

/* These three require a level of at most level_latest(). */
const char *level_release(unsigned level); /* such as "0.5"; level 0 includes all earlier releases */
uint64_t level_capabilities(unsigned level); /* those that a command of this level may need */
uint64_t level_markers(unsigned level); /* those that show that a node supports this level */

/* Returns the lowest level that has all these capabilities. Those of no level are ignored; no group accepts them. */
unsigned level_needed(uint64_t needs);
/* Returns the highest level that a node with these capabilities supports. */
unsigned level_supported(uint64_t skills);

/* Returns the bits that a node sets in its card while it is a voter of a group of this level. */
uint64_t level_closed_bits(unsigned level);
/* Like level_supported, but at most the level that those bits announce. */
unsigned level_announced(uint64_t skills);

#endif
