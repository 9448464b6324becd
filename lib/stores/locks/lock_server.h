/*
 * lock_server.h - the logic of a lock server on top of its membership in the lock group: whether it keeps its vote when it
 * stops, and when its history must pause. The leader also runs the lease timers (lock_clock.h).
 *
 * A server is permanent if it bootstrapped its present history, or if another lock server has named it as a peer. Any other
 * server is a visitor: it has PREFER_RELUCTANT, and it leaves the group when it stops.
 *
 * A server that moves to another history owes a pause, unless the old history certainly had no holder. Until the pause is
 * committed, the server is an observer: it refuses the commands of lock clients, and they do not count it (lock_trust.h).
 * A client trusts a history only if most of its named servers are in it. So before a client can trust the new history, a server
 * that made it trust the old one has paused the new one. A pause that is not committed within its own length is waived.
 * Where no pause is committed, the server raises the new history's fencing token to that of the old one instead, and is an
 * observer until then. If the new history then has a holder with a lower token, the server owes a pause after all.
 *
 * A new leader also pauses if a voter's disk may have been rolled back (group_audit.h). The owner stores a mark before the
 * server votes, and removes it at a clean stop if `is_sure` is set.
 *
 *     lock_server_init, lock_server_prepare, group_new, lock_server_attach
 *     each turn:  lock_server_on_fact for each fact of the group; lock_server_turn; store the record if it has changed
 */
#ifndef LOCKS_LOCK_SERVER_H
#define LOCKS_LOCK_SERVER_H

#include "stores/locks/lock_clock.h"
#include "stores/locks/lock_record.h"

#define LOCK_SERVER_TICKET (UINT64_C(1) << 40)   /* the tickets of the server's own proposals are above this */
#define LOCK_SERVER_LEAVE_MAX 3000               /* msec that a stopping visitor waits for its removal */

struct lock_server {
	struct lock_record record;          /* readable */
	bool is_changed;                    /* the owner clears this after storing the record */
	bool is_sure; /* readable. Before each lock_server_attach, the owner sets it unless the mark exists */
	struct lock_clock clock;
	struct lock_carryover known;        /* of the present history, at known_position */
	uint64_t known_position;
	bool had_entries;                   /* of the present history, so clients may have counted this server */
	bool is_complete;                   /* the present history has granted nothing beyond `known` */
	msec safe_at;         /* when the commands of record.owed have ended without a pause */
	msec propose_at;                    /* earliest time for the next attempt to pause */
	uint64_t ticket;                    /* the last one used */
	uint64_t pause_first, pause_last;   /* tickets of the attempt in flight; 0: none */
	uint64_t pause_committed;           /* how many of them are committed */
	bool has_raised_token;              /* that attempt is committed, and was for the token only */
	bool is_draining;                   /* set by the owner: the server gives up its vote (group_drain.h) */
	bool opens_at_once; /* set by the owner if the network has never granted a lock, so no holder can reclaim one */
	bool is_suspended;                  /* see lock_server_suspend */
	bool is_leaving;
	msec leave_by;
};

/* record: the stored record, or a zeroed one with `peer` set. Takes ownership. */
void lock_server_init(struct lock_server *server, struct lock_record *record);
void lock_server_fini(struct lock_server *server);
void lock_server_prepare(const struct lock_server *server, enum preference *preference, bool *join_only); /* for group_new */
/* May be called again with a new group, after the storage of the last one has failed. */
void lock_server_attach(struct lock_server *server, msec now, struct group *group);

bool lock_server_is_permanent(const struct lock_server *server);
void lock_server_named(struct lock_server *server); /* by another lock server */

/* A suspended server is an observer, so as the only voter it grants nothing. It cannot merge either. */
void lock_server_suspend(struct lock_server *server);
/* has_rival: another history has appeared, whose holders are unknown. The server then owes a pause. */
void lock_server_resume(struct lock_server *server, msec now, bool has_rival);

/* Returns true if the fact is the result of one of the server's proposals. */
bool lock_server_on_fact(struct lock_server *server, msec now, const struct group_fact *fact);
/* Returns true if it acted on the group, which then needs a turn. */
bool lock_server_turn(struct lock_server *server, msec now, struct group *group);
msec lock_server_deadline(const struct lock_server *server, const struct group *group);

/* Begins a graceful stop. Returns true if the server leaves the group first: then run it until GROUP_LEFT or leave_by. */
bool lock_server_stop(struct lock_server *server, msec now, struct group *group);
/* Leaves the group at an operator's request, even if permanent. The owner continues as after lock_server_stop. */
void lock_server_retire(struct lock_server *server, msec now, struct group *group);

#endif
