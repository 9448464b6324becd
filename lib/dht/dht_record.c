/*
 * dht_record.c - see dht_record.h.
 *
 *     nonce | sealed: write time | peer id | address count | addresses: 16 bytes and a port | zero padding
 */
#include "dht/dht_record.h"

#include <string.h>

#include "base/address_wire.h"
#include "base/check.h"
#include "base/memory.h"

#define HEAD_SIZE (8 + ID_SIZE + 1)
#define PLAIN_SIZE (HEAD_SIZE + ADDRESS_WIRE_SIZE * DHT_RECORD_ADDRESSES_MAX)
#define PLAIN_MAX 1000 /* the maximum size of a DHT item */

_Static_assert(DHT_RECORD_SIZE == DHT_RECORD_NONCE_SIZE + PLAIN_SIZE + SEAL_SIZE, "a note is what is in it");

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
	uint8_t plain[PLAIN_SIZE] = {0}, *at = plain + HEAD_SIZE;
	size_t count = record->dial.count < DHT_RECORD_ADDRESSES_MAX ? record->dial.count : DHT_RECORD_ADDRESSES_MAX;

	bytes_put_be64(plain, (uint64_t)record->written);
	memcpy(plain + 8, record->dial.peer.byte, ID_SIZE);
	plain[8 + ID_SIZE] = (uint8_t)count;
	for (size_t i = 0; i < count; i++, at += ADDRESS_WIRE_SIZE)
		address_wire_put(at, &record->dial.address[i]);
	memcpy(out, nonce, DHT_RECORD_NONCE_SIZE);
	crypto_seal(&key, bytes_of(plain, sizeof plain), out + DHT_RECORD_NONCE_SIZE);
}

static bool read_plain(const uint8_t *plain, struct dht_record *out)
{
	struct dht_record record = {.written = (msec)bytes_get_be64(plain)};
	size_t count = plain[8 + ID_SIZE];
	const uint8_t *at = plain + HEAD_SIZE;

	memcpy(record.dial.peer.byte, plain + 8, ID_SIZE);
	if (record.written < 0 || count == 0 || count > DHT_RECORD_ADDRESSES_MAX || !crypto_key_is_usable(&record.dial.peer))
		return false;
	for (size_t i = 0; i < count; i++, at += ADDRESS_WIRE_SIZE) {
		struct address address = address_wire_get(at);

		if (address.port == 0 || address_is_wildcard(&address))
			return false;
		dial_add(&record.dial, &address);
	}
	*out = record;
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
