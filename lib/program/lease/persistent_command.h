/*
 * persistent_command.h - `--persistent`: a long-running command that answers one record at a time.
 *
 * worker_protocol.h has the messages. The process starts on demand, under a guardian. If it exits, replies wrongly or loses
 * its lease, its whole group is gone before the result is reported. If it ends between two records, it is replaced without a
 * failure. All times are by guardian_clock.
 *
 * Jobs can be pipelined. The process must answer them in order, so only the oldest one can be running, and only that job can
 * fail. If the process ends, its successor gets the other jobs, marked as redelivered. An exit is no failure even of the oldest
 * job if that was written before the previous reply: the process may have exited between the two.
 */
#ifndef CMD_PERSISTENT_COMMAND_H
#define CMD_PERSISTENT_COMMAND_H

#include "program/lease/guardian.h"
#include "program/lease/worker_protocol.h"

#define PERSISTENT_COMMANDS_MAX 128 /* each needs 7 descriptors, and a guardian closes only the first 1024 that it inherits */

struct uv_loop_s;
struct persistent_command;

/* argv is borrowed until the end. grace: from SIGTERM to SIGKILL. */
struct persistent_command *persistent_command_new(struct uv_loop_s *loop, char *const *argv, enum worker_protocol protocol,
	msec grace);
/*
 * Before the first job. errors: as in guardian_options. Each reply of success replaces the content of *result. Both are
 * borrowed until the end, and may be NULL.
 */
void persistent_command_capture(struct persistent_command *self, const int *errors, struct buffer *result);
/* Closes its stdin, and gives it `grace` to exit before SIGTERM. Use it on all commands before freeing the first. */
void persistent_command_close(struct persistent_command *self);
/* Closes it, and blocks until the process is gone. The loop must run once more. Both functions accept NULL. */
void persistent_command_free(struct persistent_command *self);

/* The previous job must have ended. The job is copied. Call persistent_command_turn before the loop next waits. */
void persistent_command_start(struct persistent_command *self, const struct worker_job *job, msec lease_until);
/*
 * Pipelines a job behind one that has not ended. The job is copied. After a signal or a failed start, the jobs that no running
 * process has got end with `was_not_started`; an earlier process may have seen them.
 */
void persistent_command_append(struct persistent_command *self, const struct worker_job *job);
/* Moves the end of the lease; the present time stops the process. The lease also applies between jobs: MSEC_NEVER lifts it. */
void persistent_command_renew(struct persistent_command *self, msec lease_until);
void persistent_command_signal(struct persistent_command *self, int signal_number); /* sent to its group by the next turn */
/*
 * Returns true once for each job, in order, when it has ended; may also be called between jobs. The status is 0 for `ok`, 1 for
 * `err`, 76 for a wrong reply or an exit with status 0, and otherwise that of the process.
 */
bool persistent_command_turn(struct persistent_command *self, struct guardian_end *end);
/* Why the last job has failed, for the caller's message: "the command replied 'err 7 no space'". Valid until the next call. */
const char *persistent_command_failure(const struct persistent_command *self);
/* The optional parts of its reply, with the same lifetime. A reply after the end of the lease has none. */
const struct worker_failure *persistent_command_reply(const struct persistent_command *self);
/* When the next turn is due without an event; it warns about a late first reply. */
msec persistent_command_deadline(const struct persistent_command *self);

#endif
