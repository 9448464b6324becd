/*
 * access_policy.h - a CA's statement of the network's mode and of its revoked certificates.
 *
 * The signed body is [public network id, CA key, version, mode version, is enforcing, bitmap]. Serial number n is bit n % 8 of
 * byte n / 8, and the bitmap does not end in a zero byte.
 *
 * A CA that was restored from a backup can sign a high version with an outdated mode. Modes therefore have their own order: the
 * higher mode version is the later mode, and between equal ones the enforcing mode is.
 */
#ifndef ACCESS_ACCESS_POLICY_H
#define ACCESS_ACCESS_POLICY_H

#include "mesh/access/host_certificate.h"

#define ACCESS_BITMAP_SIZE (HOST_SERIAL_MAX / 8 + 1)
#define ACCESS_POLICY_MAX (ACCESS_BITMAP_SIZE + 256)   /* bytes, encoded */
#define ACCESS_VERSION_MAX ((uint64_t)1 << 53)

struct access_policy {
	struct id network, ca;
	uint64_t version;
	uint64_t mode_version;                 /* the version that last set the mode; at most `version` */
	bool is_enforcing;                     /* peers without a certificate are refused */
	uint8_t revoked[ACCESS_BITMAP_SIZE];
};

/* How an offered policy relates to one that is held. Only a newer one may replace it. */
enum access_order {
	ACCESS_SAME,
	ACCESS_OLDER,       /* a lower version, and it has no further revocation and no later mode */
	ACCESS_NEWER,       /* a higher version, and it keeps every revocation and has no earlier mode */
	ACCESS_CONFLICTING  /* neither; a CA that was restored from a backup signs such policies */
};

/* Appends the policy; its `ca` is the signer's key. */
void access_policy_sign(const struct access_policy *policy, const struct access_signer *signer, struct buffer *out);
/* ERROR_MALFORMED. Does not check the signature. */
MUST_CHECK enum error access_policy_decode(struct bytes encoded, struct access_policy *out);
bool access_policy_verify(const struct crypto *crypto, const struct id *ca, struct bytes encoded);

bool access_policy_revokes(const struct access_policy *policy, uint32_t serial);
void access_policy_revoke(struct access_policy *policy, uint32_t serial);   /* 1 to HOST_SERIAL_MAX; leaves the version */
bool access_policy_has_later_mode(const struct access_policy *policy, const struct access_policy *other);
enum access_order access_policy_order(const struct access_policy *offered, const struct access_policy *held);
/*
 * For the CA: adds the revocations of `other`, and takes the higher version and the later mode. With its version increased,
 * the result is newer than both.
 */
void access_policy_merge(struct access_policy *policy, const struct access_policy *other);

#endif
