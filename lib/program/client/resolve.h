/*
 * resolve.h - `resolve STORE --discard HISTORY`, which ends a conflict between two histories (lineage/lineage.h).
 */
#ifndef CMD_CLIENT_RESOLVE_H
#define CMD_CLIENT_RESOLVE_H

#include "program/client/remote.h"

/*
 * Finds a member, orders that a history be discarded, and waits until it is gone. wanted: names the group; the rest is
 * filled in here. discard: as typed; NULL is a usage error. linger: msec to wait afterwards for the workers of that
 * history, at most until the deadline of -W. Returns the exit status, or ends the process.
 */
int resolve_discard(struct remote_wanted wanted, const char *discard, msec linger);

#endif
