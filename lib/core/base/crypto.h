/*
 * crypto.h - Ed25519 identities (RFC 8032) behind a table of functions, so that a simulator can use a cheaper scheme; sealing;
 * codes of a shared key; and a hash that others use.
 */
#ifndef BASE_CRYPTO_H
#define BASE_CRYPTO_H

#include "core/base/id.h"

#define SEED_SIZE 32

struct signature {
	uint8_t byte[64];
};

struct keypair {
	uint8_t seed[SEED_SIZE];    /* secret; memory_wipe when done */
	struct id public_key;       /* the peer id */
};

struct crypto {
	void (*derive)(struct keypair *pair);   /* public_key from seed */
	void (*sign)(const struct keypair *pair, struct bytes message, struct signature *out);
	bool (*verify)(const struct id *public_key, struct bytes message, const struct signature *signature);
};

extern const struct crypto crypto_ed25519;   /* by nettle; verify also refuses unusable keys */
/*
 * For a program that asks one proven member and passes nothing on. The member has verified what others signed, and its answer is
 * believed anyway: verify only refuses unusable keys.
 */
extern const struct crypto crypto_ed25519_second_hand;

/*
 * Authenticated encryption of one message, by ChaCha20-Poly1305 (RFC 8439). There is no nonce, so a key must never seal two
 * messages. `out` has room for SEAL_SIZE bytes more than `plain`, or as many fewer than `sealed`. crypto_open returns false, and
 * leaves `out` undefined, if the bytes were not sealed under this key.
 */
#define SEAL_SIZE 16
void crypto_seal(const struct id *key, struct bytes plain, uint8_t *out);
MUST_CHECK bool crypto_open(const struct id *key, struct bytes sealed, uint8_t *out);

/* Returns false for points of small order, which verify anything, and for non-canonical encodings. */
bool crypto_key_is_usable(const struct id *public_key);

/* HMAC with SHA-256 (RFC 2104). Compare codes in constant time, with id_equal_secret. */
struct id hmac_sha256(struct bytes key, struct bytes message);

/* SHA-1 (FIPS 180-4), where a protocol of others names things by it. Nothing of ours may rely on it. */
#define SHA1_SIZE 20
void crypto_sha1(struct bytes message, uint8_t out[SHA1_SIZE]);

#endif
