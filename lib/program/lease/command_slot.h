/*
 * command_slot.h - runs a worker's command for one job at a time: as a child, under a guardian, or as a persistent process.
 *
 *      start or refuse --> turn, until it has ended --> sweep, until its processes are gone
 *
 * A job is a record of a stream, a job of a queue, or a batch of them. All times are by guardian_clock.
 * If its output is captured, a job succeeds only when that output is complete; see command_output.h.
 */
#ifndef CMD_COMMAND_SLOT_H
#define CMD_COMMAND_SLOT_H

#include "program/lease/command_style.h"
#include "program/lease/error_tail.h"
#include "program/lease/lease_supervisor.h"
#include "program/lease/persistent_command.h"

struct slot_command { /* borrowed until command_slot_fini */
	struct runtime *runtime;
	char *const *argv;
	const struct command_style *style;
	msec grace; /* from SIGTERM to SIGKILL */
};

struct command_slot { /* the caller may read `refusal` */
	const struct slot_command *command;
	const char *refusal; /* why the command did not get all of the last job; NULL: it did */
	struct child *child;
	int stop_signal; /* that `child` was sent; 0: none */
	struct lease_supervisor leased;
	bool reuses_guardian;
	struct persistent_command *persistent; /* NULL: the command is not persistent */
	struct error_tail *errors; /* NULL: the command inherits stderr */
	struct command_output *capture; /* of the running job; NULL: the command inherits stdout */
	int output; /* with style.has_result: the stdout of the last job, in memory; -1: none */
	struct buffer result;
};

struct slot_job { /* borrowed */
	struct worker_job work; /* `data` is the stdin or the argument. The rest is for a persistent command */
	msec stop_at; /* MSEC_NEVER: it has neither a lease nor a timeout */
	bool may_spare; /* see guardian_options */
	/* Gets a file in memory for the command's stdout, which the caller closes. NULL: the command inherits stdout. */
	int *output;
	size_t output_max; /* bytes; the command is killed when the file has more. 0: no limit */
};

void command_slot_init(struct command_slot *slot, const struct slot_command *command);
/* Keeps its guardian between jobs. Only for up to PERSISTENT_COMMANDS_MAX slots, for the reason given there. */
void command_slot_reuse_guardian(struct command_slot *slot);
void command_slot_stop(struct command_slot *slot); /* starts to end its processes */
void command_slot_fini(struct command_slot *slot); /* blocks until they have ended. The loop must run once more */

/*
 * Returns 0, or 125 to 127 after it has reported that a job without `stop_at`, or with `output`, could not start. It refuses
 * a job that cannot be an argument. Call command_slot_turn before the loop next waits.
 */
int command_slot_start(struct command_slot *slot, const struct slot_job *job);
/* Instead of a start: the job ends with status 65. reason: static text. */
void command_slot_refuse(struct command_slot *slot, const char *reason);
/* Pipelines a job behind the running one of a persistent command without a lease. */
void command_slot_append(struct command_slot *slot, const struct worker_job *job);

/* Moves the time at which the running job is stopped. Returns true once the job has ended. */
bool command_slot_turn(struct command_slot *slot, msec stop_at, struct guardian_end *end);
/* After that: spares or ends its child processes. Returns false if it must be called again after the next event. */
bool command_slot_sweep(struct command_slot *slot, bool spares);
/* Between jobs: moves the time at which a persistent process is stopped. */
void command_slot_renew(struct command_slot *slot, msec stop_at);
void command_slot_idle_turn(struct command_slot *slot); /* between jobs: collects a persistent process that has exited */
/* Asks the command to end. Its job then fails even with status 0, unless a persistent process still replies. */
void command_slot_signal(struct command_slot *slot, int signal_number);
msec command_slot_deadline(const struct command_slot *slot);

/*
 * With style.has_result, after a success: returns the command's output, or the result in its reply. It is borrowed until the
 * next job. If it has more than size_max bytes, the job is rejected, and end->status becomes 65.
 */
struct bytes command_slot_result(struct command_slot *slot, size_t size_max, struct guardian_end *end);

/* These describe the job that has just failed, and their texts are valid until the next call on the slot. */
const char *command_slot_cause(const struct command_slot *slot); /* for a message; NULL: the exit status is the cause */
struct work_failure command_slot_failure(const struct command_slot *slot, int status);

#endif
