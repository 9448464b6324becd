/*
 * host_certificate.h - a CA's statement of a host's key, name and permissions.
 *
 * The signed body is [public network id, CA key, serial, host key, name, [permission...]].
 */
#ifndef ACCESS_HOST_CERTIFICATE_H
#define ACCESS_HOST_CERTIFICATE_H

#include "mesh/access/permission.h"
#include "mesh/access/signed_object.h"

#define HOST_CERTIFICATE_MAX 2048   /* bytes, encoded */
#define HOST_NAME_LENGTH_MAX 63
#define HOST_PERMISSIONS_MAX 64
#define HOST_SERIAL_MAX 32767       /* the last bit of a policy's bitmap */
#define HOST_SERIAL_CA 0            /* of a CA command's temporary certificate: no permissions, and it cannot be revoked */

struct host_certificate {
	struct id network, ca, key;
	uint32_t serial;
	char name[HOST_NAME_LENGTH_MAX + 1];
	size_t permission_count;
	struct bytes permission[HOST_PERMISSIONS_MAX];   /* borrowed from the encoded certificate; safe to print */
};

/* ASCII letters and digits, and after the first character also `.`, `_` and `-`. */
bool host_name_is_valid(struct bytes name);

/* Appends the certificate; its `ca` is the signer's key. ERROR_FULL: it is too large, and nothing was appended. */
MUST_CHECK enum error host_certificate_sign(const struct host_certificate *certificate, const struct access_signer *signer,
	struct buffer *out);
/* ERROR_MALFORMED. Does not check the signature. */
MUST_CHECK enum error host_certificate_decode(struct bytes encoded, struct host_certificate *out);
bool host_certificate_verify(const struct crypto *crypto, const struct id *ca, struct bytes encoded);

/* NULL means a peer that was admitted without a certificate, which may do everything. */
bool host_may(const struct host_certificate *certificate, enum access_verb verb, const struct access_target *target);

#endif
