/*
 * lock_remote.h - a lease from the lock servers (program/locks/lock_service.h): one holder among all hosts that use them.
 */
#ifndef GROUP_LOCK_REMOTE_H
#define GROUP_LOCK_REMOTE_H

#include "cmd/mosaik-group/lock_local.h"

/* Acquires the lease and runs the command. The caller must hold the host lock. Returns the exit status. */
int lock_remote_run(struct lock_request *lock);

/* Declares for an operator that an expired holder's command has ended. Returns the exit status; EXIT_NO: there was no wait. */
int lock_remote_declare_dead(const struct lock_request *lock);

#endif
