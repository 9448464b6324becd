/* pool_peers.h - carries the gossip of stores/pool/pool_gossip.h between the members of the registry. */
#ifndef BOOTSTRAP_POOL_PEERS_H
#define BOOTSTRAP_POOL_PEERS_H

#include "cmd/mosaik-bootstrap/stores.h"
#include "stores/pool/pool_agent.h"

/* The owner sets the first member, and zeroes the rest. */
struct pool_peers {
	struct pool_agent *agent; /* borrowed */
	uint64_t revision; /* of the catalog */
	msec review_at; /* its deadline */
	msec ask_at;
};

/* registry: NULL if the daemon is no member yet. */
void pool_peers_turn(struct pool_peers *peers, msec now, const struct catalog *catalog, struct served_store *registry);
void pool_peers_on_message(struct pool_peers *peers, msec now, struct served_store *registry, const struct group_fact *fact);

#endif
