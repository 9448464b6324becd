/*
 * unix_handshake.h - the handshake between a client and a node of the same user on the same host (unix_links.h).
 *
 *      client                                         node
 *        |                                     nonce    |  as soon as the client has connected
 *        | <------------------------------------------- |
 *        |  frame: protocol, nonce, id, hello           |
 *        | -------------------------------------------> |  verifies
 *        |                               frame: hello   |
 *        | <------------------------------------------- |
 *     verifies; the link is open
 *
 * After that, both sides send frames (wire/frame.h) whose first byte is an enum unix_frame_type.
 *
 * The hellos are those of links/hello.h, with the two nonces in place of the TLS exporter. Both sides check the peer's uid with
 * SO_PEERCRED. A process of the same user could read our keys from memory, so its claimed id needs no proof.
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
	SAYS_END                     /* the last frame; holds an 8-byte close code */
};

struct greeting_party {
	struct hello_keys keys;      /* derived from the network secret */
	struct id id;                /* ours */
	const struct buffer *entry;  /* borrowed; our catalog entry, empty for a client */
};

/* The client's first frame. */
struct greeting_opening {
	enum protocol protocol;
	struct id nonce, peer;
	struct bytes hello;          /* borrowed from the frame */
};

/* Builds a node's abstract socket address. All users can list these, so it does not reveal the network. */
socklen_t greeting_name(const struct id *network, const struct id *peer, struct sockaddr_un *out);
bool greeting_is_ours(int fd);

/* Derives a secret that is unique to one link and known only to its two ends. */
struct id greeting_secret(const struct id *nonce_of_node, const struct id *nonce_of_guest);

struct hello_speaker greeting_speaker(const struct id *secret, enum hello_role role, const struct id *peer);
struct blob *greeting_hello(const struct greeting_party *self, const struct id *secret, enum hello_role role);
/* Verifies the peer's hello and appends its catalog entry. ERROR_MALFORMED, ERROR_DIFFERENT_NETWORK, or a version error. */
MUST_CHECK enum error greeting_judge(const struct greeting_party *self, const struct hello_speaker *peer, struct bytes hello,
	struct buffer *entry);

MUST_CHECK enum error greeting_decode(struct bytes frame, struct greeting_opening *out);

/* unix_handshake_dial runs the client side, blocking. It returns a connected socket, or -1 if the node is absent, rejects the
 * client, or takes more than UNIX_HANDSHAKE_TIMEOUT msec for a step. */
#define GREETING_WITHIN 100
struct greeting_call {
	struct id network, peer;
	enum protocol protocol;
};
int greeting_dial(const struct greeting_party *self, const struct greeting_call *call, struct id *secret, struct buffer *entry);

#endif
