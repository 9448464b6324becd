/*
 * groups.h - evaluates the status that members report for their group.
 */
#ifndef CATALOG_GROUPS_H
#define CATALOG_GROUPS_H

#include "groups/group.h"

const char *groups_health(const struct group_status *status);        /* "good", "weak", "down" */
/* Returns whether status `a` is preferable to `b`: first a member in contact with a leader, then the higher Raft term. */
bool groups_is_fresher(const struct group_status *a, const struct group_status *b);

#endif
