/*
 * policy.h - the ticket rules of one group, all of which every member and client must satisfy, and the admission of one
 * peer under them.
 */
#ifndef TICKETS_POLICY_H
#define TICKETS_POLICY_H

#include "mesh/tickets/ticket.h"

#define POLICY_RULES_MAX 8
#define POLICY_WORDS_SIZE 1024

/* Zero-initialised, it has no rules and admits every peer. */
struct ticket_policy {
	struct ticket_rule *rule[POLICY_RULES_MAX];
	size_t count;
};

void ticket_policy_fini(struct ticket_policy *policy); /* frees the rules */

/* The hash of the sorted, distinct digests of the rules. Zero if there are none. */
struct id ticket_policy_digest(const struct ticket_policy *policy);

/* Returns the number of public keys that the rules accept now. *digest: a hash of them, regardless of their order. */
size_t ticket_policy_keys(const struct ticket_policy *policy, struct id *digest);

enum admission_state { ADMISSION_REFUSED, ADMISSION_PENDING, ADMISSION_GRANTED };

/* One peer's tickets and the latest decision on them. Zero-initialised, the peer has no tickets and is refused. */
struct admission {
	struct ticket_set tickets;
	enum admission_state state;
	msec until;           /* wall clock: review again then, even if nothing else changes; or MSEC_NEVER */
	size_t rule;          /* unless GRANTED: the index of the rule that is not satisfied */
	enum jwt_fault fault; /* REFUSED: why */
};

/*
 * Checks the peer's tickets against the policy again, and returns the new state. While a validator's result is pending, an
 * admitted peer stays admitted until its previous tickets expire, so that a renewal does not interrupt it.
 */
enum admission_state admission_review(struct admission *admission, const struct ticket_policy *policy, const struct id *peer,
	msec wall);
void admission_fini(struct admission *admission);

/*
 * Names the rule that a peer does not satisfy: "a ticket for audience 'x' is required, and WHOSE ticket has expired". The
 * state is not GRANTED.
 */
void admission_words(const struct admission *admission, const struct ticket_policy *policy, const char *whose,
	char out[POLICY_WORDS_SIZE]);

#endif
