/*
 * lock_server_child.h - a lock client with a fixed port and --expect also runs a lock server, as a child process.
 */
#ifndef GROUP_LOCK_KEEPER_H
#define GROUP_LOCK_KEEPER_H

#include "cmd/mosaik-group/lock_local.h"

/* Starts the server on our port if both options are set; the client then uses another port. Exits on failure. */
void lock_keeper_start(struct wanted_lock *lock);
void lock_keeper_stop(void);         /* waits until its port is free */

#endif
