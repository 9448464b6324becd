/* stage.c - see stage.h. This part has the subscription, and the way to the exit. */
#include "client/stage/stage_internal.h"

static constexpr msec STOP_WITHIN = 2000; /* for the last appends after a signal, and for the last report */
static constexpr msec RESUBSCRIBE_AFTER = 100;

void stage_init(struct stage *stage, msec now, const struct stage_options *options)
{
	*stage = (struct stage){.options = *options,
		.now = now,
		.started_at = now,
		.active_at = now,
		.drain_until = MSEC_NEVER,
		.exit_by = MSEC_NEVER,
		.batch_bytes = STAGE_BATCH_BYTES_FIRST,
		.damaged_at = UINT64_MAX,
		.starved_since = MSEC_NEVER,
		.link = {{.waits_since = MSEC_NEVER}, {.waits_since = MSEC_NEVER}},
		.reporter = {.due_at = now, .idle_end = UINT64_MAX},
		.appender = {.unsent = &stage->batches,
			.needs_mark = true,
			.needs_runs = true,
			.needs_all_marks = true,
			.read_after = UINT64_MAX}};
	list_init(&stage->batches);
	stage_input_init(&stage->input, 0);
	rng_init(&stage->rng, options->seed);
	stage->options.claim.holder = rng_next(&stage->rng) | 1;
	stage->slot = memory_new((options->parallel + 1) * sizeof *stage->slot);
	for (size_t i = 0; i < options->parallel; i++)
		stage->slot[i] = (struct stage_slot){.signal_at = MSEC_NEVER};
}

void stage_fini(struct stage *stage)
{
	LIST_EACH_OF_SAFE (struct stage_batch, batch, place, &stage->batches)
		stage_batches_free(stage, batch);
	stage_input_fini(&stage->input);
	criteria_free(stage->criteria);
	memory_free(stage->slot);
	buffer_fini(&stage->failure.text);
	buffer_fini(&stage->appender.compressed);
	buffer_fini(&stage->appender.runs);
	buffer_fini(&stage->scratch);
}

/* ---- the subscription ---- */

static void subscribe(struct stage *stage)
{
	stage->overlap = stage->input.checksum != 0;
	stage->is_mark_unchecked &= stage->overlap > 0;
	stage->options.driver->subscribe(stage->options.self,
		&(struct consumer_options){.record_max = STREAM_RECORD_MAX,
			.from = {ORIGIN_RECORD, stage->input.end - stage->overlap},
			.wants_about = true,
			.forwarding = stage->options.parallel == 0 ? FORWARDS_BATCHES : FORWARDS_RECORDS,
			.wants_stamps = true});
}

static void resubscribe(struct stage *stage)
{
	stage->options.driver->unsubscribe(stage->options.self);
	subscribe(stage);
}

void stage_check_source(struct stage *stage)
{
	stage->is_mark_unchecked = true;
	if (stage->flow != STAGE_HALTED)
		resubscribe(stage);
}

void stage_start_flow(struct stage *stage, const struct stage_answer *answer)
{
	ASSERT(stage->flow == STAGE_HALTED);
	stage->flow = STAGE_FLOWING;
	if (stage->run != answer->run)
		stage->counted_end = 0;
	stage->run = answer->run;
	stage->first_run = answer->first_run;
	stage->position = u64_max(answer->offset, stage->mark.offset);
	stage->forms = (struct form_span){};
	stage->appender.declared_end = 0;
	if (answer->attempts > 0)
		stage->batch_bytes = 1;
	stage_input_init(&stage->input, stage->position);
	if (stage->position == stage->mark.offset && stage->position > answer->first)
		stage->input.checksum = stage->mark_checksum;
	subscribe(stage);
}

void stage_halt(struct stage *stage)
{
	if (stage->flow == STAGE_HALTED)
		return;
	stage->flow = STAGE_HALTED;
	stage->damaged_at = UINT64_MAX;
	stage->starved_since = MSEC_NEVER;
	stage_batches_drop_from(stage, stage->batches.next);
	stage_input_fini(&stage->input);
	stage->options.driver->unsubscribe(stage->options.self);
}

/* The leader's next answer tells whether the records are deleted or replaced. */
static void restart(struct stage *stage)
{
	stage->failure.is_pending = false;
	stage_halt(stage);
	stage_source_report_within(stage, RESUBSCRIBE_AFTER);
}

static bool continues_input(const struct stage *stage, const struct streams_fact *fact)
{
	return fact->run == stage->run && fact->sequence == stage->input.end - stage->overlap && !fact->is_older;
}

static void on_damage(struct stage *stage, uint64_t offset)
{
	if (offset >= stage->input.end) {
		stage->damaged_at = offset;
		return;
	}
	stage->input.checksum = 0; /* the stage needs that record only for the comparison */
	resubscribe(stage);
}

static void on_event(struct stage *stage, const struct streams_fact *fact)
{
	if (fact->kind == CONSUMER_SUBSCRIBED || fact->kind == CONSUMER_INPUT_ENDED)
		stage->forms = fact->about.forms;
	if (fact->kind == CONSUMER_DAMAGED)
		on_damage(stage, fact->sequence);
	else if (fact->kind == CONSUMER_LOST && fact->reason == ERROR_NO_PERMISSION && fact->was_there)
		stage_fail_request(stage, STAGE_SOURCE, fact->reason);
	else if (fact->kind == CONSUMER_GAP || fact->kind == CONSUMER_BATCH ||
		(fact->kind == CONSUMER_SUBSCRIBED && !continues_input(stage, fact)))
		restart(stage);
	else if (fact->kind == CONSUMER_SUBSCRIBED && stage->overlap == 0 && stage->input.checksum != 0)
		resubscribe(stage); /* the node has found a replica again */
}

/* Removes the repeated record from the batch. Returns false if it differs from the one that the stage has read before. */
static bool take_overlap(struct stage *stage, struct streams_fact *batch)
{
	struct bytes record = {};

	(void)records_next(&batch->records, &record);
	stage->overlap = 0;
	batch->count--;
	batch->sequence++;
	return stage_input_ends_with(&stage->input, &batch->stamp, record);
}

/* A change after the mark does no harm, and a restart compares the record before the mark. */
static void on_changed_source(struct stage *stage)
{
	if (stage->input.end > stage->mark.offset)
		restart(stage);
	else
		stage_fail(stage, STAGE_EXIT_DATA,
			(struct stage_notice){STAGE_NOTICE_REFUSED,
				.answer = &(struct stage_answer){STAGE_FORKED, .offset = STAGE_OFFSET_UNKNOWN}});
}

/* Returns true if the input has taken the message. */
static bool on_batch(struct stage *stage, struct streams_fact batch)
{
	const struct stage_options *options = &stage->options;

	if (stage->overlap > 0 && !take_overlap(stage, &batch)) {
		on_changed_source(stage);
		return false;
	}
	stage->is_mark_unchecked = false;
	stage->forms = batch.about.forms;
	if (batch.count == 0) {
		options->driver->credit(options->self, batch.link, blob_size(batch.message), batch.sequence);
		return false;
	}
	stage->starved_since = MSEC_NEVER;
	stage_input_add(&stage->input, stage->now, &batch,
		options->parallel > 0 ? options->driver->commands->describe(options->self, &batch) : nullptr);
	return true;
}

void stage_on_stream(struct stage *stage, msec now, const struct streams_fact *fact)
{
	bool is_of_source = stage->flow != STAGE_HALTED && !id_is_zero(&fact->replica);

	stage->now = now;
	if (is_of_source && fact->kind == CONSUMER_BATCH && fact->count > 0 && continues_input(stage, fact)) {
		if (on_batch(stage, *fact))
			return;
	} else if (is_of_source) {
		on_event(stage, fact);
	}
	blob_drop(fact->message);
}

void stage_on_fact(struct stage *stage, msec now, enum stage_side side, const struct client_fact *fact)
{
	stage->now = now;
	if (stage->phase != STAGE_ENDED)
		stage_link_on_fact(stage, side, fact);
}

/* ---- the exit ---- */

void stage_finish(struct stage *stage, int status)
{
	if (stage->phase != STAGE_WORKING)
		return;
	stage->phase = STAGE_FINISHING;
	stage->status = status;
}

static void override_success(struct stage *stage, int status)
{
	stage_finish(stage, status);
	if (stage->status <= STAGE_EXIT_NO)
		stage->status = status;
}

void stage_fail(struct stage *stage, int status, struct stage_notice notice)
{
	if (stage->phase >= STAGE_LEAVING)
		return;
	if (stage->phase == STAGE_WORKING || stage->status <= STAGE_EXIT_NO)
		stage_notify(stage, notice);
	override_success(stage, status);
	stage->failure.is_pending = false;
	stage_halt(stage);
}

void stage_fail_request(struct stage *stage, enum stage_side side, enum error error)
{
	stage_fail(stage, error == ERROR_NO_PERMISSION ? STAGE_EXIT_REFUSED : STAGE_EXIT_PROTOCOL,
		(struct stage_notice){STAGE_NOTICE_REQUEST_FAILED, .side = side, .error = error});
	if (side == STAGE_SOURCE)
		stage->exit_by = stage->now;
}

void stage_on_signal(struct stage *stage, msec now, int number)
{
	stage->now = now;
	stage->drain_until = stage->signal != 0 ? now : msec_after(now, stage->options.drain);
	stage->signal = number;
	override_success(stage, 128 + number);
}

msec stage_idle_at(const struct stage *stage)
{
	bool has_records = stage->batched > 0 || stage->failure.is_pending ||
		(stage->input.current && stage->flow == STAGE_FLOWING && stage->options.batch_wait > 0);

	return has_records || stage->phase != STAGE_WORKING ? MSEC_NEVER : msec_after(stage->active_at, stage->options.idle);
}

static bool is_settled(const struct stage *stage)
{
	return list_is_empty(&stage->batches) && !stage_target_owes_declaration(stage);
}

static void halt_if_settled(struct stage *stage)
{
	if (stage->flow == STAGE_HALTED || !is_settled(stage))
		return;
	if (stage->failure.is_pending) {
		stage_notify(stage,
			(struct stage_notice){STAGE_NOTICE_RECORD_FAILED, .offset = stage->failure.offset,
				.failure = &stage->failure.cause});
		if (stage->options.is_strict)
			override_success(stage, STAGE_EXIT_DATA);
	} else if (stage->position >= stage->damaged_at) {
		stage_fail(stage, STAGE_EXIT_DATA, (struct stage_notice){STAGE_NOTICE_DAMAGED, .offset = stage->damaged_at});
	} else if (stage->flow == STAGE_FLOWING && stage->phase == STAGE_WORKING) {
		return;
	}
	stage_halt(stage);
	stage_source_report_within(stage, 0);
}

static void check_limits(struct stage *stage)
{
	const struct stage_options *options = &stage->options;

	if (options->count > 0 && stage->records >= options->count)
		stage_finish(stage, STAGE_EXIT_YES);
	/* Before the first verdict, status 1 would hide a stream that is unreachable. */
	if (stage->now >= msec_after(stage->started_at, options->run_for) && stage->reporter.tenure != 0)
		stage_finish(stage, stage->records + stage->batched > 0 ? STAGE_EXIT_YES : STAGE_EXIT_NO);
	if (stage->now >= options->deadline) {
		stage_fail(stage, STAGE_EXIT_DEADLINE, (struct stage_notice){.kind = STAGE_NOTICE_EXPIRED});
		stage->exit_by = msec_min(stage->exit_by, options->deadline + STOP_WITHIN);
	}
	if (stage->now >= stage->drain_until) {
		stage_batches_stop_commands(stage);
		stage->exit_by = msec_min(stage->exit_by, stage->drain_until + STOP_WITHIN);
	}
}

/* The mark alone has the position, so a last report that is lost costs only the wait for the lease. */
static void advance_phase(struct stage *stage)
{
	const struct stage_reporter *reporter = &stage->reporter;

	if (stage->phase == STAGE_FINISHING && stage->flow == STAGE_HALTED) {
		stage->phase = STAGE_LEAVING;
		stage->exit_by = msec_min(stage->exit_by, stage->now + STOP_WITHIN);
		stage_source_report_within(stage, 0);
	}
	bool has_lease = reporter->reports > 0 && reporter->verdict != STAGE_STANDBY;

	if (stage->now >= stage->exit_by || (stage->phase == STAGE_LEAVING && !has_lease && !stage_batches_has_commands(stage)))
		stage->phase = STAGE_ENDED;
}

void stage_turn(struct stage *stage, msec now)
{
	stage->now = now;
	if (stage->phase == STAGE_ENDED)
		return;
	check_limits(stage);
	stage_link_turn(stage, STAGE_SOURCE);
	stage_link_turn(stage, STAGE_TARGET);
	stage_batches_turn(stage);
	halt_if_settled(stage);
	advance_phase(stage);
	if (stage->phase == STAGE_ENDED)
		return;
	if (stage->phase < STAGE_LEAVING || stage->reporter.verdict != STAGE_STANDBY)
		stage_source_turn(stage);
	stage_target_turn(stage);
}

msec stage_deadline(const struct stage *stage)
{
	const msec due[] = {stage->exit_by, stage->drain_until, stage->options.deadline,
		msec_after(stage->started_at, stage->options.run_for), stage_batches_deadline(stage),
		stage_source_deadline(stage), stage_link_deadline(stage, STAGE_SOURCE),
		stage_link_deadline(stage, STAGE_TARGET)};
	msec first = MSEC_NEVER;

	for (size_t i = 0; i < sizeof due / sizeof due[0]; i++)
		first = msec_min(first, stage_if_future(stage, due[i]));
	return first;
}

void stage_check(const struct stage *stage)
{
	uint64_t end = stage->position, batched = 0;
	bool is_unsent = false;

	LIST_EACH_OF (const struct stage_batch, batch, place, &stage->batches) {
		is_unsent |= &batch->place == stage->appender.unsent;
		ASSERT(batch->first == end && batch->taken <= batch->end - batch->first);
		ASSERT(is_unsent ? batch->ticket == 0 : batch->is_ready);
		end = batch->end;
		batched += batch->taken;
	}
	ASSERT(is_unsent || stage->appender.unsent == &stage->batches);
	ASSERT(batched == stage->batched && stage->position >= stage->mark.offset);
	if (stage->flow == STAGE_HALTED)
		ASSERT(list_is_empty(&stage->batches) && list_is_empty(&stage->input.chunks) && stage->cost == 0);
	else
		ASSERT(end == stage->input.cursor && end <= stage->input.end);
}
