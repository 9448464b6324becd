/* stage_batches.c - starts batches, runs their commands, and adapts their size. */
#include <signal.h>

#include "client/stage/stage_internal.h"

static constexpr size_t WINDOW_BYTES = (size_t)16 * MIB; /* of unconfirmed output, at which no batch starts */
static constexpr size_t BATCH_COST = 4096; /* bytes; limits the number of small batches */
static constexpr size_t BATCH_BYTES_MOST = (size_t)8 * MIB;
static constexpr size_t OUTPUT_AIM = STREAM_BATCH_MAX / 8 * 7; /* bytes; leaves room for variation */
static constexpr size_t READ_AHEAD = (size_t)2 * MIB; /* beyond the next batch */
static constexpr msec KILL_AFTER = 1000; /* from SIGTERM to SIGKILL */

static const struct stage_command_ops *commands_of(const struct stage *stage)
{
	return stage->options.driver->commands;
}

static void send_signal(struct stage *stage, size_t number)
{
	struct stage_slot *slot = &stage->slot[number];
	bool is_first = slot->state == STAGE_SLOT_RUNNING;

	commands_of(stage)->signal(stage->options.self, number, is_first ? SIGTERM : SIGKILL);
	slot->state = is_first ? STAGE_SLOT_SIGNALLED : STAGE_SLOT_KILLED;
	slot->signal_at = is_first ? stage->now + KILL_AFTER : MSEC_NEVER;
}

/* A forwarded batch counts as plain, because the target may refuse its compressed form. */
static size_t cost_of(const struct stage_batch *batch)
{
	return BATCH_COST + (batch->forwarded.size > 0 ? batch->size : batch->records.size);
}

void stage_batches_free(struct stage *stage, struct stage_batch *batch)
{
	if (stage->appender.unsent == &batch->place)
		stage->appender.unsent = batch->place.next;
	stage->cost -= batch->is_ready ? cost_of(batch) : 0;
	stage->batched -= batch->taken;
	list_remove(&batch->place);
	buffer_fini(&batch->records);
	buffer_fini(&batch->forwarded);
	buffer_fini(&batch->command);
	stamp_drop(&batch->stamp);
	memory_free(batch);
}

void stage_batches_drop_from(struct stage *stage, struct list *node)
{
	for (struct stage_batch *batch; (batch = stage_batch_at(stage, node));) {
		node = node->next;
		for (size_t i = 0; i < stage->options.parallel; i++) {
			if (stage->slot[i].batch != batch)
				continue;
			stage->slot[i].batch = nullptr;
			if (stage->slot[i].state == STAGE_SLOT_RUNNING)
				send_signal(stage, i);
		}
		stage_batches_free(stage, batch);
	}
}

/* Returns the records of this batch and all later ones to the input. */
static void undo_from(struct stage *stage, struct stage_batch *batch)
{
	stage_input_rewind(&stage->input, batch->first);
	stage_batches_drop_from(stage, &batch->place);
	stage->failure.is_pending = false;
}

static struct stage_batch *oldest_running(const struct stage *stage)
{
	struct stage_batch *oldest = nullptr;

	for (size_t i = 0; i < stage->options.parallel; i++)
		if (stage->slot[i].batch && (!oldest || stage->slot[i].batch->first < oldest->first))
			oldest = stage->slot[i].batch;
	return oldest;
}

void stage_batches_stop_commands(struct stage *stage)
{
	if (oldest_running(stage))
		undo_from(stage, oldest_running(stage));
}

bool stage_batches_has_commands(const struct stage *stage)
{
	for (size_t i = 0; i < stage->options.parallel; i++)
		if (stage->slot[i].state != STAGE_SLOT_FREE)
			return true;
	return false;
}

static void add_batch(struct stage *stage, struct stage_batch *batch)
{
	ASSERT(batch->first < batch->end);
	batch->checksum = stage_input_checksum(&stage->input, batch->end - 1);
	list_append(&stage->batches, &batch->place);
	stage->batched += batch->taken;
	if (stage->appender.unsent == &stage->batches)
		stage->appender.unsent = &batch->place;
}

static void make_ready(struct stage *stage, struct stage_batch *batch)
{
	ASSERT(!batch->is_ready && batch->records.size <= STREAM_BATCH_MAX);
	batch->is_ready = true;
	stage->cost += cost_of(batch);
}

static struct stage_batch *new_batch(const struct stage *stage)
{
	return memory_copy(&(struct stage_batch){.first = stage->input.cursor}, sizeof(struct stage_batch));
}

/* ---- the end of a command ---- */

/* The record is at the cursor. */
static void note_failure(struct stage *stage, struct work_failure cause)
{
	struct stage_failure *failure = &stage->failure;

	buffer_assign(&failure->text, work_error_cut(cause.error));
	cause.error = buffer_bytes(&failure->text);
	failure->is_pending = true;
	failure->offset = stage->input.cursor;
	failure->cause = cause;
	stage->active_at = stage->now;
}

/* The mark must reach a record before its failure counts, so the filtered records before it get a batch without output. */
static void fail_alone(struct stage *stage, struct stage_batch *batch, struct work_failure cause)
{
	uint64_t offset = batch->last_taken;

	undo_from(stage, batch);
	if (stage->input.cursor < offset) {
		struct stage_batch *skipped = new_batch(stage);

		skipped->end = offset;
		stage_input_rewind(&stage->input, offset);
		add_batch(stage, skipped);
		make_ready(stage, skipped);
	}
	note_failure(stage, cause);
}

static struct work_failure rejection(const char *reason)
{
	return (struct work_failure){STAGE_EXIT_DATA, .is_rejected = true, MSEC_NEVER, bytes_of_text(reason)};
}

static void adapt_size(struct stage *stage, const struct stage_batch *batch)
{
	uint64_t fitting = batch->records.size > 0 ? (uint64_t)batch->size * OUTPUT_AIM / batch->records.size : UINT64_MAX;

	if (batch->is_full)
		stage->batch_bytes = u64_min(u64_min(2 * u64_max(batch->size, stage->batch_bytes), fitting), BATCH_BYTES_MOST);
}

static void on_run_end(struct stage *stage, struct stage_batch *batch, const struct stage_run_end *end)
{
	stage->active_at = stage->now;
	if (end->result == STAGE_RUN_SUCCEEDED) {
		batch->count = end->count;
		batch->stamp.produced = stage->options.driver->wall(stage->options.self);
		make_ready(stage, batch);
		adapt_size(stage, batch);
	} else if (end->result == STAGE_RUN_NOT_STARTED) {
		undo_from(stage, batch);
		stage_finish(stage, end->failure.status);
	} else if (batch->taken > 1) {
		stage->batch_bytes = batch->size / 2;
		undo_from(stage, batch);
	} else {
		fail_alone(stage, batch,
			end->result == STAGE_RUN_FAILED ? end->failure : rejection("its output exceeds 1023 KiB"));
	}
}

static void poll_slot(struct stage *stage, size_t number)
{
	struct stage_slot *slot = &stage->slot[number];
	struct stage_batch *batch = slot->batch;
	bool has_timed_out = slot->state != STAGE_SLOT_RUNNING;
	struct stage_run_end end;

	if (!commands_of(stage)->poll(stage->options.self, number, batch && !has_timed_out ? &batch->records : nullptr, &end)) {
		if (stage->now >= slot->signal_at)
			send_signal(stage, number);
		return;
	}
	*slot = (struct stage_slot){.signal_at = MSEC_NEVER};
	if (has_timed_out)
		end = (struct stage_run_end){STAGE_RUN_FAILED,
			.failure = {STAGE_EXIT_DEADLINE, false, MSEC_NEVER, bytes_of_text("the command timed out")}};
	if (batch)
		on_run_end(stage, batch, &end);
}

/* ---- the start of a batch ---- */

static uint64_t records_wanted(const struct stage *stage)
{
	const struct stage_options *options = &stage->options;
	/* Repeated records do not count. With a filter their number is unknown, so they take smaller batches. */
	uint64_t repeats = stage->criteria ? 0 : u64_less(stage->counted_end, stage->position);
	uint64_t allowed = u64_min(options->count, INT64_MAX) + repeats;

	return u64_min(options->count > 0 ? u64_less(allowed, stage->records + stage->batched) : UINT64_MAX,
		options->batch_records > 0 ? options->batch_records : UINT64_MAX);
}

/* Returns MSEC_NEVER if an event must come first. */
static msec starts_at(const struct stage *stage)
{
	const struct stage_input *input = &stage->input;

	if (stage->phase != STAGE_WORKING || stage->flow != STAGE_FLOWING || stage->failure.is_pending || !input->current ||
		stage->cost >= WINDOW_BYTES || records_wanted(stage) == 0)
		return MSEC_NEVER;
	if (input->unread >= stage->batch_bytes || input->end - input->cursor >= records_wanted(stage))
		return 0;
	return input->current->arrived_at + stage->options.batch_wait;
}

static void start_copy(struct stage *stage)
{
	struct stage_batch *batch = new_batch(stage);

	stage_cut_copy(stage, batch, records_wanted(stage));
	add_batch(stage, batch);
	make_ready(stage, batch);
}

static void start_command(struct stage *stage, size_t number)
{
	struct stage_batch *batch = new_batch(stage);
	msec timeout = stage->options.job_timeout;

	buffer_clear(&stage->scratch);
	const char *refusal = stage_cut_input(stage, batch, records_wanted(stage), &stage->scratch);

	if (refusal)
		note_failure(stage, rejection(refusal));
	if (batch->end == batch->first) {
		memory_free(batch);
		return;
	}
	add_batch(stage, batch);
	if (batch->taken == 0) {
		make_ready(stage, batch);
		return;
	}
	int status = commands_of(stage)->start(stage->options.self, number, buffer_bytes(&stage->scratch));

	if (status == 0) {
		stage->slot[number] = (struct stage_slot){STAGE_SLOT_RUNNING, batch,
			timeout > 0 ? msec_after(stage->now, timeout) : MSEC_NEVER};
	} else {
		undo_from(stage, batch);
		stage_finish(stage, status);
	}
}

static void release_input(struct stage *stage)
{
	const struct stage_batch *oldest = oldest_running(stage);
	const struct stage_chunk *chunk;

	while ((chunk = stage_input_credit(&stage->input, stage->batch_bytes + READ_AHEAD)))
		stage->options.driver->credit(stage->options.self, chunk->link, blob_size(chunk->message), chunk->end);
	stage_input_release(&stage->input, oldest ? oldest->first : stage->input.cursor);
}

void stage_batches_turn(struct stage *stage)
{
	for (size_t i = 0; i < stage->options.parallel; i++)
		if (stage->slot[i].state != STAGE_SLOT_FREE)
			poll_slot(stage, i);
	for (size_t i = 0; i < stage->options.parallel; i++)
		while (stage->slot[i].state == STAGE_SLOT_FREE && stage->now >= starts_at(stage))
			start_command(stage, i);
	while (stage->options.parallel == 0 && stage->now >= starts_at(stage))
		start_copy(stage);
	release_input(stage);
}

msec stage_batches_deadline(const struct stage *stage)
{
	msec due = stage_if_future(stage, starts_at(stage));

	for (size_t i = 0; i < stage->options.parallel; i++)
		due = msec_min(due, stage_if_future(stage, stage->slot[i].signal_at));
	return due;
}
