/*
 * lock_server_child.h - a lock client with a fixed port and --expect also runs a lock server, as a child process.
 */
#ifndef GROUP_LOCK_SERVER_CHILD_H
#define GROUP_LOCK_SERVER_CHILD_H

#include "cmd/mosaik-group/lock_local.h"

/* Starts the server on our port if both options are set; the client then uses another port. Exits on failure. */
void lock_server_child_start(struct lock_request *lock);
void lock_server_child_stop(void);         /* waits until its port is free */
bool lock_server_child_is_wanted(const struct lock_request *lock);

#endif
