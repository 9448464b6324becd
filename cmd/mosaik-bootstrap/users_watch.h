/*
 * users_watch.h - reports a fault while the certificate of the host's users is revoked and the daemon's is not.
 */
#ifndef BOOTSTRAP_USERS_WATCH_H
#define BOOTSTRAP_USERS_WATCH_H

#include "mesh/access/host_file.h"
#include "node/node.h"

/* A zero-initialised one watches nothing. */
struct users_watch {
	struct id ca[HOST_FILE_PARTS_MAX];
	uint32_t serial[HOST_FILE_PARTS_MAX];
	size_t count;
};

/* text: of the users' host file; borrowed; NULL: there is none. */
void users_watch_init(struct users_watch *watch, const char *text);
void users_watch_turn(struct users_watch *watch, struct node *node);

#endif
