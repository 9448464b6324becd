/*
 * dht_cache.c - see dht_cache.h.
 *
 *     format | spent_until | contact count | record count | contacts | records | hash, keyed with the scope
 *     contact: node id | address          record: write time | peer id | address count | DHT_RECORD_ADDRESSES_MAX addresses
 */
#include "mesh/dht/dht_cache.h"

#include <string.h>

#include "core/base/address_wire.h"
#include "core/base/check.h"

#define FORMAT 1
#define HEAD_SIZE (1 + 8 + 1 + 1)
#define CONTACT_SIZE ((size_t)KRPC_ID_SIZE + ADDRESS_WIRE_SIZE)
#define RECORD_SIZE ((size_t)DHT_RECORD_PLAIN_SIZE)

static_assert(HEAD_SIZE + DHT_CONTACTS_MAX * CONTACT_SIZE + DHT_RECORDS_MAX * RECORD_SIZE + ID_SIZE <= DHT_CACHE_SIZE_MAX,
	"a full cache fits");

void dht_cache_encode(const struct dht_cache *cache, const struct id *scope, struct buffer *out)
{
	uint8_t data[DHT_CACHE_SIZE_MAX] = {FORMAT}, *at = data + HEAD_SIZE;
	struct id hash;

	ASSERT(cache->contact_count <= DHT_CONTACTS_MAX && cache->record_count <= DHT_RECORDS_MAX);
	bytes_put_be64(data + 1, (uint64_t)cache->spent_until);
	data[9] = (uint8_t)cache->contact_count;
	data[10] = (uint8_t)cache->record_count;
	for (size_t i = 0; i < cache->contact_count; i++, at += CONTACT_SIZE) {
		memcpy(at, cache->contact[i].id.byte, KRPC_ID_SIZE);
		address_wire_put(at + KRPC_ID_SIZE, &cache->contact[i].address);
	}
	for (size_t i = 0; i < cache->record_count; i++, at += RECORD_SIZE)
		dht_record_put(at, &cache->record[i]);
	hash = id_keyed(scope, bytes_of(data, (size_t)(at - data)));
	buffer_append(out, bytes_of(data, (size_t)(at - data)));
	buffer_append(out, bytes_of(hash.byte, ID_SIZE));
}

bool dht_cache_decode(struct bytes data, const struct id *scope, struct dht_cache *out)
{
	struct dht_cache cache;
	const uint8_t *at;
	struct id hash;

	if (data.size < HEAD_SIZE + ID_SIZE || data.data[0] != FORMAT)
		return false;
	hash = id_keyed(scope, bytes_of(data.data, data.size - ID_SIZE));
	cache = (struct dht_cache){.spent_until = (msec)bytes_get_be64(data.data + 1),
		.contact_count = data.data[9],
		.record_count = data.data[10]};
	if (memcmp(hash.byte, data.data + data.size - ID_SIZE, ID_SIZE) != 0 || cache.spent_until < 0 ||
		cache.contact_count > DHT_CONTACTS_MAX || cache.record_count > DHT_RECORDS_MAX ||
		data.size != HEAD_SIZE + cache.contact_count * CONTACT_SIZE + cache.record_count * RECORD_SIZE + ID_SIZE)
		return false;
	at = data.data + HEAD_SIZE;
	for (size_t i = 0; i < cache.contact_count; i++, at += CONTACT_SIZE) {
		memcpy(cache.contact[i].id.byte, at, KRPC_ID_SIZE);
		cache.contact[i].address = address_wire_get(at + KRPC_ID_SIZE);
		if (!address_is_ipv4(&cache.contact[i].address))
			return false;
	}
	for (size_t i = 0; i < cache.record_count; i++, at += RECORD_SIZE)
		if (!dht_record_get(at, &cache.record[i]))
			return false;
	*out = cache;
	return true;
}
