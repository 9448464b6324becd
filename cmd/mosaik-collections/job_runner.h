/*
 * job_runner.h - runs the jobs of one slot of `work`: each in a process of its own, or all in a persistent command.
 */
#ifndef CMD_JOB_RUNNER_H
#define CMD_JOB_RUNNER_H

#include "cmd/mosaik-collections/job_command.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "cmd/shared/lease/persistent_command.h"

struct job_runner {   /* starts zeroed */
	struct lease_supervisor command;
	struct persistent_command *persistent;   /* NULL: none yet */
	const char *failure;                     /* why the last job has failed; NULL: its exit status is the reason */
};

/* Starts the job of a RUNNING slot. Call job_runner_turn before the loop next waits. */
void job_runner_start(struct job_runner *self, const struct collection_invocation *invocation, const struct job_claim *claim,
	const struct job_slot *slot);
/* While the job runs: moves the end of its lease, by guardian_clock. Returns whether it has ended. */
bool job_runner_turn(struct job_runner *self, msec stop_at, struct guardian_end *end);
/* After that: spares or ends its child processes. Returns false if it must be called again after the next event. */
bool job_runner_sweep(struct job_runner *self, bool spares);
msec job_runner_deadline(const struct job_runner *self);

void job_runner_stop(struct job_runner *self);   /* starts to end its processes */
void job_runner_fini(struct job_runner *self);   /* blocks until they have ended */

#endif
