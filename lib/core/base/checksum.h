/*
 * checksum.h - 128-bit XXH3: detects accidents, at a tenth of the cost of a cryptographic digest.
 *
 * Use it for bytes that came over an authenticated channel. Nobody in between can have changed them, and a dishonest
 * sender could simply have sent other bytes. What remains are our own mistakes: bytes lost, repeated, swapped or taken
 * from the wrong place. An attacker can find two inputs with the same checksum, so where a digest decides what is
 * trusted, use id_hash.
 */
#ifndef BASE_CHECKSUM_H
#define BASE_CHECKSUM_H

#include "core/base/bytes.h"

#define CHECKSUM_SIZE 16

struct checksum {
	uint8_t byte[CHECKSUM_SIZE];   /* big-endian: the same on every machine */
};

struct checksum checksum_of(struct bytes data);

#endif
