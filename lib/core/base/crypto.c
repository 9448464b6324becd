/*
 * crypto.c - Ed25519, sealing, HMAC and SHA-1 by nettle, and a check for public keys that must not be used.
 *
 * A point of small order has eight or fewer multiples, so a signature that is valid under it for one message is also
 * valid for one in eight of all others: such a "key" identifies nobody. RFC 8032 does not require a verifier to refuse
 * these points; we do, because here a key is a name. A second encoding of one point would be a second name for one
 * peer, so non-canonical encodings are refused as well.
 *
 * An encoding is the 255-bit little-endian y coordinate and, in the top bit, the sign of x (RFC 8032 section 5.1.2).
 */
#include "core/base/crypto.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/nettle_compat.h"

#include <nettle/chacha-poly1305.h>
#include <nettle/eddsa.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <nettle/sha1.h>

#include <string.h>

_Static_assert(ID_SIZE == ED25519_KEY_SIZE && SEED_SIZE == ED25519_KEY_SIZE, "a peer id is an Ed25519 key");
_Static_assert(ID_SIZE == CHACHA_POLY1305_KEY_SIZE && SEAL_SIZE == CHACHA_POLY1305_DIGEST_SIZE, "an id can be a key");
_Static_assert(ID_SIZE == SHA256_DIGEST_SIZE, "the code of an HMAC has the size of an id");
_Static_assert(SHA1_SIZE == SHA1_DIGEST_SIZE, "SHA-1 has one size");
_Static_assert(sizeof(struct signature) == ED25519_SIGNATURE_SIZE, "a signature is an Ed25519 signature");

/* p = 2^255 - 19 */
static const uint8_t prime[ID_SIZE] = {
	0xED, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF,
	0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F,
};

/* The y coordinates of the eight points whose order divides 8. The sign of x does not matter, because they come in pairs. */
static const uint8_t small_order[][ID_SIZE] = {
	{0},   /* y = 0: order 4 */
	{1},   /* y = 1: the neutral element */
	{      /* y = p - 1: order 2 */
		0xEC, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF,
		0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F,
	},
	{      /* order 8: d y^4 + 2 y^2 = 1 */
		0x26, 0xE8, 0x95, 0x8F, 0xC2, 0xB2, 0x27, 0xB0, 0x45, 0xC3, 0xF4, 0x89, 0xF2, 0xEF, 0x98, 0xF0,
		0xD5, 0xDF, 0xAC, 0x05, 0xD3, 0xC6, 0x33, 0x39, 0xB1, 0x38, 0x02, 0x88, 0x6D, 0x53, 0xFC, 0x05,
	},
	{      /* p minus the one above */
		0xC7, 0x17, 0x6A, 0x70, 0x3D, 0x4D, 0xD8, 0x4F, 0xBA, 0x3C, 0x0B, 0x76, 0x0D, 0x10, 0x67, 0x0F,
		0x2A, 0x20, 0x53, 0xFA, 0x2C, 0x39, 0xCC, 0xC6, 0x4E, 0xC7, 0xFD, 0x77, 0x92, 0xAC, 0x03, 0x7A,
	},
};

static bool is_below_prime(const uint8_t y[ID_SIZE])
{
	for (size_t i = ID_SIZE; i-- > 0;) {
		if (y[i] != prime[i])
			return y[i] < prime[i];
	}
	return false;
}

bool crypto_key_is_usable(const struct id *public_key)
{
	struct id y = *public_key;

	y.byte[ID_SIZE - 1] &= 0x7F;
	if (!is_below_prime(y.byte))
		return false;
	/* Only y = 1 and y = p - 1 have x = 0, where a set sign bit would be non-canonical too. The list has both. */
	for (size_t i = 0; i < sizeof(small_order) / sizeof(small_order[0]); i++) {
		if (memcmp(y.byte, small_order[i], ID_SIZE) == 0)
			return false;
	}
	return true;
}

static void derive(struct keypair *pair)
{
	ed25519_sha512_public_key(pair->public_key.byte, pair->seed);
	ASSERT(crypto_key_is_usable(&pair->public_key));
}

static void sign(const struct keypair *pair, struct bytes message, struct signature *out)
{
	/* The pair must have been derived: signatures by one seed under two public keys reveal the secret. */
	ASSERT(!id_is_zero(&pair->public_key));
	ASSERT(message.data != NULL || message.size == 0);
	ed25519_sha512_sign(pair->public_key.byte, pair->seed, message.size, message.data, out->byte);
}

static bool verify(const struct id *public_key, struct bytes message, const struct signature *signature)
{
	ASSERT(message.data != NULL || message.size == 0);
	if (!crypto_key_is_usable(public_key))
		return false;
	return ed25519_sha512_verify(public_key->byte, message.size, message.data, signature->byte) == 1;
}

const struct crypto crypto_ed25519 = {
	.derive = derive,
	.sign = sign,
	.verify = verify,
};

static bool believe(const struct id *public_key, struct bytes message, const struct signature *signature)
{
	(void)message;
	(void)signature;
	return crypto_key_is_usable(public_key);
}

const struct crypto crypto_ed25519_second_hand = {
	.derive = derive,
	.sign = sign,
	.verify = believe,
};

/* The nonce may be constant, because a key seals only one message. */
static void begin_sealing(struct chacha_poly1305_ctx *state, const struct id *key)
{
	static const uint8_t nonce[CHACHA_POLY1305_NONCE_SIZE];

	chacha_poly1305_set_key(state, key->byte);
	chacha_poly1305_set_nonce(state, nonce);
}

void crypto_seal(const struct id *key, struct bytes plain, uint8_t *out)
{
	struct chacha_poly1305_ctx state;

	begin_sealing(&state, key);
	chacha_poly1305_encrypt(&state, plain.size, out, plain.data);
	NETTLE_COMPAT_DIGEST(chacha_poly1305_digest, &state, SEAL_SIZE, out + plain.size);
	memory_wipe(&state, sizeof(state));
}

bool crypto_open(const struct id *key, struct bytes sealed, uint8_t *out)
{
	struct chacha_poly1305_ctx state;
	uint8_t seal[SEAL_SIZE];
	size_t size;

	if (sealed.size < SEAL_SIZE)
		return false;
	size = sealed.size - SEAL_SIZE;
	begin_sealing(&state, key);
	chacha_poly1305_decrypt(&state, size, out, sealed.data);
	NETTLE_COMPAT_DIGEST(chacha_poly1305_digest, &state, SEAL_SIZE, seal);
	memory_wipe(&state, sizeof(state));
	return memeql_sec(seal, sealed.data + size, SEAL_SIZE) == 1;
}

struct id hmac_sha256(struct bytes key, struct bytes message)
{
	struct hmac_sha256_ctx state;
	struct id code;

	hmac_sha256_set_key(&state, key.size, key.data);
	hmac_sha256_update(&state, message.size, message.data);
	NETTLE_COMPAT_DIGEST(hmac_sha256_digest, &state, sizeof(code.byte), code.byte);
	memory_wipe(&state, sizeof(state));
	return code;
}

void crypto_sha1(struct bytes message, uint8_t out[SHA1_SIZE])
{
	struct sha1_ctx state;

	sha1_init(&state);
	sha1_update(&state, message.size, message.data);
	NETTLE_COMPAT_DIGEST(sha1_digest, &state, SHA1_SIZE, out);
}
