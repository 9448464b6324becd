/*
 * runner.c - see runner.h.
 *
 * There is one batch at a time, so no more records wait than a producer puts into one batch. The producer gets no
 * credit for the others yet.
 */
#include "cmd/mosaik-consume/runner.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/options.h"

struct runner {
	struct runtime *runtime;
	char *const *argv;
	struct acks *receipts;
	struct child **child;        /* [parallel]; NULL: free */
	struct started {             /* [parallel]: what runs there */
		uint64_t number;         /* counting from 1 */
		struct runner_outcome record;
	} *of;
	struct queue outcomes;       /* struct runner_outcome */
	uint64_t started;
	bool is_stopping;            /* runner_interrupt was called */
	uint64_t interrupted;        /* number of the oldest command that was interrupted; UINT64_MAX: none */
	bool collects;
	size_t parallel;
	size_t running;
	struct runner_job job;       /* message NULL: none */
	uint64_t at;                 /* position of the next record in the batch, counting those not picked */
	struct buffer input;         /* of the command that is being started */
};

struct runner *runner_new(struct runtime *runtime, char *const *argv, size_t parallel, struct acks *receipts)
{
	struct runner *runner = memory_new(sizeof *runner);

	ASSERT(parallel > 0);
	runner->runtime = runtime;
	runner->argv = argv;
	runner->parallel = parallel;
	runner->receipts = receipts;
	runner->interrupted = UINT64_MAX;
	runner->child = memory_new(parallel * sizeof(struct child *));
	runner->of = memory_new(parallel * sizeof *runner->of);
	return runner;
}

void runner_collects(struct runner *runner)
{
	runner->collects = true;
}

void runner_free(struct runner *runner)
{
	if (!runner)
		return;
	ASSERT(runner->running == 0);
	runner_drop_job(runner);
	buffer_fini(&runner->input);
	memory_free(runner->child);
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
	return runner->running == 0 && !runner_has_job(runner);
}

struct runner_ended runner_reap(struct runner *runner)
{
	struct runner_ended ended = {0, 0};

	for (size_t i = 0; i < runner->parallel; i++) {
		struct runner_outcome *record = &runner->of[i].record;

		if (!runner->child[i] || !child_has_ended(runner->child[i], &record->status))
			continue;
		child_free(runner->child[i]);
		runner->child[i] = NULL;
		runner->running--;
		if (record->status != 0) {
			record->result = runner->is_stopping ? TASK_INTERRUPTED : TASK_FAILED;
			warn("'%s' exited with status %d", runner->argv[0], record->status);
		}
		if (record->result == TASK_INTERRUPTED && runner->of[i].number < runner->interrupted)
			runner->interrupted = runner->of[i].number;
		ended.failed += record->result == TASK_FAILED;
		ended.interrupted += record->result == TASK_INTERRUPTED;
		*(struct runner_outcome *)queue_put(&runner->outcomes, sizeof *record) = *record;
	}
	return ended;
}

static struct child **free_place(struct runner *runner)
{
	for (size_t i = 0; i < runner->parallel; i++)
		if (!runner->child[i])
			return &runner->child[i];
	return NULL;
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

	origin.sequence = sequence;
	buffer_clear(&runner->input);
	if (record_frame(framing, record, &origin, &runner->input) == OK)
		return true;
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

/* Starts the command for the next record of the job. Returns as runner_start does. */
static int start_next(struct runner *runner, struct child **place)
{
	struct runner_job *job = &runner->job;
	const struct record_origin *batch = &job->provenance->record;
	struct runner_outcome outcome = {.link = job->link, .result = TASK_DONE, .output = -1};
	struct bytes rest = job->records, record, input;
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
	provenance_export(job->provenance, outcome.sequence);
	input = buffer_bytes(&runner->input);
	if (runner->collects)
		*place = command_start_answering(runner->runtime, runner->argv, &input, &outcome.output, &status);
	else
		*place = command_start(runner->runtime, runner->argv, &input, &status);
	if (!*place)
		return status;
	runner->of[place - runner->child] = (struct started){++runner->started, outcome};
	runner->running++;
	acks_add(runner->receipts, runtime_now(runner->runtime),
		&(struct ack){.link = job->link, .next = outcome.sequence + 1, .amount = 1});
	pass_record(runner, rest);
	return 0;
}

int runner_start(struct runner *runner)
{
	struct child **place;
	int status = 0;

	while (status == 0 && runner_has_job(runner) && (place = free_place(runner)) != NULL)
		status = start_next(runner, place);
	return status;
}

uint64_t runner_unfinished(const struct runner *runner)
{
	uint64_t oldest = runner->interrupted <= runner->started ? runner->interrupted : runner->started + 1;

	for (size_t i = 0; i < runner->parallel; i++)
		if (runner->child[i] && runner->of[i].number < oldest)
			oldest = runner->of[i].number;
	return runner->started + 1 - oldest;
}

bool runner_next_outcome(struct runner *runner, struct runner_outcome *outcome)
{
	return queue_take(&runner->outcomes, outcome, sizeof *outcome);
}

size_t runner_room(const struct runner *runner)
{
	return runner->parallel - runner->running;
}

void runner_interrupt(struct runner *runner, int signal_number)
{
	runner->is_stopping = true;
	for (size_t i = 0; i < runner->parallel; i++)
		if (runner->child[i])
			child_signal(runner->child[i], signal_number);
}
