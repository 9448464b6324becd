/*
 * lock_local.h - the lock of this host: the kernel decides who of this user has it. Where keepers decide between hosts, it comes
 * first, so that one process of each host asks them, and the others sleep.
 */
#ifndef GROUP_LOCK_HERE_H
#define GROUP_LOCK_HERE_H

#include "cmd/mosaik-group/settings.h"
#include "cmd/lease/guardian.h"

struct wanted_lock {
	const struct group_settings *settings;
	struct common common;            /* a copy, with the keepers as peers */
	const char *remembered;          /* where the keepers come from that were asked before, for messages */
	bool are_listed;                 /* they come from the catalog, so only the permanent ones are remembered */
	const char *group;
	const char *name;                /* of the lock in the group; "" */
	char *const *argv;
	struct id id;                    /* of all that; with another key it is another lock */
	msec deadline;                   /* -W, by the clock of guardian_clock; MSEC_NEVER: none */
	struct local_lock here;
};

/*
 * Stands for a lock: for another key it is another one. Earlier releases give the lock's file the same name.
 */
struct id lock_id(const struct group_settings *settings, const char *group, const char *name);

/* Waits for it. Ends the process if it cannot be had. */
void lock_take_here(struct wanted_lock *lock);
/* Runs the command, for as long as it takes. Returns the exit status. */
int lock_run_here(struct wanted_lock *lock);

/* A token above all that this user got on this host, and at least the wall clock. Ends the process if nobody can count. */
uint64_t lock_count_on(const struct wanted_lock *lock);
_Noreturn void lock_is_late(void);
/* Says that what the command left running was ended, if it was. */
void lock_tell_others(const struct guardian_end *end, const char *what);

#endif
