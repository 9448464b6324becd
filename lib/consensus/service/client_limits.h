/*
 * client_limits.h - how many clients a member serves.
 *
 * A watcher is a client that follows a group. Watchers stay connected for a long time, so they may use only a part of the
 * clients of a group and of the connections of a node. The rest remains for reads and writes.
 */
#ifndef SERVICE_CLIENT_LIMITS_H
#define SERVICE_CLIENT_LIMITS_H

#include "core/wire/limits.h"

#define GROUP_CLIENTS_MAX 2048 /* of one group, including watchers */
#define GROUP_WATCHERS_MAX 1024
#define NODE_WATCHERS_MAX (CONNECTIONS_MAX - (GROUP_CLIENTS_MAX - GROUP_WATCHERS_MAX))

/* Bytes of buffers for one client; see serve_memory.c. A window starts at the minimum. */
#define CLIENT_SHARE_MIN (64u << 10)
#define CLIENT_SHARE_MAX (8u << 20)

#endif
