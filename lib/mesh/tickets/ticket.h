/*
 * ticket.h - the tickets that a peer presents, and one rule that asks for a ticket.
 *
 * A ticket has a class and data, and its id is derived from both. A reader who knows a class finds its tickets by computing
 * their ids; the class itself is not in the entry. Tickets are public to the whole network.
 */
#ifndef TICKETS_TICKET_H
#define TICKETS_TICKET_H

#include "mesh/discovery/card.h"
#include "mesh/tickets/jwt.h"

#define TICKET_JWT "mosaik.tickets.jwt.v1"   /* the class of JSON Web Tokens */
#define TICKET_RAW "mosaik.tickets.raw.v1"   /* the class of tickets that only a validator reads */

struct id ticket_id(const char *class, struct bytes data);   /* id_derive(BLAKE3(class), data) */

/* Adds a ticket whose data is this JWT. false: as card_set_ticket. */
bool ticket_add(struct card *card, struct bytes token);
void ticket_remove(struct card *card, struct bytes token);   /* absent: nothing happens */

/* The tickets of one peer, of any class, from its entry or from its link. Zero-initialised is empty and valid. */
struct ticket_set {
	struct card_ticket ticket[CARD_TICKETS_MAX];
	size_t count;
};

void ticket_set_assign(struct ticket_set *set, const struct card_ticket *ticket, size_t count);   /* the data is kept */
bool ticket_set_equals(const struct ticket_set *set, const struct card_ticket *ticket, size_t count);
void ticket_set_fini(struct ticket_set *set);

struct ticket_verdict {
	enum jwt_fault fault;      /* JWT_FINE: one of the tickets is; else the fault of the ticket that came closest */
	msec until;                /* wall clock: the verdict holds until then, if the card stays the same; MSEC_NEVER: forever */
	/*
	 * No ticket is fine, but a validator's result for one is still to come. This admits no peer and extends no expiry. The
	 * validator's owner calls node_rules_changed when the result arrives.
	 */
	bool is_pending;
};

/*
 * A rule that asks for a JWT remembers its opinion of up to TICKETS_REMEMBERED tickets, so that a signature is verified
 * once, and not with each change of the catalog.
 */
#define TICKETS_REMEMBERED 4096
#define TICKET_KEYS_MAX 16

struct ticket_rule;

/* Judges tickets in place of the JWT check. It caches its own results, and must not block. */
struct ticket_validator {
	/* The verdict on one ticket of any class. `until` is later than `wall`. */
	struct ticket_verdict (*judge)(void *self, const struct id *peer, const struct card_ticket *ticket, msec wall);
	void *self;
};

struct ticket_rule *ticket_rule_new(const struct jwt_rule *jwt);   /* everything that it borrows is copied */
struct ticket_rule *ticket_rule_new_validator(const struct ticket_validator *validator, const char *name);   /* copied */
void ticket_rule_free(struct ticket_rule *rule);                   /* NULL is fine */
const struct jwt_rule *ticket_rule_jwt(const struct ticket_rule *rule);   /* all zero for a validator */

/* The name (id=NAME; copied) replaces the key in the rule's digest. */
void ticket_rule_set_name(struct ticket_rule *rule, const char *name);
const char *ticket_rule_name(const struct ticket_rule *rule);      /* NULL: none */

/* Calls `release` when the rule is freed. This ties the source of its keys, or its validator, to the rule's lifetime. */
void ticket_rule_on_free(struct ticket_rule *rule, void (*release)(void *self), void *self);

/*
 * Replaces the keys of a named JWT rule with 1 to TICKET_KEYS_MAX others, of which a ticket must match one. Only `algorithm`,
 * `key`, `point` and `rsa` are read. The caller then calls node_rules_changed.
 */
void ticket_rule_set_keys(struct ticket_rule *rule, const struct jwt_rule *key, size_t count);

/* Adds a hash of the rule's digest and each of its public keys. A secret or a validator adds nothing. */
void ticket_rule_list_keys(const struct ticket_rule *rule, struct id_set *out);

/* A hash of the name or else the key, the issuer and the audience. Group ids depend on it, so it must never change. */
struct id ticket_rule_digest(const struct ticket_rule *rule);

/* Of several tickets that are fine, the one that stays so for longest counts. */
struct ticket_verdict ticket_rule_judge(struct ticket_rule *rule, const struct card *card, msec wall);
struct ticket_verdict ticket_rule_judge_set(struct ticket_rule *rule, const struct id *peer, const struct ticket_set *set, msec wall);

/* How many tickets the rule has verified since the start. */
uint64_t ticket_rule_verified(const struct ticket_rule *rule);

#endif
