/*
 * tunnel_server.h - mosaik-bootstrap --stdio: a UDP socket on this host that a remote node uses through a pipe (tunnel.h).
 *
 * It sends only to members of the network and to addresses that it has received from. It does not inspect or change packets.
 */
#ifndef RUNTIME_TUNNEL_SERVER_H
#define RUNTIME_TUNNEL_SERVER_H

#include "io/runtime/runtime.h"

struct tunnel_server;

struct tunnel_server_options {
	struct runtime *runtime;     /* the node on this host; borrowed */
	int in, out;                 /* the pipe; borrowed */
	void (*ended)(void *self);   /* the other end closed the pipe */
	void *self;
};

#define TUNNEL_SERVER_JOIN_MAX 1000 /* msec to wait for tunnel_server_is_ready */

/* Whether the node has the catalog, or has no peer to get it from. A client that is greeted earlier sees too few nodes. */
bool tunnel_server_is_ready(const struct runtime *runtime);
MUST_CHECK enum error tunnel_server_open(const struct tunnel_server_options *options,
	struct tunnel_server **out);                             /* ERROR_SYSTEM (errno) */
void tunnel_server_close(struct tunnel_server *tunnel_server);   /* call before the runtime closes; accepts NULL */

#endif
