/*
 * lock_server_child.h - a locker that others know by its port, and that says how many of them there are (--expect), keeps the locks of
 * its network for as long as it runs.
 */
#ifndef GROUP_LOCK_KEEPER_H
#define GROUP_LOCK_KEEPER_H

#include "cmd/mosaik-group/lock_local.h"

/*
 * Starts a process that keeps locks at our port, if we are such a locker. We then ask it like the others, from another port. Ends the
 * process if it cannot be started.
 */
void lock_keeper_start(struct wanted_lock *lock);
void lock_keeper_stop(void);         /* waits until its port is free */

#endif
