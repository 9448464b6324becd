/*
 * dht_loop.h - nodes of one network find each other through BitTorrent's DHT, wherever they are: --discover dht.
 *
 * The board of dht/dht_rendezvous.h with a UDP socket of its own, IPv4 only. Nothing is sent before somebody opens it.
 */
#ifndef RUNTIME_DHT_LOOP_H
#define RUNTIME_DHT_LOOP_H

#include "base/log.h"
#include "dht/dht_rendezvous.h"
#include "local/local.h"

struct uv_loop_s;
struct dht_loop;

struct dht_loop_options {
	struct uv_loop_s *loop;      /* borrowed */
	const struct log *log;       /* borrowed */
	warner *warn;                /* NULL: nobody is told that the routers are not found */
	struct id network;
	struct address bound;        /* the node's own, as links_address has it */
	const char *routers;         /* HOST:PORT, with commas or blanks between them: nodes of the DHT that know others; copied */
	/* Fills in what others can dial, given where the DHT sees this host. No address: nobody is told of us. */
	void (*own)(void *self, const struct address *seen, struct dial *out);
	bool (*is_member)(void *self, const struct id *peer); /* is it in our catalog? */
	void (*found)(void *self, const struct dial *dial); /* a member was there some time ago */
	void *self;
};

/* NULL: *why says why not. */
struct dht_loop *dht_loop_open(const struct dht_loop_options *options, const char **why);
void dht_loop_close(struct dht_loop *dht); /* then the loop must run until the handles are closed; NULL is fine */

void dht_loop_refresh(struct dht_loop *dht,
	bool is_alone); /* to be called every second or so, and when our addresses have changed */
void dht_loop_leave(struct dht_loop *dht); /* nobody shall find us there any more; NULL is fine */
struct dht_board_state dht_loop_state(const struct dht_loop *dht);

/* Reads the board once, on a loop of its own, and leaves no note. It may take ten seconds. */
struct dht_search {
	size_t answers;      /* of nodes of the DHT */
	struct address seen; /* where they see this host; port 0: they do not say */
	size_t count;        /* members that left a note */
	struct dial found[DHT_BOARD_DIALS];
};
/* false: it cannot be read, and *why says why not. */
bool dht_search(const struct id *network, const struct address *bound, const char *routers, struct dht_search *out,
	const char **why);

#endif
