/*
 * signed_object.h - the envelope of what a CA signs: the CBOR array [body, signature].
 *
 * The signature covers a prefix that names the kind of object, followed by the body. One kind cannot pass for another.
 */
#ifndef ACCESS_SIGNED_OBJECT_H
#define ACCESS_SIGNED_OBJECT_H

#include "core/base/crypto.h"

struct access_signer {
	const struct crypto *crypto;
	const struct keypair *key;   /* borrowed */
};

struct signed_object {
	struct bytes body;           /* borrowed from the encoded object */
	struct signature signature;
};

void signed_object_put(struct buffer *out, const struct access_signer *signer, const char *prefix, struct bytes body);
/* ERROR_MALFORMED. Does not check the signature. */
MUST_CHECK enum error signed_object_decode(struct bytes encoded, struct signed_object *out);
bool signed_object_verify(const struct crypto *crypto, const struct id *key, const char *prefix, struct bytes encoded);

#endif
