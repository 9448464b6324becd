/*
 * named_peers.h - the peers that a user named (-p): their names are looked up, and again while nobody answers there.
 *
 * A peer whose name leads to another address by now is dialled there. A node looks after it has missed the peer for a second, a guest
 * whenever it asks once more.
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
	warner *warn;                       /* NULL: a name that is not found is only logged */
	char *const *text;                  /* PEERID@HOST:PORT[,HOST:PORT...], HOST:PORT, or a command: see tunnel.h */
	size_t count;
	/* These are the addresses of a peer; is_moved: others than before. Called from peers_open, too. Peers are numbered as they are found. */
	void (*found)(void *self, size_t peer, const struct dial *dial, bool is_moved);
	void (*failed)(void *self);         /* a name was not found; it will be looked up again */
	void *self;
};

/* ERROR_BAD_TEXT: *what is the peer at fault. */
MUST_CHECK enum error peers_open(const struct peers_options *options, struct peers **out, const char **what);
void peers_close(struct peers *peers); /* then the loop must run until the handles are closed; NULL is fine */

/* To be called every second or so: looks up the names of those whom the node misses. Its bootstrap peers have the same numbers. */
void peers_seek_missed(struct peers *peers, msec now, const struct node *node);
void peers_seek_all(struct peers *peers);

/* A node proved its key at this address. NULL is fine. */
void peers_met(struct peers *peers, const struct id *key, const struct address *at);
struct dial peers_named(const struct peers *peers, size_t index);   /* see runtime_named_peer */

const struct dial *peers_dial(const struct peers *peers, size_t peer); /* NULL: so many are not found yet */
size_t peers_sought(const struct peers *peers); /* how many are not found yet */
/* Through the commands among them: other ways to these addresses, and where we are reached ourselves. */
void peers_add_ways(const struct peers *peers, struct dial *dial);
void peers_add_own(const struct peers *peers, struct dial *own);
bool peers_are_sought_in_vain(const struct peers *peers); /* every one of these was looked up in vain at least once */

#endif
