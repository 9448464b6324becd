/* consume_process.c - see consume_process.h. */
#include "tests/sim/consume_process.h"

#include <inttypes.h>
#include <signal.h>

#include "core/base/minmax.h"

static constexpr msec LONG_COMMAND = 14000;
static constexpr unsigned SPINS_MAX = 200;

void consume_workload_expect(struct consume_workload *workload, bool holds, const char *failure)
{
	if (!holds && workload->failure == NULL)
		workload->failure = failure;
}

static msec now_of(void *self)
{
	return ((const struct consume_process *)self)->node->sim->now;
}

static uint64_t draw(const struct consume_process *process, uint64_t below)
{
	return rng_below(&process->node->sim->workload, below);
}

static void trace(const struct consume_process *process, const char *event, uint64_t number)
{
	const struct sim *sim = process->node->sim;

	if (sim->options.log != NULL)
		(void)fprintf(sim->options.log, "%" PRId64 " *** consumer %zu %s %" PRIu64 "\n", sim->now, process->node->place,
			event, number);
}

static void mark_processed(struct consume_process *process, uint64_t offset)
{
	trace(process, "has processed", offset);
	process->workload->is_processed[offset] = process->has_processed[offset] = true;
	process->processed++;
}

static void check_record(const struct consume_process *process, struct bytes record, uint64_t offset)
{
	ASSERT(offset < CONSUME_SIM_RECORDS);
	consume_workload_expect(process->workload, record.data[6] == '0' + process->workload->key[offset],
		"a record has the wrong offset");
}

/* ---- the output ---- */

static struct model_output *output_of(void *self)
{
	return &((struct consume_process *)self)->output;
}

/* A group never delivers an acknowledged record again, so for a member it is not enough that the record is written. */
static void count_output(struct consume_process *process)
{
	struct model_output *output = &process->output;
	bool needs_passing = consume_is_member(&process->machine) && output->kind != OUTPUT_TO_FILE;

	while ((output->counted + 1) * CONSUME_SIM_FRAMED <= (needs_passing ? output->passed : output->written))
		mark_processed(process, ((const uint64_t *)output->offsets.item)[output->counted++]);
}

static struct consume_written write_batch(void *self, const struct streams_fact *batch, uint64_t count)
{
	struct model_output *output = output_of(self);
	struct bytes rest = batch->records, record;

	for (uint64_t index = 0; count > 0 && records_next(&rest, &record); count--, index++) {
		while (index / 8 < batch->picked.size && !picking_bit(batch->picked, index))
			index++;
		check_record(self, record, batch->sequence + index);
		*(uint64_t *)queue_put(&output->offsets, sizeof(uint64_t)) = batch->sequence + index;
		output->queued += CONSUME_SIM_FRAMED;
	}
	return (struct consume_written){};
}

static size_t framed_size(const struct batch_format *, struct bytes, uint64_t)
{
	return CONSUME_SIM_FRAMED;
}

static enum consume_io flush(void *self)
{
	struct model_output *output = output_of(self);
	bool is_pipe = output->kind == OUTPUT_TO_PIPE;

	if (output->health == OUTPUT_BROKEN && output->kind == OUTPUT_TO_SYNCED_FILE)
		return CONSUME_IO_FAILED;
	if (output->written == output->queued)
		return CONSUME_IO_DONE;
	if (is_pipe && output->health != OUTPUT_SOUND)
		return CONSUME_IO_CLOSED;
	output->written = u64_max(output->written, u64_min(output->queued, output->capacity + (is_pipe ? output->passed : 0)));
	count_output(self);
	return output->written == output->queued ? CONSUME_IO_DONE : is_pipe ? CONSUME_IO_AGAIN : CONSUME_IO_FAILED;
}

static bool is_settled(void *self)
{
	const struct model_output *output = output_of(self);

	return output->kind == OUTPUT_TO_PIPE || (output->passed == output->written && output->settle_at == 0);
}

static enum consume_io settle(void *self)
{
	struct model_output *output = output_of(self);

	if (is_settled(self))
		return CONSUME_IO_DONE;
	if (output->health == OUTPUT_BROKEN)
		return CONSUME_IO_FAILED;
	if (output->settle_at == 0)
		output->settle_at = output->written;
	if (output->passed < output->settle_at)
		return CONSUME_IO_AGAIN;
	output->settle_at = 0;
	return CONSUME_IO_DONE;
}

static void keep_pending(void *self, size_t size)
{
	output_of(self)->queued = output_of(self)->written + size;
}

static void retract(void *self, size_t size)
{
	struct consume_process *process = self;

	consume_workload_expect(process->workload, size == process->output.written % CONSUME_SIM_FRAMED,
		"a full disk leaves a part of a record, or loses a whole one");
}

static void release_reserve(void *self)
{
	struct model_output *output = output_of(self);

	if (output->kind == OUTPUT_TO_PIPE)
		output->capacity = u64_max(output->capacity, output->written - output->passed + CONSUME_SIM_FRAMED);
}

static size_t pending(void *self)
{
	return output_of(self)->queued - output_of(self)->written;
}

static size_t unread(void *self)
{
	return output_of(self)->kind == OUTPUT_TO_PIPE ? output_of(self)->written - output_of(self)->passed : 0;
}

static uint64_t unsynced(void *self)
{
	return output_of(self)->kind == OUTPUT_TO_SYNCED_FILE ? output_of(self)->written - output_of(self)->passed : 0;
}

static bool has_lost_reader(void *self)
{
	return output_of(self)->kind == OUTPUT_TO_PIPE && output_of(self)->health != OUTPUT_SOUND;
}

static bool never(void *)
{
	return false;
}

static const struct consume_output_ops output_ops = {.write = write_batch,
	.framed_size = framed_size,
	.flush = flush,
	.settle = settle,
	.keep_pending = keep_pending,
	.retract = retract,
	.release_reserve = release_reserve,
	.pending = pending,
	.unread = unread,
	.unsynced = unsynced,
	.is_settled = is_settled,
	.has_lost_reader = has_lost_reader,
	.is_byte_stream = never};

/* Returns true if that causes an event. A reader causes one only for a blocked writer. */
static bool advance_output(struct consume_process *process)
{
	struct model_output *output = &process->output;

	if (output->passed == output->written || output->stalled_until > now_of(process) || output->health == OUTPUT_BROKEN)
		return false;
	if (output->kind == OUTPUT_TO_PIPE) {
		output->passed = u64_min(output->passed + 1 + draw(process, output->pace), output->written);
		count_output(process);
		return process->machine.is_blocked;
	}
	if ((output->kind == OUTPUT_TO_FILE && output->settle_at <= output->passed) || draw(process, 4) > 0)
		return false;
	if (output->health == OUTPUT_BREAKING)
		output->health = OUTPUT_BROKEN;
	else
		output->passed = output->written;
	count_output(process);
	return true;
}

/* The reader of a pipe outlives its writer. That of a member then fails, which must lose no record. */
static void drain_pipe(struct consume_process *process)
{
	if (process->output.kind == OUTPUT_TO_PIPE && process->output.health == OUTPUT_SOUND &&
		!consume_is_member(&process->machine))
		process->output.passed = process->output.written;
	count_output(process);
}

/* ---- commands, whose input is the offsets of their records ---- */

static struct model_slot *slot_of(void *self, size_t slot)
{
	return &((struct consume_process *)self)->slot[slot];
}

static struct batch_format describe(void *, const struct streams_fact *)
{
	return (struct batch_format){};
}

static bool frame(void *self, const struct consume_record *record, struct buffer *out)
{
	check_record(self, record->data, record->offset);
	*buffer_extend(out, 1) = (uint8_t)record->offset;
	return true;
}

static const char *frame_batched(void *self, const struct consume_record *record, struct buffer *out)
{
	(void)frame(self, record, out);
	return NULL;
}

static bool always(void *)
{
	return true;
}

static void schedule(struct consume_process *process, struct model_slot *slot)
{
	bool is_long = draw(process, 100) < process->workload->long_percent;

	slot->ends_at = now_of(process) + (slot->signal != 0 ? 0 : is_long ? LONG_COMMAND : (msec)draw(process, 120));
}

static void append(void *self, size_t number, const struct consume_run *run)
{
	struct consume_process *process = self;
	struct model_slot *slot = slot_of(self, number);

	consume_workload_expect(process->workload, process->machine.signal == 0, "a command starts after a signal");
	for (size_t i = 0; i < run->input.size; i++) {
		ASSERT(slot->count < CONSUME_SIM_RUN_MAX);
		trace(process, "starts", run->input.data[i]);
		slot->offset[slot->count++] = run->input.data[i];
	}
}

static struct consume_start start(void *self, size_t number, const struct consume_run *run)
{
	struct consume_process *process = self;
	struct model_slot *slot = slot_of(self, number);

	ASSERT(slot->count == 0);
	*slot = (struct model_slot){.stop_at = run->stop_at};
	append(self, number, run);
	schedule(process, slot);
	return (struct consume_start){.reply = process->machine.options.subscription.answers ? (int)run->offset : -1};
}

/* Returns the exit status of the first `count` records. */
static int run_to_end(struct consume_process *process, const struct model_slot *slot, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (process->workload->failures[slot->offset[i]] > 0) {
			trace(process, "fails at", slot->offset[i]);
			process->workload->failures[slot->offset[i]]--;
			return 1;
		}
	}
	for (size_t i = 0; i < count; i++)
		mark_processed(process, slot->offset[i]);
	return 0;
}

/* A command that is stopped at the end of its lease handles SIGTERM, and exits with status 0. */
static bool poll_run(void *self, size_t number, msec stop_at, struct consume_run_end *out)
{
	struct consume_process *process = self;
	struct model_slot *slot = slot_of(self, number);
	size_t count = process->machine.options.batch.size > 0 ? slot->count : 1;

	if (now_of(self) < msec_min(slot->ends_at, slot->stop_at)) {
		slot->stop_at = stop_at;
		return false;
	}
	*out = (struct consume_run_end){.lease_was_over = slot->stop_at < slot->ends_at};
	if (!out->lease_was_over)
		out->status = slot->signal != 0 ? 128 + slot->signal : run_to_end(process, slot, count);
	slot->count -= count;
	memmove(slot->offset, slot->offset + count, slot->count * sizeof *slot->offset);
	schedule(process, slot);
	return true;
}

static bool sweep(void *, size_t, bool)
{
	return true;
}

static void renew(void *self, size_t slot, msec stop_at)
{
	slot_of(self, slot)->stop_at = stop_at;
}

static void poll_idle(void *, size_t)
{
}

/* Some commands ignore every signal except SIGKILL. */
static void send_signal(void *self, size_t number, int signal)
{
	struct model_slot *slot = slot_of(self, number);

	if (slot->signal != 0 || slot->ends_at <= now_of(self) || (signal != SIGKILL && draw(self, 3) == 0))
		return;
	slot->signal = signal;
	slot->ends_at = now_of(self) + (msec)draw(self, 100);
}

static msec no_deadline(void *, size_t)
{
	return MSEC_NEVER;
}

static struct work_failure failure(void *, size_t, int status)
{
	return WORK_FAILURE(status);
}

static bool take_reply(void *, int reply, struct buffer *out)
{
	if (out != NULL)
		*buffer_extend(out, 1) = (uint8_t)reply;
	return true;
}

static void close_all(void *self)
{
	for (size_t i = 0; i < CONSUME_SIM_SLOTS; i++)
		ASSERT(slot_of(self, i)->count == 0);
}

static const struct consume_command_ops command_ops = {.describe = describe,
	.frame = frame,
	.frame_batched = frame_batched,
	.follow_output = always,
	.start = start,
	.append = append,
	.poll = poll_run,
	.sweep = sweep,
	.renew = renew,
	.poll_idle = poll_idle,
	.signal = send_signal,
	.deadline = no_deadline,
	.failure = failure,
	.take_reply = take_reply,
	.has_lost_reader = never,
	.close = close_all,
	.boot_time = now_of,
	.loop_time = now_of};

/* ---- the process ---- */

static void notify(void *self, const struct consume_notice *notice)
{
	struct consume_process *process = self;

	if (notice->kind != CONSUME_SEARCHING)
		trace(process, "has the notice", notice->kind);
	if (notice->kind != CONSUME_SUBSCRIBED)
		return;
	process->subscribed_at = now_of(self);
	if (process->first == UINT64_MAX)
		process->first = notice->fact->sequence;
}

static bool intercept(void *, const struct node_fact *)
{
	return false;
}

static void prepare(void *self, const struct consume_source *, const struct streams_fact *batch)
{
	trace(self, "accepts records from", batch->sequence);
}

static int diagnose(void *, const struct consume_source *)
{
	return CONSUME_EXIT_UNAVAILABLE;
}

static int review(void *, int status)
{
	return status;
}

static void leave(void *self, int status)
{
	trace(self, "exits with status", (uint64_t)status);
	((struct consume_process *)self)->has_exited = true;
	drain_pipe(self);
}

static bool is_silent(void *, const struct id *)
{
	return false;
}

static msec recovers_until(void *)
{
	return 0;
}

static const struct consume_driver driver = {.output = &output_ops,
	.commands = &command_ops,
	.notify = notify,
	.intercept = intercept,
	.prepare = prepare,
	.diagnose = diagnose,
	.review = review,
	.exit = leave,
	.is_refused = never,
	.is_silent = is_silent,
	.recovers_until = recovers_until};

void consume_process_start(struct consume_process *process, struct consume_options options)
{
	options.node = process->node->node;
	options.driver = &driver;
	options.self = process;
	process->is_running = true;
	process->first = UINT64_MAX;
	trace(process, "starts with --idle", (uint64_t)options.idle);
	consume_init(&process->machine, now_of(process), &options);
	consume_subscribe(&process->machine, &options.subscription);
}

bool consume_process_turn(struct consume_process *process)
{
	struct consume *machine = &process->machine;
	msec now = now_of(process);
	bool wants_turn = !process->has_exited && consume_turn(machine, now);

	if (process->has_exited)
		(void)consume_confirm(machine, now, machine->signal != 0);
	if (!consume_is_reading(machine) && process->finished_at == 0)
		process->finished_at = now;
	consume_check(machine);
	process->due = consume_deadline(machine, now);
	wants_turn |= process->due <= now && machine->phase != CONSUME_CLOSED;
	process->spins = wants_turn ? process->spins + 1 : 0;
	consume_workload_expect(process->workload, process->spins < SPINS_MAX, "the loop spins");
	for (const struct model_slot *slot = process->slot; slot < process->slot + CONSUME_SIM_SLOTS; slot++)
		if (slot->count > 0)
			process->due = msec_min(process->due, msec_min(slot->ends_at, slot->stop_at));
	return wants_turn && process->spins < SPINS_MAX;
}

void consume_process_tick(struct consume_process *process)
{
	struct model_output *output = &process->output;

	if (!process->has_exited && output->kind == OUTPUT_TO_PIPE && output->health == OUTPUT_BREAKING) {
		output->health = OUTPUT_BROKEN;
		consume_process_signal(process, SIGPIPE);
	} else if (!process->has_exited && advance_output(process)) {
		consume_on_writable(&process->machine);
		sim_turn(process->node->sim, process->node);
	} else if (process->due <= now_of(process)) {
		sim_turn(process->node->sim, process->node);
	}
}

void consume_process_signal(struct consume_process *process, int number)
{
	trace(process, "gets the signal", (uint64_t)number);
	consume_on_signal(&process->machine, now_of(process), number);
	sim_turn(process->node->sim, process->node);
}

void consume_process_free(struct consume_process *process)
{
	if (process->is_running) {
		drain_pipe(process);
		consume_fini(&process->machine);
	}
	queue_fini(&process->output.offsets);
	*process = (struct consume_process){.node = process->node, .workload = process->workload};
}
