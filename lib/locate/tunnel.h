/*
 * tunnel.h - a peer that is a command, "exec:ssh host mosaik-bootstrap --stdio": packets go through its stdin and stdout.
 *
 * On the other host the command is a node, and has a socket for us (tunnel_server.h). Through that one we reach everybody who can be reached there,
 * and are reached. When the command ends, it is started again.
 */
#ifndef RUNTIME_TUNNEL_H
#define RUNTIME_TUNNEL_H

#include "base/address.h"
#include "base/log.h"
#include "local/local.h"

#define TUNNEL_PREFIX "exec:"

struct uv_loop_s;
struct quic;
struct tunnel;

struct tunnel_options {
	struct uv_loop_s *loop;      /* all borrowed */
	struct quic *endpoint;
	const struct log *log;
	warner *warn;                /* NULL: what goes wrong is only logged */
	const char *text;            /* with TUNNEL_PREFIX */
	void (*reached)(void *self, const struct dial *node); /* the node over there, each time that the command runs */
	void (*failed)(void *self);  /* the command has ended; it will be started again */
	void *self;
};

bool tunnel_is(const char *text);   /* does it begin with TUNNEL_PREFIX? */
/* NULL: there are too many. The command cannot be started: failed() is called later. */
struct tunnel *tunnel_open(const struct tunnel_options *options);
void tunnel_close(
	struct tunnel *tunnel);   /* ends the command; then the loop must run until the handles are closed; NULL is fine */

/* Adds to each address in `dial` that our socket is to try: the same one, seen from over there. Does nothing while the command does not run. */
void tunnel_add_ways(const struct tunnel *tunnel, struct dial *dial);
/* Where others reach us over there. */
const struct dial *tunnel_own(const struct tunnel *tunnel);

#endif
