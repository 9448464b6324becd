/*
 * lease_supervisor.h - the caller's side of every command that runs under a lease. It starts the command's guardian
 * (guardian.h), passes on renewals and signals, and collects the result. All times are by guardian_clock.
 *
 *      IDLE --start--> RUNNING --turn--> ENDED --close or release--> IDLE
 */
#ifndef CMD_LEASE_SUPERVISOR_H
#define CMD_LEASE_SUPERVISOR_H

#include "program/client/remote.h"
#include "program/lease/guardian.h"

struct lease_supervisor {   /* starts zeroed; the caller may read the first six members */
	enum { LEASE_SUPERVISOR_IDLE, LEASE_SUPERVISOR_RUNNING, LEASE_SUPERVISOR_ENDED } phase;
	int signal;                /* the caller sets it, and the next turn forwards it to the command's group */
	int forwarded;             /* the last such signal; 0: none */
	bool is_stopped;           /* by lease_supervisor_stop */
	bool cannot_end;           /* the command runs as another user; known soon after the first renewal */
	struct guardian_end end;   /* from ENDED until the next start */

	struct guardian guardian;
	struct input *reports;     /* NULL: there is no guardian */
	bool is_readable;
	bool is_guardian_idle;     /* it waits for the next start */
	pid_t group;               /* of the command; 0: not started yet */
	msec lease_until;          /* as last sent to the guardian */
	struct child *child;       /* a command without a guardian */
};

/* A failure is reported, and leads to ENDED with `was_not_started`. Call lease_supervisor_turn before the loop next waits. */
void lease_supervisor_start(struct lease_supervisor *self, struct uv_loop_s *loop, const struct guardian_options *options);
/* The same for a command that may outlive its lease, and so needs no guardian. Only the status of `end` is set. */
void lease_supervisor_start_unguarded(struct lease_supervisor *self, struct runtime *runtime, char *const *argv);
/* Moves the end of the lease. A time in the past ends the lease now. An expired lease stays expired. */
void lease_supervisor_renew(struct lease_supervisor *self, msec lease_until);
/* Ends the lease of a running command now. An unguarded command only gets SIGTERM. */
void lease_supervisor_stop(struct lease_supervisor *self);
/*
 * Returns whether the command has ended and its group is empty, except as `may_spare` allows. The event loop wakes when
 * that happens. If the command was stopped from a terminal that it shares with the caller, this call stops the caller too.
 */
bool lease_supervisor_turn(struct lease_supervisor *self);
/*
 * Blocks until the command has ended, and stops it if this host is refused. The remote loses its deadline, its signals go to
 * the command, and its requests must be idempotent. `renew` runs after each event and returns when it is next due; may be NULL.
 */
void lease_supervisor_run(struct lease_supervisor *self, struct remote *remote, msec (*renew)(void *holder), void *holder);
/*
 * In ENDED: spares or ends the rest of the command's group, without blocking. Returns whether the guardian is gone or idle,
 * so that lease_supervisor_release will not wait. The event loop wakes when that happens; call it again then.
 */
bool lease_supervisor_dismiss(struct lease_supervisor *self, bool spares);
/* Ends the lease, and blocks until any guardian has exited. The loop must run once more. */
void lease_supervisor_close(struct lease_supervisor *self);
/* The same, but keeps an idle guardian. The next start must differ only in the options that guardian_job.h sends. */
void lease_supervisor_release(struct lease_supervisor *self);

/* Converts a time to the remote's clock. That clock stops during suspend, so the result is valid only for the next wait. */
msec lease_supervisor_loop_time(const struct remote *remote, msec at);

#endif
