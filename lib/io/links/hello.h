/*
 * hello.h - the first message on a connection, in both directions: [lowest, highest, proof, sealed entry, seen?, sealed credentials?].
 *
 *     proof  = BLAKE3-keyed(key = derive(network id, "proof"), exporter || role || peer id of the prover)
 *     sealed = crypto_seal(key = BLAKE3-keyed(key = derive(network id, "seal"), the same), size || entry || padding)
 *
 * The proof shows that the sender knows the network id, without revealing it. The exporter binds it to this TLS
 * session, so a recorded or relayed proof is worthless. Role and peer id make a reflected proof fail. The dialer speaks first,
 * and whoever answers at that address has proven nothing yet: to a stranger the entry is noise of one of a few lengths.
 * The acceptor also says at which address it sees the dialer: 16 bytes and a port.
 *
 * A sender with a host file adds its credentials (access/access.h). They are sealed like the entry, under the key "credentials".
 * If such a hello has no `seen`, an empty byte string takes its place.
 *
 * A client of one store seals 0 || size || query || padding, which counts as an empty entry. The acceptor then
 * presents only the part of its entry that the query selects.
 *
 * lowest and highest say which versions of the protocols the sender speaks. Both sides go on with the highest that they have in
 * common, so a release can talk to the one before it. What a later release adds stands behind the entry, and is stepped over.
 * The range itself stays where it is in every release.
 *
 * Releases 0.3 to 0.7 speak version 4, as clients of the protocol may, so only the entry shows that such a peer is too old.
 * Version 5 has the same messages.
 */
#ifndef NET_HELLO_H
#define NET_HELLO_H

#include "core/base/address.h"
#include "core/base/blob.h"
#include "core/base/id.h"

#define HELLO_EXPORTER "EXPORTER-mosaik-proof"
#define HELLO_EXPORTER_SIZE 32

/* Versions of the protocols: those that a node speaks. The tests spoken_test.c keep what each of them says. */
struct hello_range {
	uint16_t lowest, highest;
};
#define HELLO_LOWEST 4           /* what this release speaks */
#define HELLO_HIGHEST 5

enum hello_role { HELLO_DIALER, HELLO_ACCEPTOR };   /* as the byte in the proof */

/* Who says a hello, and in which TLS session. */
struct hello_speaker {
	uint8_t exporter[HELLO_EXPORTER_SIZE];
	enum hello_role role;
	struct id peer;
};

struct hello_keys {                  /* of a network; secret */
	struct id proof, seal, credentials, host_binding;
};

struct hello {
	struct hello_range speaks;
	struct id proof;
	struct bytes sealed;         /* borrowed from the message */
	struct address seen;         /* where the sender sees us; port 0: it does not say */
	struct bytes credentials;    /* sealed, and borrowed from the message; empty: none */
};

#define HELLO_QUERY_MAX 504          /* bytes; with it, a client's hello still has the smallest size */
struct hello_query {
	size_t size;                 /* 0: none */
	uint8_t data[HELLO_QUERY_MAX];
};

/* The owner's part in a hello. Zero-initialised, it sends no query, ignores those of peers, and refuses no entry. */
struct hello_lookup {
	struct bytes (*query)(void *self);                        /* ours, of at most HELLO_QUERY_MAX bytes; empty: none */
	struct blob *(*excerpt)(void *self, struct bytes query);  /* taken; replaces our entry; NULL: it does not */
	bool (*refuses)(void *self, struct bytes entry);          /* whether its node is too old; see hello_check_release */
	void *self;
};

struct hello_keys hello_keys(const struct id *network);
struct id hello_proof(const struct hello_keys *keys, const struct hello_speaker *speaker);
/* entry: at most ENTRY_SIZE_MAX bytes; empty: a guest. To be called once for each speaker, because a key seals only once. */
struct blob *hello_seal(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes entry);
/* Appends the entry to `out`. ERROR_MALFORMED. */
MUST_CHECK enum error hello_open(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes sealed,
	struct buffer *out);
/* Like hello_seal, but a guest adds its query, and a node answers `asked`. asked: may be NULL. */
struct blob *hello_seal_lookup(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes entry,
	const struct hello_lookup *lookup, const struct hello_query *asked);
/* Reads the query of a guest's hello. Any other hello has none. */
void hello_open_query(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes sealed,
	struct hello_query *out);
/* The pair of hello_seal and hello_open for credentials, which have at most ACCESS_CREDENTIALS_MAX bytes. */
struct blob *hello_seal_credentials(const struct hello_keys *keys, const struct hello_speaker *speaker, struct bytes credentials);
MUST_CHECK enum error hello_open_credentials(const struct hello_keys *keys, const struct hello_speaker *speaker,
	struct bytes sealed, struct buffer *out);
/* The value that the speaker's host key signs. */
struct id hello_host_binding(const struct hello_keys *keys, const struct hello_speaker *speaker);

struct blob *hello_encode(const struct hello *hello);
/*
 * ERROR_MALFORMED. ERROR_OLDER_RELEASE, ERROR_NEWER_RELEASE: the sender speaks no version that we speak, and the rest of its
 * hello was not read.
 */
MUST_CHECK enum error hello_decode(struct bytes message, struct hello_range ours, struct hello *out);
/* Call it for a peer that is otherwise admitted. ERROR_OLDER_RELEASE: it speaks version 4 only, and the owner refuses its entry. */
MUST_CHECK enum error hello_check_release(const struct hello_lookup *lookup, const struct hello *hello, struct bytes entry);
/* The version that two ranges have in common; there is one, once hello_decode has accepted the peer's. */
unsigned hello_version(struct hello_range ours, struct hello_range theirs);

#endif
