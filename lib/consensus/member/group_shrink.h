/*
 * group_shrink.h - lets a full group with an external state machine shrink.
 *
 * Every command adds to the log, even one that makes the machine delete data. A full group therefore admits one small command
 * a second, while the owner can follow it with a snapshot. A snapshot that would outgrow the ceiling is not used.
 */
#ifndef MEMBER_GROUP_SHRINK_H
#define MEMBER_GROUP_SHRINK_H

#include "consensus/member/group.h"
#include "consensus/state/log_base.h"

#define SHRINK_COMMAND_MAX 4096 /* bytes */
#define SHRINK_EVERY 1000 /* msec */

void group_shrink_allow(struct group *group, bool is_allowed); /* initially false */
uint64_t group_shrink_snapshot_max(const struct group *group); /* bytes: the present size of the state, and its room */
/* Like group_fold, without a copy. Takes the parts, whatever the result. */
bool group_fold_parts(struct group *group, msec now, uint64_t position, struct log_parts *parts);

#endif
