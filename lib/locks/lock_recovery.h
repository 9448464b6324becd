/*
 * lock_recovery.h - the last resort when the lock group has lost its quorum: one survivor starts an empty history.
 *
 * The survivor may have missed a grant, so its locks are not carried over. Instead it owes a pause (lock_server.h).
 */
#ifndef COLLECTIONS_LOCK_RECOVERY_H
#define COLLECTIONS_LOCK_RECOVERY_H

#include "locks/lock_record.h"

/*
 * Plans the recovery of a server that is not running. image: what its store holds, which may be nothing. seed: random.
 * Changes *record, and returns the request that replaces the content of the store; taken by the caller. Write the record
 * first, then the request.
 */
struct persist *lock_recovery_plan(const struct image *image, uint64_t seed, struct lock_record *record);

#endif
