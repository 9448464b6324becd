/*
 * peer_access.h - access control on one connection, for QUIC and the Unix socket alike: the credentials in the hello, and the
 * policies that follow it.
 *
 * Two peers exchange the policies of each CA for which both have a certificate. For each CA, every policy that a peer sends has
 * a higher version than its previous one. A peer therefore cannot make us check the same signature twice.
 */
#ifndef LINKS_PEER_ACCESS_H
#define LINKS_PEER_ACCESS_H

#include "mesh/access/access.h"
#include "io/links/hello.h"

/* Zero-initialise it, and set `access`. The arrays hold policy versions, by CA. */
struct peer_access {
	struct access *access;   /* borrowed; NULL: no host file */
	struct access_peer proven;
	uint64_t sent[ACCESS_CAS_MAX], received[ACCESS_CAS_MAX];
};

/* Returns our sealed credentials, or NULL if the hello needs none. An acceptor calls peer_access_decide first. */
struct blob *peer_access_present(struct peer_access *admission, const struct hello_keys *keys,
	const struct hello_speaker *self);
/* `sealed` is empty if the peer sent no credentials. Call it only after the network proof. Errors: see access_admit. */
MUST_CHECK enum error peer_access_decide(struct peer_access *admission, const struct hello_keys *keys,
	const struct hello_speaker *peer, struct bytes sealed);
MUST_CHECK enum error peer_access_review(const struct peer_access *admission);   /* see access_review */

bool peer_access_shares_ca(const struct peer_access *admission);   /* only then are policies exchanged */
/* Returns a policy that the peer may lack, and counts it as sent. NULL: there is none. */
struct blob *peer_access_next_policy(struct peer_access *admission);
/* ERROR_BAD_CERTIFICATE: it is forged. ERROR_MALFORMED: it is undecodable, repeated, or of a CA that the peers do not share. */
MUST_CHECK enum error peer_access_receive_policy(struct peer_access *admission, struct bytes policy);

#endif
