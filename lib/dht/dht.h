/*
 * dht.h - a BitTorrent DHT client that gets and puts small signed items (BEP 44).
 *
 * A state machine without I/O. It is a read-only node (BEP 43): it answers no queries and is in no routing table.
 */
#ifndef DHT_DHT_H
#define DHT_DHT_H

#include "base/log.h"
#include "base/time.h"
#include "dht/krpc.h"

#define DHT_LOOKUPS_MAX 8          /* concurrent lookups */
#define DHT_PACKET_MAX 1400

struct dht;

struct dht_packet {
	struct address to;
	size_t size;
	uint8_t data[DHT_PACKET_MAX];
};

struct dht_fact {
	enum {
		DHT_FOUND,         /* an item newer than any found so far; more may follow */
		DHT_LOOKUP_DONE,   /* count: nodes that responded */
		DHT_STORED         /* count: nodes that accepted the item */
	} kind;
	size_t search;
	size_t count;
	size_t asked;              /* queries or puts sent */
};

struct dht *dht_new(const struct crypto *crypto, const struct log *log, uint64_t seed);   /* both borrowed */
void dht_free(struct dht *dht);                                                           /* accepts NULL */

void dht_add_router(struct dht *dht, const struct address *router);   /* a bootstrap node */
size_t dht_routers(const struct dht *dht);

/* Looks up the newest item for a key and salt. search: a number below DHT_LOOKUPS_MAX; its previous state is discarded. */
void dht_get(struct dht *dht, msec now, size_t search, const struct id *key, struct bytes salt);
const struct krpc_item *dht_item(const struct dht *dht, size_t search); /* value.size 0: none; borrowed until the next call */
/* Stores an item (sequence number and bencoded value) at the nodes that the lookup found. Call it within a few minutes of
 * DHT_LOOKUP_DONE; it may be repeated. This is a compare-and-swap: nodes whose item changed since the lookup refuse. */
void dht_put(struct dht *dht, msec now, size_t search, const struct keypair *pair, const struct krpc_item *item);

void dht_received(struct dht *dht, msec now, const struct address *from, struct bytes packet);
void dht_tick(struct dht *dht, msec now);
msec dht_deadline(const struct dht *dht);
bool dht_next_packet(struct dht *dht, struct dht_packet *out);
bool dht_next_fact(struct dht *dht, struct dht_fact *out);

/* Returns our address as the last responding node observed it, with the port of the DHT socket. Port 0: not reported. */
struct address dht_seen(const struct dht *dht);

#endif
