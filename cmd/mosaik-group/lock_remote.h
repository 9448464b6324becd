/*
 * lock_remote.h - a lock that keepers give (cmd/member/lock_service.h): one holder on all hosts that ask the same ones.
 */
#ifndef GROUP_LOCK_KEPT_H
#define GROUP_LOCK_KEPT_H

#include "cmd/mosaik-group/lock_local.h"

/* To be called with the lock of this host. Waits for that of the keepers, and runs the command. Returns the exit status. */
int lock_run_kept(struct wanted_lock *lock);

/*
 * The command of an expired holder is over, although nobody can see that: an operator says so. Returns the exit status; EXIT_NO:
 * nobody has to wait for one.
 */
int lock_free(const struct wanted_lock *lock);

#endif
