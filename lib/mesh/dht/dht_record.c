/*
 * dht_record.c - see dht_record.h.
 *
 *     nonce | sealed: write time | peer id | address count | addresses: 16 bytes and a port | zero padding
 */
#include "mesh/dht/dht_record.h"

#include <string.h>

#include "core/base/address_wire.h"

#define HEAD_SIZE (8 + ID_SIZE + 1)
#define PLAIN_SIZE (HEAD_SIZE + ADDRESS_WIRE_SIZE * DHT_RECORD_ADDRESSES_MAX)
#define PLAIN_MAX 1000 /* the maximum size of a DHT item */

static_assert(DHT_RECORD_SIZE == DHT_RECORD_NONCE_SIZE + PLAIN_SIZE + SEAL_SIZE, "a note is what is in it");

void dht_record_put(uint8_t *at, const struct dht_record *record)
{
	size_t count = record->dial.count < DHT_RECORD_ADDRESSES_MAX ? record->dial.count : DHT_RECORD_ADDRESSES_MAX;

	bytes_put_be64(at, (uint64_t)record->written);
	memcpy(at + 8, record->dial.peer.byte, ID_SIZE);
	at[8 + ID_SIZE] = (uint8_t)count;
	for (size_t i = 0; i < count; i++)
		address_wire_put(at + HEAD_SIZE + i * ADDRESS_WIRE_SIZE, &record->dial.address[i]);
}

bool dht_record_get(const uint8_t *at, struct dht_record *out)
{
	out->written = (msec)bytes_get_be64(at);
	memcpy(out->dial.peer.byte, at + 8, ID_SIZE);
	out->dial.count = at[8 + ID_SIZE];
	if (out->written < 0 || out->dial.count == 0 || out->dial.count > DHT_RECORD_ADDRESSES_MAX)
		return false;
	for (size_t i = 0; i < out->dial.count; i++)
		out->dial.address[i] = address_wire_get(at + HEAD_SIZE + i * ADDRESS_WIRE_SIZE);
	return true;
}

/* use: the label for key derivation. */
static struct id key_of(const struct id *network, int64_t day, const char *use)
{
	struct id key = id_derive(network, bytes_of_text(use));
	uint8_t text[8];

	bytes_put_be64(text, (uint64_t)day);
	return id_keyed(&key, bytes_of(text, sizeof text));
}

void dht_record_key(const struct crypto *crypto, const struct id *network, int64_t day, struct keypair *out)
{
	struct id seed = key_of(network, day, "dht-place");

	memcpy(out->seed, seed.byte, SEED_SIZE);
	crypto->derive(out);
}

/* Derives a single-use encryption key from the nonce. */
static struct id seal_of(const struct id *network, int64_t day, const uint8_t nonce[DHT_RECORD_NONCE_SIZE])
{
	struct id key = key_of(network, day, "dht-seal");

	return id_keyed(&key, bytes_of(nonce, DHT_RECORD_NONCE_SIZE));
}

void dht_record_seal(const struct id *network, int64_t day, const uint8_t nonce[DHT_RECORD_NONCE_SIZE],
	const struct dht_record *record, uint8_t out[DHT_RECORD_SIZE])
{
	struct id key = seal_of(network, day, nonce);
	uint8_t plain[PLAIN_SIZE] = {0};

	dht_record_put(plain, record);
	memcpy(out, nonce, DHT_RECORD_NONCE_SIZE);
	crypto_seal(&key, bytes_of(plain, sizeof plain), out + DHT_RECORD_NONCE_SIZE);
}

static bool read_plain(const uint8_t *plain, struct dht_record *out)
{
	struct dht_record record = {0};

	if (!dht_record_get(plain, &record) || !crypto_key_is_usable(&record.dial.peer))
		return false;
	struct dial distinct = {.peer = record.dial.peer};

	for (size_t i = 0; i < record.dial.count; i++) {
		if (record.dial.address[i].port == 0 || address_is_wildcard(&record.dial.address[i]))
			return false;
		dial_add(&distinct, &record.dial.address[i]);
	}
	*out = (struct dht_record){.written = record.written, .dial = distinct};
	return true;
}

bool dht_record_open(const struct id *network, int64_t day, struct bytes sealed, struct dht_record *out)
{
	uint8_t plain[PLAIN_MAX];
	struct id key;

	if (sealed.size < DHT_RECORD_SIZE || sealed.size > PLAIN_MAX)
		return false;
	key = seal_of(network, day, sealed.data);
	return crypto_open(&key, bytes_of(sealed.data + DHT_RECORD_NONCE_SIZE, sealed.size - DHT_RECORD_NONCE_SIZE), plain) &&
		read_plain(plain, out);
}
