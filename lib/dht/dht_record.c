/*
 * dht_record.c - see dht_record.h.
 *
 *     nonce | sealed: write time | peer id | address count | addresses: 16 bytes and a port | zero padding
 */
#include "dht/dht_record.h"

#include <string.h>

#include "base/check.h"
#include "base/memory.h"

#define PLACE_SIZE 18
#define HEAD_SIZE (8 + ID_SIZE + 1)
#define PLAIN_SIZE (HEAD_SIZE + PLACE_SIZE * DHT_NOTE_ADDRESSES_MAX)
#define PLAIN_MAX 1000 /* the maximum size of a DHT item */

_Static_assert(DHT_NOTE_SIZE == DHT_NOTE_NONCE_SIZE + PLAIN_SIZE + SEAL_SIZE, "a note is what is in it");

/* use: the label for key derivation. */
static struct id key_of(const struct id *network, int64_t day, const char *use)
{
	struct id key = id_derive(network, bytes_of_text(use));
	uint8_t text[8];

	bytes_put_be64(text, (uint64_t)day);
	return id_keyed(&key, bytes_of(text, sizeof text));
}

void dht_note_key(const struct crypto *crypto, const struct id *network, int64_t day, struct keypair *out)
{
	struct id seed = key_of(network, day, "dht-place");

	memcpy(out->seed, seed.byte, SEED_SIZE);
	crypto->derive(out);
}

/* Derives a single-use encryption key from the nonce. */
static struct id seal_of(const struct id *network, int64_t day, const uint8_t nonce[DHT_NOTE_NONCE_SIZE])
{
	struct id key = key_of(network, day, "dht-seal");

	return id_keyed(&key, bytes_of(nonce, DHT_NOTE_NONCE_SIZE));
}

void dht_note_seal(const struct id *network, int64_t day, const uint8_t nonce[DHT_NOTE_NONCE_SIZE], const struct dht_note *note,
	uint8_t out[DHT_NOTE_SIZE])
{
	struct id key = seal_of(network, day, nonce);
	uint8_t plain[PLAIN_SIZE] = {0}, *at = plain + HEAD_SIZE;
	size_t count = note->who.count < DHT_NOTE_ADDRESSES_MAX ? note->who.count : DHT_NOTE_ADDRESSES_MAX;

	bytes_put_be64(plain, (uint64_t)note->written);
	memcpy(plain + 8, note->who.peer.byte, ID_SIZE);
	plain[8 + ID_SIZE] = (uint8_t)count;
	for (size_t i = 0; i < count; i++, at += PLACE_SIZE) {
		memcpy(at, note->who.address[i].ip, 16);
		at[16] = (uint8_t)(note->who.address[i].port >> 8);
		at[17] = (uint8_t)note->who.address[i].port;
	}
	memcpy(out, nonce, DHT_NOTE_NONCE_SIZE);
	crypto_seal(&key, bytes_of(plain, sizeof plain), out + DHT_NOTE_NONCE_SIZE);
}

static bool read_plain(const uint8_t *plain, struct dht_note *out)
{
	struct dht_note note = {.written = (msec)bytes_get_be64(plain)};
	size_t count = plain[8 + ID_SIZE];
	const uint8_t *at = plain + HEAD_SIZE;

	memcpy(note.who.peer.byte, plain + 8, ID_SIZE);
	if (note.written < 0 || count == 0 || count > DHT_NOTE_ADDRESSES_MAX || !crypto_key_is_usable(&note.who.peer))
		return false;
	for (size_t i = 0; i < count; i++, at += PLACE_SIZE) {
		struct address address = {.port = (uint16_t)(at[16] << 8 | at[17])};

		memcpy(address.ip, at, 16);
		if (address.port == 0 || address_is_wildcard(&address))
			return false;
		dial_add(&note.who, &address);
	}
	*out = note;
	return true;
}

bool dht_note_open(const struct id *network, int64_t day, struct bytes sealed, struct dht_note *out)
{
	uint8_t plain[PLAIN_MAX];
	struct id key;

	if (sealed.size < DHT_NOTE_SIZE || sealed.size > PLAIN_MAX)
		return false;
	key = seal_of(network, day, sealed.data);
	return crypto_open(&key, bytes_of(sealed.data + DHT_NOTE_NONCE_SIZE, sealed.size - DHT_NOTE_NONCE_SIZE), plain) &&
		read_plain(plain, out);
}
