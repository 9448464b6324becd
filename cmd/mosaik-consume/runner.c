/*
 * runner.c - see runner.h.
 *
 * There is one batch at a time, so no more records wait than a producer puts into one batch. The producer gets no
 * credit for the others yet.
 */
#include "cmd/mosaik-consume/runner.h"

#include <signal.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "cmd/mosaik-consume/slot.h"
#include "cmd/shared/lease/record_argument.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/options.h"
#include "io/os/stdio.h"
#include "stores/jobs/job_pool.h"
#include "stores/jobs/send_ahead.h"

#define PIPELINE_MAX 32          /* records that one persistent command has at a time */

struct pipelined {
	uint64_t number;
	struct runner_outcome record;
};

struct runner {
	struct runtime *runtime;
	char *const *argv;
	struct acks *receipts;
	const struct consume_settings *settings;
	struct lease_clock clock;
	struct started {             /* [parallel]: what runs there */
		uint64_t number;         /* counting from 1; 0: the slot is free */
		struct command_slot slot;
		struct runner_outcome record;
		struct queue behind;     /* struct pipelined: the later records that its command has */
		struct send_ahead pace;
		size_t limit;            /* records that it may have, as of the last runner_reap */
	} *of;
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

static size_t load_of(const struct started *started)
{
	return (started->number != 0) + started->behind.count - started->behind.first;
}

static void update_limits(struct runner *runner)
{
	msec now = runtime_now(runner->runtime);

	runner->room = 0;
	for (struct started *started = runner->of; started < runner->of + runner->parallel; started++) {
		started->limit = send_ahead_limit(&started->pace, now, runner->depth);
		runner->room += started->limit - u64_min(load_of(started), started->limit);
	}
}

struct runner *runner_new(struct runtime *runtime, char *const *argv, const struct consume_settings *settings, struct acks *receipts)
{
	struct runner *runner = memory_new(sizeof *runner);
	size_t parallel = settings->parallel;

	ASSERT(parallel > 0);
	runner->runtime = runtime;
	runner->argv = argv;
	runner->parallel = parallel;
	runner->depth = settings->style.protocol != WORKER_NONE ? u64_min(1 + settings->prefetch / parallel, PIPELINE_MAX) : 1;
	runner->receipts = receipts;
	runner->interrupted = UINT64_MAX;
	runner->settings = settings;
	runner->of = memory_new(parallel * sizeof *runner->of);
	for (size_t i = 0; settings->style.protocol != WORKER_NONE && i < parallel; i++)
		runner->of[i].slot.persistent = persistent_command_new(runtime_loop(runtime), argv,
			settings->style.protocol, MEMBER_LEASE_GRACE);
	slot_update_clock(&runner->clock);
	update_limits(runner);
	return runner;
}

void runner_close(struct runner *runner)
{
	for (size_t i = 0; runner && i < runner->parallel; i++)
		persistent_command_close(runner->of[i].slot.persistent);
	for (size_t i = 0; runner && i < runner->parallel; i++) {
		persistent_command_free(runner->of[i].slot.persistent);
		runner->of[i].slot.persistent = NULL;
	}
}

msec runner_deadline(const struct runner *runner)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < runner->parallel && runner->of[i].slot.persistent; i++)
		due = msec_min(due, persistent_command_deadline(runner->of[i].slot.persistent));
	return due == MSEC_NEVER ? due : runtime_now(runner->runtime) + msec_max(due - guardian_clock(), 0);
}

void runner_free(struct runner *runner)
{
	if (!runner)
		return;
	ASSERT(runner->running == 0);
	runner_drop_job(runner);
	buffer_fini(&runner->input);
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
	return runner->running == 0 && runner->rejected == 0 && !runner_has_job(runner);
}

static msec lease_of(const struct runner *runner, const struct runner_outcome *record)
{
	if (runner->settings->mode.order == ORDER_NONE)
		return MSEC_NEVER;
	return lease_clock_convert(&runner->clock, node_lease_until(runtime_node(runner->runtime), record->link, record->sequence));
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

	if (end->was_not_started)   /* an earlier process may have read a pipelined record */
		return runner->depth > 1 ? TASK_INTERRUPTED : TASK_NOT_STARTED;
	if (end->lease_was_over) {
		warn("the command for record %llu was stopped, because its lease was not renewed in time; it will be redelivered", offset);
		return TASK_INTERRUPTED;
	}
	if (end->status == 0)
		return TASK_DONE;
	if (has_lost_reader(runner, end))
		return TASK_INTERRUPTED;
	if (has_timed_out)
		warn("an attempt at record %llu has failed: the command exceeded --job-timeout", offset);
	else if (started->slot.persistent)
		warn("an attempt at record %llu %s: %s", offset, runner->is_stopping ? "was interrupted" : "has failed",
			persistent_command_failure(started->slot.persistent));
	else
		warn("'%s' exited with status %d for record %llu", runner->argv[0], end->status, offset);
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

/* The record of the slot has ended. The next pipelined one, if any, takes its place. */
static void finish(struct runner *runner, struct started *started, struct guardian_end end, struct runner_ended *ended)
{
	struct runner_outcome *record = &started->record;
	bool has_timed_out = slot_has_timed_out(&started->slot, &end);
	struct pipelined next;

	if (has_timed_out)
		end = (struct guardian_end){.status = JOB_TIMEOUT_STATUS};
	record_argument_check_read(runner->argv, &end);
	record->status = end.status;
	record->result = result_of(runner, started, &end, has_timed_out);
	if (record->result == TASK_FAILED)
		note_failure(runner, started->number);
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
	*(struct runner_outcome *)queue_put(&runner->outcomes, sizeof *record) = *record;
	if (!queue_take(&started->behind, &next, sizeof next))
		return;
	started->number = next.number;
	started->record = next.record;
	slot_continue(&started->slot, timeout_at(runner));
}

struct runner_ended runner_reap(struct runner *runner)
{
	struct runner_ended ended = {.failed = runner->rejected};
	struct guardian_end end;

	runner->rejected = 0;
	slot_update_clock(&runner->clock);
	for (struct started *started = runner->of; started < runner->of + runner->parallel; started++) {
		if (started->number == 0)
			slot_idle_turn(&started->slot);
		while (started->number != 0 && slot_turn(&started->slot, lease_of(runner, &started->record), &end))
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

/*
 * People send files as records too, and commands store them: what ends like a text already, or is none, gets no line
 * feed.
 */
static bool lacks_end(struct bytes record)
{
	return record.size == 0 || (record.data[record.size - 1] != '\n' && !memchr(record.data, '\0', record.size));
}

/* Frames the record for the command's stdin. Returns false, and says so, if the framing cannot hold it. */
static bool frame(struct runner *runner, struct bytes record, uint64_t sequence)
{
	const struct runner_job *job = &runner->job;
	enum framing framing = job->framing == FRAMING_LINES && !lacks_end(record) ? FRAMING_RAW : job->framing;
	struct record_origin origin = job->provenance->record;
	bool is_bare = runner->settings->style.protocol != WORKER_NONE || runner->settings->style.argument;

	origin.sequence = sequence;
	if (runner->settings->style.protocol == WORKER_JSON)
		origin.again = 0;   /* the request has that member already */
	buffer_clear(&runner->input);
	if (record_frame(is_bare && framing != FRAMING_JSON ? FRAMING_RAW : framing, record, &origin, &runner->input) == OK) {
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

/* Starts the command on runner->input. Returns as slot_start does. A record that cannot start gets its result at once. */
static int start_in(struct runner *runner, struct started *place, struct runner_outcome *outcome)
{
	struct command_slot *slot = &place->slot;
	struct slot_job job = {.argv = runner->argv, .input = buffer_bytes(&runner->input), .offset = outcome->sequence,
		.is_redelivered = outcome->sequence < runner->job.provenance->record.again,
		.timeout_at = timeout_at(runner),
		.lease_until = lease_of(runner, outcome), .output = runner->settings->reply ? &outcome->output : NULL};
	const char *failure = NULL;
	char **argv = NULL;
	int status;

	if (place->number != 0) {
		slot_append(slot, &job);
		return 0;
	}
	if (job.lease_until <= guardian_clock()) {
		outcome->result = TASK_NOT_STARTED;
		return 0;
	}
	if (runner->settings->style.argument) {
		job.argv = argv = record_argument_append(runner->argv, job.input, &failure);
		job.input = bytes_of_text("");
	}
	if (!job.argv) {
		warn("an attempt at record %llu has failed: %s", (unsigned long long)job.offset, failure);
		outcome->result = TASK_FAILED;
		outcome->status = EXIT_DATA;
		runner->rejected++;
		note_failure(runner, runner->started + 1);
		return 0;
	}
	if (!slot->persistent)
		provenance_export(runner->job.provenance, job.offset);
	status = slot_start(slot, runner->runtime, &job);
	memory_free(argv);
	return status;
}

/* Starts the command for the next record of the job. Returns as runner_start does. */
static int start_next(struct runner *runner, struct started *place)
{
	struct runner_job *job = &runner->job;
	const struct record_origin *batch = &job->provenance->record;
	struct runner_outcome outcome = {.link = job->link, .result = TASK_DONE, .output = -1};
	struct bytes rest = job->records, record;
	bool has_record = records_next(&rest, &record);
	int status = 0;

	ASSERT(has_record);
	while (runner->at / 8 < batch->picked.size && !picking_bit(batch->picked, runner->at))
		runner->at++;
	outcome.sequence = batch->sequence + runner->at;
	if (!frame(runner, record, outcome.sequence)) {
		outcome.result = TASK_FAILED;
		outcome.status = EXIT_DATA;
		*(struct runner_outcome *)queue_put(&runner->outcomes, sizeof outcome) = outcome;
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
		*(struct runner_outcome *)queue_put(&runner->outcomes, sizeof outcome) = outcome;
	}
	runtime_again(runner->runtime);
	acks_add(runner->receipts, runtime_now(runner->runtime),
		&(struct ack){.link = job->link, .next = outcome.sequence + 1, .amount = 1});
	pass_record(runner, rest);
	return 0;
}

int runner_start(struct runner *runner)
{
	struct started *place;
	int status = 0;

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
			slot_signal(&runner->of[i].slot, signal_number);
	runtime_again(runner->runtime);
}
