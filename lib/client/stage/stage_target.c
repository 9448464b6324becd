/* stage_target.c - reads the mark, and appends the batches in order. A query of the mark is never in flight with an append. */
#include "client/stage/stage_internal.h"
#include "client/stage/stage_marks.h"

static constexpr uint64_t TRY_EVERY = 8; /* batches, after as many that did not compress */

static struct stage_mark mark_after(const struct stage *stage, const struct stage_batch *batch)
{
	return (struct stage_mark){stage->run, batch->end};
}

static struct stream_mark stored_after(const struct stage *stage, const struct stage_batch *batch)
{
	return (struct stream_mark){stage->options.mark_name, batch->end, stage->run, batch->checksum, stage->first_run};
}

/* The target starts a new input at a new id, so the id depends only on the input, and not on this process. */
static struct id publisher_of(const struct stage *stage, enum record_form form, uint64_t input_start)
{
	struct id key = stream_mark_key(stage->options.mark_name);
	uint8_t input[9] = {(uint8_t)form};

	bytes_put_be64(input + 1, input_start);
	return id_derive(&key, bytes_of(input, sizeof input));
}

static bool compress(struct stage_appender *appender, struct bytes forwarded, struct stream_batch *batch)
{
	if (forwarded.size > 0) {
		batch->records = forwarded;
		return true;
	}
	bool is_tried = appender->incompressible < TRY_EVERY || appender->incompressible % TRY_EVERY == 0;
	bool is_compressed = is_tried && stream_batch_compress(batch, &appender->compressed);

	appender->incompressible = is_compressed ? 0 : appender->incompressible + 1;
	return is_compressed;
}

static void encode(struct stage *stage, struct stage_batch *batch)
{
	const struct stage_batch *before = stage_batch_at(stage, batch->place.prev);
	struct stream_mark expected = before
		? stored_after(stage, before)
		: (struct stream_mark){.number = stage->mark.offset, .run = stage->mark.run, .checksum = stage->mark_checksum};
	struct stream_command command = {.kind = STREAM_APPEND_STAGED,
		.id = publisher_of(stage, batch->form, batch->input_start),
		.version = batch->form,
		.expected = expected.number,
		.expected_history = stream_mark_history(expected),
		.mark = stored_after(stage, batch),
		.batch = {.count = batch->count,
			.produced = batch->stamp.produced,
			.again = batch->stamp.again,
			.origin = batch->stamp.origin ? stamp_origin_claim(blob_bytes(batch->stamp.origin))
						      : stage->options.origin,
			.records = buffer_bytes(&batch->records)}};

	batch->is_compressed = batch->count > 0 && !batch->stays_plain &&
		compress(&stage->appender, buffer_bytes(&batch->forwarded), &command.batch);
	stream_command_encode(&command, &batch->command);
}

static uint64_t propose(struct stage *stage, const struct buffer *command)
{
	return stage_link_send(stage, STAGE_TARGET,
		&(struct client_request){.kind = REQUEST_PROPOSE, .is_idempotent = true, .bytes = buffer_bytes(command)});
}

static uint64_t ask(struct stage *stage, struct stream_query query)
{
	buffer_clear(&stage->scratch);
	stream_query_encode(&query, &stage->scratch);
	return stage_link_send(stage, STAGE_TARGET,
		&(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .bytes = buffer_bytes(&stage->scratch)});
}

static void ask_for_marks(struct stage *stage)
{
	struct stage_appender *appender = &stage->appender;
	struct stream_query query = {.kind = STREAM_QUERY_MARKS};

	if (appender->needs_runs) {
		appender->runs_ticket = ask(stage, (struct stream_query){.kind = STREAM_QUERY_INFO});
		if (appender->runs_ticket == 0)
			return;
	}
	if (!appender->needs_all_marks)
		query.id = stream_mark_key(stage->options.mark_name);
	appender->asked_after = stage->reporter.answers;
	appender->mark_ticket = ask(stage, query);
}

/* Only a copy that certainly has the whole raw input may declare it complete. */
bool stage_target_owes_declaration(const struct stage *stage)
{
	const struct form_span *forms = &stage->forms;

	return stage->flow != STAGE_HALTED && stage->options.parallel == 0 && !stage->criteria &&
		stage->options.claim.start == CLAIM_FROM_OLDEST && stage->reporter.first <= forms->start &&
		forms->form == RECORD_FORM_RAW && forms->done == stage->mark.offset &&
		forms->done > stage->appender.declared_end;
}

static void declare_end(struct stage *stage)
{
	buffer_clear(&stage->scratch);
	stream_command_encode(&(struct stream_command){STREAM_DECLARE, publisher_of(stage, RECORD_FORM_RAW, stage->forms.start),
				      .version = RECORD_FORM_END},
		&stage->scratch);
	stage->appender.declare_ticket = propose(stage, &stage->scratch);
}

void stage_target_turn(struct stage *stage)
{
	struct stage_appender *appender = &stage->appender;
	bool is_quiet = stage->link[STAGE_TARGET].in_flight == 0;
	struct stage_batch *batch;

	if (appender->needs_mark) {
		if (is_quiet)
			ask_for_marks(stage);
		return;
	}
	if (is_quiet && stage_target_owes_declaration(stage))
		declare_end(stage);
	while ((batch = stage_batch_at(stage, appender->unsent)) && batch->is_ready) {
		if (appender->is_refused && appender->unsent != stage->batches.next)
			return;
		if (batch->command.size == 0)
			encode(stage, batch);
		batch->ticket = propose(stage, &batch->command);
		if (batch->ticket == 0)
			return;
		appender->unsent = appender->unsent->next;
	}
}

/* ---- results ---- */

/* The target stores a batch only after all earlier ones. */
static void confirm(struct stage *stage, struct stage_mark mark)
{
	struct stage_batch *batch;

	while ((batch = stage_batch_at(stage, stage->batches.next)) && batch->end <= mark.offset) {
		stage->records += batch->taken - batch->repeated;
		stage->counted_end = u64_max(stage->counted_end, batch->end);
		stage->bytes += batch->size;
		stage->appended += batch->count;
		stage->mark_checksum = batch->checksum;
		if (batch->taken > 0)
			stage->active_at = stage->now;
		stage_batches_free(stage, batch);
	}
	stage->mark = mark;
	stage->mark_first_run = stage->first_run;
	stage->position = mark.offset;
	stage->appender.is_refused = false;
	stage_link_note_progress(stage, STAGE_TARGET);
}

static bool is_own_mark(const struct stage *stage, struct stage_mark mark, uint64_t checksum)
{
	LIST_EACH_OF (const struct stage_batch, batch, place, &stage->batches) {
		if (batch->command.size == 0)
			break;
		if (stage_mark_equal(mark_after(stage, batch), mark) && batch->checksum == checksum)
			return true;
	}
	return false;
}

/* The answer to a report of the earlier mark must not start the stage. */
static void adopt_mark(struct stage *stage, struct stage_mark mark)
{
	if (mark.offset < stage->mark.offset)
		stage_notify(stage, (struct stage_notice){STAGE_NOTICE_WENT_BACK, .offset = mark.offset});
	stage_halt(stage);
	stage->mark = mark;
	stage->is_mark_unchecked = true;
	stage->position = mark.offset;
	stage->failure.is_pending = false;
	stage->reporter.is_accepted = false;
	stage->reporter.ticket = 0;
	stage_source_report_within(stage, 0);
}

/* The stage reads the marks again afterwards. */
static void replace_mark(struct stage *stage, struct stream_mark own, struct stream_mark value)
{
	struct stream_command copy = {STREAM_COPY_MARK, .expected = own.number, .expected_history = stream_mark_history(own),
		.mark = value};

	copy.mark.name = stage->options.mark_name;
	buffer_clear(&stage->scratch);
	stream_command_encode(&copy, &stage->scratch);
	stage->appender.copy_ticket = propose(stage, &stage->scratch);
}

/* Returns true if the stage can use its own mark as it is. */
static bool settle_mark(struct stage *stage, struct stream_marks marks, struct stream_mark own)
{
	const struct stage_reporter *reporter = &stage->reporter;
	const struct stage_identity identity = {stage->options.claim.label, reporter->run, reporter->first_run};
	struct stage_appender *appender = &stage->appender;
	bool has_all = appender->needs_all_marks;
	struct stream_mark other;

	appender->needs_all_marks = stage_marks_may_be_outdated(&identity, own);
	if (stage_must_bind_mark(stage) && stream_mark_has_value_of(own, (struct stream_mark){.number = stage->mark.offset})) {
		replace_mark(stage, own,
			(struct stream_mark){.number = own.number, .run = identity.run, .first_run = identity.first_run});
		return false;
	}
	if (!appender->needs_all_marks || !has_all)
		return !appender->needs_all_marks;
	switch (stage_marks_choose(&identity, marks, own, &other)) {
	case STAGE_CHOICE_OWN:
		return true;
	case STAGE_CHOICE_OTHER:
		if (appender->copied != other.number)
			stage_notify(stage,
				(struct stage_notice){STAGE_NOTICE_COPIES_MARK, .offset = other.number, .mark = other.name});
		appender->copied = other.number;
		replace_mark(stage, own, other);
		break;
	case STAGE_CHOICE_UNCLEAR:
		stage_fail(stage, STAGE_EXIT_DATA,
			(struct stage_notice){STAGE_NOTICE_UNCLEAR_MARK, .offset = other.number, .mark = other.name});
		stage->exit_by = stage->now;
		break;
	}
	return false;
}

static bool on_marks(struct stage *stage, const struct client_fact *fact)
{
	struct stream_marks marks;

	stage->appender.mark_ticket = 0;
	if (fact->reason != OK)
		return false;
	if (stream_marks_decode(fact->bytes, &marks) != OK) {
		stage_fail_request(stage, STAGE_TARGET, ERROR_MALFORMED);
		return false;
	}
	struct stream_mark stored = stage_marks_find(marks, stage->options.mark_name);
	struct stage_mark mark = {stored.run, stored.number};

	if (!settle_mark(stage, marks, stored))
		return true;
	stage->appender.copied = 0;
	if (is_own_mark(stage, mark, stored.checksum))
		confirm(stage, mark);
	else if (!stage_mark_equal(mark, stage->mark) || stored.checksum != stage->mark_checksum)
		adopt_mark(stage, mark);
	stage->mark_checksum = stored.checksum;
	stage->mark_first_run = stored.first_run;
	stage->appender.needs_mark = false;
	stage->appender.read_after = stage->appender.asked_after;
	const struct stage_batch *first = stage_batch_at(stage, stage->batches.next);

	if (!first || first->command.size == 0) /* otherwise, only a stored batch is progress */
		stage_link_note_progress(stage, STAGE_TARGET);
	return true;
}

static bool on_runs(struct stage *stage, const struct client_fact *fact)
{
	struct stream_info info;

	stage->appender.runs_ticket = 0;
	if (fact->reason != OK)
		return false;
	if (stream_info_decode(fact->bytes, &info) != OK) {
		stage_fail_request(stage, STAGE_TARGET, ERROR_MALFORMED);
		return false;
	}
	buffer_clear(&stage->appender.runs);
	stream_runs_put(&stage->appender.runs, info.run, info.runs);
	stage->appender.needs_runs = false;
	return true;
}

static void keep_plain(struct stage_batch *batch)
{
	batch->stays_plain = true;
	if (batch->forwarded.size == 0)
		return;
	struct bytes forwarded = buffer_bytes(&batch->forwarded);
	uint8_t *plain = buffer_extend(&batch->records, compression_plain_size(forwarded));
	bool is_intact = compression_decode(forwarded, batch->count, plain);

	ASSERT(is_intact); /* the subscription has decompressed the same bytes */
	buffer_fini(&batch->forwarded);
}

/* Of an append, or of a copy of a mark. */
static bool is_applied(struct stage *stage, const struct client_fact *fact)
{
	struct stream_result result;

	if (fact->reason != OK && fact->reason != ERROR_MALFORMED)
		return false;
	if (fact->reason != OK || stream_result_decode(fact->bytes, &result) != OK || result.kind == STREAM_INVALID) {
		stage_fail_request(stage, STAGE_TARGET, ERROR_MALFORMED);
		return false;
	}
	if (result.kind == STREAM_OVER_LIMIT)
		stage_fail(stage, STAGE_EXIT_DATA, (struct stage_notice){.kind = STAGE_NOTICE_MARKS_FULL});
	return result.kind == STREAM_APPLIED;
}

static bool on_append_result(struct stage *stage, struct stage_batch *batch, const struct client_fact *fact)
{
	batch->ticket = 0;
	stage->appender.is_refused = true;
	if (batch->is_compressed && stream_result_refuses_compression(fact->reason, fact->bytes)) {
		keep_plain(batch);
		buffer_clear(&batch->command);
		encode(stage, batch);
		return false;
	}
	if (!is_applied(stage, fact))
		return false;
	confirm(stage, mark_after(stage, batch));
	return true;
}

bool stage_target_on_result(struct stage *stage, const struct client_fact *fact)
{
	struct stage_appender *appender = &stage->appender;

	if (fact->ticket == appender->mark_ticket)
		return on_marks(stage, fact);
	if (fact->ticket == appender->runs_ticket)
		return on_runs(stage, fact);
	if (fact->ticket == appender->copy_ticket) {
		appender->copy_ticket = 0;
		return is_applied(stage, fact);
	}
	if (fact->ticket == appender->declare_ticket) {
		appender->declare_ticket = 0;
		if (fact->reason != OK)
			return false;
		appender->declared_end = u64_min(stage->forms.done, stage->mark.offset);
		stage_link_note_progress(stage, STAGE_TARGET);
		return true;
	}
	LIST_EACH_OF (struct stage_batch, batch, place, &stage->batches)
		if (batch->ticket == fact->ticket)
			return on_append_result(stage, batch, fact);
	if (fact->reason == OK) /* its batch was dropped, or confirmed by a later one */
		stage_link_note_progress(stage, STAGE_TARGET);
	return true;
}

void stage_target_reset(struct stage *stage)
{
	LIST_EACH_OF (struct stage_batch, batch, place, &stage->batches)
		batch->ticket = 0;
	stage->appender.unsent = stage->batches.next;
	stage->appender.mark_ticket = stage->appender.copy_ticket = stage->appender.declare_ticket = 0;
	stage->appender.runs_ticket = 0;
	stage->appender.needs_mark = stage->appender.needs_runs = true;
}
