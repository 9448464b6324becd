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
 *
 * A command opens several links to one node, and signatures are most of the cost of a handshake. For UNIX_RESUME_WITHIN after
 * a full handshake between two certified peers, the next one may RESUME it. The new secret then also depends on the first
 * secret, so the proofs in the hellos show that the same two processes are speaking, and the hellos carry no credentials. A
 * node rejects the request if it has forgotten the first handshake or has adopted a policy since. The client then repeats the
 * full handshake.
 */
#ifndef LINKS_UNIX_HANDSHAKE_H
#define LINKS_UNIX_HANDSHAKE_H

#include <sys/socket.h>
#include <sys/un.h>

#include "core/base/time.h"
#include "io/links/peer_access.h"
#include "core/wire/protocol.h"

enum unix_frame_type {
	UNIX_FRAME_HELLO,
	UNIX_FRAME_MESSAGE,
	UNIX_FRAME_END,                    /* the last frame; holds an 8-byte close code */
	UNIX_FRAME_POLICY                  /* see peer_access.h */
};

struct unix_identity {
	struct hello_keys keys;      /* derived from the network secret */
	struct id id;                /* ours */
	const struct buffer *entry;  /* borrowed; our catalog entry, empty for a client */
	struct hello_lookup lookup;
};

/* The state of one handshake. Zero-initialise it, and set admission.access. The owner frees `entry`. */
struct unix_session {
	struct id secret;            /* see unix_handshake_secret */
	struct peer_access admission;
	struct buffer entry;         /* the peer's catalog entry */
	struct hello_query asked;    /* the peer's query */
	bool is_decided;             /* the peer's certificate was checked */
	enum error decision;         /* of that check */
	bool is_resumed;             /* `secret` is that of the first handshake until the nonces are known */
};

#define UNIX_RESUME_WITHIN 1000 /* msec */
#define UNIX_RECENT_MAX 32

/* The latest full handshakes with certified peers. Zero-initialise it, and call memory_wipe when done. */
struct unix_recent {
	struct unix_resumable {
		struct id peer, secret;
		struct peer_access admission;
		uint64_t generation; /* access_generation after the handshake */
		msec until;
	} ring[UNIX_RECENT_MAX];
	size_t count; /* of all that were ever added */
};

/* The client's first frame. */
struct unix_request {
	enum protocol protocol;
	struct id nonce, peer;
	struct bytes hello;          /* borrowed from the frame */
};

/* Builds a node's abstract socket address. All users can list these, so it does not reveal the network. */
socklen_t unix_handshake_address(const struct id *network, const struct id *peer, struct sockaddr_un *out);
bool unix_handshake_is_same_user(int fd);

/* Derives a secret that is unique to one link and known only to its two ends. */
struct id unix_handshake_secret(const struct id *node_nonce, const struct id *client_nonce);

/* Remembers a session whose peer was just admitted, if it can be resumed. Replaces the oldest one. */
void unix_handshake_remember(struct unix_recent *recent, msec now, const struct id *peer, const struct unix_session *session);
/*
 * Starts a session that resumes one with this peer, and returns false if there is none. Set *cursor to 0 for the newest, and
 * call it again for older ones.
 */
bool unix_handshake_resume(const struct unix_recent *recent, msec now, const struct id *peer, size_t *cursor,
	struct unix_session *out);

struct hello_speaker unix_handshake_speaker(const struct id *secret, enum hello_role role, const struct id *peer);
struct blob *unix_handshake_hello(const struct unix_identity *self, struct unix_session *session, enum hello_role role);
/* Verifies the peer's hello. ERROR_MALFORMED, ERROR_DIFFERENT_NETWORK, a version error, or an error of peer_access_decide. */
MUST_CHECK enum error unix_handshake_verify(const struct unix_identity *self, const struct hello_speaker *peer,
	struct bytes hello, struct unix_session *session);

MUST_CHECK enum error unix_handshake_decode(struct bytes frame, struct unix_request *out);
/* Node side: sets the session's secret and verifies the request. Errors: see unix_handshake_verify. */
MUST_CHECK enum error unix_handshake_accept(const struct unix_identity *self, const struct id *node_nonce,
	const struct unix_request *request, struct unix_session *session);

/* unix_handshake_dial runs the client side, blocking. It returns a connected socket, or -1 if the node is absent, rejects the
 * client, is refused, or takes longer than the timeout for a step. */
struct unix_target {
	struct id network, peer;
	enum protocol protocol;
	msec timeout; /* more than 0 */
};
int unix_handshake_dial(const struct unix_identity *self, const struct unix_target *target, struct unix_session *session);

#endif
