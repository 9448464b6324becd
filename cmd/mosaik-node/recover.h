/*
 * recover.h - recover: makes this host the only voter of every store in its data directory, and of the lock group.
 */
#ifndef NODE_RECOVER_H
#define NODE_RECOVER_H

#include "cmd/mosaik-node/settings.h"

/* Returns the exit status, or ends the process. */
int recover_run(const struct node_settings *settings);

#endif
