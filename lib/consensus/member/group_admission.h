/*
 * group_admission.h - keeps a group that requires tickets from bootstrapping a second history.
 *
 * A peer that lists the group may have a history that we cannot see, because one of us refuses the other's ticket. A refusal by
 * the peer looks like silence. The group bootstraps only while refused and unconnected peers are fewer than `expect`.
 */
#ifndef GROUPS_GROUP_ADMISSION_H
#define GROUPS_GROUP_ADMISSION_H

#include "core/base/table.h"
#include "consensus/member/group.h"

void group_set_protected(struct group *group);
/* Returns whether that is a change, after which the group's deadline may be earlier. */
bool group_set_refused(struct group *group, const struct id *peer, bool is_refused);
const struct id_table *group_refused(const struct group *group); /* the keys; borrowed */
size_t group_bootstrap_obstacles(const struct group *group, msec now); /* see genesis_obstacles */

#endif
