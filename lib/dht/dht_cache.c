/*
 * dht_cache.c - see dht_cache.h.
 *
 *     format | spent_until | contact count | record count | contacts | records | hash, keyed with the scope
 *     contact: node id | address          record: write time | peer id | address count | DHT_RECORD_ADDRESSES_MAX addresses
 */
#include "dht/dht_cache.h"

#include <string.h>

#include "base/address_wire.h"
#include "base/check.h"

#define FORMAT 1
#define HEAD_SIZE (1 + 8 + 1 + 1)
#define CONTACT_SIZE ((size_t)KRPC_ID_SIZE + ADDRESS_WIRE_SIZE)
#define RECORD_HEAD_SIZE (8 + ID_SIZE + 1)
#define RECORD_SIZE (RECORD_HEAD_SIZE + (size_t)DHT_RECORD_ADDRESSES_MAX * ADDRESS_WIRE_SIZE)

_Static_assert(HEAD_SIZE + DHT_CONTACTS_MAX * CONTACT_SIZE + DHT_RECORDS_MAX * RECORD_SIZE + ID_SIZE <= DHT_CACHE_SIZE_MAX,
	"a full cache fits");

static void put_record(uint8_t *at, const struct dht_record *record)
{
	size_t count = record->dial.count < DHT_RECORD_ADDRESSES_MAX ? record->dial.count : DHT_RECORD_ADDRESSES_MAX;

	bytes_put_be64(at, (uint64_t)record->written);
	memcpy(at + 8, record->dial.peer.byte, ID_SIZE);
	at[8 + ID_SIZE] = (uint8_t)count;
	for (size_t i = 0; i < count; i++)
		address_wire_put(at + RECORD_HEAD_SIZE + i * ADDRESS_WIRE_SIZE, &record->dial.address[i]);
}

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
		put_record(at, &cache->record[i]);
	hash = id_keyed(scope, bytes_of(data, (size_t)(at - data)));
	buffer_append(out, bytes_of(data, (size_t)(at - data)));
	buffer_append(out, bytes_of(hash.byte, ID_SIZE));
}

static bool read_record(const uint8_t *at, struct dht_record *out)
{
	out->written = (msec)bytes_get_be64(at);
	memcpy(out->dial.peer.byte, at + 8, ID_SIZE);
	out->dial.count = at[8 + ID_SIZE];
	if (out->written < 0 || out->dial.count == 0 || out->dial.count > DHT_RECORD_ADDRESSES_MAX)
		return false;
	for (size_t i = 0; i < out->dial.count; i++)
		out->dial.address[i] = address_wire_get(at + RECORD_HEAD_SIZE + i * ADDRESS_WIRE_SIZE);
	return true;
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
		if (!read_record(at, &cache.record[i]))
			return false;
	*out = cache;
	return true;
}
