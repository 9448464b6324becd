/*
 * lock_recovery.h - the last resort when the lock group has lost its quorum: one survivor starts an empty history.
 *
 * The survivor may have missed a grant, so its locks are not carried over. Instead it owes a pause (lock_server.h).
 */
#ifndef LOCKS_LOCK_RECOVERY_H
#define LOCKS_LOCK_RECOVERY_H

#include "stores/locks/lock_record.h"

/*
 * Plans the recovery of a stopped server. image: the content of its store, which may be empty. seed: random. Updates *record,
 * and returns a request that replaces the content of the store; the caller owns it. Write the record first, then the request.
 */
struct persist *lock_recovery_plan(const struct image *image, uint64_t seed, struct lock_record *record);

#endif
