/*
 * client.h - asks a member from outside, as one-shot commands do. A client has no log, no vote, and no entry in any
 * catalog. It proves that it knows the group's key, and asks.
 *
 * One link, after the handshake of groups.h with role client:
 *
 *     C -> M  PROPOSE [1, ticket, command, feed]               in order; pipelined. In a unit (unit.h): also number, count
 *             PROPOSE [1, ticket, command, feed, true]         chained
 *     C -> M  QUERY   [2, ticket, level, position, wait, query]     wait: msec until it is answered with a timeout, at
 *                                                              most 10 min; 0: 10 min
 *     C -> M  QUERY   [2, ticket, level, position, wait, query, snapshot]     snapshot: enum client_snapshot, not 0
 *     C -> M  STATUS  [3, ticket]
 *     C -> M  FOLLOW  [4, ticket, what, position, filter]      what: 0 log, 1 changes, 2 status, 3 all changes; from that position on
 *             FOLLOW  [4, ticket, what, position, filter, true]     detailed
 *     C -> M  ADMIN   [6, ticket, verb, peer]                  verb: 1 declare dead; 3 discard the history `peer`;
 *                                                              3 + level: group_gate_open; needs that level
 *     C -> M  HISTORIES [7, ticket]                            result: [profile ...], see group_histories
 *     C -> M  HEALTH  [8, ticket]                              as STATUS, with health, conditions and host names
 *     C -> M  STAGE   [11, ticket, command]                    a PROPOSE that waits for a SEAL
 *     C -> M  SEAL    [12, ticket, history, session, sequence, floor, is repeat]     see group/write_session.h
 *     M -> C  RESULT  [1, ticket, outcome, position, result]   to everything but FOLLOW; to FOLLOW only if it is refused
 *     M -> C  EVENT   [2, ticket, kind, position, term, bytes] for FOLLOW, without end. kind: 0 record, 1 change, 2 reset,
 *                                                              3 status
 *             EVENT   [2, ticket, kind, position, term, bytes, ends]     for a detailed FOLLOW; ends: enum change_end, not 0
 *
 * A FOLLOW of the status with a filter that is not empty requests events in the form of HEALTH.
 *
 * CLIENT_WANTS_SESSION in the number of the handshake requests a session. The member grants it with
 * RESULT [1, 0, 0, session, history]. A SEAL covers the staged commands up to its ticket, and has no result of its own.
 *
 * A member whose history does not serve clients (group_redirects) refuses the handshake with 30409, and closes the links that it
 * has. Clients of every version then try the next member. The number in the handshake can override that: see `access` below.
 * A member that sends clients to the others (group_refuses_clients) refuses the handshake with 30503.
 *
 * If the member has SKILL_TICKETS, tickets surround the handshake (admit.c, ticket_wire.h):
 *
 *     both    TICKETS [9, [[id, data] ...]]                    before the sender's handshake, and after each renewal
 *     M -> C  REFUSED [10, [is the client's fault, text]]      in place of the handshake, or at an expiry; the link then ends
 *
 * A request that the client's host certificate does not allow (permit.h) is answered with ERROR_NO_PERMISSION.
 *
 * feed: RESULT OK with position 0 comes as soon as the member has begun with the command. Nothing follows it.
 *
 * Requests on one link are answered in any order. A member that stops answers what it can, and ends the link. What was
 * proposed and not answered is then indeterminate.
 *
 * Whoever may ask a group must not end or move its members. So LEAVE [5, ticket] and the verbs 0 (transfer) and 2 (adopt),
 * which members of the first release obey, are answered with ERROR_NOT_ALLOWED. Their numbers are never used again.
 *
 * A client that follows gets every event from its position on, or a RESET: events up to that position were not told
 * and will not be, but the state contains them. After RESET 0 the group has another history, and positions begin anew.
 * A follower that reads slowly delays nobody: it resumes from the member's history, or gets a RESET.
 */
#ifndef SERVICE_CLIENT_H
#define SERVICE_CLIENT_H

#include "mesh/access/permission.h"
#include "core/base/machine.h"
#include "consensus/member/client_sessions.h"
#include "consensus/member/group.h"
#include "mesh/tickets/policy.h"

struct client;

#define CLIENT_WANTS_WINDOW (UINT64_C(1) << 60)
#define CLIENT_WANTS_SESSION (UINT64_C(1) << 61)
#define CLIENT_ANY_HISTORY (UINT64_C(1) << 62)
uint64_t client_one_history(const struct id *lineage);   /* only its first 5 bytes count */

struct client_options {
	/* Which members accept this client. 0: those that serve clients; CLIENT_ANY_HISTORY: all; or client_one_history. */
	uint64_t access;
	struct id self;
	struct id group;
	struct id key;                       /* the group's secret */
	struct access_target target;         /* borrowed: the member needs `serve` on it; zero: on every kind and name */
	bool is_key_public;                  /* every node can derive the key, so reads need not wait for the member's proof */
	bool wants_session;                  /* ignored unless `access` is 0 */
	const struct ticket_policy *policy;  /* borrowed: a member must satisfy it before it gets a request; NULL: none */
	const struct log *log;               /* borrowed; NULL: silent */
};

struct client *client_new(const struct client_options *options);
void client_free(struct client *client);
extern const struct machine_ops client_ops;

/* To be called when there is no link: at first, and after CLIENT_DOWN. */
void client_dial(struct client *client, msec now, const struct dial *dial, struct outbox *out);
link_id client_link(const struct client *client);   /* 0: none */
/* After CLIENT_UP: whether the member accepts staged commands, and the session that it has granted. CLIENT_ROOM announces it. */
bool client_has_session(const struct client *client);
struct session_grant client_grant(const struct client *client);

/* Our tickets, which are copied. A change is sent at the next tick. */
void client_set_tickets(struct client *client, const struct card *own);
/* To be called after client_new, and again when the wall clock was set or a rule has changed. */
void client_set_wall(struct client *client, msec now, msec wall);

/* Why the last link ended with ERROR_BOND_NOT_ALLOWED. For ERROR_NO_PERMISSION, only is_of_client applies. */
struct client_refusal {
	bool is_of_client;                   /* our tickets failed; otherwise the member's did */
	char words[POLICY_WORDS_SIZE];       /* names the rule; safe to print */
};

/* The refusal with which a client that has rules ends its link to a group that has none. */
struct client_refusal ticket_refusal_unprotected(void);
bool ticket_refusal_is_unprotected(const struct client_refusal *refusal);

const struct client_refusal *client_refusal(const struct client *client);

enum client_request_kind {
	REQUEST_PROPOSE = 1,
	REQUEST_QUERY = 2,
	REQUEST_STATUS = 3,
	REQUEST_FOLLOW = 4,
	REQUEST_LEAVE = 5,                   /* refused */
	REQUEST_ADMIN = 6,
	REQUEST_HISTORIES = 7,
	REQUEST_HEALTH = 8,
	REQUEST_SEAL = 12
};
/* TRANSFER and ADOPT are refused. */
enum client_verb { VERB_TRANSFER, VERB_DECLARE_DEAD, VERB_ADOPT, VERB_DISCARD, VERB_OPEN_GATE };
#define VERB_OPEN_LEVEL(level) ((enum client_verb)(VERB_OPEN_GATE - 1 + (level)))   /* VERB_OPEN_GATE is that of level 1 */
/* FOLLOW_ALL_CHANGES includes the optional changes (STATE_CHANGE_OPTIONAL). */
enum follow_what { FOLLOW_LOG, FOLLOW_CHANGES, FOLLOW_STATUS, FOLLOW_ALL_CHANGES };

/*
 * A member keeps one snapshot of the state for each link, until its last page is read, the next one is taken, or the link closes.
 * SNAPSHOT_CONTINUE takes a new one if the link has none. Each result has the position of its snapshot, which reveals that.
 */
enum client_snapshot { SNAPSHOT_NONE, SNAPSHOT_BEGIN, SNAPSHOT_CONTINUE };

struct client_request {
	enum client_request_kind kind;
	uint64_t ticket;                     /* the caller's, never 0; stands for one open request */
	enum query_level level;              /* QUERY */
	enum client_snapshot snapshot;       /* QUERY */
	bool feed;                           /* PROPOSE: answered when the member has begun with the command, which may still be lost */
	bool is_chained;                     /* PROPOSE outside a unit: refused if an earlier chained one on the link was */
	bool is_idempotent;                  /* it may be executed twice; only for the client's own retries, and not sent */
	bool is_resendable;                  /* PROPOSE: the caller awaits the result across failovers; not sent */
	bool has_effect;                     /* an idempotent QUERY that counts as a write (stream_request.h); not sent */
	bool is_staged;                      /* PROPOSE: sent as STAGE, which has no other fields */
	struct session_seal seal;            /* SEAL; all zero: the staged commands are withdrawn */
	uint64_t position;                   /* QUERY: awaited. FOLLOW: the first one; 0: from now on */
	uint64_t unit;                       /* PROPOSE: unit_position (unit.h); 0: a command of its own */
	uint64_t wait;                       /* QUERY: msec until ERROR_TIMEOUT; 0: the longest that the member allows */
	enum follow_what what;               /* FOLLOW */
	bool is_detailed;                    /* FOLLOW: with `ends`, and without state_ops.older_change; client_ask sets it */
	enum client_verb verb;               /* ADMIN */
	struct id peer;                      /* ADMIN */
	/*
	 * PROPOSE: the command. QUERY: the query; empty: only the barrier and the position. FOLLOW, for changes: a prefix of
	 * the key; those without a key always pass. Borrowed.
	 */
	struct bytes bytes;
};

bool client_is_read(enum client_request_kind kind);   /* it changes nothing, and has a single result */

/* Whether reads follow our proof at once. Tickets prevent that, which is known only once the link exists. */
bool client_sends_reads_early(const struct client *client);

/*
 * Requests may be made before the link is up. They wait for the member's proof, except for reads with is_key_public, which
 * follow our proof at once. No result is accepted before the member's proof.
 * ERROR_FULL, only for PROPOSE and QUERY: too much is open or under way. Try again
 * after the next result, or after CLIENT_ROOM.
 */
MUST_CHECK enum error client_ask(struct client *client, msec now, const struct client_request *request, struct outbox *out);
/*
 * Whether the member's window allows another command. client_ask checks that, except for single short commands, staged ones and
 * the parts of a unit. After false, try again as after ERROR_FULL.
 */
bool client_check_window(struct client *client);
/* Ends the link. Open tickets get their facts, then CLIENT_DOWN follows. Does nothing if there is no link. */
void client_hang_up(struct client *client, struct outbox *out);

enum client_event { EVENT_RECORD, EVENT_CHANGE, EVENT_RESET, EVENT_STATUS };

/* Marks the last change of a command that passes the filter of a follow, as a prefix or as a whole key. */
enum change_end { ENDS_PREFIX = 1, ENDS_KEY = 2 };

struct client_fact {
	enum {
		CLIENT_UP,                   /* peer: both proofs were right */
		CLIENT_DOWN,                 /* reason: the link is over; every open ticket got its fact before */
		/*
		 * ticket, reason, position, bytes; reason as in GROUP_RESULT. When the link ends:
		 * ERROR_INDETERMINATE for commands and orders that were sent, ERROR_NOT_LEADER for those that were
		 * not, otherwise the reason why it ended.
		 */
		CLIENT_RESULT,
		CLIENT_EVENT,                /* ticket, event, position, term, bytes */
		CLIENT_ROOM                  /* there may be room again after ERROR_FULL, or a session */
	} kind;
	enum client_event event;
	unsigned ends;                       /* EVENT_CHANGE: a set of enum change_end */
	struct id peer;
	enum error reason;
	uint64_t ticket;
	uint64_t position;
	uint64_t term;
	struct bytes bytes;                  /* borrowed from message */
	struct blob *message;                /* taken by the caller; may be NULL */
};
bool client_next_fact(struct client *client, struct client_fact *out);
bool client_has_fact(const struct client *client);
/* While `holds` is set, facts stay queued, and the two functions above return false. */
void client_hold_facts(struct client *client, bool holds);
/* Lets the member send as many more bytes as were in the facts taken since the last call. */
void client_credit(struct client *client, struct outbox *out);

/* The answer to REQUEST_STATUS, and the content of an EVENT_STATUS. */
struct client_status {
	struct group_status status;
	struct id peer;                      /* the member that answers */
	size_t member_count;
	struct group_member *member;         /* by id */
};
MUST_CHECK enum error client_status_decode(struct bytes bytes, struct client_status *out);   /* ERROR_MALFORMED */
void client_status_fini(struct client_status *status);

/* The answer to REQUEST_HISTORIES. */
struct client_histories {
	size_t count;                        /* at least 1 */
	struct profile history[GROUP_HISTORIES_MAX];   /* the member's own comes first */
};
MUST_CHECK enum error client_histories_decode(struct bytes bytes, struct client_histories *out);   /* ERROR_MALFORMED */

/* `wake` is called by every operation that may give the client a fact or a deadline. It must not use the client. */
void client_set_wake(struct client *client, void (*wake)(void *owner), void *owner);

/*
 * A member reports the last restore of a backup to each client with a session, as a reset with ticket 0. Returns its position, or 0
 * if none was reported on this link. CLIENT_ROOM follows a change.
 */
uint64_t client_restored_at(const struct client *client);

#endif
