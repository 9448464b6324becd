/*
 * tunnel.h - a peer that is a command, "exec:ssh host mosaik-bootstrap --stdio". Packets travel over its stdin and stdout.
 *
 * On the remote host, the command runs a node and opens a UDP socket for us (tunnel_server.h). Through that socket we exchange
 * packets with every node reachable from there. The command is restarted when it exits or stalls (tunnel_watch.h).
 */
#ifndef LOCATE_TUNNEL_H
#define LOCATE_TUNNEL_H

#include "core/base/address.h"
#include "core/base/log.h"
#include "io/local/local.h"

#define TUNNEL_PREFIX "exec:"

struct uv_loop_s;
struct quic;
struct tunnel;

struct tunnel_options {
	struct uv_loop_s *loop;     /* all borrowed */
	struct quic *endpoint;
	const struct log *log;
	warner *warn;        /* NULL: failures are only logged */
	const char *text;           /* with TUNNEL_PREFIX */
	void (*reached)(void *self, const struct dial *node);   /* reports the remote node after each start */
	void (*failed)(void *self);                             /* the command exited and will be restarted */
	void *self;
};

bool tunnel_is_command(const char *text);  /* whether it starts with TUNNEL_PREFIX */
/* Returns NULL if there are too many tunnels. A command that cannot be started is reported through failed(). */
struct tunnel *tunnel_open(const struct tunnel_options *options);
void tunnel_close(struct tunnel *tunnel); /* stops the command; the loop must run until the handles are closed; accepts NULL */

/* Adds a tunnelled copy of each direct address in `dial`. Does nothing while the command is not running. */
void tunnel_add_paths(const struct tunnel *tunnel, struct dial *dial);
/* Returns our addresses on the remote host. */
const struct dial *tunnel_own(const struct tunnel *tunnel);
msec tunnel_recovers_until(const struct tunnel *tunnel); /* see tunnel_outage */

#endif
