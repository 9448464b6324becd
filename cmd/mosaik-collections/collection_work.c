/*
 * collection_work.c - `work`: a job pool (jobs/job_pool.h) that outlasts outages, and runs each job under its own guardian.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "cmd/mosaik-collections/job_command.h"
#include "cmd/mosaik-collections/job_report.h"
#include "program/client/remote_settings.h"
#include "program/lease/record_argument.h"
#include "program/options/notice.h"
#include "io/os/stdio.h"
#include "stores/jobs/lazy_lease.h"

/* A job needs up to three descriptors, and a guardian closes only the first 1024 of those that it inherits. */
#define PARALLEL_MAX 256

#define UNANSWERED "succeeded, but the acknowledgement was not answered; it may run again"

struct job_runner { /* one for each command that may run at once */
	struct command_slot command;
	struct job_slot *job; /* from RUNNING to SWEEPING; the first of a batch; NULL: the runner is free */
	struct lazy_lease lease; /* of a persistent command */
};

struct work {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct job_claim claim;
	struct slot_command command;
	struct job_runner *runner;
	size_t runners;
	msec drain_at;                  /* -W, by the remote's clock */
	int signal;       /* received, and not yet handled */
	int first_signal;               /* 0: none yet */
	msec abort_at;                  /* the end of --drain, by the guardian's clock; MSEC_NEVER: not pending */
	int died_of;                    /* the signal that stopped the jobs, or SIGPIPE */
	enum error refusal;             /* of the last request; OK: none */
	const char *outage;             /* the last one that was logged */
	msec refused_since;             /* by the guardian's clock; valid while `refusal` is set */
	msec answered_at;               /* by that clock: of the last successful request, or time without one */
	int status;
};

static void log_jobs(const struct work *work, const struct job_slot *slot, size_t count, const char *event)
{
	struct buffer key = {0};
	char shown[VALUES_SHOWN_SIZE];

	type_print(work->claim.pool.options.shape.type[PART_KEY], buffer_bytes(&slot->part[PART_KEY]), &key);
	values_quote(buffer_bytes(&key), shown);
	if (count > 1)
		warn("batch of %zu jobs from '%s', attempt %" PRIu64 ": %s", count, shown, slot->attempt, event);
	else
		warn("job '%s', attempt %" PRIu64 ": %s", shown, slot->attempt, event);
	buffer_fini(&key);
}

static void log_job(const struct work *work, const struct job_slot *slot, const char *event)
{
	log_jobs(work, slot, 1, event);
}

static void log_run(const struct work *work, const struct job_slot *first, const char *event)
{
	log_jobs(work, first, job_batch_count(first), event);
}

static void stop_without_reader(struct work *work)
{
	if (work->died_of == 0)
		work->died_of = SIGPIPE;
	job_pool_drain(&work->claim.pool);
}

/* A worker that is already stopping keeps its exit status, unless a job fails. */
static void on_reader_gone(void *self)
{
	struct work *work = self;

	if (work->claim.pool.phase == JOB_POOL_WORKING)
		stop_without_reader(work);
	runtime_again(remote_runtime(work->remote));
}

/* ---- commands ---- */

static void log_failure(const struct work *work, const struct command_slot *runner, const struct job_slot *slot,
	enum job_exit how)
{
	const struct retry_decision next = job_decide(slot);
	const bool has_seconds = next.delay % 1000 == 0;
	const char *cause = how == JOB_EXIT_TIMEOUT ? "exceeded --job-timeout" : command_slot_cause(runner);
	char status[32], event[512];

	snprintf(status, sizeof status, "exit status %d", slot->failure.status);
	cause = cause ? cause : status;
	if (next.verdict == RETRY_GIVE_UP) {
		snprintf(event, sizeof event, "%s; marking it as failed", cause);
	} else {
		snprintf(event, sizeof event, "%s; retrying in %" PRId64 " %s", cause,
			has_seconds ? next.delay / 1000 : next.delay, has_seconds ? "s" : "ms");
	}
	log_run(work, slot, event);
}

static bool has_lost_job(const struct job_slot *slot)
{
	while (slot != NULL && !slot->timing.is_lost)
		slot = slot->next;
	return slot != NULL;
}

static void on_exit_of(struct work *work, struct command_slot *runner, struct job_slot *slot, struct guardian_end *end)
{
	if (slot->part[PART_VALUE].size > 0) /* an empty job does not show whether the command reads */
		record_argument_check_read(work->invocation->command, end);
	if (work->command.style->has_result && end->status == 0)
		job_set_result(slot, command_slot_result(runner, job_result_max(slot), end));
	enum job_exit how = job_command_exit(&work->claim.pool, slot, end);
	struct work_failure failure = command_slot_failure(runner, end->status);
	bool was_slowed = breaker_is_open(&work->claim.pool.breaker);

	if (how != JOB_EXIT_TIMEOUT && end->status != 0 && end->lease_was_over)
		how = JOB_EXIT_LEASE_OVER;
	job_pool_on_exit(&work->claim.pool, guardian_clock(), slot, how, &failure);
	if (how == JOB_EXIT_NOT_STARTED && end->status != EXIT_WRAPPER) {
		work->status = end->status;   /* CMD is missing or not executable, so no other job could run either */
		job_pool_drain(&work->claim.pool);
	} else if (how == JOB_EXIT_LEASE_OVER && work->claim.pool.phase != JOB_POOL_ABORTING) {
		log_run(work, slot,
			has_lost_job(slot) ? "stopped, because it was changed or removed, or its lease has expired"
					   : "stopped, because its lease could not be renewed in time");
	} else if (how == JOB_EXIT_NO_READER) {
		log_run(work, slot, "failed after the reader of the output had exited; the attempt does not count");
		stop_without_reader(work);
	} else if (how != JOB_EXIT_SUCCESS && slot->verdict == JOB_FAILED && slot->settlement != PQUEUE_POSTPONES) {
		log_failure(work, runner, slot, how);
	}
	if (!was_slowed && breaker_is_open(&work->claim.pool.breaker))
		warn("%d jobs have failed in a row; this worker slows down and leaves jobs to others until one succeeds",
			BREAKER_JOBS);
}

/* Returns when the runner's command must be stopped. */
static msec lease_of(const struct work *work, struct job_runner *runner)
{
	bool runs = runner->job != NULL && runner->job->state == JOB_RUNNING;
	msec wanted = runs ? job_pool_stop_at(&work->claim.pool, runner->job) : MSEC_NEVER;

	return work->command.style->protocol != WORKER_NONE ? lazy_lease_update(&runner->lease, guardian_clock(), wanted)
							    : wanted;
}

static void supervise(struct work *work, struct job_runner *runner)
{
	struct job_slot *slot = runner->job;
	struct guardian_end end;
	bool is_done;

	if (slot != NULL && slot->state == JOB_RUNNING && command_slot_turn(&runner->command, lease_of(work, runner), &end))
		on_exit_of(work, &runner->command, slot, &end);
	if (slot == NULL || slot->state != JOB_RUNNING)
		command_slot_renew(&runner->command, lease_of(work, runner));
	if (slot == NULL || !job_batch_is_sweeping(slot, &is_done) || !command_slot_sweep(&runner->command, is_done))
		return;
	for (const struct job_slot *job = slot; job != NULL; job = job->next) {
		if (job->verdict == JOB_LOST && job->outcome != OUTCOME_MISMATCH) /* a job may reschedule or remove itself */
			log_job(work, job, "succeeded, but it had been changed or removed, or its lease had expired");
		else if (job->verdict == JOB_UNCERTAIN)
			log_job(work, job, UNANSWERED);
	}
	job_pool_on_swept(slot);
	runner->job = NULL;
}

/* ---- requests ---- */

static const char *cause_of(enum error reason)
{
	switch ((int)reason) {
	case ERROR_NOT_ALLOWED:
		return "the replica is read-only";
	case ERROR_INDETERMINATE:
		return "the replica did not answer";
	case ERROR_NOT_LEADER:
		return "it has no leader";
	default:
		return error_name(reason);
	}
}

static void on_answer(struct work *work, const struct client_fact *fact)
{
	/* A queue of 0.8 refuses the newer requests, and the pool continues without them. */
	if (fact->reason == ERROR_BUSY || fact->reason == ERROR_OLDER_MEMBER || fact->reason == ERROR_MALFORMED)
		return;
	/* A replica that stops causes only a failover. If no other one takes over, check_outage warns. */
	if (fact->reason != OK && fact->reason != ERROR_GRACEFUL && (work->refusal == OK || work->refusal == ERROR_GRACEFUL))
		warn("pqueue '%s' is unavailable (%s); retrying", work->invocation->store, cause_of(fact->reason));
	if (work->refusal == OK)
		work->refused_since = guardian_clock();
	work->refusal = fact->reason;
	if (fact->reason != OK)
		(void)remote_retry(work->remote, fact->reason);
	else
		work->answered_at = guardian_clock();
}

static void receive(struct work *work)
{
	struct client_fact fact;

	while (job_claim_receive(&work->claim, &fact))
		if (fact.kind == CLIENT_RESULT)
			on_answer(work, &fact);
}

/* ---- the loop ---- */

/* When a request after --idle counts as unanswered. A leader without a quorum neither commits nor refuses it. */
static msec unanswered_at(const struct work *work)
{
	msec idle_at = work->claim.pool.unused_at;

	return idle_at == MSEC_NEVER ? MSEC_NEVER : msec_max(idle_at, work->answered_at) + (msec)2 * COLLECTION_TIMEOUT;
}

/* An idle worker has no request that could fail. Refusals are an outage once they have outlasted an election. */
static void check_outage(struct work *work)
{
	if (work->refusal == OK && job_pool_is_at_rest(&work->claim.pool))
		work->answered_at = guardian_clock();
	const char *outage = guardian_clock() >= unanswered_at(work) ? "no answer" : remote_outage(work->remote);
	bool is_down = outage || (work->refusal != OK && guardian_clock() - work->refused_since >= COLLECTION_TIMEOUT);

	if (outage && outage != work->outage)
		warn("pqueue '%s' is unavailable (%s); retrying", work->invocation->store, outage);
	work->outage = outage;
	if (is_down && job_pool_on_outage(&work->claim.pool, guardian_clock())) {
		work->status = EXIT_UNAVAILABLE;
		report("no-replica", NULL, "--idle has expired, but no replica can confirm that the queue is empty");
	}
}

static void abort_jobs(struct work *work, int signal_number)
{
	work->died_of = signal_number;
	work->abort_at = MSEC_NEVER;
	job_pool_abort(&work->claim.pool, guardian_clock());
}

static bool runs_jobs(const struct job_pool *pool)
{
	for (size_t i = 0; i < pool->options.slots; i++)
		if (pool->slot[i].state == JOB_RUNNING)
			return true;
	return false;
}

static void check_drain(struct work *work)
{
	if (!runs_jobs(&work->claim.pool))
		work->abort_at = MSEC_NEVER;
	if (guardian_clock() < work->abort_at)
		return;
	warn("--drain has expired; the running jobs are stopped");
	abort_jobs(work, work->first_signal);
}

static void check_stop(struct work *work)
{
	if (work->signal != 0 && work->first_signal != 0) {
		abort_jobs(work, work->signal);
	} else if (work->signal != 0) {
		work->first_signal = work->signal;
		work->abort_at = msec_after(guardian_clock(), work->invocation->settings->worker.drain);
		if (work->abort_at != MSEC_NEVER && runs_jobs(&work->claim.pool))
			inform("stopping after the running jobs; a second signal stops them");
		job_pool_drain(&work->claim.pool);
		runtime_forget_signals(remote_runtime(work->remote));
	}
	work->signal = 0;
	if (work->claim.pool.phase == JOB_POOL_WORKING && remote_now(work->remote) >= work->drain_at) {
		report("deadline", NULL, "the timeout has expired; no more jobs are started");
		work->status = EXIT_DEADLINE;
		job_pool_drain(&work->claim.pool);
	}
}

/* Requests come last, because the end of one slot's job may allow another slot to start or to claim. */
static void step(struct work *work)
{
	struct job_pool *pool = &work->claim.pool;

	for (size_t i = 0; i < work->runners; i++)
		supervise(work, &work->runner[i]);
	for (struct job_slot *slot; (slot = job_pool_start_next(pool, guardian_clock())) != NULL;) {
		struct job_runner *runner = work->runner;

		for (; runner->job != NULL; runner++)
			ASSERT(runner + 1 < work->runner + work->runners);
		runner->job = slot;
		job_command_work(&runner->command, pool, slot, work->invocation->settings->worker.framing,
			lease_of(work, runner));
		supervise(work, runner);
	}
	job_claim_send(&work->claim);
}

/* Returns false if the client was cancelled, for example because the store now has another key. */
static bool await_event(struct work *work)
{
	msec until = msec_min(job_pool_deadline(&work->claim.pool), work->abort_at);

	for (size_t i = 0; i < work->runners; i++)
		until = msec_min(until,
			msec_min(command_slot_deadline(&work->runner[i].command), lazy_lease_deadline(&work->runner[i].lease)));
	if (work->claim.pool.unused_at > guardian_clock())
		until = msec_min(until, work->claim.pool.unused_at); /* for check_outage */
	else if (unanswered_at(work) > guardian_clock())
		until = msec_min(until, unanswered_at(work));
	until = lease_supervisor_loop_time(work->remote, until);
	return remote_wait(work->remote, true,
		work->claim.pool.phase == JOB_POOL_WORKING ? msec_min(until, work->drain_at) : until);
}

/* Ends the commands that are left, and returns the exit status. */
static int finish(struct work *work)
{
	for (size_t i = 0; i < work->runners; i++)
		command_slot_stop(&work->runner[i].command);
	for (size_t i = 0; i < work->runners; i++)
		command_slot_fini(&work->runner[i].command);
	for (size_t i = 0; i < work->claim.pool.options.slots; i++) {
		if (work->claim.pool.slot[i].state != JOB_ACKNOWLEDGING)
			continue;
		log_job(work, &work->claim.pool.slot[i], UNANSWERED);
		if (work->status != EXIT_UNAVAILABLE)
			work->status = EXIT_DEADLINE;
	}
	if (remote_is_cancelled(work->remote))
		return remote_outcome(work->remote, ERROR_CANCELLED);
	if (work->claim.pool.phase == JOB_POOL_IDLED && idle_reason_has_work(work->claim.pool.reason)) {
		report("busy", NULL, "--idle has expired, but in pqueue '%s' %s", work->invocation->store,
			idle_reason_text(work->claim.pool.reason));
		return EXIT_TEMPORARY;
	}
	if (work->claim.pool.phase == JOB_POOL_IDLED && work->claim.pool.started == 0)
		return EXIT_NO;
	return work->claim.pool.fault != OK ? job_claim_fault(&work->claim) : work->status;
}

static int run_pool(struct work *work, const struct collection_shape *shape)
{
	const struct collection_settings *settings = work->invocation->settings;
	const struct command_style *style = &settings->worker.style;
	const size_t runners = settings->parallel > 0 ? settings->parallel : 1, spare = style->batch.size > 0 ? 0 : runners;
	struct job_pool_options options = {.shape = *shape,
		.slots = runners * command_style_records(style) + spare,
		.spare = spare,
		.exchanges = true,
		.batch = style->batch,
		.rejects = style->reject_on != NULL || style->batch.size > 0,
		.jobs_max = settings->count,
		.timeout = settings->job_timeout,
		.idle = msec_max(settings->worker.idle, 1),
		.take = job_command_take(settings)};
	struct reader_watch *reader;
	int status;

	job_claim_init_pool(&work->claim, work->remote, options);
	work->runners = runners;
	work->runner = memory_new(runners * sizeof *work->runner);
	work->command = (struct slot_command){remote_runtime(work->remote), work->invocation->command, style,
		LEASE_CLIENT_GRACE};
	for (size_t i = 0; i < runners; i++)
		command_slot_init(&work->runner[i].command, &work->command);
	reader = reader_watch_open(runtime_loop(remote_runtime(work->remote)), STDOUT_FILENO, on_reader_gone, work);
	do {
		receive(work);
		check_outage(work);
		check_stop(work);
		check_drain(work);
		step(work);
	} while (!job_pool_is_over(&work->claim.pool, guardian_clock()) && await_event(work));
	reader_watch_close(reader);
	status = finish(work);
	memory_free(work->runner);
	job_claim_fini(&work->claim);
	return status;
}

/* Returns the exit status. */
static int check_results_are_kept(struct remote *remote)
{
	struct store_info info;

	if (!remote_has_capabilities(remote, SKILL_V0_9))
		return remote_outcome(remote, ERROR_OLDER_MEMBER);
	int status = remote_settings_read(remote, &info);

	return status == EXIT_YES && info.settings.keep_done == 0
		? job_report_keeps_none(remote, "--reply cannot store a result")
		: status;
}

int collection_work_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct work work = {.invocation = invocation, .abort_at = MSEC_NEVER};
	struct common common = settings->common;
	struct remote_wanted wanted = {.common = &common,
		.permission = ACCESS_WRITE,
		.role = CLIENT_ROLE_WORKER,
		.waiting = common.has_wait || settings->worker.idle != MSEC_NEVER ? WAITS_FOR_FAILOVER : WAITS_FOR_GROUP};
	struct collection_shape shape;
	char missing[ENTRY_NAME_MAX + 64];
	int status;

	notice_never_block();
	if (!invocation->command)
		usage_error("work takes STORE -- CMD");
	record_argument_check_placeholder(invocation->command, settings->worker.style.argument);
	if (settings->parallel > PARALLEL_MAX)
		usage_error("-P: a worker can run at most %d jobs at once", PARALLEL_MAX);
	if (settings->worker.style.protocol != WORKER_NONE && settings->parallel > PERSISTENT_COMMANDS_MAX)
		usage_error("-P: a worker can run at most %d persistent commands", PERSISTENT_COMMANDS_MAX);
	if (!common.has_wait && settings->worker.idle != MSEC_NEVER) {
		common.has_wait = true;
		common.wait = msec_max(settings->worker.idle, COLLECTION_TIMEOUT);
	}
	snprintf(missing, sizeof missing, "no replica of pqueue '%s' was found", invocation->store);
	wanted.missing = wanted.waiting == WAITS_FOR_GROUP ? missing : NULL;
	work.remote = collection_find(invocation, wanted, &shape);
	if (settings->worker.style.has_result && (status = check_results_are_kept(work.remote)) != EXIT_YES)
		return remote_free(work.remote, status);
	work.drain_at = msec_after(remote_started(work.remote), settings->common.timeout);
	remote_deadline(work.remote, MSEC_NEVER);
	remote_set_idempotent(work.remote, true); /* the pool copes with a failover during any request */
	remote_capture_signals(work.remote, &work.signal);
	remote_follow(work.remote, FOLLOW_CHANGES, 0, bytes_of(NULL, 0));
	status = remote_free(work.remote, run_pool(&work, &shape));
	if (work.died_of != 0)
		runtime_die_of(work.died_of);
	return status;
}
