/*
 * lock_state.h - mutexes with queues and fencing tokens, as a replicated state.
 *
 * The first in the queue holds the lock. Its token is greater than any given out before. So a resource that remembers the greatest
 * token it saw can refuse a holder that has been replaced without knowing it.
 *
 * A state has no clock. The holder renews its lock. Whoever keeps the state and has seen no renewal for long enough, by its own
 * clock, proposes to expire the holder, and names the last renewal that it saw. The holder is removed only if it has not renewed
 * since.
 *
 * A new history does not know who holds what. It gives no lock before somebody opens it. Until then running holders renew, and so
 * take their locks back. LOCK_PAUSE closes an open history in the same way, when another history may have running holders.
 *
 * The leader clears the `wait` of a free lock once that time has passed (state_ops.due).
 *
 * An owner id must not be used again after LOCK_RELEASE. A later ACQUIRE or TRY was delayed at a frozen or partitioned server, so
 * the leader releases that owner as soon as it holds the lock. Servers remember only recent releases, and only in memory.
 *
 * Each change of a holder is told (state.h) as [name, holder], so that a waiting owner can follow its own turn alone.
 */
#ifndef COLLECTIONS_LOCK_STATE_H
#define COLLECTIONS_LOCK_STATE_H

#include "consensus/state/state.h"

#define LOCK_NAME_MAX 128
#define LOCK_QUEUE_MAX 1024          /* in one queue; also locks that are held, or that an expired holder may still use */
#define LOCK_ENDLESS ((uint64_t)MSEC_NEVER / 2)   /* a grace or wait of this many msec, or more, never ends by itself */

struct state lock_state_new(void);

enum lock_verb {
	LOCK_ACQUIRE,      /* joins the end of the queue; if the owner is in the queue already, nothing changes */
	LOCK_TRY,          /* the same if nobody holds the lock; otherwise nothing changes */
	LOCK_RENEW,        /* of the holder. If nobody holds the lock, who had it last (token_min: its token) takes it back */
	LOCK_RELEASE,      /* leaves the queue, holding the lock or not */
	LOCK_EXPIRE,       /* removes the holder if it is still at `renewals`: not a clean release */
	LOCK_OPEN,         /* locks are given from now on; name, owner: empty */
	LOCK_FREE,         /* the work of an expired holder is over: no client waits for it */
	/*
	 * Grants nothing until LOCK_RESUME, empties all queues, and treats every holder as expired. grace: the longest that
	 * is known of the other history. token_min: its greatest token. name, unless empty: a lock whose wait becomes
	 * endless.
	 */
	LOCK_PAUSE,
	LOCK_RESUME,       /* ends the pause whose number is in `renewals` */
	/* Removes the holder if it has never renewed. Its command has not started, so its grace is ignored. */
	LOCK_REVOKE
};

struct lock_command {
	enum lock_verb verb;
	struct bytes name;
	struct id owner;           /* a random number of whoever wants the lock; EXPIRE, REVOKE: the holder */
	uint64_t token_min;        /* ACQUIRE, TRY: the token is at least this; the owner's wall clock in msec */
	uint64_t grace;            /* ACQUIRE, TRY: msec for which the owner's work may outlive its right; RENEW: raises it */
	uint64_t renewals;         /* EXPIRE: seen; RELEASE: not 0 if an expired holder's work was not waited for */
	uint32_t span;             /* RENEW: msec without a renewal until the holder expires; 0: the default */
};

/* The result of every command, and the answer to a query for a name: how the lock stands afterwards. */
struct lock_standing {
	bool is_open;              /* locks are given */
	bool held;                 /* somebody holds the lock */
	struct id holder;
	uint64_t token;
	uint64_t renewals;         /* of the holder */
	uint64_t wait;             /* msec that the work of an expired previous holder may go on; 0: it released cleanly */
	/* During a pause, `wait` is at least the length of the pause. */
	/*
	 * The owner of the command is in the queue, holding the lock or waiting. false after ACQUIRE: it is not open; the queue
	 * is full; or nobody holds this lock and all locks are in use.
	 */
	bool queued;
	uint64_t ahead;            /* how many are ahead of it */
};

void lock_command_encode(const struct lock_command *command, struct buffer *out);
MUST_CHECK enum error lock_command_decode(struct bytes encoded, struct lock_command *out);
bool lock_command_is_of_server(struct bytes encoded);   /* no lock client sends it */
MUST_CHECK enum error lock_standing_decode(struct bytes encoded, struct lock_standing *out);
/* A query: how does this lock stand, for this owner? */
void lock_query_encode(struct bytes name, const struct id *owner, struct buffer *out);

/* Who holds something. from: 0, then what the last call returned; 0: that was all. */
struct lock_holding {
	struct bytes name;         /* borrowed from the state */
	struct id holder;
	uint64_t token;
	uint64_t renewals;
	uint32_t span;             /* see lock_command */
};
size_t lock_state_held(const struct state *state, size_t from, struct lock_holding *out);
bool lock_state_is_open(const struct state *state);

/* Returns whether the command's owner lacks this note (lock_list.h). Snapshots have no notes, so a holder's is also repeated. */
#define LOCK_NOTE_REPEAT 30 /* renewals */
bool lock_state_needs_note(const struct state *state, const struct lock_command *command, const char *note);

struct lock_pause {
	uint64_t number;           /* position of the latest LOCK_PAUSE; 0: not paused */
	uint64_t grace;            /* msec, below LOCK_ENDLESS */
};
struct lock_pause lock_state_pause(const struct state *state);

/* The longest grace period of an expired holder that keeps a new command from starting. */
enum lock_grace { LOCK_GRACE_NONE, LOCK_GRACE_FINITE, LOCK_GRACE_ENDLESS };
enum lock_grace lock_state_grace(const struct state *state);

struct lock_carryover;
void lock_state_legacy(const struct state *state, struct lock_carryover *legacy);   /* adds the present content to *legacy */

#endif
