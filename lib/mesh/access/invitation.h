/*
 * invitation.h - the text of an invitation, its messages, and the inviter's decisions.
 *
 *      guest                                        inviter
 *        |  REQUEST [1, public network id or null]    |
 *        | -----------------------------------------> |  records a certificate for the guest's key
 *        |  GRANT [2, secret, [peer...], certificate, policy]    or REFUSAL [3, reason]
 *        | <----------------------------------------- |
 *        |  STORED [4]                                |
 *        | -----------------------------------------> |  exits
 *
 * The two meet in a network of their own, whose secret is in the invitation. The guest's peer id is its new host key, so the
 * connection proves that it has the key. REQUEST names the network that the guest is already in, if any.
 *
 * An invitation with the users' mark grants a second certificate. REQUEST then ends with its key, and GRANT with the
 * certificate. A version without this feature rejects the mark, so it cannot use up the invitation.
 */
#ifndef ACCESS_INVITATION_H
#define ACCESS_INVITATION_H

#include "mesh/access/access_policy.h"
#include "core/base/blob.h"

#define INVITATION_PREFIX "mosaik-invitation-"
#define INVITATION_ADDRESSES_SIZE 1024
#define INVITATION_PEERS_MAX 16
#define INVITATION_PEER_MAX 1024   /* bytes */

struct invitation {
	struct id secret, inviter;
	bool has_users;
	char addresses[INVITATION_ADDRESSES_SIZE];   /* HOST:PORT[,HOST:PORT...]; not covered by the checksum */
};

/* Appends one line: the prefix, the users' mark if any, base64url of secret, peer id and checksum, `@` and the addresses. */
void invitation_format(const struct invitation *invitation, struct buffer *out);
/* Ignores white space and a byte order mark. Returns NULL, or a static text that says what is wrong. */
const char *invitation_parse(struct bytes text, struct invitation *out);
/* Whether a peer may be passed on: it has only the characters of PEERID@HOST:PORT, so it cannot be a command. */
bool invitation_accepts_peer(struct bytes peer);

enum invitation_kind { INVITATION_REQUEST = 1, INVITATION_GRANT, INVITATION_REFUSAL, INVITATION_STORED };
enum invitation_refusal { INVITATION_USED = 1, INVITATION_OTHER_NETWORK };

/* Decoded bytes are borrowed from the message. */
struct invitation_message {
	enum invitation_kind kind;
	struct id network;   /* REQUEST: public id, or zero. GRANT: the secret */
	struct bytes peer[INVITATION_PEERS_MAX];
	size_t peer_count;
	struct bytes certificate, policy;   /* well-formed, but not verified */
	struct id users_key; /* REQUEST; zero: none */
	struct bytes users_certificate; /* GRANT; empty: none */
	enum invitation_refusal refusal;
};

struct blob *invitation_encode(const struct invitation_message *message);
MUST_CHECK enum error invitation_decode(struct bytes encoded, struct invitation_message *out);   /* ERROR_MALFORMED */

struct inviter {
	struct id network;   /* public id */
	bool has_users;
	struct id guest;     /* the key that has used the invitation; zero: none yet */
};

enum inviter_step {
	INVITER_ISSUE,   /* record a certificate for this key, then send the grant */
	INVITER_REPEAT,  /* send the same grant again */
	INVITER_REFUSE_USED,
	INVITER_REFUSE_NETWORK,
	INVITER_FINISH,
	INVITER_DISCONNECT
};

enum inviter_step inviter_receive(struct inviter *inviter, const struct id *key, const struct invitation_message *message);

#endif
