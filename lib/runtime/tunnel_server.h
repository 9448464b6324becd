/*
 * tunnel_server.h - mosaik-bootstrap --stdio: a socket on this host for a node elsewhere, which uses it through a pipe (tunnel.h).
 *
 * It sends packets to members of the network only, and to whoever has sent it one. What is in them it neither reads nor changes.
 */
#ifndef RUNTIME_OUTPOST_H
#define RUNTIME_OUTPOST_H

#include "runtime/runtime.h"

struct outpost;

struct outpost_options {
	struct runtime *runtime;     /* a node of the network, on this host; borrowed */
	int in, out;                 /* the pipe; borrowed */
	void (*ended)(void *self);   /* the other side is gone */
	void *self;
};

MUST_CHECK enum error outpost_open(const struct outpost_options *options,
	struct outpost **out);   /* ERROR_SYSTEM, errno says why */
void outpost_close(struct outpost *outpost);   /* before the runtime closes; NULL is fine */

#endif
