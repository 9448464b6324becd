/*
 * dht_lookup.h - the iterative Kademlia lookup (BEP 5): query the nodes nearest to a target for nearer ones, until the nearest
 * have all responded.
 *
 * Referrals are untrusted. Each host is queried once, a public node cannot refer us to a private address, and a lookup sends at
 * most DHT_QUERIES_MAX queries.
 */
#ifndef DHT_DHT_LOOKUP_H
#define DHT_DHT_LOOKUP_H

#include "core/base/time.h"
#include "mesh/dht/dht.h"

#define DHT_NODES_MAX 64
#define DHT_NEAREST 8      /* nodes that store an item */
#define DHT_QUERIES_MAX 100
#define DHT_CONCURRENCY 4
#define DHT_TIMEOUT_MIN 1000 /* msec until a lookup continues without a node; longer on a slow path */

struct dht_node {
	struct krpc_node contact;
	enum { DHT_UNQUERIED, DHT_PENDING, DHT_TIMED_OUT, DHT_ANSWERED, DHT_REFUSED, DHT_STORING } state;
	bool is_router;              /* used only for referrals; its id is ignored */
	bool is_awaited;             /* a request has no response yet; a repeated query keeps its transaction id */
	uint32_t transaction;
	msec first_asked_at, asked_at;
	int64_t sequence;            /* of the item that it stores; 0: none */
	uint8_t token[KRPC_TOKEN_MAX];
	size_t token_size;
};

struct dht_lookup {
	struct krpc_id target;
	struct dht_node node[DHT_NODES_MAX]; /* nearest first, routers last */
	size_t count;
	unsigned queries;
};

/* If the target is the same as before, responses to the earlier queries remain acceptable. A new lookup must be all zeros. */
void dht_lookup_begin(struct dht_lookup *lookup, msec now, const struct krpc_id *target);
void dht_lookup_add_router(struct dht_lookup *lookup, const struct address *address);
void dht_lookup_add(struct dht_lookup *lookup, const struct krpc_node *node);
void dht_lookup_add_referral(struct dht_lookup *lookup, const struct krpc_node *node, const struct address *by);

/* Returns the next node to query and marks it as pending, or NULL if there is none now. Valid until a node is added.
 * transaction: used unless the query is a repetition. */
struct dht_node *dht_lookup_next(struct dht_lookup *lookup, msec now, uint32_t transaction);
/* Returns the node with an unanswered request of the last DHT_RESPONSE_WAIT that matches, or NULL. */
struct dht_node *dht_lookup_match(struct dht_lookup *lookup, msec now, const struct address *at, uint32_t transaction);
void dht_lookup_tick(struct dht_lookup *lookup, msec now, msec timeout);
msec dht_lookup_deadline(const struct dht_lookup *lookup, msec timeout);
bool dht_lookup_is_unanswered(const struct dht_lookup *lookup); /* queries have timed out, and at most routers have responded */
bool dht_lookup_is_over(const struct dht_lookup *lookup);
void dht_lookup_retry(struct dht_lookup *lookup); /* nodes that timed out may be queried again */

#endif
