/*
 * dht_loop.h - peer discovery through the BitTorrent DHT (--discover dht).
 *
 * Runs dht/dht_rendezvous.h on its own UDP socket, IPv4 only. Nothing is sent before dht_loop_open.
 */
#ifndef LOCATE_DHT_LOOP_H
#define LOCATE_DHT_LOOP_H

#include "core/base/log.h"
#include "mesh/dht/dht_rendezvous.h"
#include "io/local/local.h"

struct uv_loop_s;
struct dht_loop;

struct dht_loop_options {
	struct uv_loop_s *loop;				 /* borrowed */
	const struct log *log;				  /* borrowed */
	warner *warn;					   /* reports unusable routers; may be NULL */
	struct id network;
	struct address bound;				   /* the node's address, from links_address */
	const char *routers; /* DHT bootstrap nodes as HOST:PORT, separated by commas or whitespace; copied */
	enum {
		DHT_LOOP_NODE,
		DHT_LOOP_CLIENT,
		DHT_LOOP_CHECK
	} role; /* a client prefers cached records; a check ignores them */
	/* Fills in our dialable addresses, given the address that the DHT observes. With none, no record is published. */
	void (*own)(void *self, const struct address *seen, struct dial *out);
	bool (*is_member)(void *self, const struct id *peer); /* whether the peer is in our catalog */
	void (*found)(void *self, const struct dial *dial); /* a record was found; it may be stale */
	void *self;
};

/* Returns NULL on failure, with the reason in *why. */
struct dht_loop *dht_loop_open(const struct dht_loop_options *options, const char **why);
void dht_loop_close(struct dht_loop *dht); /* the loop must run until the handles are closed; accepts NULL */

void dht_loop_refresh(struct dht_loop *dht, bool is_alone); /* call about once a second, and when our addresses change */
void dht_loop_leave(struct dht_loop *dht); /* withdraws our record; accepts NULL */
struct dht_rendezvous_state dht_loop_state(const struct dht_loop *dht);

/* dht_search reads the records once, on its own loop, and publishes nothing. It blocks for up to 20 seconds. */
struct dht_search {
	size_t answers; /* responses from DHT nodes */
	struct address seen; /* our observed address; port 0: not reported */
	size_t count; /* records found */
	struct dial found[DHT_DIALS_MAX];
};
/* Returns false on failure, with the reason in *why. */
bool dht_search(const struct id *network, const struct address *bound, const char *routers, struct dht_search *out,
	const char **why);

#endif
