/*
 * named_peers.h - resolves the peers given with -p, and resolves them again from time to time.
 *
 * If a name resolves to a new address, the peer is dialled there. A node resolves again after it has missed the peer for a
 * second; a client does so on each retry. A name without a peer id refers to all the nodes at its addresses, so a node also
 * resolves it every 30 s, or every 3 s while it has no neighbour. Both also resolve when all their connections are silent.
 */
#ifndef LOCATE_NAMED_PEERS_H
#define LOCATE_NAMED_PEERS_H

#include "core/base/address.h"
#include "core/base/log.h"
#include "core/base/time.h"
#include "io/local/local.h"

struct uv_loop_s;
struct quic;
struct node;
struct named_peers;

struct named_peers_options {
	struct uv_loop_s *loop;       /* all borrowed */
	struct quic *endpoint;
	const struct log *log;
	warner *warn;                 /* NULL: resolution failures are only logged */
	char *const *text;            /* PEERID@HOST:PORT[,HOST:PORT...], HOST:PORT, or a command: see tunnel.h */
	size_t count;
	/* Reports the addresses of a peer; is_moved: they replace earlier ones. May be called from inside named_peers_open.
	 * Peers are numbered in the order in which they resolve. */
	void (*found)(void *self, size_t peer, const struct dial *dial, bool is_moved);
	/* Follows every lookup of a name without a peer id, with all its addresses. */
	void (*resolved)(void *self, size_t peer, const struct address *address, size_t count);
	void (*failed)(void *self);   /* a lookup failed and will be retried */
	void *self;
};

/* ERROR_BAD_TEXT: *what is the invalid peer. */
MUST_CHECK enum error named_peers_open(const struct named_peers_options *options, struct named_peers **out, const char **what);
void named_peers_close(struct named_peers *named_peers); /* the loop must run until the handles are closed; accepts NULL */

/* Call about once a second. Resolves the bootstrap peers that are due; the node uses the same numbering. */
void named_peers_resolve_missing(struct named_peers *named_peers, msec now, const struct node *node);
void named_peers_resolve_all(struct named_peers *named_peers);
/*
 * A name without a peer id may have more addresses than its dial holds. Returns the next of the others, each once per lookup.
 * The count is 0 when none is left.
 */
struct dial named_peers_take_rest(struct named_peers *named_peers);

/* Records the key that a node authenticated with at this address. Accepts NULL. */
void named_peers_set_key(struct named_peers *named_peers, const struct id *key, const struct address *at);
struct id named_peers_occupant(const struct named_peers *named_peers, size_t index); /* see runtime_named_occupant */
struct dial named_peers_get(const struct named_peers *named_peers, size_t index);   /* see runtime_named_peer */

const struct dial *named_peers_dial(const struct named_peers *named_peers, size_t peer); /* NULL: not resolved yet */
bool named_peers_is_set(const struct named_peers *named_peers, size_t peer);             /* a name without a peer id */
size_t named_peers_unresolved(const struct named_peers *named_peers);
/* For the tunnels among the peers: add the tunnelled paths to `dial`, and our addresses at the far ends to `own`. */
void named_peers_add_paths(const struct named_peers *named_peers, struct dial *dial);
void named_peers_add_own(const struct named_peers *named_peers, struct dial *own);
msec named_peers_recover_until(const struct named_peers *named_peers);    /* the latest tunnel_recovers_until, or 0 */
bool named_peers_lookups_failed(const struct named_peers *named_peers);   /* every unresolved peer has failed at least once */

#endif
