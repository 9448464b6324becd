/*
 * client_restore.h - a member reports the last restore of a backup to each client with a session, as a reset with ticket 0.
 */
#ifndef SERVICE_CLIENT_RESTORE_H
#define SERVICE_CLIENT_RESTORE_H

#include <stdint.h>

struct client;

/* The position of that restore, or 0 if none was reported on this link. CLIENT_ROOM follows a change. */
uint64_t client_restored_at(const struct client *client);

#endif
