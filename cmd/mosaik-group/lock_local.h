/*
 * lock_local.h - the host lock: a kernel lock among the processes of one user. It is acquired first, so that only one of them
 * contacts the lock servers while the others block. It does not grant the lock.
 */
#ifndef GROUP_LOCK_LOCAL_H
#define GROUP_LOCK_LOCAL_H

#include "cmd/mosaik-group/settings.h"
#include "program/lease/lease_supervisor.h"

struct lock_request {
	const struct group_settings *settings;
	struct common common;            /* a copy, with the lock servers as peers */
	const char *remembered;          /* the source of the remembered lock servers, for messages */
	bool are_listed;                 /* the servers come from the catalog, so only the permanent ones are remembered */
	const char *group;
	const char *name;                /* of the lock in the group; may be "" */
	char *const *argv;
	struct id id;                    /* from lock_id */
	msec deadline;                   /* -W, in guardian_clock time; MSEC_NEVER: none */
	struct local_lock here;
	struct lease_supervisor command;
};

/* Returns the id of a lock, which also depends on the group key. It names the lock file, as in earlier versions. */
struct id lock_id(const struct group_settings *settings, const char *group, const char *name);

/* Blocks until the host lock is acquired. Exits on failure or timeout. */
void lock_local_acquire(struct lock_request *lock);

msec lock_time_left(const struct lock_request *lock); /* until -W, at least 1; MSEC_NEVER without it */
_Noreturn void lock_fail_timeout(void);
/* Starts the command as lease_supervisor_start does, and hands the host lock over to its guardian. */
void lock_start_command(struct lock_request *lock, struct uv_loop_s *loop, uint64_t token, msec lease_until);

#endif
