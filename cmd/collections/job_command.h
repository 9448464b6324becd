/*
 * job_command.h - starts the command of a job, for `take -- CMD` and `work`.
 */
#ifndef CMD_JOB_COMMAND_H
#define CMD_JOB_COMMAND_H

#include "cmd/client/remote.h"
#include "cmd/lease/guardian.h"
#include "collections/collection.h"
#include "collections/pqueue_wire.h"

struct job_command {                 /* pointers are borrowed */
	char *const *argv;
	const struct collection_shape *shape;
	struct pqueue_entry entry;   /* in stored form */
	uint64_t attempt, token;
	msec stop_at;                /* see lease_client_stop_at */
};

/* Sets the job's environment variables in this process. Reports the error and returns NULL if the guardian cannot start. */
struct guardian *job_command_start(struct remote *remote, const struct job_command *job);
/* Converts --retry to the `tries_max` of a lease. */
uint32_t job_command_attempts(uint64_t retries);
/* Whether the reader of stdout or stderr has exited. Jobs inherit both, so a job that fails then may not be at fault. */
bool job_command_has_lost_reader(void);

#endif
