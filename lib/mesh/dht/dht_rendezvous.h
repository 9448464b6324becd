/*
 * dht_rendezvous.h - a rendezvous in the BitTorrent DHT, where members publish records that only need the network secret to
 * find.
 *
 * Each day has DHT_SLOTS slots, and every member reads them all. A reachable member claims a slot that is empty, or whose
 * record is stale or names a dead peer, and renews its record hourly. A state machine without I/O, like dht.h.
 */
#ifndef DHT_DHT_RENDEZVOUS_H
#define DHT_DHT_RENDEZVOUS_H

#include "mesh/dht/dht_cache.h"

#define DHT_SLOTS 4
#define DHT_DIALS_MAX 16       /* per read: every slot, and once more if a newer record arrives */

struct dht_rendezvous;

struct dht_rendezvous_options {
	struct id network;
	const struct crypto *crypto; /* borrowed */
	const struct log *log;       /* borrowed */
	uint64_t seed;
	bool prefers_cache;          /* cached records get a head start over the first read; for short commands */
};

struct dht_rendezvous *dht_rendezvous_new(const struct dht_rendezvous_options *options, msec now, msec wall);
void dht_rendezvous_free(struct dht_rendezvous *rendezvous); /* accepts NULL */

void dht_rendezvous_add_router(struct dht_rendezvous *rendezvous, msec now, const struct address *router);
void dht_rendezvous_set_wall(struct dht_rendezvous *rendezvous, msec now, msec wall);
/* Sets our dialable addresses. With none, the slots are only read, and our record is withdrawn if that is still possible. */
void dht_rendezvous_set_own(struct dht_rendezvous *rendezvous, msec now, const struct dial *own);
/* Without a neighbour, reads repeat with exponential backoff up to one minute, or ten minutes while our record is published.
 * With a neighbour, they repeat hourly. */
void dht_rendezvous_set_alone(struct dht_rendezvous *rendezvous, msec now, bool is_alone);

/* The owner iterates over the records, reports which peers are already members, and then takes the peers to dial. */
const struct dht_record *dht_rendezvous_record(const struct dht_rendezvous *rendezvous, size_t number); /* NULL: empty */
void dht_rendezvous_set_member(struct dht_rendezvous *rendezvous, msec now, size_t number, bool is_member);
bool dht_rendezvous_next_dial(struct dht_rendezvous *rendezvous, struct dial *out);

/* Exchanges state with the host's other processes. To share the packet budget, the owner locks the cache, loads it, calls
 * dht_rendezvous_tick and saves it. Until the first read begins, cached records are dialled too. */
void dht_rendezvous_load(struct dht_rendezvous *rendezvous, msec now, const struct dht_cache *cache);
void dht_rendezvous_save(struct dht_rendezvous *rendezvous, msec now, struct dht_cache *cache); /* updates a loaded cache */

/* Withdraws our record. Afterwards, only send the remaining packets. */
void dht_rendezvous_leave(struct dht_rendezvous *rendezvous, msec now);

void dht_rendezvous_received(struct dht_rendezvous *rendezvous, msec now, const struct address *from, struct bytes packet);
void dht_rendezvous_tick(struct dht_rendezvous *rendezvous, msec now);
msec dht_rendezvous_deadline(const struct dht_rendezvous *rendezvous);
struct dht *dht_rendezvous_client(const struct dht_rendezvous *rendezvous); /* borrowed; for dht_next_packet and dht_seen */

/* The result of the last read. */
struct dht_rendezvous_state {
	unsigned read;       /* number of completed reads */
	size_t answers;      /* responses from DHT nodes; 0: the DHT is unreachable */
	size_t records;      /* published by other members */
	bool is_listed;      /* our record is published */
	bool is_reachable;   /* we have an address to publish */
	msec silent_since;   /* start of the first read, until a DHT node responds; otherwise MSEC_NEVER */
	bool has_news;       /* the cache should be saved */
};
struct dht_rendezvous_state dht_rendezvous_state(const struct dht_rendezvous *rendezvous);

#endif
