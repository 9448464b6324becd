/*
 * dht_world.h - a DHT in simulated time for testing its clients, with honest, dead and lying nodes and packet loss.
 *
 * Write tokens expire after 5 to 10 minutes, and a put with `cas` is refused where there is no item.
 */
#ifndef SIM_DHT_WORLD_H
#define SIM_DHT_WORLD_H

#include "core/base/rng.h"
#include "mesh/dht/dht.h"

#define DHT_WORLD_NODES_MAX 256
#define DHT_WORLD_CLIENTS_MAX 16

/* A client under test. Every callback receives `self`. */
struct dht_world_client {
	struct address at;
	void *self;
	void (*received)(void *self, msec now, const struct address *from, struct bytes packet);
	void (*tick)(void *self, msec now);
	msec (*deadline)(const void *self);
	bool (*next_packet)(void *self, struct dht_packet *out);
};

struct dht_world;

struct dht_world_options {
	uint64_t seed;
	size_t nodes;
	unsigned dead;               /* percent of the nodes; they stay in routing tables */
	unsigned lying;              /* percent of the nodes; they return nonexistent hosts near any target */
	unsigned loss;               /* percent of the packets */
	msec delay;                  /* added to the responses to get and put */
	msec router_delay;           /* and to find_node */
};

struct dht_world *dht_world_new(const struct dht_world_options *options);
void dht_world_free(struct dht_world *world);
#define DHT_WORLD_ROUTERS 3
struct address dht_world_router(const struct dht_world *world, size_t number); /* an honest live node */
void dht_world_add(struct dht_world *world, const struct dht_world_client *client);
void dht_world_remove(struct dht_world *world, const void *self);
void dht_world_run(struct dht_world *world, msec until);
msec dht_world_now(const struct dht_world *world);
size_t dht_world_packets(const struct dht_world *world);   /* sent by clients so far */
size_t dht_world_stray(const struct dht_world *world);     /* those sent to addresses that never had a node */
size_t dht_world_router_queries(const struct dht_world *world); /* find_node queries that have arrived */
size_t dht_world_peak(const struct dht_world *world); /* the most packets that one node received in 10 s, from all clients */

#endif
