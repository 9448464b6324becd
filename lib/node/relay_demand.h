/*
 * relay_demand.h - decides which members a relay dials when it receives a packet for a peer to which it has no connection.
 *
 * A request names only a peer, never an address, so a relay dials only addresses from the signed entries of its catalog. Each
 * requester has a token bucket. Peers and requesters are identified by the first 8 bytes of their ids, as in relay datagrams.
 */
#ifndef NODE_RELAY_DEMAND_H
#define NODE_RELAY_DEMAND_H

#include "core/base/table.h"
#include "mesh/discovery/catalog.h"

#define RELAY_DEMAND_MEMBERS_MAX 2048      /* dialled or held at a time */
#define RELAY_DEMAND_REQUESTERS_MAX 4096   /* with a bucket that is not full */
#define RELAY_DEMAND_BURST 64              /* dials per requester */
#define RELAY_DEMAND_PACE 250              /* msec per further dial */
#define RELAY_DEMAND_RETRY 500             /* msec after a failure in which the member is not dialled again */
#define RELAY_DEMAND_IDLE 45000 /* msec without a packet until a member is released; over two keep-alive intervals */

/* Zero-initialised, it is empty and valid. */
struct relay_demand {
	struct number_table members; /* id prefix -> the state of its dial */
	struct number_table requesters; /* id prefix -> msec *: when its bucket is full again */
};

struct relay_request {
	uint64_t requester, peer; /* id prefixes, big-endian */
};

enum relay_verdict {
	RELAY_DEMAND_REFUSE, /* reply that the peer is unreachable */
	RELAY_DEMAND_DIAL, /* dial the member, and hold the connection */
	RELAY_DEMAND_WAIT /* the member is being dialled */
};

struct relay_demand_ops {
	bool (*was_used)(void *self, const struct id *member); /* whether it was sent a packet since the last call */
	void (*release)(void *self, const struct id *member); /* the member is no longer held */
};

void relay_demand_fini(struct relay_demand *demand);
/* member: set for RELAY_DEMAND_DIAL. */
enum relay_verdict relay_demand_request(struct relay_demand *demand, msec now, const struct catalog *catalog,
	struct relay_request request, struct id *member);
/* Reports that the dial failed or the connection ended. Does nothing if the member is not held. */
void relay_demand_failed(struct relay_demand *demand, msec now, const struct id *member);
bool relay_demand_holds(const struct relay_demand *demand, const struct id *member);
/* Call about once a second. Releases idle members. */
void relay_demand_review(struct relay_demand *demand, msec now, const struct relay_demand_ops *ops, void *self);

#endif
