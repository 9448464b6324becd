/*
 * lock_remote.h - a lease from the lock servers (cmd/member/lock_service.h): one holder among all hosts that use them.
 */
#ifndef GROUP_LOCK_KEPT_H
#define GROUP_LOCK_KEPT_H

#include "cmd/mosaik-group/lock_local.h"

/* Acquires the lease and runs the command. The caller must hold the host lock. Returns the exit status. */
int lock_run_kept(struct wanted_lock *lock);

/* Declares for an operator that an expired holder's command has ended. Returns the exit status; EXIT_NO: there was no wait. */
int lock_free(const struct wanted_lock *lock);

#endif
