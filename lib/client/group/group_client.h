/*
 * group_client.h - the decisions of a group's client: which member to use, when to fail over, and whether to resend a request.
 *
 * The inputs are the facts of a guest node and the time. The outputs are requests to that node and to its catalog_fetch,
 * actions for the driver, and a deadline.
 *
 *                     catalog                   CLIENT_UP
 *      SEARCHING ----------------> DIALLING -----------------------------------> CONNECTED
 *       |     ^                     | ^  | CLIENT_UP, with -w or two groups       ^    |
 *       |     +-- all were tried ---+ |  +-----------> PROBING -- has a quorum ---+    | link lost, member silent,
 *       | no time is left             |                   | has none                   | or request refused
 *       v                             +-- next member ----+----------------------------+
 *      FAILED
 *
 * While DIALLING, another member is dialled each second. The earlier dials continue, because a path through a relay takes
 * longer than that. The first link that is up wins.
 *
 * A write cannot be taken back from a member without a leader. So the first link of a client that writes passes through
 * VETTING, which may replace it by a link to a member that has a leader; see group_client_vet.c.
 *
 * While CONNECTED:
 *
 *      health   RESPONSIVE -- silence --> SUSPECT -- any message --> CHECKING -- status --> RESPONSIVE
 *      call     WAITING -- room --> SENT or PINNED -- result --> DONE;  -- no effect --> REFUSED -- next member --> WAITING
 *      follow   PENDING --> CHECKING_HISTORY -- the member lags --> CHECKING_END --> ACTIVE -- failover --> PENDING
 *
 * A member without a leader holds a linearizable read, although another member may reach the quorum. So if a member is SUSPECT
 * or reports no leader, a second link (the scout) requests the status of the other members in turn. The first one with a
 * leader takes over, unless a request is in flight that must not be repeated. Such a write stays with its member.
 * If the member then refuses it for lack of a leader, it goes to the member that the scout found (the standby).
 *
 * With options.has_session, calls and resendable writes go through write_session.h. They stay in
 * flight when the link ends or the scout takes over, and the next member delivers their results.
 *
 * Two shortcuts save a round trip each. Neither changes which member is selected or what the caller sees:
 *
 *      early link   If the hello of a seed lists the group, the proof travels with the catalog request. The link's facts are
 *                   held until the search selects that member from the whole catalog. Otherwise the link is closed.
 *      prefetch     The read that options.predict names follows the proof, as far as client_ask allows. Its result is used
 *                   only if the caller's first request, made right after CLIENT_UP, is identical.
 */
#ifndef CLIENT_GROUP_CLIENT_H
#define CLIENT_GROUP_CLIENT_H

#include "core/base/list.h"
#include "client/group/catalog_fetch.h"
#include "client/group/find.h"
#include "client/group/resume.h"
#include "client/group/roster.h"
#include "client/group/write_session.h"
#include "consensus/service/client_limits.h"

#define GROUP_CLIENT_SLOW_MAX 8

/* Which member the client uses. */
enum group_client_target {
	TARGET_ANY,      /* any member; one with a leader is preferred */
	TARGET_QUORUM,   /* the same, but while `wait` lasts, the first member must prove that it has a quorum */
	TARGET_LOCAL,    /* any member, whose local state suffices */
	TARGET_SEED,     /* the same, but the node that sent the catalog is preferred */
	TARGET_LEADER,   /* the leader itself; see group_client_init_direct */
	TARGET_PEER      /* only `peer`; likewise */
};

/* What the client waits for beyond `wait`. */
enum group_client_waiting {
	WAITS_FOR_RESULT,        /* the result of a pinned write, as long as its link is open */
	WAITS_WHILE_RESPONSIVE,  /* the same, unless the member is silent or its leader stalls for 5 s, or, without a
				  * deadline, it has no leader for 30 s; the write then ends as indeterminate */
	WAITS_FOR_FAILOVER,      /* a result, and indefinitely for a member that replaces a lost one */
	WAITS_FOR_GROUP          /* both, and indefinitely for the first member */
};

struct group_client_options {
	enum group_client_target target;
	enum group_client_waiting waiting;
	struct find_query query;   /* kind, name, types, id, skills and needs_machine */
	struct id key;             /* of the group */
	bool is_key_public;        /* see client.h */
	bool connects_early;       /* open an early link; it should share the connection of the catalog request */
	/*
	 * Predicts the caller's first request to a group of these types, or returns false. Only reads are prefetched.
	 * out->bytes is borrowed until the next call. It is not called after the first CLIENT_UP. NULL: no prefetch.
	 */
	bool (*predict)(void *self, const char *types, struct client_request *out);
	void *predict_self;
	const struct ticket_policy *policy;   /* see client.h */
	uint64_t access;           /* see client.h */
	bool falls_back;           /* use any history if no member of the serving one is reachable */
	msec wait;                 /* how long to search and retry after the last response; MSEC_NEVER: indefinitely */
	bool has_deadline;         /* the driver ends a read; otherwise it fails after a few seconds without a leader */
	bool warns;                /* GROUP_CLIENT_WARN is wanted */
	bool awaits_key;           /* while `wait` lasts, a group with another key does not end the search */
	bool writes;               /* the first request will be a write */
	bool has_session;          /* request a session on each link */

	/* Only for TARGET_LEADER and TARGET_PEER. The pointers are borrowed. */
	struct id group;
	struct dial peer;               /* TARGET_PEER */
	struct client_status *status;   /* TARGET_LEADER: replaced by each member's answer; its leader is tried first */
	const struct id *history;       /* TARGET_LEADER: leaders of other histories are skipped; NULL: any */
	struct id_table *silent;        /* peers that did not answer, which are tried last; updated; may be NULL */
};

/* PINNED: a write is in flight that only the session may repeat. SENT: any other request is. */
enum group_call_state { CALL_WAITING, CALL_SENT, CALL_PINNED, CALL_REFUSED, CALL_DONE, CALL_STATES };

struct group_call {
	/* Filled in by the caller. */
	struct client_request request;   /* not a follow */
	msec deadline;                   /* MSEC_NEVER: none */

	enum group_call_state state;
	struct list place;
	uint64_t ticket;
	size_t sends;                    /* after several, the result may be that of a duplicate */
	size_t refusals;                 /* of these: the sends that certainly had no effect */
	struct client_fact result;
};

struct group_follow {
	enum {
		FOLLOW_OFF,
		FOLLOW_EXPECTED, /* the caller reads the position that it will follow from */
		FOLLOW_PENDING,
		FOLLOW_CHECKING_HISTORY,
		FOLLOW_AWAITING_LEADER,
		FOLLOW_CHECKING_END,
		FOLLOW_ACTIVE
	} state;
	enum follow_what what;
	struct buffer filter;
	bool was_accepted; /* by any member so far */
	bool is_exact; /* `resume` is in use */
	enum { START_TRUSTED, START_UNVERIFIED } start; /* see group_client_verify_follow */
	struct resume resume;
	uint64_t ticket, check_ticket;
	struct id reset_by; /* the first member that lacked the next event; zero: none */
	struct id history; /* zero: not known yet */
	uint64_t seen; /* the highest position that this history is known to have */
};

enum group_client_action {
	GROUP_CLIENT_WAIT,
	GROUP_CLIENT_WARN,        /* once: the group is still not listed */
	GROUP_CLIENT_WARN_FULL,   /* once: every member is at its limit of watchers or clients, and the client waits */
	GROUP_CLIENT_WARN_KEY,    /* once: only a group with another key is listed, and the client waits */
	GROUP_CLIENT_FULL,        /* final: the same, but it may not wait */
	GROUP_CLIENT_NO_MEMBER,   /* final; `found` and `failure` have the reason */
	GROUP_CLIENT_WRONG_KEY,   /* final */
	GROUP_CLIENT_REFUSED,     /* final; `refusal` has the reason */
	GROUP_CLIENT_DENIED,      /* final; `denial` has the reason, or else `bar` */
	GROUP_CLIENT_NO_LEADER    /* final */
};

struct group_client {                  /* the driver only reads; for the reasons of a failure, see group_outcome.h */
	struct group_client_options options;
	struct node *node;
	struct catalog_fetch *fetch;   /* NULL: the target is the leader or one peer */
	const struct ticket_policy *policy;   /* for new links */
	enum group_client_action action, ending; /* ending: the final one; GROUP_CLIENT_WAIT: none yet */
	enum { MEMBER_SEARCHING, MEMBER_DIALLING, MEMBER_PROBING, MEMBER_VETTING, MEMBER_CONNECTED, MEMBER_FAILED } state;
	struct client *link, *scout;   /* NULL: none */
	struct id member, scouted;     /* their peers */
	struct id leaderless;          /* with LEADER_MISSING: the last member that was probed */
	size_t connections;            /* how often CONNECTED was entered */

	/* The search. */
	enum { PROBE_NONE, PROBE_ONLY_GROUP, PROBE_ONE_OF_TWO } probe;
	enum { LEADER_EXPECTED, LEADER_MISSING, LEADER_WAIVED } leader;
	bool has_looked_around;        /* VETTING has begun to look for another member; it does so only once */
	struct find_result found;      /* by the last search */
	struct id group, last_group;   /* being dialled or used; of the last member that was CONNECTED */
	char types[FIND_TYPES_MAX];
	struct id_table tried;         /* members that failed since the catalog was fetched */
	struct id_table with_leader;   /* groups that passed the probe */
	struct id_table unprotected;   /* by find_listing: members whose group has no rules, although the client has */
	struct id_table barred;        /* peers in `tried` whose host certificate does not allow them to be members */
	enum error bar;                /* why the last one was barred: ERROR_NO_PERMISSION, or see error_refuses_peer */
	enum error denial;             /* why a member last refused this host: the same, or see error_refuses_us */
	size_t denials;                /* how many members in `tried` did */
	msec waits_from;               /* the start of options.wait */
	enum error failure;            /* why the last member failed */
	enum error lost_member; /* the result that a brief search for another member delays; OK: none */
	unsigned warnings;             /* the set of warning actions that were returned */
	bool awaits_ticket;
	bool is_full;                  /* a member in `tried` is at its limit of watchers, clients or connections */
	bool is_key_wrong;             /* a member has rejected the key */
	bool is_refused;               /* since the last connection, a link has ended because of a ticket */
	struct client_refusal refusal; /* why; a refusal of our tickets takes precedence */
	bool is_redirected;            /* a member's history does not serve clients */
	bool is_turned_away;           /* since the last connection, a member has sent the client to the others */

	enum { HEALTH_RESPONSIVE, HEALTH_SUSPECT, HEALTH_CHECKING } health;
	msec check_at;                 /* DIALLING: when to dial another member. CONNECTED: the next health check */
	msec leaderless_since;         /* 0: the member has a leader */
	msec silence;                  /* the sum of the check intervals since the member's last message */
	msec stalled_at;               /* when the member last reported that its leader cannot commit; 0: it can */
	uint64_t commit;               /* the commit index of its last report */
	struct id standby;             /* another member that reported a leader */
	msec standby_until;            /* when that report is too old */
	struct roster roster;          /* CONNECTED, if the client waits for a failover */

	struct {
		struct client *link;
		struct id member;
	} slow[GROUP_CLIENT_SLOW_MAX]; /* DIALLING: earlier dials that are still in progress, oldest first */
	size_t slow_count;
	struct {
		struct client *link;   /* NULL: none */
		struct id group, member;
	} early;
	struct {
		const struct client *link;
		uint64_t ticket;       /* 0: none, or it was claimed */
		struct blob *message;  /* the encoded request; NULL: it can no longer be claimed */
	} prefetch;

	/* Requests. While a call is PINNED, it counts as the last request. */
	uint64_t ticket;               /* the last one used */
	size_t in_flight;              /* includes the pending writes of the session, also without a link */
	struct write_session session;
	unsigned moves;                /* of those writes, since the last success */
	bool writes;                   /* the last request is a write */
	bool has_unknown_write;        /* a write was indeterminate, and no request has succeeded since */
	enum client_request_kind kind; /* of the last request */
	enum client_snapshot snapshot; /* of the last request */
	msec sent_at;                  /* of the last request */
	uint64_t attempts;             /* requests that were in flight at any time since the last success */
	unsigned reroutes;             /* of refused writes, since the last success */
	enum { DELIVERY_NONE, DELIVERY_PINNED, DELIVERY_MOVABLE } delivery; /* of the last request; NONE: no member has it */
	uint64_t movable_write;        /* the ticket of the last idempotent request that the session took */
	struct list calls[CALL_STATES];
	msec calls_due;                /* no call has an earlier deadline */
	const struct group_call *check;   /* of group_client_check_member; NULL: none */
	struct group_follow follow;
};

/* fetch: borrowed. The client must not be moved afterwards. */
void group_client_init(struct group_client *client, struct catalog_fetch *fetch, const struct group_client_options *options);
/*
 * For TARGET_LEADER and TARGET_PEER, which administer a group and carry no data. The client tries each listed member once, or
 * the peer, for `wait` each. It never fetches the catalog, retries or follows. If it fails, `failure` has the reason. For the
 * leader, that is ERROR_BOND_PROOF for a wrong key, ERROR_BOND_NOT_ALLOWED or ERROR_NO_PERMISSION if there were only refusals
 * (see `refusal`), and otherwise ERROR_NOT_LEADER.
 */
void group_client_init_direct(struct group_client *client, msec now, struct node *node,
	const struct group_client_options *options);
void group_client_fini(struct group_client *client);   /* end all calls first; zeroes the client, and accepts a zeroed one */
void group_client_require(struct group_client *client, uint64_t skills);   /* members without them are no longer dialled */
void group_client_pin(struct group_client *client, const char *id);        /* nor groups without this id prefix; borrowed */
void group_client_await_ticket(struct group_client *client, bool awaits);  /* indefinitely, if it is refused */

void group_client_on_hello(struct group_client *client, msec now, const struct id *peer);   /* for NODE_GREETED */
/* Call group_client_next after each of these three inputs. */
void group_client_on_catalog(struct group_client *client, msec now);
/* For NODE_CLIENT. Returns whether *fact, which may be rewritten, is for the caller; see remote_take. */
bool group_client_on_fact(struct group_client *client, msec now, const struct client *link, struct client_fact *fact);
void group_client_tick(struct group_client *client, msec now);
enum group_client_action group_client_next(struct group_client *client);
msec group_client_deadline(const struct group_client *client);

/*
 * Sends a request, and repeats it where that is safe. Any number of calls may be open; they take effect in any order. *call and
 * the bytes of its request are borrowed until group_client_end_call. Calls stay open when the client fails.
 */
void group_client_call(struct group_client *client, msec now, struct group_call *call);
/* Starts a call that replaces a silent or leaderless member by a listed one. Returns false if the member has just answered. */
bool group_client_check_member(struct group_client *client, msec now, struct group_call *call);
struct group_call *group_client_done_call(const struct group_client *client);   /* the oldest one; NULL: none */
/*
 * Returns the CLIENT_RESULT, whose message is taken by the caller. A call that is not done, or whose deadline has passed, ends
 * with ERROR_INDETERMINATE if it may have an effect, and otherwise with ERROR_CANCELLED. Its late result is an ordinary fact.
 */
struct client_fact group_client_end_call(struct group_client *client, struct group_call *call);
/* Whether a read is in flight at a member that reports no leader. */
bool group_client_is_leaderless(const struct group_client *client);
/* Whether the pool has destroyed the group, and its successor has other types. Even a persistent client fails then. */
bool group_client_is_superseded(const struct group_client *client);

/*
 * program/client/remote.h documents these six.
 *
 * One request at a time may be both idempotent and resendable. It uses the session if that is open, so that a delayed copy has
 * no effect. The ticket of a CLIENT_UP is that of such a request if the session has resent it, and otherwise 0.
 */
uint64_t group_client_send(struct group_client *client, msec now, const struct client_request *request);
bool group_client_retry(struct group_client *client, msec now, enum error reason);
bool group_client_move(struct group_client *client, msec now);
void group_client_expect_follow(struct group_client *client);
void group_client_follow(struct group_client *client, enum follow_what what, uint64_t from, struct bytes filter);
void group_client_unfollow(struct group_client *client, msec now);
/* Directly after group_client_follow: an earlier client has delivered so many events of the first position, in this history. */
void group_client_resume_follow(struct group_client *client, const struct id *history, uint64_t delivered);
/*
 * Directly after group_client_follow, if a user gave the position. If it is past the end, or its events are gone, an
 * EVENT_RESET arrives while follow.start is START_UNVERIFIED. Any later reset concerns a follow that has begun.
 */
void group_client_verify_follow(struct group_client *client);
/* Whether this result means that the write would exceed a quota or a memory budget. Every member would refuse it. */
bool group_client_lacks_memory(const struct group_client *client, enum error reason);

#endif
