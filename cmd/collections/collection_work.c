/*
 * collection_work.c - `work`: connects jobs/job_pool.h to a remote, and runs each job under its own guardian.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/collections/collection_command.h"
#include "cmd/collections/job_command.h"
#include "cmd/lease/job_claim.h"
#include "cmd/options/notice.h"
#include "jobs/job_pool.h"
#include "os/stdio.h"

/* A job needs up to three descriptors, and a guardian closes only the first 1024 of those that it inherits. */
#define PARALLEL_MAX 256

struct work_process {
	struct guardian *guardian;      /* NULL: none */
	msec stop_at;                   /* the deadline that the guardian has */
};

struct work {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct job_claim identity;      /* supplies the host name, a random holder and the warning about older replicas */
	struct job_pool pool;
	struct work_process *process;   /* one for each slot */
	msec drain_at;                  /* -W, by the remote's clock */
	int signal;       /* received, and not yet handled */
	bool was_signalled;
	int died_of;                    /* the second signal, or SIGPIPE */
	enum error refusal;             /* the last one that was logged */
	int status;
};

static void log_job(const struct work *work, const struct job_slot *slot, const char *event)
{
	struct buffer key = {0};
	char shown[VALUES_SHOWN_SIZE];

	type_print(work->pool.options.shape.type[PART_KEY], buffer_bytes(&slot->part[PART_KEY]), &key);
	values_quote(buffer_bytes(&key), shown);
	warn("job '%s', attempt %" PRIu64 ": %s", shown, slot->attempt, event);
	buffer_fini(&key);
}

static void stop_without_reader(struct work *work)
{
	if (work->died_of == 0)
		work->died_of = SIGPIPE;
	job_pool_drain(&work->pool);
}

/* A worker that is already stopping keeps its exit status, unless a job fails. */
static void on_reader_gone(void *self)
{
	struct work *work = self;

	if (work->pool.phase == JOB_POOL_WORKING)
		stop_without_reader(work);
	runtime_again(remote_runtime(work->remote));
}

/* ---- commands ---- */

static void start_job(struct work *work, struct job_slot *slot, struct work_process *process)
{
	struct job_command job = {.argv = work->invocation->command,
		.shape = &work->pool.options.shape,
		.entry = {buffer_bytes(&slot->part[PART_PRIORITY]), buffer_bytes(&slot->part[PART_KEY]),
			buffer_bytes(&slot->part[PART_VALUE])},
		.attempt = slot->attempt,
		.token = slot->version,
		.stop_at = lease_client_stop_at(&slot->timing)};

	process->stop_at = job.stop_at;
	process->guardian = job_command_start(work->remote, &job);
	if (!process->guardian)
		job_pool_on_exit(&work->pool, guardian_clock(), slot, JOB_EXIT_NOT_STARTED);
}

static void log_failure(const struct work *work, const struct job_slot *slot, int status)
{
	uint32_t tries_max = work->pool.options.take.tries_max;
	char event[96];

	if (tries_max > 0 && slot->attempt >= tries_max)
		snprintf(event, sizeof event, "exit status %d; marking it as failed", status);
	else
		snprintf(event, sizeof event, "exit status %d; retrying in %" PRIu32 " s", status,
			job_backoff(slot->attempt) / 1000);
	log_job(work, slot, event);
}

static void on_exit_of(struct work *work, struct job_slot *slot, const struct guardian_end *end)
{
	enum job_exit how = end->status == 0 ? JOB_EXIT_SUCCESS : JOB_EXIT_FAILURE;

	if (how == JOB_EXIT_FAILURE && end->lease_was_over)
		how = JOB_EXIT_LEASE_OVER;
	else if (end->was_not_started)
		how = JOB_EXIT_NOT_STARTED;
	else if (how == JOB_EXIT_FAILURE && job_command_has_lost_reader())
		how = JOB_EXIT_NO_READER;
	job_pool_on_exit(&work->pool, guardian_clock(), slot, how);
	if (how == JOB_EXIT_NOT_STARTED && end->status != EXIT_WRAPPER) {
		work->status = end->status;   /* CMD is missing or not executable, so no other job could run either */
		job_pool_drain(&work->pool);
	} else if (how == JOB_EXIT_LEASE_OVER && work->pool.phase != JOB_POOL_ABORTING) {
		log_job(work, slot,
			slot->timing.is_lost ? "stopped, because it was changed or removed, or its lease has expired"
					     : "stopped, because its lease could not be renewed in time");
	} else if (how == JOB_EXIT_NO_READER) {
		log_job(work, slot, "failed after the reader of the output had exited; the attempt does not count");
		stop_without_reader(work);
	} else if (how == JOB_EXIT_FAILURE && slot->verdict == JOB_FAILED) {
		log_failure(work, slot, end->status);
	}
}

static void supervise(struct work *work, struct job_slot *slot, struct work_process *process)
{
	msec stop_at = work->pool.phase == JOB_POOL_ABORTING ? msec_min(process->stop_at, guardian_clock())
							     : lease_client_stop_at(&slot->timing);
	struct guardian_end end;

	if (stop_at != process->stop_at)
		guardian_renew(process->guardian, stop_at);
	process->stop_at = stop_at;
	if (guardian_has_ended(process->guardian, &end))
		on_exit_of(work, slot, &end);
}

static void sweep(struct work *work, struct job_slot *slot, struct work_process *process)
{
	if (process->guardian && !guardian_dismiss(process->guardian, slot->verdict == JOB_DONE))
		return;
	guardian_free(process->guardian);
	process->guardian = NULL;
	if (slot->verdict == JOB_LOST && !slot->was_changed)   /* a job may reschedule or remove itself */
		log_job(work, slot, "succeeded, but it had been changed or removed, or its lease had expired");
	job_pool_on_swept(slot);
}

/* ---- requests ---- */

static void send_request(struct work *work, struct job_slot *slot)
{
	struct buffer text = {0};
	enum job_request kind = job_pool_request(&work->pool, guardian_clock(), slot, &text);
	struct client_request request = {.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&text)};

	if (kind == JOB_REQUEST_QUERY) {
		request.kind = REQUEST_QUERY;
		request.level = QUERY_STRONG;
	}
	if (kind != JOB_REQUEST_NONE)
		job_pool_sent(&work->pool, guardian_clock(), slot, remote_send(work->remote, &request));
	if (slot->state == JOB_CLAIMING && !slot->is_claim)
		fallback_activate(&work->identity.renewer.fallback);
	buffer_fini(&text);
}

static void on_answer(struct work *work, const struct client_fact *fact)
{
	job_pool_on_answer(&work->pool, guardian_clock(),
		&(struct job_answer){.ticket = fact->ticket,
			.version = fact->position,
			.reason = fact->reason,
			.result = fact->bytes});
	if (fact->reason == ERROR_OLDER_MEMBER || fact->reason == ERROR_BUSY)
		return;
	if (fact->reason != OK && work->refusal == OK)
		warn("pqueue '%s' is unavailable (%s); retrying", work->invocation->store, error_name(fact->reason));
	work->refusal = fact->reason;
	if (fact->reason != OK)
		(void)remote_retry(work->remote, fact->reason);
}

/* The list of members is as old as the last failover. Members refuse a claim if it is outdated. */
static void check_members(struct work *work)
{
	work->pool.can_claim = remote_members_have(work->remote, SKILL_JOBS) && remote_member_has(work->remote, SKILL_JOBS);
}

static void receive(struct work *work)
{
	struct client_fact fact;

	while (remote_take(work->remote, &fact)) {
		if (fact.kind == CLIENT_UP) {
			check_members(work);
			job_pool_on_failover(&work->pool, guardian_clock());
		} else if (fact.kind == CLIENT_EVENT) {
			job_pool_on_change(&work->pool, fact.bytes);
		} else if (fact.kind == CLIENT_RESULT) {
			on_answer(work, &fact);
		}
	}
}

/* ---- the loop ---- */

static void check_stop(struct work *work)
{
	if (work->signal != 0 && work->was_signalled) {
		work->died_of = work->signal;
		job_pool_abort(&work->pool);
	} else if (work->signal != 0) {
		work->was_signalled = true;
		job_pool_drain(&work->pool);
		runtime_forget_signals(remote_runtime(work->remote));
	}
	work->signal = 0;
	if (work->pool.phase == JOB_POOL_WORKING && remote_now(work->remote) >= work->drain_at) {
		report("deadline", NULL, "the timeout has expired; no more jobs are started");
		work->status = EXIT_DEADLINE;
		job_pool_drain(&work->pool);
	}
}

/* Requests come last, because the end of one slot's job may allow another slot to start or to claim. */
static void step(struct work *work)
{
	struct job_pool *pool = &work->pool;

	for (size_t i = 0; i < pool->options.slots; i++) {
		if (pool->slot[i].state == JOB_RUNNING)
			supervise(work, &pool->slot[i], &work->process[i]);
		if (pool->slot[i].state == JOB_SWEEPING)
			sweep(work, &pool->slot[i], &work->process[i]);
	}
	for (size_t i = 0; i < pool->options.slots; i++) {
		if (!job_pool_start(pool, guardian_clock(), &pool->slot[i]))
			continue;
		start_job(work, &pool->slot[i], &work->process[i]);
		runtime_again(remote_runtime(work->remote));   /* the next step reads the guardian's first report */
	}
	for (size_t i = 0; i < pool->options.slots; i++)
		send_request(work, &pool->slot[i]);
}

/* Returns false if the client was cancelled, for example because the store now has another key. */
static bool await_event(struct work *work)
{
	msec due = job_pool_deadline(&work->pool);
	msec until = due == MSEC_NEVER ? due : remote_now(work->remote) + msec_max(due - guardian_clock(), 0);

	return remote_wait(work->remote, true, work->pool.phase == JOB_POOL_WORKING ? msec_min(until, work->drain_at) : until);
}

/* Frees the guardians that are left, and returns the exit status. */
static int finish(struct work *work)
{
	for (size_t i = 0; i < work->pool.options.slots; i++)
		if (work->process[i].guardian)
			guardian_renew(work->process[i].guardian, 0);
	for (size_t i = 0; i < work->pool.options.slots; i++) {
		guardian_free(work->process[i].guardian);
		if (work->pool.slot[i].state != JOB_ACKNOWLEDGING)
			continue;
		log_job(work, &work->pool.slot[i], "succeeded, but the acknowledgement was not answered; it may run again");
		work->status = EXIT_DEADLINE;
	}
	if (remote_is_cancelled(work->remote))
		return remote_outcome(work->remote, ERROR_CANCELLED);
	if (work->pool.fault != OK)
		return work->pool.fault == ERROR_OLDER_MEMBER ? job_claim_too_large() : remote_malformed();
	return work->status;
}

static int run_pool(struct work *work, const struct collection_shape *shape)
{
	const struct collection_settings *settings = work->invocation->settings;
	struct job_pool_options options = {.shape = *shape,
		.slots = settings->parallel > 0 ? settings->parallel : 1,
		.jobs_max = settings->count,
		.take = {.highest = settings->highest, .tries_max = job_command_attempts(settings->retries)}};
	struct reader_watch *reader;
	int status;

	job_claim_init(&work->identity, work->remote, shape);
	lease_renewer_begin(&work->identity.renewer, true);
	options.take.holder = work->identity.renewer.holder;
	options.take.host = bytes_of_text(work->identity.renewer.host);
	job_pool_init(&work->pool, &options);
	work->process = memory_new(options.slots * sizeof *work->process);
	check_members(work);
	reader = reader_watch_open(runtime_loop(remote_runtime(work->remote)), STDOUT_FILENO, on_reader_gone, work);
	do {
		receive(work);
		check_stop(work);
		step(work);
	} while (!job_pool_is_over(&work->pool, guardian_clock()) && await_event(work));
	reader_watch_close(reader);
	status = finish(work);
	memory_free(work->process);
	job_pool_fini(&work->pool);
	job_claim_fini(&work->identity);
	return status;
}

int collection_work_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct work work = {.invocation = invocation};
	struct remote_wanted wanted = {.writes = true, .is_persistent = true, .waits = !settings->common.has_wait};
	struct collection_shape shape;
	char missing[ENTRY_NAME_MAX + 64];
	int status;

	notice_never_block();
	if (!invocation->command)
		usage_error("work takes STORE -- CMD");
	if (settings->parallel > PARALLEL_MAX)
		usage_error("-P: a worker can run at most %d jobs at once", PARALLEL_MAX);
	snprintf(missing, sizeof missing, "no replica of pqueue '%s' was found", invocation->store);
	wanted.missing = wanted.waits ? missing : NULL;
	work.remote = collection_find(invocation, wanted, &shape);
	if (!remote_check_capability(work.remote, SKILL_HOLDING))
		return remote_free(work.remote, EXIT_PROTOCOL);
	work.drain_at = msec_after(remote_started(work.remote), settings->common.timeout);
	remote_deadline(work.remote, MSEC_NEVER);
	remote_set_idempotent(work.remote, true);   /* the pool copes with a failover during any request */
	remote_capture_signals(work.remote, &work.signal);
	remote_follow(work.remote, FOLLOW_CHANGES, 0, bytes_of(NULL, 0));
	status = remote_free(work.remote, run_pool(&work, &shape));
	if (work.died_of != 0)
		runtime_die_of(work.died_of);
	return status;
}
