/*
 * group_fork.h - a member whose committed entries a leader contradicts keeps its files, and continues them as another history.
 *
 * The two histories then conflict (lineage.h) until an operator discards one. The fork has the voters of its parent, so it
 * has a leader only if a quorum of them was contradicted. Only the files of the group layer include this header.
 */
#ifndef GROUPS_GROUP_FORK_H
#define GROUPS_GROUP_FORK_H

#include "consensus/member/group.h"

void group_fork(struct group *group); /* after RAFT_DIVERGED */

/*
 * An operator discards the history `discarded` and keeps ours, which has no leader. If a fork has cost it its quorum, this
 * starts an election among the connected members, and returns true. The call must be repeated, like the order.
 */
bool group_fork_elect(struct group *group, const struct id *discarded);

#endif
