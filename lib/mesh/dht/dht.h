/*
 * dht.h - a BitTorrent DHT client that gets and puts small signed items (BEP 44).
 *
 * A state machine without I/O. It is a read-only node (BEP 43): it answers no queries and is in no routing table.
 */
#ifndef DHT_DHT_H
#define DHT_DHT_H

#include "core/base/log.h"
#include "core/base/time.h"
#include "mesh/dht/krpc.h"

#define DHT_LOOKUPS_MAX 8          /* concurrent lookups */
#define DHT_PACKET_MAX 1400
#define DHT_CONTACTS_MAX 32
#define DHT_RESPONSE_WAIT 15000    /* msec for which a response is accepted, even after its lookup is done */

struct dht;

struct dht_packet {
	struct address to;
	size_t size;
	uint8_t data[DHT_PACKET_MAX];
};

struct dht_fact {
	enum dht_fact_kind {
		DHT_FOUND,         /* an item newer than any found so far; more may follow, also after DHT_LOOKUP_DONE */
		DHT_LOOKUP_DONE,   /* count: nodes that responded */
		DHT_STORED         /* count: nodes that accepted the item */
	} kind;
	size_t search;
	size_t count;
	size_t asked;              /* queries or puts sent */
};

struct dht *dht_new(const struct crypto *crypto, const struct log *log, uint64_t seed);   /* both borrowed */
void dht_free(struct dht *dht);          /* accepts NULL */

/* Adds a bootstrap node, if necessary in place of the oldest. Returns false if it is already known. */
bool dht_add_router(struct dht *dht, const struct address *router);
/* Contacts are nodes that have responded. Lookups start at them, which spares the routers. */
void dht_add_contact(struct dht *dht, const struct krpc_node *node);
size_t dht_contacts(const struct dht *dht, struct krpc_node out[DHT_CONTACTS_MAX]);
bool dht_has_nodes(const struct dht *dht); /* whether there is a router or a contact */
bool dht_has_responded(const struct dht *dht); /* whether any node has ever responded */

/* Looks up the newest item for a key and salt. search: a number below DHT_LOOKUPS_MAX; its previous state is discarded. */
void dht_get(struct dht *dht, msec now, size_t search, const struct id *key, struct bytes salt);
const struct krpc_item *dht_item(const struct dht *dht, size_t search); /* value.size 0: none; borrowed until the next call */
/* Stores an item (sequence number and bencoded value) at the nodes that the lookup found. Call it within a few minutes of
 * DHT_LOOKUP_DONE; it may be repeated. Nodes that had an item refuse if it has changed since (compare-and-swap). */
void dht_put(struct dht *dht, msec now, size_t search, const struct keypair *pair, const struct krpc_item *item);

void dht_received(struct dht *dht, msec now, const struct address *from, struct bytes packet);
void dht_tick(struct dht *dht, msec now);
msec dht_deadline(const struct dht *dht);
bool dht_next_packet(struct dht *dht, struct dht_packet *out);
bool dht_next_fact(struct dht *dht, struct dht_fact *out);

/* Returns our address as most DHT nodes observe it, with the port of the DHT socket. Port 0: not reported. */
struct address dht_seen(const struct dht *dht);

#endif
