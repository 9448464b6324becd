/*
 * client_wire.h - the messages between a client and a member, after the handshake: see client.h.
 */
#ifndef SERVICE_CLIENT_WIRE_H
#define SERVICE_CLIENT_WIRE_H

#include "consensus/service/client.h"
#include "core/wire/cbor.h"

struct blob *client_wire_request(const struct client_request *request);
MUST_CHECK enum error client_wire_decode_request(struct bytes message, struct client_request *out);   /* ERROR_MALFORMED */

enum client_reply_kind { REPLY_RESULT = 1, REPLY_EVENT = 2 };

struct client_reply {
	enum client_reply_kind kind;
	uint64_t ticket;
	enum error outcome;              /* RESULT; an outcome that has no number travels as ERROR_INDETERMINATE */
	enum client_event event;         /* EVENT */
	uint64_t position;
	uint64_t term;                   /* EVENT */
	unsigned ends;                   /* EVENT */
	struct bytes bytes;              /* borrowed */
};

struct blob *client_wire_reply(const struct client_reply *reply);
MUST_CHECK enum error client_wire_decode_reply(struct bytes message, struct client_reply *out);

enum status_detail { STATUS_UNHASHED, STATUS_HASHED, STATUS_WITH_HEALTH };   /* each includes the previous one */

/* The status alone, as a part of other messages. */
void client_wire_put_status(struct buffer *out, const struct group_status *status);
struct group_status client_wire_get_status(struct cbor *in);
/* [level, survives, own condition]. client_wire_get_status only estimates these. */
void client_wire_put_health(struct buffer *out, const struct health *health);
struct health client_wire_get_health(struct cbor *in);
/* Appends what client_status_decode reads. Clients of older versions reject the result if with_health is set. */
void client_wire_status(const struct group *group, const struct id *self, enum status_detail detail, struct buffer *out);
/* Appends what client_histories_decode reads. */
void client_wire_histories(const struct group *group, struct buffer *out);

#endif
