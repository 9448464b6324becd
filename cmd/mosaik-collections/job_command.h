/*
 * job_command.h - starts the command of a job, for `take -- CMD` and `work`.
 */
#ifndef CMD_JOB_COMMAND_H
#define CMD_JOB_COMMAND_H

#include "cmd/mosaik-collections/collection_settings.h"
#include "program/lease/job_claim.h"
#include "program/lease/command_slot.h"

/* Starts the command of `take` for its RUNNING slot, as lease_supervisor_start does. Sets the job's variables here too. */
void job_command_start(struct lease_supervisor *command, const struct job_claim *claim, const struct worker_settings *worker,
	char *const *argv);
/* The same for `work`, and the first slot of a batch. Call command_slot_turn before the loop next waits. */
void job_command_work(struct command_slot *runner, const struct job_pool *pool, const struct job_slot *slot,
	enum framing framing, msec stop_at);
/* Returns the claim that --max, --attempts and --retry ask for. */
struct lease_take job_command_take(const struct collection_settings *settings);
/* Classifies the end of a job's command, regardless of its lease. */
enum job_exit job_command_exit(const struct job_pool *pool, const struct job_slot *slot, const struct guardian_end *end);

#endif
