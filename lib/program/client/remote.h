/*
 * remote.h - a blocking client of a group. It finds a member in the catalog, both sides prove that they have the group key, and
 * requests are then sent one at a time:
 *
 *      struct remote *remote = remote_find(&wanted);
 *
 *      error = remote_ask(remote, &request, &answer);
 *      status = error == OK ? print(answer.bytes) : remote_outcome(remote, error);
 *      return remote_free(remote, status);
 *
 * If two groups match, the one with a leader is used; if both have a leader, the user must choose. The client fails over to the
 * next member if one is unreachable. A read also fails over if its member has no leader and another member has one. -W, INT,
 * TERM and HUP cancel the client: all calls then fail, and the caller must call remote_free.
 *
 * Blocking calls run the event loop, so they must not be called from a callback. Use remote_wait to wait for anything else;
 * otherwise the link times out after a minute.
 */
#ifndef CMD_REMOTE_H
#define CMD_REMOTE_H

#include "client/group/group_client.h"
#include "program/client/catalog_client.h"
#include "program/client/troubles.h"

struct remote;

/* Which members may be used while the group has conflicting histories. */
enum remote_access {
	REMOTE_SERVING,                  /* those of the history that serves clients */
	REMOTE_PREFER_SERVING,           /* also others, if no member of the serving history is reachable */
	REMOTE_ANY_HISTORY
};

struct remote_wanted {          /* borrowed until remote_free */
	const struct common *common;
	const char *kind;       /* "group", "map", ...: see group_name.h */
	const char *name;
	const char *key_path;   /* -k; NULL: none */
	const char *missing;    /* replaces the message that the group was not found, also while waiting; may be NULL */
	const char *named_by;   /* for error messages: the source of common->peers, if not -p; may be NULL */
	const char *types;      /* use only a group that is listed with these types; NULL: any */
	const char *id;         /* --id: use only a group whose id has this prefix; NULL: any */
	const char *history;    /* --history: use only the history whose id has this prefix; NULL: see `access` */
	const char *const *subjects; /* of the notes that the caller reads (excerpt.h), ending with NULL; NULL: none */
	enum remote_access access;
	enum group_client_target target;     /* TARGET_ANY, TARGET_LOCAL, or TARGET_SEED, which applies with --no-local */
	enum group_client_waiting waiting;   /* beyond -w; -W always applies */
	enum access_verb permission;         /* that the requests need; with any but ACCESS_READ, the caller will write */
	enum client_role role;               /* in the list of clients (presence.h); CLIENT_ROLE_OTHER: not listed */
	bool needs_machine;     /* the member must run the state machine, to answer queries and return command results */
	bool is_brief;          /* only a few small messages, so the catalog and the group share one connection */
	bool needs_catalog;     /* the caller reads what nodes list about other stores */
	bool was_listed;        /* an earlier catalog listed the group, so every seed is asked before it counts as missing */
	bool hides_wrong_key;   /* remote_try prints nothing if no key opens the group */
	bool is_ticket_refused; /* set by remote_try: it failed because of a ticket or a certificate, and has printed that */
	bool knows_outcome;     /* the caller reports whether a write that timed out has had an effect */
	/* Saves a round trip if the first request is a read: see group_client.h. Used only until remote_find returns. */
	bool (*predict)(void *self, const char *types, struct client_request *out);
	void *predict_self;
	struct catalog_joining joining; /* only for remote_start */
};

/* A `predict` for a request that does not depend on the types. predict_self is the struct client_request. */
bool remote_predict_fixed(void *request, const char *types, struct client_request *out);

/* Blocks until a member is connected. If there is none, prints an error and exits. Sets wanted->types to the types of the group
 * that was found, as its members list them; borrowed until remote_free. */
struct remote *remote_find(struct remote_wanted *wanted);
/* Like remote_find, but returns at once. remote_take delivers CLIENT_UP when a member is connected. */
struct remote *remote_start(struct remote_wanted *wanted);
/* Like remote_find, but tries each of these key files and then no key. If no member accepts the client, prints an error, sets
 * *status and returns NULL. It exits only if no node of the network answers. */
struct remote *remote_try(struct remote_wanted *wanted, const struct texts *keys, int *status);
/* Shuts down and frees the client. Returns the exit status, or re-raises the signal that cancelled it. */
int remote_free(struct remote *remote, int status);

#define REMOTE_HINT_SIZE (ENTRY_NAME_MAX + 32)
/* Returns NULL unless the catalog lacks the group. Otherwise returns `hint`, which is "" or "; " and a similar name. */
const char *remote_unlisted(const struct remote *remote, char hint[REMOTE_HINT_SIZE]);

struct runtime *remote_runtime(struct remote *remote); /* for stdin, stdout and CMD, whose events end remote_wait */
const struct remote_wanted *remote_target(const struct remote *remote); /* borrowed */
struct session *remote_session(struct remote *remote);
/* Hands the connection over to the caller, with the id of the group that was found. Only remote_free may follow. */
struct catalog_client *remote_detach(struct remote *remote, struct id *group);
/* As of the last search for a member. Without needs_catalog, its entries may be excerpts (excerpt.h). */
const struct catalog *remote_catalog(const struct remote *remote);
/*
 * Whether every listed member has these capabilities (skill.h). Prints nothing. After it has returned true, no member
 * without them is dialled.
 */
bool remote_has_capabilities(struct remote *remote, uint64_t skills);
/* Whether the current member has these capabilities. */
bool remote_member_has(const struct remote *remote, uint64_t skills);
void remote_pin_group(struct remote *remote); /* after CLIENT_UP: never fail over to another group of the same name */
void remote_follow_successor(struct remote *remote); /* in each turn: moves that pin on once its group is destroyed */
/* From now on INT, TERM and HUP are stored in *number, for forwarding to a child command, and do not cancel the client. */
void remote_capture_signals(struct remote *remote, int *number);

/* ---- single requests ---- */

/* Sends a request and blocks until the response. A linearizable read fails over to a member that has a leader. A request that
 * definitely had no effect is retried as long as -w allows. *answer is borrowed until the next call. Returns the reason of the
 * CLIENT_RESULT (client.h), or ERROR_CANCELLED. Events that arrive meanwhile are queued for remote_take. */
MUST_CHECK enum error remote_ask(struct remote *remote, const struct client_request *request, struct client_fact *answer);
/* Fetches the group's faults (troubles.h) from these peers and all nodes that list it. Only remote_free may follow. */
void remote_ask_troubles(struct remote *remote, const struct id *peer, size_t count, struct troubles *out);
/* Fetches the histories of the group. Returns the exit status, as remote_outcome does. */
int remote_histories(struct remote *remote, struct client_histories *out);
/* Prints an error unless `reason` is OK. Returns the exit status. */
int remote_outcome(struct remote *remote, enum error reason);
/*
 * Like remote_outcome, after a part of the input was applied. An outage gives EXIT_TEMPORARY, which promises that the command
 * is safe to repeat, if is_idempotent, and otherwise EXIT_DEADLINE.
 */
int remote_partial_outcome(struct remote *remote, enum error reason, bool is_idempotent);
/* For a bulk writer, after each applied write: its input is now stored up to this line or record, counted from 1. */
void remote_note_stored(struct remote *remote, uint64_t line);
/* Returns the last of those lines that a replaced history may have lost, or 0. */
uint64_t remote_lost_until(const struct remote *remote);
/* Like remote_outcome, for a malformed response. */
int remote_malformed(void);

/* ---- following events ---- */

/* Call this before a read whose position a follow starts from. A change of history in between then gives an EVENT_RESET. */
void remote_expect_follow(struct remote *remote);
/* Delivers every event from position `from` on, once and in order, across failovers. If no member retains all of them, delivers
 * an EVENT_RESET with the position of the last missing event. With `from` 0, only new events are delivered, and events that
 * occur while no member is connected are lost. filter: see client.h; copied. Only one follow can be active. */
void remote_follow(struct remote *remote, enum follow_what what, uint64_t from, struct bytes filter);
/* Directly after remote_follow: as group_client_resume_follow. Another or a shorter history then gives an EVENT_RESET. */
void remote_resume_follow(struct remote *remote, const struct id *history, uint64_t delivered);
const struct id *remote_follow_history(const struct remote *remote); /* of the last event or read; zero: not known yet */
/* Directly after remote_follow, for a position that the user gave: as group_client_verify_follow. */
void remote_verify_follow(struct remote *remote);
bool remote_follow_is_unverified(const struct remote *remote); /* at an EVENT_RESET: that position is its cause */
/* Stops following. This needs a new link, and the next request waits for it. */
void remote_unfollow(struct remote *remote);

/* Returns the next fact: CLIENT_EVENT, the CLIENT_RESULT of a remote_send, CLIENT_ROOM, or CLIENT_UP. CLIENT_UP means a
 * failover: unanswered requests will get no response, unless they are resendable. *fact is borrowed until the next call.
 * remote_take does not block; remote_next blocks until `until`.
 * Both return false if there is no fact or the client is cancelled. */
bool remote_take(struct remote *remote, struct client_fact *fact);
bool remote_next(struct remote *remote, msec until, struct client_fact *fact);
/* Blocks until there may be an event, here or on a descriptor of the runtime's loop, or until `until`. With `wakes_on_fact`, an
 * unread fact also ends the wait. Returns false if the client is cancelled. */
bool remote_wait(struct remote *remote, bool wakes_on_fact, msec until);
/* From now on, the loop of `outer` also runs `inner`, which gets no signals and has no deadline. See runtime_nest. */
void remote_nest(struct remote *outer, struct remote *inner);
/* After that: like remote_wait with `wakes_on_fact`, for events of both. Returns false if either is cancelled. */
bool remote_wait_both(struct remote *outer, struct remote *inner, msec until);
/* Writes to stdout, and keeps the link and its snapshot alive while the reader is slow. The default timeout does not expire
 * meanwhile. Returns the exit status. */
int remote_print(struct remote *remote, struct bytes data);
/* Returns why the client has had no member for several seconds, as a static text, or NULL. */
const char *remote_outage(const struct remote *remote);
/* Whether the client has lost a store that the pool has destroyed. */
bool remote_is_destroyed(const struct remote *remote);
bool remote_is_cancelled(const struct remote *remote);
/* If the client is waiting because a ticket was refused, prints that error and returns true. */
bool remote_report_refusal(struct remote *remote);
bool remote_is_denied(const struct remote *remote); /* it is cancelled because of a host certificate */

/* ---- pipelined requests ---- */

/* Sends a request without retries. Returns its ticket, or 0 if there is no room or no member; try again after a fact. */
uint64_t remote_send(struct remote *remote, const struct client_request *request);
/* Call it before a write, with nothing in flight and no follow. If the member has been idle, blocks to replace it if it
 * is silent or has no leader. A write that was sent to such a member could not be repeated. */
void remote_check_member(struct remote *remote);
/* Sets whether later requests may safely be executed twice. If so, the client fails over from an unresponsive member, and
 * delivers CLIENT_UP. */
void remote_set_idempotent(struct remote *remote, bool repeats);
/* Sets whether the caller waits for a command to end. If so, a refused ticket is retried until it is renewed, and remote_wait
 * runs the event loop even after a cancellation. */
void remote_set_supervising(struct remote *remote, bool supervises);
/* Whether the last remote_ask sent its request more than once, so that the response may be that of a duplicate. */
bool remote_was_repeated(const struct remote *remote);
/* Call it with the outcome of the only request in flight. Returns true if the request definitely had no effect, and either -w
 * allows a retry or another member can take the write; the next member then delivers CLIENT_UP. */
bool remote_retry(struct remote *remote, enum error reason);
/* Fails over to a member that has not been tried yet. Returns false, and keeps the current member, if there is none. */
bool remote_move(struct remote *remote);

msec remote_started(const struct remote *remote);
/* Replaces the deadline of -W. */
void remote_deadline(struct remote *remote, msec at);
/* Restarts the program's default timeout after progress. A deadline that the user has set with -W stays. */
void remote_renew_timeout(struct remote *remote);
msec remote_now(const struct remote *remote);

/*
 * Decodes the group's status from a response or event; prints an error if it is malformed. Free *out with client_status_fini.
 */
MUST_CHECK enum error remote_status(const struct client_fact *fact, struct client_status *out);
/* Asks the member for the group's status, which needs no quorum. Prints any error, and returns the exit status. */
int remote_health(struct remote *remote, struct group_status *out);
void remote_pause_until(struct remote *remote, msec until); /* drops the events that arrive meanwhile */

#endif
