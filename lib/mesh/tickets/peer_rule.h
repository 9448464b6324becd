/*
 * peer_rule.h - which peers somebody wants to deal with: conditions on what a peer says about itself.
 *
 * A rule is data and not a function, so that it can be shown, compared, and judged anew whenever a peer says something
 * else, or when time changes the verdict.
 */
#ifndef TICKETS_PEER_RULE_H
#define TICKETS_PEER_RULE_H

#include "mesh/discovery/catalog.h"
#include "mesh/tickets/ticket.h"

enum peer_condition_kind {   /* the numbers stand in REFUSED */
	PEER_HAS_TAG,      /* id: the tag. Of several such conditions, all have to hold */
	PEER_IS,           /* id: the peer. Of several, one has to hold */
	PEER_RTT_WITHIN,   /* rtt_us: the round trip is no longer than this, once it is known */
	PEER_HAS_TICKET    /* ticket: the peer presents one that satisfies this rule. Of several, all have to hold */
};

struct peer_condition {
	enum peer_condition_kind kind;
	struct id id;
	uint64_t rtt_us;
	struct ticket_rule *ticket;               /* borrowed, like the conditions */
};

/* Zero-initialised, it allows everybody. */
struct peer_rule {
	const struct peer_condition *condition;   /* borrowed, as long as the rule is used */
	size_t count;
};

struct peer_verdict {
	bool allowed;
	msec until;                               /* our time: holds until then if the peer says nothing else; or MSEC_NEVER */
	const struct peer_condition *lacks;       /* the first condition that does not hold; NULL: allowed */
	enum jwt_fault ticket;                    /* PEER_HAS_TICKET: what is wrong */
	bool is_pending;                          /* PEER_HAS_TICKET: see struct ticket_verdict */
};

/* What a peer lacks, for the people behind it. */
struct peer_lack {
	enum peer_condition_kind kind;
	uint64_t rtt_us;                          /* PEER_RTT_WITHIN: the longest round trip that is accepted */
	enum jwt_fault fault;                     /* PEER_HAS_TICKET: what is wrong with the ticket that is there */
	struct bytes issuer, audience;            /* of the one that is wanted; empty: any; borrowed, fit to be shown (card_is_name) */
};

struct peer_lack peer_lack_of(const struct peer_verdict *verdict);   /* the verdict lacks something */

/*
 * Judges a peer by what the catalog says about it now. A peer that the catalog does not know has no tags, no tickets and no
 * measured round trip. catalog NULL: nobody is known. Without a wall clock, every ticket has expired.
 */
struct peer_verdict peer_rule_judge(const struct peer_rule *rule, msec now, const struct catalog *catalog, const struct id *peer);

#endif
