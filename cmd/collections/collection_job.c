/*
 * collection_job.c - `take -- CMD`: a worker that runs one job of a pqueue under a lease.
 *
 *      take -> run CMD under a guardian, and renew -> status 0: acknowledge, then spare CMD's child processes
 *                                                  -> otherwise: end the child processes, then return the job
 *
 * No process of CMD's group runs when another worker can take the job. The guardian enforces that even if the worker is stopped
 * or killed; collections/lease_client.h sets its deadline.
 */
#include "cmd/collections/collection_command.h"
#include "cmd/collections/job_command.h"
#include "cmd/lease/job_claim.h"
#include "cmd/options/notice.h"
#include "jobs/job_pool.h"

struct job_worker {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct job_claim claim;
	struct guardian *guardian;   /* NULL: none runs */
	struct guardian_end end;
	bool is_lost;                /* the loss of the lease was reported */
	int signal;                  /* received, and not yet passed on to CMD */
	int died_of;
};

/* Takes a job, and waits for one until `until`; 0: does not wait. Returns the exit status. */
static int await_job(struct job_worker *worker, msec until)
{
	const struct collection_settings *settings = worker->invocation->settings;
	struct job_choice choice = {.highest = settings->highest, .attempts_max = job_command_attempts(settings->retries)};
	struct client_fact fact;
	int status;

	if (until > 0)
		remote_follow(worker->remote, FOLLOW_CHANGES, 0, bytes_of(NULL, 0));
	while ((status = job_claim_take(&worker->claim, &choice)) == EXIT_NO) {
		if (!remote_next(worker->remote, until, &fact))
			return remote_is_cancelled(worker->remote) ? remote_outcome(worker->remote, ERROR_CANCELLED) : EXIT_NO;
		while (remote_take(worker->remote, &fact))
			continue;
	}
	if (status == EXIT_YES && until > 0)
		remote_unfollow(worker->remote);
	return status;
}

/* ---- CMD ---- */

/* Returns false if the guardian could not be started, which was reported. */
static bool start_command(struct job_worker *worker)
{
	const struct job_claim *claim = &worker->claim;

	worker->guardian = job_command_start(worker->remote,
		&(struct job_command){.argv = worker->invocation->command,
			.shape = &worker->shape,
			.entry = {buffer_bytes(&claim->priority), buffer_bytes(&claim->renewer.key),
				buffer_bytes(&claim->value)},
			.attempt = claim->attempt,
			.token = claim->version,
			.stop_at = lease_client_stop_at(&claim->renewer.timing)});
	return worker->guardian != NULL;
}

static void report_loss(struct job_worker *worker)
{
	if (!worker->is_lost)
		report("lost", NULL, "%s: stopping '%s' before another worker can take the job",
			worker->claim.renewer.timing.is_lost ? "the job was changed or removed, or its lease has expired"
							     : "the job's lease could not be renewed in time",
			worker->invocation->command[0]);
	worker->is_lost = true;
}

static void renew(struct job_worker *worker)
{
	struct lease_renewer *renewer = &worker->claim.renewer;
	msec stop_at = lease_client_stop_at(&renewer->timing);
	struct buffer command = {0};

	lease_renewer_receive(renewer);
	if (lease_client_stop_at(&renewer->timing) != stop_at)
		guardian_renew(worker->guardian, lease_client_stop_at(&renewer->timing));
	if (lease_client_phase(&renewer->timing, guardian_clock()) != LEASE_CLIENT_RUN)
		report_loss(worker);
	if (lease_client_next(&renewer->timing, guardian_clock()) == LEASE_CLIENT_WAIT)
		return;
	lease_renew(&command, buffer_bytes(&renewer->key), &renewer->holder);
	lease_renewer_send(renewer, &command);
}

/* Runs CMD to its end, and fills in worker->end. */
static void run_command(struct job_worker *worker)
{
	remote_deadline(worker->remote, MSEC_NEVER);
	remote_set_idempotent(worker->remote, true);      /* all further commands are idempotent */
	remote_capture_signals(worker->remote, &worker->signal);
	remote_set_supervising(worker->remote, true);
	if (!start_command(worker))
		worker->end = (struct guardian_end){.status = EXIT_WRAPPER, .was_not_started = true};
	while (worker->guardian && !guardian_has_ended(worker->guardian, &worker->end)) {
		renew(worker);
		if (remote_is_denied(worker->remote))
			guardian_renew(worker->guardian, 0);   /* no renewal can succeed any more */
		if (worker->signal != 0) {
			worker->died_of = worker->signal;
			guardian_signal(worker->guardian, worker->signal);
			worker->signal = 0;
		}
		lease_renewer_wait(&worker->claim.renewer);
	}
	remote_set_supervising(worker->remote, false);
	if (worker->end.lease_was_over)
		report_loss(worker);
	if (worker->end.unknown)
		report("command", NULL, "the process that supervised '%s' has died, so the job was killed",
			worker->invocation->command[0]);
	remote_deadline(worker->remote, msec_after(remote_now(worker->remote), worker->invocation->settings->common.timeout));
}

/* ---- the result ---- */

/* Ends what is left of CMD's process group, unless it was spared. */
static void dismiss_guardian(struct job_worker *worker)
{
	guardian_free(worker->guardian);
	worker->guardian = NULL;
}

/* Returns whether the last request ended the lease as asked. */
static bool is_settled(const struct job_worker *worker, const struct lease_renewer_answer *answer)
{
	/* The lease cannot have expired yet, so it was an earlier copy of the request that ended it. */
	bool was_repeated = remote_was_repeated(worker->remote) &&
		lease_client_phase(&worker->claim.renewer.timing, guardian_clock()) == LEASE_CLIENT_RUN;

	return answer->result.outcome == OUTCOME_DONE || (answer->result.outcome == OUTCOME_NOTHING && was_repeated);
}

/* Returns the exit status of the request; EXIT_LOST: the lease had been lost. */
static int acknowledge(struct job_worker *worker)
{
	struct lease_renewer *renewer = &worker->claim.renewer;
	struct buffer command = {0};
	struct lease_renewer_answer answer;
	int status;

	lease_end(&command, buffer_bytes(&renewer->key), &renewer->holder);
	status = lease_renewer_propose(renewer, &command, &answer);
	if (status == EXIT_YES && !is_settled(worker, &answer))
		status = EXIT_LOST;
	if (status == EXIT_YES)
		guardian_spare(worker->guardian);
	dismiss_guardian(worker);
	if (answer.result.outcome == OUTCOME_MISMATCH)
		(void)job_claim_return(&worker->claim, 0, true, &answer);      /* if this fails, the claim expires */
	return status;
}

/* Requeues the job after CMD has failed. Returns as acknowledge does. */
static int give_back(struct job_worker *worker)
{
	/* The job is not at fault if CMD cannot be started here or cannot print, or if the worker got a signal. */
	bool undone = worker->died_of != 0 || worker->end.was_not_started || job_command_has_lost_reader();
	uint32_t delay = job_backoff(worker->claim.attempt);
	struct lease_renewer_answer answer;
	int status;

	dismiss_guardian(worker);
	status = job_claim_return(&worker->claim, undone ? 0 : delay, undone, &answer);
	return status == EXIT_YES && !is_settled(worker, &answer) ? EXIT_LOST : status;
}

static int work(struct job_worker *worker, msec until)
{
	int status = remote_check_capability(worker->remote, SKILL_HOLDING) ? await_job(worker, until) : EXIT_PROTOCOL;

	if (status != EXIT_YES)
		return status;
	run_command(worker);
	status = worker->end.status == 0 ? acknowledge(worker) : give_back(worker);
	if (worker->is_lost)
		return EXIT_LOST;
	if (status == EXIT_LOST)
		report("lost", NULL, "'%s' has ended, but the job had been changed or removed, or its lease had expired",
			worker->invocation->command[0]);
	return status == EXIT_YES ? worker->end.status : status;
}

int collection_job_run(const struct collection_invocation *invocation)
{
	struct common common = invocation->settings->common;
	struct job_worker worker = {.invocation = invocation};
	msec until = 0;
	int status;

	notice_never_block();
	if (invocation->count != 0)
		usage_error("take takes STORE -- CMD");
	if (common.has_wait && !common.has_timeout)
		common.timeout = MSEC_NEVER;                                     /* -w is the limit */
	worker.remote = collection_find(invocation,
		(struct remote_wanted){.common = &common, .writes = true, .is_persistent = true}, &worker.shape);
	if (common.has_wait)
		until = common.wait == MSEC_NEVER ? MSEC_NEVER : remote_started(worker.remote) + common.wait;
	job_claim_init(&worker.claim, worker.remote, &worker.shape);
	status = remote_free(worker.remote, work(&worker, until));
	job_claim_fini(&worker.claim);
	if (worker.died_of != 0)
		runtime_die_of(worker.died_of);
	return worker.is_lost && status == EXIT_DEADLINE ? EXIT_LOST : status;   /* requeueing may time out too */
}
