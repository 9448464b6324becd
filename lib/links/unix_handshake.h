/*
 * unix_handshake.h - how a guest and a node of one user on one host begin a link (unix_links.h).
 *
 *      guest                                          node
 *        |                                     nonce    |  as soon as the guest has connected
 *        | <------------------------------------------- |
 *        |  frame: protocol, nonce, id, hello           |
 *        | -------------------------------------------> |  checks
 *        |                               frame: hello   |
 *        | <------------------------------------------- |
 *     checks: the link is open
 *
 * From there on each side sends frames (wire/frame.h) whose first byte says what the rest is: enum greeting_says.
 *
 * The hellos are those of links/hello.h, and the two nonces take the place of what TLS exports. The kernel tells both sides which
 * user is at the other end: who runs as the same one could read the keys in our memory, so its id is taken on its word.
 */
#ifndef RUNTIME_GREETING_H
#define RUNTIME_GREETING_H

#include <sys/socket.h>
#include <sys/un.h>

#include "links/hello.h"
#include "wire/protocol.h"

enum greeting_says {
	SAYS_HELLO,
	SAYS_MESSAGE,
	SAYS_END                     /* a close code of 8 bytes: nothing follows */
};

struct greeting_party {
	struct hello_keys keys;      /* of the network */
	struct id id;                /* ours */
	const struct buffer *entry;  /* borrowed: what we present; empty for a guest */
};

/* What a guest asks for. */
struct greeting_opening {
	enum protocol protocol;
	struct id nonce, peer;
	struct bytes hello;          /* borrowed from the frame */
};

/* The name at which a node listens. Everybody can read it, so it does not tell the network. */
socklen_t greeting_name(const struct id *network, const struct id *peer, struct sockaddr_un *out);
/* Does the process at the other end belong to our user? */
bool greeting_is_ours(int fd);

/* What only the two ends know of a link, and what differs between any two links. */
struct id greeting_secret(const struct id *nonce_of_node, const struct id *nonce_of_guest);

struct hello_speaker greeting_speaker(const struct id *secret, enum hello_role role, const struct id *peer);
struct blob *greeting_hello(const struct greeting_party *self, const struct id *secret, enum hello_role role);
/* Checks the peer's hello, and appends the entry that it presents. ERROR_MALFORMED, ERROR_DIFFERENT_NETWORK, or of a release. */
MUST_CHECK enum error greeting_judge(const struct greeting_party *self, const struct hello_speaker *peer, struct bytes hello,
	struct buffer *entry);

MUST_CHECK enum error greeting_decode(struct bytes frame, struct greeting_opening *out);

/*
 * The guest's side as a whole. Returns a connected socket, or -1 if there is no such node, or it does not answer within
 * GREETING_WITHIN msec at each step.
 */
#define GREETING_WITHIN 100
struct greeting_call {
	struct id network, peer; /* whom to call */
	enum protocol protocol;
};
int greeting_dial(const struct greeting_party *self, const struct greeting_call *call, struct id *secret, struct buffer *entry);

#endif
