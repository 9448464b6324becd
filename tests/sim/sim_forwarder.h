/* sim_forwarder.h - connects a forwarder to the stream of a stream_cluster, as cmd/mosaik-produce/replicated.c does. */
#ifndef SIM_FORWARDER_H
#define SIM_FORWARDER_H

#include "client/group/group_client.h"
#include "client/publish/forwarder.h"
#include "tests/sim/stream_cluster.h"

struct sim_forwarder_link {
	struct catalog_fetch fetch;
	struct group_client client; /* the owner calls group_client_fini */
	struct log_cluster *cluster;
	struct forwarder *forwarder;
};

/* Starts the node at this place as a guest. The pointers are borrowed. */
void sim_forwarder_start(struct sim_forwarder_link *link, struct log_cluster *cluster, size_t place,
	struct forwarder *forwarder);
bool sim_forwarder_on_fact(struct sim_forwarder_link *link, const struct node_fact *fact); /* true: it was a failover */
void sim_forwarder_turn(struct sim_forwarder_link *link);

#endif
