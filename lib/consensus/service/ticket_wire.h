/*
 * ticket_wire.h - the messages about tickets on a client's link: see client.h.
 */
#ifndef SERVICE_TICKET_WIRE_H
#define SERVICE_TICKET_WIRE_H

#include "consensus/service/client.h"

/* The numbers share their range with those of requests and replies. */
enum ticket_message { TICKET_WIRE_OTHER = 0, TICKET_WIRE_TICKETS = 9, TICKET_WIRE_REFUSED = 10 };

enum ticket_message ticket_wire_kind(struct bytes message);

struct blob *ticket_wire_tickets(const struct ticket_set *set);
/* Replaces the content of *out, unless it returns ERROR_MALFORMED. */
MUST_CHECK enum error ticket_wire_decode_tickets(struct bytes message, struct ticket_set *out);

struct blob *ticket_wire_refused(const struct client_refusal *refusal);
/* Control characters become '?', so the text is safe to print. ERROR_MALFORMED. */
MUST_CHECK enum error ticket_wire_decode_refused(struct bytes message, struct client_refusal *out);

#endif
