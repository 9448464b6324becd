/*
 * named_peers.h - resolves the peers given with -p, and resolves them again while they are unreachable.
 *
 * If a name resolves to a new address, the peer is dialled there. A node resolves again after it has missed the peer for a
 * second; a client does so on each retry.
 */
#ifndef RUNTIME_PEERS_H
#define RUNTIME_PEERS_H

#include "base/address.h"
#include "base/log.h"
#include "base/time.h"
#include "local/local.h"

struct uv_loop_s;
struct quic;
struct node;
struct peers;

struct peers_options {
	struct uv_loop_s *loop;             /* all borrowed */
	struct quic *endpoint;
	const struct log *log;
	warner *warn;                       /* NULL: resolution failures are only logged */
	char *const *text;                  /* PEERID@HOST:PORT[,HOST:PORT...], HOST:PORT, or a command: see tunnel.h */
	size_t count;
	/* Reports the addresses of a peer; is_moved: they replace earlier ones. May be called from inside named_peers_open.
	 * Peers are numbered in the order in which they resolve. */
	void (*found)(void *self, size_t peer, const struct dial *dial, bool is_moved);
	void (*failed)(void *self);         /* a lookup failed and will be retried */
	void *self;
};

/* ERROR_BAD_TEXT: *what is the invalid peer. */
MUST_CHECK enum error peers_open(const struct peers_options *options, struct peers **out, const char **what);
void peers_close(struct peers *peers); /* the loop must run until the handles are closed; accepts NULL */

/* Call about once a second. Resolves the bootstrap peers that the node is missing; both use the same numbering. */
void peers_seek_missed(struct peers *peers, msec now, const struct node *node);
void peers_seek_all(struct peers *peers);

/* Records the key that a node authenticated with at this address. Accepts NULL. */
void peers_met(struct peers *peers, const struct id *key, const struct address *at);
struct dial peers_named(const struct peers *peers, size_t index);   /* see runtime_named_peer */

const struct dial *peers_dial(const struct peers *peers, size_t peer); /* NULL: not resolved yet */
size_t peers_sought(const struct peers *peers);
/* For the tunnels among the peers: add the tunnelled paths to `dial`, and our addresses at the far ends to `own`. */
void peers_add_ways(const struct peers *peers, struct dial *dial);
void peers_add_own(const struct peers *peers, struct dial *own);
bool peers_are_sought_in_vain(const struct peers *peers); /* every unresolved peer has failed at least once */

#endif
