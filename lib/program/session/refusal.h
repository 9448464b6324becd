/*
 * refusal.h - the messages for what host certificates do not allow. The exit status of each is EXIT_REFUSED.
 */
#ifndef CMD_SESSION_REFUSAL_H
#define CMD_SESSION_REFUSAL_H

#include "mesh/access/access.h"
#include "program/options/options.h"

/* Returns whether a valid certificate of ours has the permission. Otherwise prints an error. access: may be NULL. */
bool refusal_check(const struct access *access, enum access_verb verb, const struct access_target *target);
/* The same before a session is open, and exits instead of returning false. */
void refusal_require(const struct common *common, enum access_verb verb, const struct access_target *target);

/* Prints that a peer denied a permission which our own certificate seemed to have. */
void refusal_report_denied(const struct access *access, enum access_verb verb, const struct access_target *target);
/* Prints that no peer that lists the store or stream may serve it. reason: ERROR_NO_PERMISSION, or see error_refuses_peer. */
void refusal_report_barred(enum error reason, const struct access_target *target);

static inline bool refusal_is(enum error reason)
{
	return error_refuses_us(reason) || error_refuses_peer(reason);
}

/* Prints why this host is kept out of the network. reason: see refusal_is. */
void refusal_report(const struct common *common, const struct access *access, enum error reason);
/* The same as a warning, for a program that keeps trying. */
void refusal_warn(const struct common *common, const struct access *access, enum error reason);

#endif
