/*
 * collection_job.c - `take -- CMD`: a job pool (jobs/job_pool.h) with one slot, which runs one job.
 *
 * Unlike `work`, it gives up when a request before or after CMD fails, forwards signals to CMD, and exits with CMD's status.
 */
#include "cmd/mosaik-collections/subcommands.h"
#include "cmd/mosaik-collections/job_command.h"
#include "program/lease/record_argument.h"
#include "program/options/notice.h"

struct job_worker {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct job_claim claim;
	struct lease_supervisor command;
	bool is_lost;   /* the loss of the lease was reported */
};

/* Takes a job, and waits for one until `until`; 0: does not wait. Returns the exit status. */
static int await_job(struct job_worker *worker, msec until)
{
	struct client_fact fact;
	int status;

	if (until > 0)
		remote_follow(worker->remote, FOLLOW_CHANGES, 0, bytes_of(NULL, 0));
	while ((status = job_claim_take(&worker->claim)) == EXIT_NO) {
		if (!remote_next(worker->remote, until, &fact))
			return remote_is_cancelled(worker->remote) ? remote_outcome(worker->remote, ERROR_CANCELLED) : EXIT_NO;
		while (remote_take(worker->remote, &fact))
			continue;
	}
	if (status == EXIT_YES && until > 0)
		remote_unfollow(worker->remote);
	return status;
}

static void report_loss(struct job_worker *worker)
{
	if (!worker->is_lost)
		report("lost", NULL, "%s: stopping '%s' before another worker can take the job",
			worker->claim.pool.slot->timing.is_lost ? "the job was changed or removed, or its lease has expired"
								: "the job's lease could not be renewed in time",
			worker->invocation->command[0]);
	worker->is_lost = true;
}

static msec renew(void *self)
{
	struct job_worker *worker = self;
	const struct job_pool *pool = &worker->claim.pool;
	struct client_fact fact;
	msec stop_at, now;

	while (job_claim_receive(&worker->claim, &fact))
		continue;
	stop_at = job_pool_stop_at(pool, pool->slot);
	lease_supervisor_renew(&worker->command, stop_at);
	now = guardian_clock();
	if (now >= stop_at && !job_pool_has_timed_out(pool, now, pool->slot))
		report_loss(worker);
	job_claim_send(&worker->claim);
	return msec_min(job_pool_deadline(pool), worker->is_lost || now >= stop_at ? MSEC_NEVER : stop_at);
}

static enum job_exit run_command(struct job_worker *worker)
{
	const struct guardian_end *end = &worker->command.end;
	char *const *argv = worker->invocation->command;
	enum job_exit how;

	job_command_start(&worker->command, &worker->claim, &worker->invocation->settings->worker, argv);
	lease_supervisor_run(&worker->command, worker->remote, renew, worker);
	record_argument_check_read(argv, &worker->command.end);
	how = job_command_exit(&worker->claim.pool, worker->claim.pool.slot, end);
	if (how == JOB_EXIT_TIMEOUT)
		report("deadline", NULL, "'%s' exceeded --job-timeout and was stopped", argv[0]);
	else if (end->lease_was_over)
		report_loss(worker);
	if (end->unknown)
		report("command", NULL, "the process that supervised '%s' has died, so the job was killed", argv[0]);
	if (worker->command.forwarded != 0)
		job_pool_abort(&worker->claim.pool, guardian_clock());
	return how;
}

/* Acknowledges or returns the job. Returns the exit status of that request; EXIT_LOST: the lease had been lost. */
static int settle(struct job_worker *worker, enum job_exit how)
{
	struct job_slot *slot = worker->claim.pool.slot;
	int status;

	remote_deadline(worker->remote, msec_after(remote_now(worker->remote), worker->invocation->settings->common.timeout));
	job_pool_on_exit(&worker->claim.pool, guardian_clock(), slot, how, &WORK_FAILURE(worker->command.end.status));
	status = slot->state == JOB_ACKNOWLEDGING ? job_claim_ask(&worker->claim, false) : EXIT_YES;
	(void)lease_supervisor_dismiss(&worker->command, status == EXIT_YES && slot->verdict == JOB_DONE);
	lease_supervisor_close(&worker->command);
	if (status != EXIT_YES || slot->verdict == JOB_DONE)
		return status;
	job_pool_on_swept(slot);
	if (slot->verdict == JOB_UNCERTAIN)
		return remote_outcome(worker->remote, ERROR_INDETERMINATE);
	if (slot->verdict == JOB_LOST) {
		if (slot->outcome == OUTCOME_MISMATCH)
			(void)job_claim_ask(&worker->claim, true);   /* if this fails, the revoked claim expires */
		return EXIT_LOST;
	}
	status = job_claim_ask(&worker->claim, false);
	return status == EXIT_YES && slot->outcome != OUTCOME_DONE ? EXIT_LOST : status;
}

static int work(struct job_worker *worker, msec until)
{
	int status = await_job(worker, until);
	enum job_exit how;

	if (status == EXIT_NO)
		job_claim_explain_empty(&worker->claim);
	if (status != EXIT_YES)
		return status;
	how = run_command(worker);
	status = settle(worker, how);
	if (worker->is_lost && how == JOB_EXIT_SUCCESS && !worker->claim.pool.slot->timing.is_lost && status != EXIT_LOST &&
		!remote_is_denied(worker->remote)) {
		worker->is_lost = false;   /* the lease may have held, because an election restarts it */
		if (status == EXIT_YES)
			warn("'%s' succeeded while the lease still held, so the job was acknowledged",
				worker->invocation->command[0]);
	}
	if (worker->is_lost)
		return EXIT_LOST;
	if (status == EXIT_LOST)
		report("lost", NULL, "'%s' has ended, but the job had been changed or removed, or its lease had expired",
			worker->invocation->command[0]);
	if (status != EXIT_YES)
		return status;
	return how == JOB_EXIT_TIMEOUT ? JOB_TIMEOUT_STATUS : worker->command.end.status;
}

int collection_job_run(const struct collection_invocation *invocation)
{
	struct common common = invocation->settings->common;
	struct job_worker worker = {.invocation = invocation};
	struct job_pool_options options = {.slots = 1,
		.jobs_max = 1,
		.timeout = invocation->settings->job_timeout,
		.take = job_command_take(invocation->settings)};
	msec until = 0;
	int status;

	notice_never_block();
	if (invocation->count != 0)
		usage_error("take takes STORE -- CMD");
	record_argument_check_placeholder(invocation->command, false);
	if (common.has_wait && !common.has_timeout)
		common.timeout = MSEC_NEVER;                                     /* -w is the limit */
	worker.remote = collection_find(invocation,
		(struct remote_wanted){.common = &common, .permission = ACCESS_WRITE, .waiting = WAITS_FOR_FAILOVER},
		&options.shape);
	if (common.has_wait)
		until = common.wait == MSEC_NEVER ? MSEC_NEVER : remote_started(worker.remote) + common.wait;
	job_claim_init_pool(&worker.claim, worker.remote, options);
	status = remote_free(worker.remote, work(&worker, until));
	job_claim_fini(&worker.claim);
	if (worker.command.forwarded != 0)
		runtime_die_of(worker.command.forwarded);
	return worker.is_lost && status == EXIT_DEADLINE ? EXIT_LOST : status;   /* requeueing may time out too */
}
