/*
 * consume_runner.c - starts a command for each record or batch of records, in their order, and collects the results.
 *
 * The runner has one message at a time, so no more records wait than a producer puts into one. The others get no credit yet.
 */
#include <signal.h>

#include "client/consume/consume_internal.h"
#include "core/base/minmax.h"
#include "core/work/attempt_rule.h"

static constexpr uint64_t PIPELINE_MAX = 32; /* records that one persistent command has at a time */

static msec boot_time(const struct consume *consume)
{
	return consume_commands(consume)->boot_time(consume->options.self);
}

static bool runs_batches(const struct consume *consume)
{
	return consume->options.batch.size > 0;
}

static size_t number_of(const struct consume *consume, const struct runner_slot *slot)
{
	return (size_t)(slot - consume->runner.slot);
}

static struct runner_record *first_record(const struct runner_slot *slot)
{
	struct runner_record *record = queue_first(&slot->records, sizeof *record);

	ASSERT(record != NULL);
	return record;
}

/* Returns the number of records that end together with the first one of the slot. */
static size_t run_size(const struct consume *consume, const struct runner_slot *slot)
{
	return runs_batches(consume) ? runner_slot_load(slot) : 1;
}

static void update_room(struct consume *consume)
{
	const struct consume_options *options = &consume->options;
	struct consume_runner *runner = &consume->runner;

	if (runs_batches(consume)) {
		runner->room = options->parallel * options->batch.size - runner->running - batch_queue_count(&runner->queued);
		return;
	}
	runner->room = 0;
	for (struct runner_slot *slot = runner->slot; slot < runner->slot + options->parallel; slot++) {
		slot->limit = send_ahead_limit(&slot->pace, consume->now, runner->depth);
		runner->room += slot->limit - u64_min(runner_slot_load(slot), slot->limit);
	}
}

/* A delay between the two readings only makes the offset smaller. */
static void update_clock(struct consume *consume)
{
	msec since_boot = boot_time(consume);

	lease_clock_update(&consume->runner.clock, consume_commands(consume)->loop_time(consume->options.self), since_boot);
}

/* Returns NULL if every slot runs a command. */
static struct runner_slot *idle_slot(const struct consume *consume)
{
	for (size_t i = 0; i < consume->options.parallel; i++)
		if (runner_slot_load(&consume->runner.slot[i]) == 0)
			return &consume->runner.slot[i];
	return NULL;
}

/* Returns the slot with the fewest records among those below their limits, or NULL. */
static struct runner_slot *freest_slot(const struct consume *consume)
{
	struct runner_slot *best = NULL;
	size_t least = SIZE_MAX;

	for (size_t i = 0; i < consume->options.parallel && least > 0; i++) {
		struct runner_slot *slot = &consume->runner.slot[i];

		if (runner_slot_load(slot) < u64_min(least, slot->limit)) {
			best = slot;
			least = runner_slot_load(slot);
		}
	}
	return best;
}

static msec lease_of(const struct consume *consume, const struct runner_record *record)
{
	if (consume->options.subscription.mode.order == ORDER_NONE)
		return MSEC_NEVER;
	return lease_clock_convert(&consume->runner.clock,
		node_lease_until(consume->options.node, record->link, record->offset));
}

static msec shortest_lease(const struct consume *consume, const struct runner_slot *slot)
{
	msec until = lease_of(consume, first_record(slot));

	for (size_t n = 1; until != MSEC_NEVER && n < run_size(consume, slot); n++)
		until = msec_min(until, lease_of(consume, first_record(slot) + n));
	return until;
}

static msec next_timeout(const struct consume *consume)
{
	return consume->options.job_timeout > 0 ? msec_after(boot_time(consume), consume->options.job_timeout) : MSEC_NEVER;
}

/* Without a lease, a command that succeeds may leave processes running, as it may without a guardian. */
static bool spares_children(const struct runner_slot *slot)
{
	return slot->lease_until == MSEC_NEVER;
}

static void add_record(struct consume *consume, struct runner_slot *slot, struct runner_record record)
{
	record.number = ++consume->runner.started;
	*(struct runner_record *)queue_put(&slot->records, sizeof record) = record;
	consume->runner.running++;
}

/* A plain consumer acknowledges in order, so a record without success holds back all later ones. */
static void note_undone(struct consume *consume, uint64_t number)
{
	consume->runner.undone = u64_min(consume->runner.undone, number);
}

/* ---- results ---- */

/* Every later command would fail too, so the failure must not count against its record. */
static bool has_lost_reader(const struct consume *consume, const struct consume_run_end *end)
{
	return end->status != 0 && !consume->options.is_persistent && !consume->options.subscription.answers &&
		consume_commands(consume)->has_lost_reader(consume->options.self);
}

/* Only a group can deliver a record later, so for a plain consumer a release is a failure. */
static bool is_released(const struct consume *consume, const struct runner_slot *slot, int status)
{
	return consume_is_member(consume) &&
		consume_commands(consume)->failure(consume->options.self, number_of(consume, slot), status).status ==
		WORK_POSTPONED;
}

/* A command that lost its lease may have handled SIGTERM, so its status 0 proves nothing. */
static enum task_outcome judge(const struct consume *consume, const struct runner_slot *slot, const struct consume_run_end *end,
	bool has_timed_out)
{
	struct consume_notice notice = {has_timed_out ? CONSUME_TIMED_OUT : CONSUME_COMMAND_FAILED,
		.slot = number_of(consume, slot), .offset = first_record(slot)->offset, .number = run_size(consume, slot),
		.status = end->status};

	if (end->was_not_started) /* an earlier process may have read a pipelined record */
		return consume->runner.depth > 1 ? TASK_INTERRUPTED : TASK_NOT_STARTED;
	if (end->status == 0 && !end->lease_was_over)
		return TASK_DONE;
	if (end->lease_was_over)
		notice.kind = CONSUME_LEASE_ENDED;
	else if (has_lost_reader(consume, end))
		return TASK_INTERRUPTED;
	else if (is_released(consume, slot, end->status))
		return TASK_FAILED;
	consume_notify(consume, notice);
	return end->lease_was_over || consume->phase == CONSUME_STOPPING ? TASK_INTERRUPTED : TASK_FAILED;
}

/* Reports the same result for every record of the run, and removes them from the slot. */
static void report_run(struct consume *consume, struct runner_slot *slot, enum task_outcome result, int status)
{
	size_t count = run_size(consume, slot);
	struct member_failure failed = {};
	struct runner_record record;

	if (result == TASK_FAILED) {
		struct work_failure failure = consume_commands(consume)->failure(consume->options.self,
			number_of(consume, slot), status);

		failed.failure = batch_failure(failure, count);
		failed.scope = count == 1 ? FAILED_ALONE : failure.is_rejected ? FAILED_BATCH_REST : FAILED_BATCH_FIRST;
	}
	for (size_t n = 0; n < count && queue_take(&slot->records, &record, sizeof record); n++) {
		if (result != TASK_DONE)
			note_undone(consume, record.number);
		consume->runner.running--;
		consume_report(consume, &record, result, &failed);
		failed.scope = FAILED_BATCH_REST;
	}
}

/* The next pipelined record, if any, takes the place of the one that has ended. */
static void finish_run(struct consume *consume, struct runner_slot *slot, struct consume_run_end end, struct runner_news *news)
{
	bool has_timed_out = end.lease_was_over && slot->timeout_at != MSEC_NEVER && slot->timeout_at <= slot->lease_until;

	if (has_timed_out)
		end = (struct consume_run_end){.status = CONSUME_EXIT_DEADLINE}; /* as in timeout(1) */
	enum task_outcome result = judge(consume, slot, &end, has_timed_out);

	news->failed += result == TASK_FAILED && !is_released(consume, slot, end.status);
	if (result != TASK_DONE && result != TASK_FAILED && !end.lease_was_over) {
		news->interrupted++;
		if (end.was_not_started)
			news->status = end.status;
		else if (has_lost_reader(consume, &end))
			news->status = 128 + SIGPIPE;
	}
	send_ahead_count(&slot->pace, consume->now);
	report_run(consume, slot, result, end.status);
	if (runner_slot_load(slot) > 0)
		slot->timeout_at = next_timeout(consume);
}

/* Renews the lease of the run. Returns true once it has ended; a run under a lease then has no process left. */
static bool has_ended(const struct consume *consume, struct runner_slot *slot, struct consume_run_end *out)
{
	const struct consume_command_ops *commands = consume_commands(consume);
	void *self = consume->options.self;

	slot->lease_until = shortest_lease(consume, slot);
	if (!commands->poll(self, number_of(consume, slot), msec_min(slot->lease_until, slot->timeout_at), out))
		return false;
	commands->renew(self, number_of(consume, slot), slot->lease_until); /* the timeout ends with the run */
	return commands->sweep(self, number_of(consume, slot), spares_children(slot));
}

/* An idle process needs no lease. Lifting it after every record would cost two orders to the guardian. */
static void poll_idle(const struct consume *consume, struct runner_slot *slot)
{
	if (slot->lease_until != MSEC_NEVER && slot->lease_until - MEMBER_LEASE_VALID / 2 < boot_time(consume)) {
		slot->lease_until = MSEC_NEVER;
		consume_commands(consume)->renew(consume->options.self, number_of(consume, slot), MSEC_NEVER);
	}
	consume_commands(consume)->poll_idle(consume->options.self, number_of(consume, slot));
}

struct runner_news consume_runner_poll(struct consume *consume)
{
	struct consume_runner *runner = &consume->runner;
	struct runner_news news = {.failed = runner->refused};
	struct consume_run_end end;

	runner->refused = 0;
	update_clock(consume);
	for (struct runner_slot *slot = runner->slot; slot < runner->slot + consume->options.parallel; slot++) {
		if (runner_slot_load(slot) == 0)
			poll_idle(consume, slot);
		while (runner_slot_load(slot) > 0 && has_ended(consume, slot, &end))
			finish_run(consume, slot, end, &news);
	}
	update_room(consume);
	return news;
}

/* ---- single records ---- */

/* Returns the next record of the input. *rest: those after it. */
static struct consume_record peek_record(struct runner_input *input, struct bytes *rest)
{
	struct consume_record record = {.format = &input->format};

	*rest = input->records;
	bool has_record = records_next(rest, &record.data);

	ASSERT(has_record);
	while (input->index / 8 < input->picked.size && !picking_bit(input->picked, input->index))
		input->index++;
	record.offset = input->first + input->index;
	return record;
}

static void pass_record(struct consume *consume, struct bytes rest)
{
	struct runner_input *input = &consume->runner.input;

	input->index++;
	input->records = rest;
	if (--input->left == 0)
		consume_runner_drop_input(consume);
}

/* Returns as consume_runner_start. A record that cannot start gets its result at once. */
static int start_record(struct consume *consume, struct runner_slot *slot, struct runner_record record, struct consume_run *run)
{
	const struct consume_command_ops *commands = consume_commands(consume);
	void *self = consume->options.self;

	slot->lease_until = lease_of(consume, &record);
	slot->timeout_at = next_timeout(consume);
	if (slot->lease_until <= boot_time(consume)) {
		consume_report(consume, &record, TASK_NOT_STARTED, NULL);
		return 0;
	}
	run->stop_at = msec_min(slot->lease_until, slot->timeout_at);
	run->may_spare = spares_children(slot);
	struct consume_start start = commands->start(self, number_of(consume, slot), run);

	if (start.status != 0)
		return start.status;
	record.reply = start.reply;
	add_record(consume, slot, record);
	if (start.is_refused) {
		report_run(consume, slot, TASK_FAILED, CONSUME_EXIT_DATA);
		consume->runner.refused++;
	} else {
		consume->runner.room--;
	}
	return 0;
}

/* If the command cannot run, the record stays in the input. */
static int start_next(struct consume *consume, struct runner_slot *slot)
{
	struct consume_runner *runner = &consume->runner;
	struct bytes rest;
	struct consume_record next = peek_record(&runner->input, &rest);
	struct runner_record record = {.link = runner->input.link, .offset = next.offset, .reply = -1};

	buffer_clear(&runner->framed);
	if (!consume_commands(consume)->frame(consume->options.self, &next, &runner->framed)) {
		consume_report(consume, &record, TASK_FAILED,
			&(struct member_failure){.failure = WORK_FAILURE(CONSUME_EXIT_DATA)});
		pass_record(consume, rest);
		return CONSUME_EXIT_DATA;
	}
	struct consume_run run = {next.format, next.offset, buffer_bytes(&runner->framed),
		.is_redelivered = next.offset < runner->input.again};

	if (runner_slot_load(slot) > 0) {
		consume_commands(consume)->append(consume->options.self, number_of(consume, slot), &run);
		add_record(consume, slot, record);
		runner->room--;
	} else {
		int status = start_record(consume, slot, record, &run);

		if (status != 0)
			return status;
	}
	consume->wants_turn = true;
	if (!consume_is_member(consume))
		acks_add(&consume->acks, consume->now,
			&(struct ack){.link = record.link, .next = record.offset + 1, .amount = 1});
	pass_record(consume, rest);
	return 0;
}

/* ---- batches, which only a group member runs ---- */

static void queue_next(struct consume *consume)
{
	struct consume_runner *runner = &consume->runner;
	const struct group_mode *mode = &consume->options.subscription.mode;
	bool has_key = mode->order == ORDER_BY_KEY;
	struct bytes rest;
	struct consume_record next = peek_record(&runner->input, &rest);
	struct batched batched = {.link = runner->input.link,
		.offset = next.offset,
		.is_redelivered = next.offset < runner->input.again,
		.arrived_at = boot_time(consume)};

	buffer_clear(&runner->framed);
	batched.refusal = consume_commands(consume)->frame_batched(consume->options.self, &next, &runner->framed);
	batched.framed = blob_copy(buffer_bytes(&runner->framed));
	batched.rule = (struct batch_record){.limit = batched.refusal ? 1 : runner->input.batch_limit,
		.size = next.data.size,
		.has_key = has_key,
		.key = has_key ? group_mode_key(mode, next.data) : 0};
	batch_queue_put(&runner->queued, &batched);
	runner->room--;
	pass_record(consume, rest);
}

/* Moves the record into the slot, unless the producer may have given it to another member after the loss of a link. */
static bool join_run(struct consume *consume, struct runner_slot *slot, const struct batched *batched)
{
	struct runner_record record = {.link = batched->link, .offset = batched->offset, .reply = -1};

	if (!node_is_assigned(consume->options.node, record.link, record.offset) ||
		lease_of(consume, &record) <= boot_time(consume)) {
		consume_report(consume, &record, TASK_NOT_STARTED, NULL);
		return false;
	}
	add_record(consume, slot, record);
	buffer_append(&consume->runner.framed, blob_bytes(batched->framed));
	return true;
}

static int start_batch(struct consume *consume, struct runner_slot *slot)
{
	[[gnu::cleanup(queue_fini)]] struct queue records = {};
	struct batched batched = {};
	struct consume_run run = {};

	buffer_clear(&consume->runner.framed);
	batch_queue_take(&consume->runner.queued, &records);
	while (queue_take(&records, &batched, sizeof batched)) {
		run.is_redelivered |= join_run(consume, slot, &batched) && batched.is_redelivered;
		blob_drop(batched.framed);
	}
	consume->wants_turn = true;
	if (runner_slot_load(slot) == 0)
		return 0;
	slot->timeout_at = next_timeout(consume);
	if (batched.refusal != NULL) {
		consume_commands(consume)->refuse(consume->options.self, number_of(consume, slot), batched.refusal);
		return 0;
	}
	slot->lease_until = shortest_lease(consume, slot);
	run.input = buffer_bytes(&consume->runner.framed);
	run.stop_at = msec_min(slot->lease_until, slot->timeout_at);
	run.may_spare = spares_children(slot);
	int status = consume_commands(consume)->start(consume->options.self, number_of(consume, slot), &run).status;

	if (status != 0)
		report_run(consume, slot, TASK_NOT_STARTED, status);
	return status;
}

int consume_runner_start_batches(struct consume *consume)
{
	struct batch_options options = consume->options.batch;
	struct runner_slot *slot;
	int status = 0;

	if (!consume_is_reading(consume))
		options.wait = 0; /* no further record can fill the batch */
	while (status == 0 && batch_queue_start_at(&consume->runner.queued, &options) <= boot_time(consume) &&
		(slot = idle_slot(consume)) != NULL)
		status = start_batch(consume, slot);
	return status;
}

uint64_t consume_runner_return_queued(struct consume *consume)
{
	[[gnu::cleanup(queue_fini)]] struct queue records = {};
	uint64_t count = batch_queue_count(&consume->runner.queued);
	struct batched batched;

	while (batch_queue_count(&consume->runner.queued) > 0)
		batch_queue_take(&consume->runner.queued, &records);
	while (queue_take(&records, &batched, sizeof batched)) {
		consume_return(consume, batched.link, (struct range){batched.offset, batched.offset + 1});
		blob_drop(batched.framed);
	}
	return count;
}

/* ---- the runner as a whole ---- */

void consume_runner_init(struct consume *consume)
{
	const struct consume_options *options = &consume->options;

	consume->runner = (struct consume_runner){.slot = memory_new(options->parallel * sizeof(struct runner_slot)),
		.undone = UINT64_MAX,
		.depth = options->is_persistent ? u64_min(1 + options->prefetch / options->parallel, PIPELINE_MAX) : 1};
	update_clock(consume);
	update_room(consume);
}

void consume_runner_fini(struct consume *consume)
{
	consume_runner_drop_input(consume);
	batch_queue_fini(&consume->runner.queued);
	buffer_fini(&consume->runner.framed);
	for (size_t i = 0; i < consume->options.parallel; i++)
		queue_fini(&consume->runner.slot[i].records);
	memory_free(consume->runner.slot);
}

void consume_runner_give(struct consume *consume, const struct streams_fact *batch, uint64_t count)
{
	uint64_t size = consume->member.solo.state == SOLO_RUNNING ? 1 : consume->options.batch.size;

	ASSERT(!consume_has_input(consume) && count > 0);
	consume->runner.input = (struct runner_input){.message = batch->message,
		.format = consume_commands(consume)->describe(consume->options.self, batch),
		.records = batch->records,
		.picked = batch->picked,
		.link = batch->link,
		.first = batch->sequence,
		.again = batch->again,
		.left = count,
		.batch_limit = batch_limit(size, batch->attempts, batch->policy.attempts)};
}

void consume_runner_drop_input(struct consume *consume)
{
	blob_drop(consume->runner.input.message);
	memory_free(consume->runner.input.format.metadata);
	consume->runner.input = (struct runner_input){};
}

int consume_runner_start(struct consume *consume)
{
	struct runner_slot *slot;
	int status = 0;

	while (runs_batches(consume) && consume_has_input(consume))
		queue_next(consume);
	while (status == 0 && consume->runner.refused == 0 && consume_has_input(consume) &&
		(slot = freest_slot(consume)) != NULL)
		status = start_next(consume, slot);
	return status;
}

void consume_runner_signal(struct consume *consume, int number)
{
	for (size_t i = 0; i < consume->options.parallel; i++)
		if (runner_slot_load(&consume->runner.slot[i]) > 0)
			consume_commands(consume)->signal(consume->options.self, i, number);
	consume->wants_turn |= consume->now < consume->deadline; /* see consume_deadline for later turns */
}

bool consume_runner_is_idle(const struct consume *consume)
{
	const struct consume_runner *runner = &consume->runner;

	return runner->running == 0 && runner->refused == 0 && !consume_has_input(consume) &&
		batch_queue_count(&runner->queued) == 0;
}

uint64_t consume_runner_unfinished(const struct consume *consume)
{
	const struct consume_runner *runner = &consume->runner;
	uint64_t oldest = u64_min(runner->undone, runner->started + 1);

	for (size_t i = 0; i < consume->options.parallel; i++)
		if (runner_slot_load(&runner->slot[i]) > 0)
			oldest = u64_min(oldest, first_record(&runner->slot[i])->number);
	return runner->started + 1 - oldest;
}

msec consume_runner_deadline(const struct consume *consume, msec now)
{
	msec due = idle_slot(consume) ? batch_queue_start_at(&consume->runner.queued, &consume->options.batch) : MSEC_NEVER;

	for (size_t i = 0; i < consume->options.parallel; i++)
		due = msec_min(due, consume_commands(consume)->deadline(consume->options.self, i));
	return due == MSEC_NEVER ? due : now + msec_max(due - boot_time(consume), 0);
}
