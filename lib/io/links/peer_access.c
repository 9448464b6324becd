/*
 * peer_access.c - see peer_access.h.
 */
#include "io/links/peer_access.h"

struct blob *peer_access_present(struct peer_access *admission, const struct hello_keys *keys, const struct hello_speaker *self)
{
	const struct access *access = admission->access;
	struct buffer credentials = {0};

	if (!access || (self->role == HELLO_ACCEPTOR && !peer_access_shares_ca(admission)))
		return NULL;
	const struct id binding = hello_host_binding(keys, self);
	access_present(access, &binding, &credentials);
	for (size_t ca = 0; ca < access_ca_count(access); ca++)
		admission->sent[ca] = access_current_policy(access, ca)->version;
	struct blob *sealed = hello_seal_credentials(keys, self, buffer_bytes(&credentials));
	buffer_fini(&credentials);
	return sealed;
}

enum error peer_access_decide(struct peer_access *admission, const struct hello_keys *keys, const struct hello_speaker *peer,
	struct bytes sealed)
{
	struct buffer credentials = {0};

	if (!admission->access)
		return OK;
	if (sealed.size > 0 && hello_open_credentials(keys, peer, sealed, &credentials) != OK)
		return ERROR_BAD_CERTIFICATE;
	const struct id binding = hello_host_binding(keys, peer);
	enum error error = access_admit(admission->access, &binding, buffer_bytes(&credentials), &admission->proven);
	buffer_fini(&credentials);
	return error;
}

enum error peer_access_review(const struct peer_access *admission)
{
	return access_review(admission->access, &admission->proven);
}

bool peer_access_shares_ca(const struct peer_access *admission)
{
	for (size_t ca = 0; ca < ACCESS_CAS_MAX; ca++)
		if (admission->proven.presented[ca])
			return true;
	return false;
}

struct blob *peer_access_next_policy(struct peer_access *admission)
{
	for (size_t ca = 0; ca < ACCESS_CAS_MAX; ca++) {
		if (!admission->proven.presented[ca])
			continue;
		uint64_t version = access_current_policy(admission->access, ca)->version;
		if (version <= admission->sent[ca] || version == admission->received[ca])
			continue;
		admission->sent[ca] = version;
		return blob_copy(access_encoded_policy(admission->access, ca));
	}
	return NULL;
}

enum error peer_access_receive_policy(struct peer_access *admission, struct bytes policy)
{
	struct access_policy decoded;

	if (access_policy_decode(policy, &decoded) != OK)
		return ERROR_MALFORMED;
	for (size_t ca = 0; ca < ACCESS_CAS_MAX; ca++) {
		const struct host_certificate *presented = admission->proven.presented[ca];
		if (!presented || !id_equal(&presented->ca, &decoded.ca) || !id_equal(&presented->network, &decoded.network))
			continue;
		if (decoded.version <= admission->received[ca])
			return ERROR_MALFORMED;
		admission->received[ca] = decoded.version;
		return access_adopt(admission->access, policy) == ADOPTION_INVALID ? ERROR_BAD_CERTIFICATE : OK;
	}
	return ERROR_MALFORMED;
}
