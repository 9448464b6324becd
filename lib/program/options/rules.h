/*
 * rules.h - turns what the command line says about peers into the rule by which the library judges them.
 */
#ifndef CMD_RULES_H
#define CMD_RULES_H

#include "program/options/options.h"
#include "node/node.h"
#include "mesh/tickets/policy.h"

#define RULE_CONDITIONS_MAX 64
#define RULE_WORDS_SIZE 768

struct rule {
	struct peer_condition condition[RULE_CONDITIONS_MAX];
	size_t count;
};

/* Exit with 64 if there are more than RULE_CONDITIONS_MAX conditions, or if a text is invalid. */
void rule_add_tags(struct rule *rule, const struct texts *tags);
void rule_add_peers(struct rule *rule, const struct texts *peers);   /* 64 hex digits, or a token that starts with them */
void rule_add_rtt(struct rule *rule, msec most);                     /* MSEC_NEVER: any */
/*
 * KEY[,iss=NAME][,aud=NAME][,leeway=DUR][,id=NAME]. KEY: an Ed25519 key as 64 hex digits, a point of P-256 as 130, a PEM file
 * with either or an RSA key, hs256:FILE with a secret, or keys:FILE with a list of keys. Exits with 77 if others can read the secret, and with 78 if a file is
 * missing or holds no such key. KEY may also be cmd:PATH or tdx:FILE (validator_rule.h).
 */
void rule_add_tickets(struct rule *rule, const struct texts *tickets);
/* The same for a group or its client. The caller ends with ticket_policy_fini. */
void rule_read_policy(const struct texts *tickets, struct ticket_policy *out);
/* The policy of common->rules, which lasts as long as the process. NULL: there are no rules. */
const struct ticket_policy *rule_policy(const struct common *common);
void rule_free(struct rule *rule);   /* frees what was allocated for its conditions */

/* Borrows the conditions. */
struct peer_rule rule_of(const struct rule *rule);

/*
 * Say why a rule refused somebody: "a ticket of issuer 'x' is required, and the one that is there has expired", "the
 * round trip is longer than --max-rtt allows, 5 ms".
 */
void rule_lack_words(const struct peer_lack *lack, char out[RULE_WORDS_SIZE]);
void rule_words(const struct peer_verdict *verdict, char out[RULE_WORDS_SIZE]);

#endif
