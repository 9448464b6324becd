/*
 * dht_record.h - the record that a member publishes in the DHT: its id and addresses, encrypted for other members.
 *
 * The signing key and the encryption key derive from the network id and the day, so an observer can neither identify the
 * network nor link one day to the next. Any past holder of the network secret can read and replace records; they are only
 * hints.
 */
#ifndef DHT_DHT_RECORD_H
#define DHT_DHT_RECORD_H

#include "core/base/address.h"
#include "core/base/crypto.h"
#include "core/base/time.h"

#define DHT_RECORD_ADDRESSES_MAX 4
#define DHT_RECORD_NONCE_SIZE 16
#define DHT_RECORD_PLAIN_SIZE (8 + ID_SIZE + 1 + 18 * DHT_RECORD_ADDRESSES_MAX)
#define DHT_RECORD_SIZE (DHT_RECORD_NONCE_SIZE + DHT_RECORD_PLAIN_SIZE + SEAL_SIZE)
#define DHT_DAY (24 * 3600000)   /* msec */

struct dht_record {
	msec written;       /* msec since 1970 */
	struct dial dial;   /* addresses beyond DHT_RECORD_ADDRESSES_MAX are omitted */
};

/* The unencrypted form, of DHT_RECORD_PLAIN_SIZE bytes. The caller zeroes the destination. */
void dht_record_put(uint8_t *at, const struct dht_record *record);
bool dht_record_get(const uint8_t *at, struct dht_record *out); /* false: invalid time or address count */
/* day: days since 1970, in UTC. */
void dht_record_key(const struct crypto *crypto, const struct id *network, int64_t day, struct keypair *out);
/* nonce: random. All records have the same size. */
void dht_record_seal(const struct id *network, int64_t day, const uint8_t nonce[DHT_RECORD_NONCE_SIZE],
	const struct dht_record *record, uint8_t out[DHT_RECORD_SIZE]);
/* Returns false unless a member sealed the record for this day. Trailing data, from a newer version, is ignored. */
bool dht_record_open(const struct id *network, int64_t day, struct bytes sealed, struct dht_record *out);

#endif
