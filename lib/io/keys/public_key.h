/*
 * public_key.h - public keys of ticket issuers, parsed from PEM (RFC 7468: SubjectPublicKeyInfo).
 */
#ifndef NET_PUBLIC_KEY_H
#define NET_PUBLIC_KEY_H

#include "core/base/p256.h"
#include "core/base/rsa.h"

struct public_key {
	enum { PUBLIC_KEY_ED25519, PUBLIC_KEY_P256, PUBLIC_KEY_RSA } kind;
	struct id ed25519;
	struct p256_point p256;
	struct rsa_key rsa;
};

/* ERROR_BAD_TEXT: not the PEM of a public key. ERROR_BAD_KEY: a key of another kind, or a point that is not usable. */
MUST_CHECK enum error public_key_parse(struct bytes pem, struct public_key *out);

#endif
