/*
 * tunnel_server.h - mosaik-bootstrap --stdio: a UDP socket on this host that a remote node uses through a pipe (tunnel.h).
 *
 * It sends only to members of the network and to addresses that it has received from. It does not inspect or change packets.
 */
#ifndef RUNTIME_OUTPOST_H
#define RUNTIME_OUTPOST_H

#include "runtime/runtime.h"

struct outpost;

struct outpost_options {
	struct runtime *runtime;     /* the node on this host; borrowed */
	int in, out;                 /* the pipe; borrowed */
	void (*ended)(void *self);   /* the other end closed the pipe */
	void *self;
};

MUST_CHECK enum error outpost_open(const struct outpost_options *options,
	struct outpost **out);   /* ERROR_SYSTEM (errno) */
void outpost_close(struct outpost *outpost);   /* call before the runtime closes; accepts NULL */

#endif
