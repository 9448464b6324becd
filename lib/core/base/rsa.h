/*
 * rsa.h - verifies RSASSA-PKCS1-v1_5 signatures with SHA-256 (RFC 8017 section 8.2; "RS256" of RFC 7518 section 3.3).
 */
#ifndef BASE_RSA_H
#define BASE_RSA_H

#include "core/base/bytes.h"

#define RSA_SIZE_MIN 256 /* bytes of a modulus, and of a signature */
#define RSA_SIZE_STEP 128
#define RSA_SIZE_MAX 512

/* Big-endian numbers, padded with leading zeros. Rule digests hash these bytes, so the layout must not change. */
struct rsa_key {
	uint8_t modulus[RSA_SIZE_MAX];
	uint8_t exponent[4];
};

/* Reads big-endian numbers. Returns false unless they are a usable key of 2048, 3072 or 4096 bits. */
bool rsa_key_init(struct rsa_key *key, struct bytes modulus, struct bytes exponent);
bool rsa_key_verify(const struct rsa_key *key, struct bytes message, struct bytes signature);

#endif
