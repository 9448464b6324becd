/*
 * lock_carryover.h - the state that carries over when a lock history ends: commands that may still run under its locks.
 *
 * The next history must grant nothing until those commands have ended or their holders have renewed there (lock_server.h).
 */
#ifndef LOCKS_LOCK_CARRYOVER_H
#define LOCKS_LOCK_CARRYOVER_H

#include "consensus/member/group.h"

#define LOCK_GRACE_DEFAULT 5000      /* msec; also assumed for a holder that a lock server may have missed */

/* Zero-initialised is empty and valid. */
struct lock_carryover {
	bool has_holder;             /* a lock is held, an expired holder's command may run, or the history is paused */
	uint64_t token;              /* the highest fencing token granted */
	uint64_t grace;              /* msec: the longest grace below LOCK_ENDLESS */
	struct buffer endless;       /* names of the locks with an endless grace, at most LOCK_QUEUE_MAX; a CBOR sequence */
};

void lock_carryover_fini(struct lock_carryover *carryover);   /* leaves it empty and valid */
/* Adds a holder, waiter or expired holder of the lock `name`. grace: msec. */
void lock_carryover_add(struct lock_carryover *carryover, struct bytes name, uint64_t grace);
void lock_carryover_merge(struct lock_carryover *carryover, const struct lock_carryover *other);

/* Adds the state of a member of the lock group, including log entries that it has not applied. with_past: also add the finite
 * grace of every command in the log, because its owner may have retried. Returns the position at the end of the log. */
uint64_t lock_carryover_read(struct lock_carryover *carryover, const struct group *group, bool with_past);

#endif
