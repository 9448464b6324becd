/*
 * dht_cache.h - the DHT state that the processes of one host share through a file.
 *
 * DHT nodes limit the packets per IP address, so a host's processes need a common budget. The contacts and records let a short
 * command skip the routers, and usually the whole DHT. All of it is only a hint.
 */
#ifndef DHT_DHT_CACHE_H
#define DHT_DHT_CACHE_H

#include "mesh/dht/dht.h"
#include "mesh/dht/dht_record.h"

#define DHT_RECORDS_MAX DHT_LOOKUPS_MAX
#define DHT_CACHE_SIZE_MAX 4096 /* bytes, encoded */

struct dht_cache {
	msec spent_until;   /* wall clock: when the packet budget is full again */
	size_t contact_count;
	struct krpc_node contact[DHT_CONTACTS_MAX];
	size_t record_count;
	struct dht_record record[DHT_RECORDS_MAX];
};

/* scope: identifies the DHT that the content came from. */
void dht_cache_encode(const struct dht_cache *cache, const struct id *scope, struct buffer *out);
/* Returns false, with *out untouched, if the data is damaged or has another format or scope. */
bool dht_cache_decode(struct bytes data, const struct id *scope, struct dht_cache *out);

#endif
