/*
 * dht_record.h - what a member of a network leaves in the DHT: who it is and where it is reached, sealed for other members.
 *
 * The key under which notes stand, and that which seals them, come from the network's id and the day, so what somebody sees in the DHT neither names the
 * network nor leads from one day to the next. Whoever has ever known the name can read and replace notes: they are hints.
 */
#ifndef DHT_DHT_NOTE_H
#define DHT_DHT_NOTE_H

#include "base/address.h"
#include "base/crypto.h"
#include "base/time.h"

#define DHT_NOTE_ADDRESSES_MAX 4
#define DHT_NOTE_NONCE_SIZE 16
#define DHT_NOTE_SIZE (DHT_NOTE_NONCE_SIZE + 8 + ID_SIZE + 1 + 18 * DHT_NOTE_ADDRESSES_MAX + SEAL_SIZE)
#define DHT_DAY (24 * 3600000)   /* msec */

struct dht_note {
	msec written;                /* msec since 1970 */
	struct dial who;             /* at most DHT_NOTE_ADDRESSES_MAX addresses; more are left out */
};

/* day: since 1970, in UTC. */
void dht_note_key(const struct crypto *crypto, const struct id *network, int64_t day, struct keypair *out);
/* nonce: random. All notes have one size. */
void dht_note_seal(const struct id *network, int64_t day, const uint8_t nonce[DHT_NOTE_NONCE_SIZE], const struct dht_note *note,
	uint8_t out[DHT_NOTE_SIZE]);
/* A longer note is that of a later release, and its end is not looked at. false: no member wrote that for this day. */
bool dht_note_open(const struct id *network, int64_t day, struct bytes sealed, struct dht_note *out);

#endif
