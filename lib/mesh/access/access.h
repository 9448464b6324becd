/*
 * access.h - one process's access control: its certificates, the policy of each CA that it trusts, and whom it admits.
 *
 * A process without a host file has no `struct access`. It presents nothing and admits everyone.
 *
 * The hello carries the sender's CREDENTIALS, [[certificate, policy, signature]...], with one item for each CA. The host's key
 * signs a binding that is unique to the connection and the sender, so a copied signature is worthless.
 *
 * The owner watches access_generation. When it changes, the owner stores the policies, sends them to its peers and calls
 * access_review for each connection. There is no I/O here.
 */
#ifndef ACCESS_ACCESS_H
#define ACCESS_ACCESS_H

#include "mesh/access/host_file.h"

#define ACCESS_CAS_MAX HOST_FILE_PARTS_MAX
#define ACCESS_CREDENTIALS_MAX (ACCESS_CAS_MAX * (HOST_CERTIFICATE_MAX + ACCESS_POLICY_MAX + 80) + 1)   /* bytes */

struct access;

struct access_options {
	const struct crypto *crypto;
	struct id network;                /* the public network id */
	const struct host_file *host;     /* copied; from host_file_parse, with at least one part */
	/*
	 * The policies that this host has stored, or NULL. They are adopted before those of the host file, so that a file
	 * from a restored CA undoes no revocation.
	 */
	const struct host_file *stored;
};

/* ERROR_DIFFERENT_NETWORK: a certificate is for another network. Policies of other CAs or networks are ignored. */
MUST_CHECK enum error access_new(const struct access_options *options, struct access **out);
/* For a CA command: presents a temporary certificate for `key`. The policy is the CA's own, encoded; it must be valid. */
struct access *access_new_for_ca(const struct access_signer *ca, const struct keypair *key, struct bytes policy);
/*
 * Makes a CA command admit revoked peers, with their certificates, and peers without one. It serves nothing, and must identify
 * their nodes and reach the nodes behind them.
 */
void access_observe(struct access *access);
bool access_is_observer(const struct access *access);   /* false for NULL */
void access_free(struct access *access);   /* accepts NULL */

/* CAs are in the order of the host file. Results are borrowed: certificates until access_free, policies until they change. */
size_t access_ca_count(const struct access *access);
const struct host_certificate *access_own_certificate(const struct access *access, size_t ca);
const struct access_policy *access_current_policy(const struct access *access, size_t ca);
struct bytes access_encoded_policy(const struct access *access, size_t ca);

bool access_is_enforcing(const struct access *access);   /* under any of the CAs; false for NULL */
bool access_is_revoked(const struct access *access);     /* all of our own certificates are; false for NULL */
/* Our certificate for peers that trust all our CAs: the last that is not revoked, else the last. NULL for NULL. */
const struct host_certificate *access_self(const struct access *access);
/* Returns whether an unrevoked certificate of ours allows this. The peer decides which one applies. True for NULL. */
bool access_may(const struct access *access, enum access_verb verb, const struct access_target *target);
uint64_t access_generation(const struct access *access); /* increases when a policy is adopted */

enum access_adoption {
	ADOPTION_DONE,
	ADOPTION_NOT_NEWER,
	ADOPTION_CONFLICT, /* validly signed, but see ACCESS_CONFLICTING */
	ADOPTION_FOREIGN, /* of another CA or network */
	ADOPTION_INVALID /* malformed, or with a wrong signature */
};

/* Replaces the CA's policy if this one, from any source, is newer. */
enum access_adoption access_adopt(struct access *access, struct bytes policy);

/* What a peer has proven. The certificates are valid until access_free. A zero-initialised one has proven nothing. */
struct access_peer {
	const struct host_certificate *presented[ACCESS_CAS_MAX]; /* by our CA; NULL: none */
	const struct host_certificate *certificate; /* the one that admitted it; NULL: none, see host_may */
};

/* Appends our credentials. binding: a hash of the TLS exporter, our role and our peer id. */
void access_present(const struct access *access, const struct id *binding, struct buffer *out);
/*
 * Adopts newer policies from a peer's credentials, which are empty if it sent none, and then decides. *out is filled even for
 * a refusal. `access` may be NULL.
 *
 * ERROR_PEER_UNCERTIFIED, ERROR_PEER_REVOKED, or ERROR_BAD_CERTIFICATE for malformed credentials and wrong signatures.
 */
MUST_CHECK enum error access_admit(struct access *access, const struct id *binding, struct bytes credentials,
	struct access_peer *out);
/*
 * Decides again under the current policies. ERROR_PEER_UNCERTIFIED, ERROR_PEER_REVOKED, or ERROR_STALE if the peer's other
 * certificate now applies, so that it must connect again. `access` may be NULL.
 */
MUST_CHECK enum error access_review(const struct access *access, const struct access_peer *peer);

#endif
