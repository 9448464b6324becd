/*
 * guardian.h - the supervisor of every command that may run only under a lease: a lock's command and a queue's job.
 *
 * The calling process may be stopped, hang or be killed. So a separate small process, the guardian, starts the command in a new
 * process group and enforces the lease by itself. When the lease expires or the caller dies, the guardian sends SIGTERM to the
 * group, and SIGKILL after the grace period. When the command exits, the rest of its group is ended in the same way.
 * Descendants that have left the group (descendants.h) count as part of it after a signal or once the lease has expired, and
 * always with `may_spare`. If the guardian is killed, the kernel sends SIGKILL to the group, but not to those descendants.
 */
#ifndef CMD_GUARDIAN_H
#define CMD_GUARDIAN_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/error.h"
#include "base/time.h"
#include "local/local_lock.h"

struct uv_loop_s;
struct guardian;

/* The clock of leases. Unlike the event loop's clock, it advances while the host is suspended. */
msec guardian_clock(void);

struct guardian_options {            /* pointers are borrowed */
	char *const *argv;
	const struct bytes *input;   /* the command's stdin; NULL: it inherits ours, and the terminal */
	msec lease_until;            /* by guardian_clock; MSEC_NEVER: the lease needs no renewal */
	msec grace;                  /* from SIGTERM to SIGKILL */
	/* SIGKILL comes at lease_until + grace at the latest, even if SIGTERM was late because the host was suspended. */
	bool has_strict_grace;
	/*
	 * If the command exits with status 0, the rest of its group keeps running under the lease. The caller then decides:
	 * guardian_spare releases these processes, and guardian_free without it ends them.
	 */
	bool may_spare;
	const char *token;           /* the command's MOSAIK_LOCK_TOKEN; NULL: none */
	/* The guardian takes over this lock, and releases it when the command's group is empty. NULL: none. */
	struct local_lock *host_lock;
};

/* ERROR_SYSTEM: nothing runs, and errno has the reason. If the lease has already expired, the command is not started. */
MUST_CHECK enum error guardian_start(struct uv_loop_s *loop, const struct guardian_options *options, struct guardian **out);
/* Moves the end of the lease, by guardian_clock. A time in the past ends the lease now. An expired lease stays expired. */
void guardian_renew(struct guardian *guardian, msec lease_until);
/* Sends a signal to the command's group. */
void guardian_signal(struct guardian *guardian, int signal_number);

struct guardian_end {
	int status;                  /* of the command: 0 to 255, or 128 + signal; 125 to 127 if it was not started */
	bool was_not_started;
	bool lease_was_over;         /* the command was ended, or not started, for that reason */
	bool left_others;            /* other processes of its group outlived the command, and were ended */
	bool unknown;                /* the guardian died, so the status is unknown; the group was sent SIGKILL */
};
/*
 * Returns whether the command has ended and its group is empty, except as `may_spare` allows. The event loop wakes when
 * that happens. If the command was stopped from a terminal that it shares with the caller, this call stops the caller too.
 */
bool guardian_has_ended(struct guardian *guardian, struct guardian_end *out);
/* Returns whether the command runs as another user, and so cannot be signalled. Known soon after the first renewal. */
bool guardian_cannot_end(const struct guardian *guardian);
/* After the command has ended: lets the processes that `may_spare` kept run on without a lease. */
void guardian_spare(struct guardian *guardian);
/*
 * After the command has ended: spares or ends the rest of its group, without blocking. Returns whether the guardian has exited,
 * so that guardian_free will not wait. The event loop wakes when that happens; call it again then.
 */
bool guardian_dismiss(struct guardian *guardian, bool spares);
/* Ends the lease, and blocks until the guardian has exited. The loop must run once more. Accepts NULL. */
void guardian_free(struct guardian *guardian);

#endif
