/*
 * arbiter.h - the arbiter of a host (raft/arbiter.h): a file in the folder in which the nodes of one network find each other.
 *
 * The file is a list of claims, and the first one of a pair counts. Every node holds it open from its start, so it is
 * the open file that decides and not its name: whoever removes the name, or the whole folder, changes nothing for the
 * pairs that there are. A pair whose file a member does not hold is never that member's.
 */
#ifndef RUNTIME_ARBITER_H
#define RUNTIME_ARBITER_H

#include "consensus/raft/arbiter.h"

/* folder: descriptor of a directory, taken; -1 is fine. Returns NULL without a folder, or if this host cannot be identified. */
struct arbiter *arbiter_open(int folder);
void arbiter_close(struct arbiter *arbiter);   /* NULL is fine */

/*
 * After somebody removed the file, nodes that start find another one. To be a pair with them we need that one as well:
 * arbiter_renew opens it, in the folder (a descriptor, taken; -1 is fine), and `place` is another from then on.
 */
bool arbiter_is_removed(const struct arbiter *arbiter);
void arbiter_renew(struct arbiter *arbiter, int folder);
void arbiter_refresh(struct arbiter *arbiter, const struct id *network);   /* does that if it has to be; NULL is fine */

#endif
