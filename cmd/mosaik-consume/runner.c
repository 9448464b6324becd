/*
 * runner.c - see runner.h.
 *
 * There is one job at a time, so no more records wait than a producer puts into one message. The producer gets no
 * credit for the others yet.
 */
#include "cmd/mosaik-consume/runner.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "cmd/mosaik-consume/batch_queue.h"
#include "program/lease/command_slot.h"
#include "program/lease/record_argument.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "io/os/stdio.h"
#include "stores/jobs/job_pool.h"
#include "stores/jobs/send_ahead.h"

#define PIPELINE_MAX 32          /* records that one persistent command has at a time */
#define SUBJECT_SIZE 80

struct pipelined {
	uint64_t number;
	struct runner_outcome record;
};

struct runner {
	struct runtime *runtime;
	struct slot_command command;
	struct acks *receipts;
	const struct consume_settings *settings;
	struct lease_clock clock;
	struct started {             /* [parallel]: what runs there */
		uint64_t number;         /* counting from 1; 0: the slot is free */
		struct command_slot slot;
		msec lease_until, timeout_at; /* by guardian_clock; MSEC_NEVER: none */
		struct runner_outcome record;
		struct queue behind;     /* struct pipelined: the later records that its command has, or the rest of its batch */
		struct send_ahead pace;
		size_t limit;            /* records that it may have, as of the last runner_reap */
	} *of;
	struct batch_queue queued;
	struct queue outcomes;       /* struct runner_outcome */
	uint64_t started;
	bool is_stopping;            /* runner_interrupt was called */
	uint64_t interrupted;        /* number of the oldest command that was interrupted or has failed; UINT64_MAX: none */
	size_t parallel;
	size_t depth;                /* the maximum of each slot's limit */
	size_t room;                 /* records that the slots can take within their limits */
	size_t running;              /* records in all slots */
	size_t rejected;             /* records that could not be an argument, since the last runner_reap */
	struct runner_job job;       /* message NULL: none */
	uint64_t at;                 /* position of the next record in the batch, counting those not picked */
	struct buffer input;         /* of the command that is being started */
};

static bool runs_batches(const struct runner *runner)
{
	return runner->settings->style.batch.size > 0;
}

static size_t load_of(const struct started *started)
{
	return (started->number != 0) + started->behind.count - started->behind.first;
}

static void update_limits(struct runner *runner)
{
	msec now = runtime_now(runner->runtime);

	if (runs_batches(runner)) {
		runner->room = runner->parallel * runner->settings->style.batch.size - runner->running - batch_queue_count(&runner->queued);
		return;
	}
	runner->room = 0;
	for (struct started *started = runner->of; started < runner->of + runner->parallel; started++) {
		started->limit = send_ahead_limit(&started->pace, now, runner->depth);
		runner->room += started->limit - u64_min(load_of(started), started->limit);
	}
}

/* A delay between the two readings only makes the offset smaller. */
static void update_clock(struct lease_clock *clock)
{
	msec since_boot = guardian_clock();
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	lease_clock_update(clock, (msec)time.tv_sec * 1000 + time.tv_nsec / 1000000, since_boot);
}

struct runner *runner_new(struct runtime *runtime, char *const *argv, const struct consume_settings *settings, struct acks *receipts)
{
	struct runner *runner = memory_new(sizeof *runner);
	size_t parallel = settings->parallel;

	ASSERT(parallel > 0);
	runner->runtime = runtime;
	runner->command = (struct slot_command){runtime, argv, &settings->style, MEMBER_LEASE_GRACE};
	runner->parallel = parallel;
	runner->depth = settings->style.protocol != WORKER_NONE ? u64_min(1 + settings->prefetch / parallel, PIPELINE_MAX) : 1;
	runner->receipts = receipts;
	runner->interrupted = UINT64_MAX;
	runner->settings = settings;
	runner->of = memory_new(parallel * sizeof *runner->of);
	for (size_t i = 0; i < parallel; i++)
		command_slot_init(&runner->of[i].slot, &runner->command);
	update_clock(&runner->clock);
	update_limits(runner);
	return runner;
}

void runner_close(struct runner *runner)
{
	for (size_t i = 0; runner && i < runner->parallel; i++)
		command_slot_stop(&runner->of[i].slot);
	for (size_t i = 0; runner && i < runner->parallel; i++)
		command_slot_fini(&runner->of[i].slot);
}

/* Returns NULL if every slot runs a command. */
static struct started *idle_place(const struct runner *runner)
{
	for (size_t i = 0; i < runner->parallel; i++)
		if (runner->of[i].number == 0)
			return &runner->of[i];
	return NULL;
}

msec runner_deadline(const struct runner *runner)
{
	msec due = idle_place(runner) ? batch_queue_start_at(&runner->queued, &runner->settings->style.batch) : MSEC_NEVER;

	for (size_t i = 0; i < runner->parallel; i++)
		due = msec_min(due, command_slot_deadline(&runner->of[i].slot));
	return due == MSEC_NEVER ? due : runtime_now(runner->runtime) + msec_max(due - guardian_clock(), 0);
}

void runner_free(struct runner *runner)
{
	if (!runner)
		return;
	ASSERT(runner->running == 0);
	runner_drop_job(runner);
	buffer_fini(&runner->input);
	batch_queue_fini(&runner->queued);
	for (size_t i = 0; i < runner->parallel; i++)
		queue_fini(&runner->of[i].behind);
	memory_free(runner->of);
	queue_fini(&runner->outcomes);
	memory_free(runner);
}

bool runner_has_job(const struct runner *runner)
{
	return runner->job.message != NULL;
}

void runner_give(struct runner *runner, const struct runner_job *job)
{
	ASSERT(!runner_has_job(runner) && job->most > 0);
	runner->job = *job;
	runner->at = 0;
}

struct runner_rest runner_drop_job(struct runner *runner)
{
	struct runner_rest rest = {.link = runner->job.link, .count = runner->job.most};

	if (runner_has_job(runner))
		rest.sequence = runner->job.provenance->record.sequence + runner->at;
	blob_drop(runner->job.message);
	memory_free(runner->job.provenance);
	runner->job = (struct runner_job){.message = NULL};
	return rest;
}

bool runner_is_idle(const struct runner *runner)
{
	return runner->running == 0 && runner->rejected == 0 && !runner_has_job(runner) && !runner_has_queued(runner);
}

static msec lease_of(const struct runner *runner, const struct runner_outcome *record)
{
	if (runner->settings->mode.order == ORDER_NONE)
		return MSEC_NEVER;
	return lease_clock_convert(&runner->clock, node_lease_until(runtime_node(runner->runtime), record->link, record->sequence));
}

/* Returns the end of the shortest lease of the running records. */
static msec lease_of_run(const struct runner *runner, const struct started *started)
{
	const struct pipelined *rest = queue_first(&started->behind, sizeof *rest);
	msec until = lease_of(runner, &started->record);

	for (size_t n = 0; until != MSEC_NEVER && runs_batches(runner) && n + 1 < load_of(started); n++)
		until = msec_min(until, lease_of(runner, &rest[n].record));
	return until;
}

static size_t size_of_run(const struct runner *runner, const struct started *started)
{
	return runs_batches(runner) ? load_of(started) : 1;
}

static void put_outcome(struct runner *runner, const struct runner_outcome *outcome)
{
	*(struct runner_outcome *)queue_put(&runner->outcomes, sizeof *outcome) = *outcome;
}

/* Every later command would fail too, so the failure must not count against its record. */
static bool has_lost_reader(const struct runner *runner, const struct guardian_end *end)
{
	return end->status != 0 && runner->settings->style.protocol == WORKER_NONE && !runner->settings->reply &&
		stdio_has_lost_reader();
}

/* A command that lost its lease may have handled SIGTERM, so its status 0 proves nothing. */
static enum task_outcome result_of(const struct runner *runner, const struct started *started, const struct guardian_end *end,
	bool has_timed_out)
{
	unsigned long long offset = started->record.sequence;
	char subject[SUBJECT_SIZE];

	if (end->was_not_started)   /* an earlier process may have read a pipelined record */
		return runner->depth > 1 ? TASK_INTERRUPTED : TASK_NOT_STARTED;
	if (end->status == 0 && !end->lease_was_over)
		return TASK_DONE;
	if (size_of_run(runner, started) > 1)
		snprintf(subject, sizeof subject, "the batch of %zu records from %llu", load_of(started), offset);
	else
		snprintf(subject, sizeof subject, "record %llu", offset);
	if (end->lease_was_over) {
		warn("the command for %s was stopped, because its lease was not renewed in time; it will be redelivered", subject);
		return TASK_INTERRUPTED;
	}
	if (has_lost_reader(runner, end))
		return TASK_INTERRUPTED;
	if (has_timed_out)
		warn("an attempt at %s has failed: the command exceeded --job-timeout", subject);
	else if (command_slot_cause(&started->slot))
		warn("an attempt at %s %s: %s", subject, runner->is_stopping ? "was interrupted" : "has failed",
			command_slot_cause(&started->slot));
	else
		warn("'%s' exited with status %d for %s", runner->command.argv[0], end->status, subject);
	return runner->is_stopping ? TASK_INTERRUPTED : TASK_FAILED;
}

static msec timeout_at(const struct runner *runner)
{
	return runner->settings->job_timeout > 0 ? msec_after(guardian_clock(), runner->settings->job_timeout) : MSEC_NEVER;
}

/* A plain consumer acknowledges in order, so a failure holds back all later records. A group member reports each result. */
static void note_failure(struct runner *runner, uint64_t number)
{
	if (!runner->settings->as && !runner->settings->reply)
		runner->interrupted = u64_min(runner->interrupted, number);
}

/* count: the records of the run. A rejection blames the data, so it does not slow the member down. */
static void describe_failure(struct runner_outcome *record, struct work_failure failure, size_t count)
{
	record->error = failure.error.size > 0 ? blob_copy(failure.error) : NULL;
	failure.error = record->error ? blob_bytes(record->error) : failure.error;
	record->failed.failure = batch_failure(failure, count);
	record->failed.scope = count == 1 ? FAILED_ALONE : failure.is_rejected ? FAILED_BATCH_REST : FAILED_BATCH_FIRST;
}

/* The other records of a batch have the result of its first one. */
static void finish_batch(struct runner *runner, struct started *started)
{
	struct pipelined next;

	while (queue_take(&started->behind, &next, sizeof next)) {
		next.record.result = started->record.result;
		next.record.failed = (struct member_failure){started->record.failed.failure, FAILED_BATCH_REST};
		next.record.error = started->record.error ? blob_keep(started->record.error) : NULL;
		put_outcome(runner, &next.record);
		runner->running--;
	}
}

/* The record or batch of the slot has ended. The next pipelined record, if any, takes its place. */
static void finish(struct runner *runner, struct started *started, struct guardian_end end, struct runner_ended *ended)
{
	struct runner_outcome *record = &started->record;
	bool has_timed_out = end.lease_was_over && started->timeout_at != MSEC_NEVER && started->timeout_at <= started->lease_until;
	struct pipelined next;

	if (has_timed_out)
		end = (struct guardian_end){.status = JOB_TIMEOUT_STATUS};
	record_argument_check_read(runner->command.argv, &end);
	record->result = result_of(runner, started, &end, has_timed_out);
	if (record->result == TASK_FAILED) {
		describe_failure(record, command_slot_failure(&started->slot, end.status), size_of_run(runner, started));
		note_failure(runner, started->number);
	}
	if (record->result != TASK_DONE && record->result != TASK_FAILED && !end.lease_was_over) {
		runner->interrupted = u64_min(runner->interrupted, started->number);
		ended->interrupted++;
		if (end.was_not_started)
			ended->status = end.status;
		else if (has_lost_reader(runner, &end))
			ended->status = 128 + SIGPIPE;
	}
	ended->failed += record->result == TASK_FAILED;
	started->number = 0;
	runner->running--;
	send_ahead_count(&started->pace, runtime_now(runner->runtime));
	put_outcome(runner, record);
	if (runs_batches(runner))
		finish_batch(runner, started);
	if (!queue_take(&started->behind, &next, sizeof next))
		return;
	started->number = next.number;
	started->record = next.record;
	started->timeout_at = timeout_at(runner);
}

/* Without a lease, a command that succeeds may leave processes running, as it may without a guardian. */
static bool spares_children(const struct started *started)
{
	return started->lease_until == MSEC_NEVER;
}

/* Renews the lease of the running job. Returns true once the job has ended; a leased job then has no process left. */
static bool has_ended(const struct runner *runner, struct started *started, struct guardian_end *end)
{
	started->lease_until = lease_of_run(runner, started);
	if (!command_slot_turn(&started->slot, msec_min(started->lease_until, started->timeout_at), end))
		return false;
	command_slot_renew(&started->slot, started->lease_until); /* the timeout ends with the job */
	return command_slot_sweep(&started->slot, spares_children(started));
}

/* An idle process needs no lease. Lifting it after every job would cost two orders to the guardian. */
static void idle_turn(struct started *started)
{
	if (started->lease_until != MSEC_NEVER && started->lease_until - MEMBER_LEASE_VALID / 2 < guardian_clock())
		command_slot_renew(&started->slot, started->lease_until = MSEC_NEVER);
	command_slot_idle_turn(&started->slot);
}

struct runner_ended runner_reap(struct runner *runner)
{
	struct runner_ended ended = {.failed = runner->rejected};
	struct guardian_end end;

	runner->rejected = 0;
	update_clock(&runner->clock);
	for (struct started *started = runner->of; started < runner->of + runner->parallel; started++) {
		if (started->number == 0)
			idle_turn(started);
		while (started->number != 0 && has_ended(runner, started, &end))
			finish(runner, started, end, &ended);
	}
	update_limits(runner);
	return ended;
}

/* Returns the slot with the fewest records among those below their limits, or NULL if there is none. */
static struct started *free_place(struct runner *runner)
{
	struct started *best = NULL;
	size_t least = SIZE_MAX;

	for (struct started *started = runner->of; started < runner->of + runner->parallel && least > 0; started++) {
		size_t load = load_of(started);

		if (load < least && load < started->limit) {
			best = started;
			least = load;
		}
	}
	return best;
}

/* Frames the record for the command's stdin. Returns false, and says so, if the framing cannot hold it. */
static bool frame(struct runner *runner, struct bytes record, uint64_t sequence)
{
	const struct runner_job *job = &runner->job;
	enum framing framing = command_style_framing(&runner->settings->style, job->framing, record);
	struct record_origin origin = job->provenance->record;
	bool is_bare = runner->settings->style.protocol != WORKER_NONE || runner->settings->style.argument;

	origin.sequence = sequence;
	if (runner->settings->style.protocol == WORKER_JSON)
		origin.again = 0;   /* the request has that member already */
	buffer_clear(&runner->input);
	if (record_frame(framing, record, &origin, &runner->input) == OK) {
		runner->input.size -= is_bare && framing == FRAMING_JSON;   /* the line feed */
		return true;
	}
	report("framing", NULL, "a record contains a NUL byte: it cannot be given to the command with framing null");
	return false;
}

/* rest: the records after the job's next one. */
static void pass_record(struct runner *runner, struct bytes rest)
{
	runner->at++;
	runner->job.records = rest;
	if (--runner->job.most == 0)
		runner_drop_job(runner);
}

/* Starts the command on runner->input. Returns as command_slot_start does. A record that cannot start gets its result at once. */
static int start_in(struct runner *runner, struct started *place, struct runner_outcome *outcome)
{
	struct command_slot *slot = &place->slot;
	struct worker_job work = {outcome->sequence, outcome->sequence < runner->job.provenance->record.again, buffer_bytes(&runner->input)};
	int status;

	if (place->number != 0) {
		command_slot_append(slot, &work);
		return 0;
	}
	place->lease_until = lease_of(runner, outcome);
	place->timeout_at = timeout_at(runner);
	if (place->lease_until <= guardian_clock()) {
		outcome->result = TASK_NOT_STARTED;
		return 0;
	}
	if (runner->settings->style.protocol == WORKER_NONE)
		provenance_export(runner->job.provenance, work.id);
	status = command_slot_start(slot, &(struct slot_job){.work = work, .stop_at = msec_min(place->lease_until, place->timeout_at),
		.may_spare = spares_children(place), .output = runner->settings->reply ? &outcome->output : NULL});
	if (slot->refusal) {
		warn("an attempt at record %llu has failed: %s", (unsigned long long)work.id, slot->refusal);
		outcome->result = TASK_FAILED;
		describe_failure(outcome, command_slot_failure(slot, EXIT_DATA), 1);
		runner->rejected++;
		note_failure(runner, runner->started + 1);
	}
	return status;
}

static struct runner_outcome outcome_of(link_id link, uint64_t offset, enum task_outcome result)
{
	return (struct runner_outcome){.link = link, .sequence = offset, .result = result, .failed.failure = WORK_FAILURE(0), .output = -1};
}

/* Starts the command for the next record of the job. Returns as runner_start does. */
static int start_next(struct runner *runner, struct started *place)
{
	struct runner_job *job = &runner->job;
	const struct record_origin *batch = &job->provenance->record;
	struct runner_outcome outcome = outcome_of(job->link, 0, TASK_DONE);
	struct bytes rest = job->records, record;
	bool has_record = records_next(&rest, &record);
	int status = 0;

	ASSERT(has_record);
	while (runner->at / 8 < batch->picked.size && !picking_bit(batch->picked, runner->at))
		runner->at++;
	outcome.sequence = batch->sequence + runner->at;
	if (!frame(runner, record, outcome.sequence)) {
		outcome.result = TASK_FAILED;
		outcome.failed.failure.status = EXIT_DATA;
		put_outcome(runner, &outcome);
		pass_record(runner, rest);
		return EXIT_DATA;
	}
	status = start_in(runner, place, &outcome);
	if (status != 0)
		return status;
	runner->started++;
	if (place->number != 0) {
		*(struct pipelined *)queue_put(&place->behind, sizeof(struct pipelined)) = (struct pipelined){runner->started, outcome};
		runner->running++;
		runner->room--;
	} else if (outcome.result == TASK_DONE) {
		place->number = runner->started;
		place->record = outcome;
		runner->running++;
		runner->room--;
	} else {
		put_outcome(runner, &outcome);
	}
	runtime_again(runner->runtime);
	acks_add(runner->receipts, runtime_now(runner->runtime),
		&(struct ack){.link = job->link, .next = outcome.sequence + 1, .amount = 1});
	pass_record(runner, rest);
	return 0;
}

/* ---- batches, which only a group member runs. The offsets of its job are consecutive ---- */

static void queue_next(struct runner *runner)
{
	const struct consume_settings *settings = runner->settings;
	const struct runner_job *job = &runner->job;
	struct record_origin origin = job->provenance->record;
	struct batched batched = {.link = job->link, .offset = origin.sequence + runner->at, .arrived_at = guardian_clock()};
	struct bytes rest = job->records, record;
	bool has_record = records_next(&rest, &record), has_key = settings->mode.order == ORDER_BY_KEY;

	ASSERT(has_record);
	origin.sequence = batched.offset;
	buffer_clear(&runner->input);
	batched.refusal = command_style_frame_batched(&settings->style, settings->common.framing, record, &origin, &runner->input);
	batched.framed = blob_copy(buffer_bytes(&runner->input));
	batched.is_redelivered = batched.offset < origin.again;
	batched.rule = (struct batch_record){.limit = batched.refusal ? 1 : job->batch_limit, .size = record.size,
		.has_key = has_key, .key = has_key ? group_mode_key(&settings->mode, record) : 0};
	batch_queue_put(&runner->queued, &batched);
	runner->room--;
	pass_record(runner, rest);
}

/* Moves the record into the slot. After the loss of a link, the producer may have given it to another member. */
static bool join_run(struct runner *runner, struct started *place, const struct batched *batched)
{
	struct runner_outcome outcome = outcome_of(batched->link, batched->offset, TASK_NOT_STARTED);

	if (!node_is_assigned(runtime_node(runner->runtime), batched->link, batched->offset) || lease_of(runner, &outcome) <= guardian_clock()) {
		put_outcome(runner, &outcome);
		return false;
	}
	runner->started++;
	runner->running++;
	if (place->number != 0) {
		*(struct pipelined *)queue_put(&place->behind, sizeof(struct pipelined)) = (struct pipelined){runner->started, outcome};
	} else {
		place->number = runner->started;
		place->record = outcome;
	}
	buffer_append(&runner->input, blob_bytes(batched->framed));
	return true;
}

/* Returns as runner_start does. */
static int start_run(struct runner *runner, struct started *place, bool has_redelivery)
{
	int status;

	place->lease_until = lease_of_run(runner, place);
	provenance_export_batch(has_redelivery);
	status = command_slot_start(&place->slot, &(struct slot_job){.work.data = buffer_bytes(&runner->input),
		.stop_at = msec_min(place->lease_until, place->timeout_at), .may_spare = spares_children(place)});
	if (status != 0)
		finish(runner, place, (struct guardian_end){.status = status, .was_not_started = true}, &(struct runner_ended){0});
	return status;
}

static int start_batch(struct runner *runner, struct started *place)
{
	struct queue records = {0};
	struct batched batched = {.refusal = NULL};
	bool has_redelivery = false;

	buffer_clear(&runner->input);
	batch_queue_take(&runner->queued, &records);
	while (queue_take(&records, &batched, sizeof batched)) {
		has_redelivery |= join_run(runner, place, &batched) && batched.is_redelivered;
		blob_drop(batched.framed);
	}
	queue_fini(&records);
	runtime_again(runner->runtime);
	if (place->number == 0)
		return 0;
	place->timeout_at = timeout_at(runner);
	if (!batched.refusal)
		return start_run(runner, place, has_redelivery);
	command_slot_refuse(&place->slot, batched.refusal);
	return 0;
}

int runner_start_batches(struct runner *runner, bool is_last)
{
	struct batch_options options = runner->settings->style.batch;
	struct started *place;
	int status = 0;

	options.wait = is_last ? 0 : options.wait;
	while (status == 0 && batch_queue_start_at(&runner->queued, &options) <= guardian_clock() && (place = idle_place(runner)) != NULL)
		status = start_batch(runner, place);
	return status;
}

bool runner_has_queued(const struct runner *runner)
{
	return batch_queue_count(&runner->queued) > 0;
}

uint64_t runner_return_queued(struct runner *runner)
{
	uint64_t count = batch_queue_count(&runner->queued);
	struct queue records = {0};
	struct batched batched;

	while (runner_has_queued(runner))
		batch_queue_take(&runner->queued, &records);
	while (queue_take(&records, &batched, sizeof batched)) {
		struct runner_outcome outcome = outcome_of(batched.link, batched.offset, TASK_NOT_STARTED);

		put_outcome(runner, &outcome);
		blob_drop(batched.framed);
	}
	queue_fini(&records);
	return count;
}

int runner_start(struct runner *runner)
{
	struct started *place;
	int status = 0;

	while (runs_batches(runner) && runner_has_job(runner))
		queue_next(runner);
	while (status == 0 && runner->rejected == 0 && runner_has_job(runner) && (place = free_place(runner)) != NULL)
		status = start_next(runner, place);
	return status;
}

uint64_t runner_unfinished(const struct runner *runner)
{
	uint64_t oldest = runner->interrupted <= runner->started ? runner->interrupted : runner->started + 1;

	for (size_t i = 0; i < runner->parallel; i++)
		if (runner->of[i].number != 0 && runner->of[i].number < oldest)
			oldest = runner->of[i].number;
	return runner->started + 1 - oldest;
}

bool runner_next_outcome(struct runner *runner, struct runner_outcome *outcome)
{
	return queue_take(&runner->outcomes, outcome, sizeof *outcome);
}

size_t runner_room(const struct runner *runner)
{
	return runner->room;
}

void runner_interrupt(struct runner *runner, int signal_number)
{
	runner->is_stopping = true;
	for (size_t i = 0; i < runner->parallel; i++)
		if (runner->of[i].number != 0)
			command_slot_signal(&runner->of[i].slot, signal_number);
	runtime_again(runner->runtime);
}
