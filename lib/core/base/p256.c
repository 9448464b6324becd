/*
 * p256.c - ECDSA by hogweed. Every pair of numbers, even the coordinates of a point, is kept in nettle's type for a
 * signature, so that this file needs nothing of GMP.
 */
#include "core/base/p256.h"

#include <nettle/bignum.h>
#include <nettle/ecc-curve.h>
#include <nettle/ecdsa.h>
#include <nettle/sha2.h>

#include "core/base/nettle_compat.h"

#define HALF (P256_POINT_SIZE / 2)

_Static_assert(sizeof(struct signature) == P256_POINT_SIZE, "both are two numbers of the curve's size");

static void pair_init(struct dsa_signature *pair, const uint8_t byte[P256_POINT_SIZE])
{
	dsa_signature_init(pair);
	nettle_mpz_set_str_256_u(pair->r, HALF, byte);
	nettle_mpz_set_str_256_u(pair->s, HALF, byte + HALF);
}

/* Returns false if the point is not on the curve. `point` is initialised in either case. */
static bool point_init(struct ecc_point *point, const struct p256_point *from)
{
	struct dsa_signature at;
	bool on_curve;

	ecc_point_init(point, nettle_get_secp_256r1());
	pair_init(&at, from->byte);
	on_curve = ecc_point_set(point, at.r, at.s) != 0;
	dsa_signature_clear(&at);
	return on_curve;
}

bool p256_is_point(const struct p256_point *point)
{
	struct ecc_point made;
	bool on_curve = point_init(&made, point);

	ecc_point_clear(&made);
	return on_curve;
}

bool p256_verify(const struct p256_point *key, struct bytes message, const struct signature *signature)
{
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct sha256_ctx hash;
	struct dsa_signature pair;
	struct ecc_point point;
	bool good;

	sha256_init(&hash);
	sha256_update(&hash, message.size, message.data);
	NETTLE_COMPAT_DIGEST(sha256_digest, &hash, sizeof(digest), digest);
	pair_init(&pair, signature->byte);
	/* ecdsa_verify checks that r and s are within 1 .. n - 1. */
	good = point_init(&point, key) && ecdsa_verify(&point, sizeof(digest), digest, &pair) == 1;
	ecc_point_clear(&point);
	dsa_signature_clear(&pair);
	return good;
}
