/*
 * jwt_span.h - reads the lifetime that a token claims, for the node that presents it and has no key to verify it.
 */
#ifndef TICKETS_JWT_SPAN_H
#define TICKETS_JWT_SPAN_H

#include "mesh/tickets/jwt.h"

/* Returns JWT_FINE, JWT_EARLY, JWT_EXPIRED, or JWT_BAD_TIMES if there are no usable times. Never admit a peer by it. */
enum jwt_fault jwt_claimed_at(struct bytes token, msec wall);

#endif
