/*
 * remote.h - a group elsewhere, asked from outside. A member is found in the catalog, both sides prove the key, and then
 * questions go to it one after the other, as to a file:
 *
 *     struct remote *remote = remote_find(&wanted);
 *
 *     error = remote_ask(remote, &request, &answer);
 *     status = error == OK ? print(answer.bytes) : remote_outcome(remote, error);
 *     return remote_free(remote, status);
 *
 * If two groups fit, the one that has a leader is asked; if both have one, neither is, and the user has to say which.
 * If a member cannot be reached, the next one is tried. If it hears no leader but another one does, a read moves there. -W, INT,
 * TERM and HUP end every wait: the calls then fail, and the way to remote_free is all that is left.
 *
 * Calls that wait run the event loop meanwhile, so they must not come from a callback. Whoever waits for something else must do it
 * in remote_wait, or the link dies after a minute.
 */
#ifndef CMD_REMOTE_H
#define CMD_REMOTE_H

#include "cmd/client/catalog_client.h"
#include "cmd/client/troubles.h"

struct remote;

/* Which members may be asked while the group has conflicting histories. */
enum remote_access {
	REMOTE_SERVING,                  /* those of the history that serves clients */
	REMOTE_PREFER_SERVING,           /* any other, if none of those can be reached */
	REMOTE_ANY_HISTORY
};

struct remote_wanted {               /* borrowed until remote_free */
	const struct common *common;
	const char *kind;                /* "group", "map", ...: see group_name.h */
	const char *name;
	const char *key_path;            /* -k; NULL: none */
	const char *missing;             /* says that nobody has it, in place of the usual words, also to who waits; NULL */
	const char *named_by; /* where the peers of common come from if not from -p, for who hears that none answers; NULL */
	const char *types;               /* ask only a group that is listed with these; NULL: any */
	const char *id;                  /* --id: ask only a group whose id begins so; NULL: any */
	const char *history; /* --history: ask only members of the history whose id begins so; NULL: see `access` */
	enum remote_access access;
	bool needs_machine; /* for questions to the state machine, and for commands, whose results it gives */
	bool waits; /* for a group that is not there yet, as if -w had no end */
	bool is_local; /* -L: what the member has is good enough, also if it hears no leader */
	bool writes; /* something is to be changed: if no member is ever asked, it certainly was not */
	bool is_brief; /* a few small messages: then there is one connection for the catalog and the group */
	bool stays; /* if the member goes away, wait for another one as long as -W allows, not for seconds only */
};

/*
 * Waits for a member. If there is none, tells the user why, and ends the process. wanted->types: on return those of the
 * group that was found, as its members list them; borrowed until remote_free.
 */
struct remote *remote_find(struct remote_wanted *wanted);
/* Leaves and closes everything. Returns the exit status, or dies of the signal that ended the waits. */
int remote_free(struct remote *remote, int status);

struct runtime *remote_runtime(struct remote *remote); /* for stdin, stdout and CMD, whose events end remote_wait */
struct session *remote_session(struct remote *remote);
const struct catalog *remote_catalog(const struct remote *remote); /* of the last look for a member */
/*
 * Whether every listed member has these capabilities (enum skill). Prints nothing. After it has returned true, no member
 * without them is dialled.
 */
bool remote_has_capabilities(struct remote *remote, uint64_t skills);
/* The same question, but members without the capabilities may still be dialled later. */
bool remote_members_have(const struct remote *remote, uint64_t skills);
/* Whether the member that is asked now has these capabilities. */
bool remote_member_has(const struct remote *remote, uint64_t skills);
void remote_require(struct remote *remote, uint64_t skills); /* no member without them is dialled from now on */
/* Whether every member that is listed understands this: enum skill. If not, tells the user. */
bool remote_understands(struct remote *remote, uint64_t skill);
/* From now on INT, TERM and HUP are noted in *number, and end no wait: they are meant for a command of ours. */
void remote_heed(struct remote *remote, int *number);

/* ---- one question ---- */

/*
 * Asks, and waits for the answer. A strong read moves to a member that hears a leader. What was certainly not done is asked
 * again as long as -w allows. *answer is borrowed until the next call. Returns what client.h says about CLIENT_RESULT, or
 * ERROR_CANCELLED if the waits have ended. Events that come meanwhile are kept for remote_take.
 */
MUST_CHECK enum error remote_ask(struct remote *remote, const struct client_request *request, struct client_fact *answer);
/*
 * Asks these peers, and all that list the group, what they say about it: see troubles.h. This is the last question: afterwards there is only remote_free.
 */
void remote_ask_troubles(struct remote *remote, const struct id *peer, size_t count, struct troubles *out);
/* Asks for the histories of the group; the member needs SKILL_HISTORIES. Returns the exit status, as remote_outcome does. */
int remote_histories(struct remote *remote, struct client_histories *out);
/* Tells the user what went wrong, if anything. Returns the exit status. */
int remote_outcome(const struct remote *remote, enum error reason);
/* The same for an answer that is not what it should be. */
int remote_malformed(void);

/* ---- what is followed ---- */

/*
 * Every event from this position on comes once and in order, whichever member tells it. If no member knows them all any more, an
 * EVENT_RESET comes: its position is the last one of those that are missing. from 0: only what happens from now on, and what
 * happens while no member is up is not told. filter: as in client.h, copied. One thing can be followed at a time.
 */
void remote_follow(struct remote *remote, enum follow_what what, uint64_t from, struct bytes filter);
/* Follows nothing any more. This takes a new link; the next question waits for it. */
void remote_unfollow(struct remote *remote);

/*
 * Takes what has come: CLIENT_EVENT; CLIENT_RESULT of remote_send; CLIENT_ROOM; CLIENT_UP: another member is up, so what was sent
 * and not answered is void. *fact is borrowed until the next call. remote_take does not wait; remote_next waits until that time.
 * false: there is nothing, or the waits have ended.
 */
bool remote_take(struct remote *remote, struct client_fact *fact);
bool remote_next(struct remote *remote, msec until, struct client_fact *fact);
/*
 * Sleeps until something may have happened, here or at a descriptor of the runtime's loop, or until that time. With `takes`, what
 * has come already counts, too. false: the waits have ended.
 */
bool remote_wait(struct remote *remote, bool takes, msec until);
bool remote_is_over(const struct remote *remote); /* the waits have ended */

/* ---- many questions at once ---- */

/* Sends a request, which is not repeated. Returns its ticket. 0: there is no room, or no member is up; try again after a fact. */
uint64_t remote_send(struct remote *remote, const struct client_request *request);
/*
 * true: what is asked or sent from now on may be carried out twice. If the member is silent, another one is looked for, and CLIENT_UP comes.
 */
void remote_repeats(struct remote *remote, bool repeats);
/* The last question of remote_ask was asked more than once, and what was answered may be about a copy. */
bool remote_was_repeated(const struct remote *remote);
/*
 * To be called with the outcome of the only question that is open. Returns whether it certainly had no effect, and -w allows to ask
 * again: CLIENT_UP then comes from the next member.
 */
bool remote_retry(struct remote *remote, enum error reason);
/* Goes to another member that has not failed us, and waits for it. false: there is none, and the present one stays. */
bool remote_move(struct remote *remote);

msec remote_started(const struct remote *remote);
/* Moves the end of -W. */
void remote_deadline(struct remote *remote, msec at);
msec remote_now(const struct remote *remote);

/* Reads the group's status from an answer or event. If it is malformed, the user is told. Release *out with client_status_fini. */
MUST_CHECK enum error remote_status(const struct client_fact *fact, struct client_status *out);

#endif
