/*
 * p256.h - ECDSA over the curve P-256 with SHA-256 (FIPS 186-4; "ES256" of RFC 7518 section 3.4). It only verifies: no
 * node holds such a secret key.
 */
#ifndef BASE_P256_H
#define BASE_P256_H

#include "core/base/crypto.h"

#define P256_POINT_SIZE 64

struct p256_point {
	uint8_t byte[P256_POINT_SIZE];   /* x || y, big-endian */
};

bool p256_is_point(const struct p256_point *point);    /* true: on the curve. Infinity cannot be written this way */
/* signature: r || s, big-endian. A key that is not on the curve verifies nothing. */
bool p256_verify(const struct p256_point *key, struct bytes message, const struct signature *signature);

#endif
