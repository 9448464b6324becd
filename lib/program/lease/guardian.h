/*
 * guardian.h - enforces the lease of a command that may run only under one: a lock's command and a queue's job.
 *
 * The calling process may be stopped, hang or be killed. So a separate small process, the guardian, starts the command in a new
 * process group and enforces the lease by itself. When the lease expires or the caller dies, the guardian sends SIGTERM to the
 * group, and SIGKILL after the grace period. When the command exits, the rest of its group has one grace period to end by
 * itself, unless a signal ended the command or its job has failed. It is then ended in the same way, and status 0 becomes 125.
 * Descendants that have left the group (descendants.h) count as part of it after a signal or once the lease has expired, and
 * always with `may_spare` or `pipes`. If the guardian is killed, the kernel kills the group, but not those descendants.
 * With `output`, a command that has exited with status 0 counts as running until every process has closed that pipe.
 *
 *     caller  --orders-->   guardian  --fork, exec-->  command (its own process group)
 *             <--reports--
 *
 * An order renews the lease, passes on a signal, or spares the rest of the group. A report announces that the command has
 * started, could not be executed, was stopped on the terminal, cannot be signalled, or has ended. Each is one struct, written
 * to a pipe in one call, which is atomic for so few bytes. lease_supervisor.h is the caller's side.
 *
 * A fork of the caller costs as much as a short command. With `is_reusable`, a guardian therefore stays for the next job
 * (guardian_job.h), if its command has ended undisturbed and has left no descendant.
 */
#ifndef CMD_GUARDIAN_H
#define CMD_GUARDIAN_H

#include <sys/types.h>

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/time.h"
#include "io/local/local_lock.h"
#include "io/os/child.h"

/* The clock of leases. Unlike the event loop's clock, it advances while the host is suspended. */
msec guardian_clock(void);

struct guardian_options {            /* pointers are borrowed */
	char *const *argv;
	const struct bytes *input;   /* the command's stdin; NULL: it inherits ours, and the terminal */
	const int *output;           /* with `input`: both ends of a pipe for its stdout; NULL: it inherits ours */
	const int *errors;           /* a descriptor for its stderr; NULL: it inherits ours */
	const int *pipes;            /* instead of `input`: two descriptors for its stdin and stdout; may be NULL */
	msec lease_until;            /* by guardian_clock; MSEC_NEVER: the lease needs no renewal */
	msec grace;                  /* from SIGTERM to SIGKILL, and from the command's exit to SIGTERM */
	/* SIGKILL comes at lease_until + grace at the latest, even if SIGTERM was late because the host was suspended. */
	bool has_strict_grace;
	/*
	 * If the command exits with status 0, the rest of its group keeps running under the lease. The caller then decides:
	 * the order `spares` releases these processes, and closing the pipe without it ends them.
	 */
	bool may_spare;
	bool is_reusable;            /* only with `input`, and without the next two */
	const char *token;           /* the command's MOSAIK_LOCK_TOKEN; NULL: none */
	/* The guardian takes over this lock, and releases it when the command's group is empty. NULL: none. */
	struct local_lock *host_lock;
};

struct guardian_end {
	int status;                  /* of the command: 0 to 255, or 128 + signal; 125 to 127 if it was not started */
	bool was_not_started;
	bool lease_was_over;         /* the command was ended, or not started, for that reason */
	enum child_reading reading;
	bool unknown;                /* the guardian died, so the status is unknown; the group was sent SIGKILL */
};

struct guardian_order {
	msec lease_until;        /* by guardian_clock; 0: unchanged */
	int signal;              /* 0: none */
	bool spares;
};

enum guardian_event { GUARDIAN_STARTED, GUARDIAN_EXEC_FAILED, GUARDIAN_STOPPED, GUARDIAN_CANNOT_END, GUARDIAN_ENDED };

struct guardian_report {
	enum guardian_event event;
	int detail;              /* STARTED: the command's process group. STOPPED: the signal */
	struct guardian_end end; /* ENDED */
	bool is_idle;            /* ENDED: the guardian waits for another job */
};

struct guardian {      /* the caller must close both pipes and reap the process */
	pid_t pid;
	int orders;    /* closing it ends the lease */
	int reports;
};

/* ERROR_SYSTEM: nothing runs, and errno has the reason. If the lease has already expired, the command is not started. */
MUST_CHECK enum error guardian_start(const struct guardian_options *options, struct guardian *out);

#endif
