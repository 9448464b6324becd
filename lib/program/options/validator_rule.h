/*
 * validator_rule.h - the rules cmd:PATH and tdx:FILE of --require-ticket, and the policy file of the latter.
 */
#ifndef CMD_VALIDATOR_RULE_H
#define CMD_VALIDATOR_RULE_H

#include "io/tdx/tdx_policy.h"
#include "mesh/tickets/ticket.h"

bool validator_rule_is(const char *source);
/* `name` is id=NAME, or NULL. Exits with status 64 without a name, and with 78 if the program or the policy is unusable. */
struct ticket_rule *validator_rule_new(const char *source, const char *name);

/* Exits with status 78 if the file is unreadable or invalid. */
void validator_rule_read_policy(const char *path, struct tdx_policy *out);

#endif
