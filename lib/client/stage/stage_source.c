/* stage_source.c - reports the mark to the source's leader, and obeys its answers. */
#include "client/stage/stage_internal.h"
#include "streams/replica/stream_request.h"

static constexpr msec REPEAT_AFTER = 20; /* for an answer that decides nothing */
static constexpr msec IDLE_CHECK_EVERY = 100;

void stage_source_report_within(struct stage *stage, msec span)
{
	stage->reporter.due_at = msec_min(stage->reporter.due_at, stage->now + span);
}

static enum stage_activity activity_of(const struct stage *stage)
{
	if (stage->flow != STAGE_HALTED)
		return STAGE_IS_BUSY;
	if (stage->failure.is_pending)
		return STAGE_HAS_FAILED;
	if (stage->phase == STAGE_LEAVING)
		return STAGE_LEAVES;
	return stage_batches_has_commands(stage) || stage->link[STAGE_TARGET].in_flight > 0 ? STAGE_IS_BUSY : STAGE_IS_IDLE;
}

static msec reports_at(const struct stage *stage)
{
	const struct stage_reporter *reporter = &stage->reporter;

	return msec_min(reporter->due_at, msec_max(stage_idle_at(stage), reporter->sent_at + IDLE_CHECK_EVERY));
}

/* Without appends, only a query shows that the target was restored, or its mark reset. */
static bool knows_mark(const struct stage *stage)
{
	bool is_appending = stage->link[STAGE_TARGET].in_flight > 0 && stage->appender.mark_ticket == 0 &&
		stage->appender.copy_ticket == 0;

	if (stage->appender.runs_ticket != 0)
		return false;
	return stage->appender.read_after == stage->reporter.answers ||
		(stage->reporter.is_accepted && (is_appending || stage->phase == STAGE_LEAVING));
}

/* A failure is sent only once. If that report is lost, the record runs again, and no attempt counts twice. */
void stage_source_turn(struct stage *stage)
{
	struct stage_reporter *reporter = &stage->reporter;

	if (reporter->ticket != 0 || stage->now < reports_at(stage))
		return;
	if (!knows_mark(stage)) {
		stage->appender.needs_mark = true;
		return;
	}
	struct stage_report report = {.claim = stage->options.claim,
		.target = stage->options.target,
		.network = stage->options.network,
		.target_runs = buffer_bytes(&stage->appender.runs),
		.revision = reporter->revision,
		.run = reporter->run,
		.mark = stage->mark,
		.mark_first_run = stage->mark_first_run,
		.checked_in = stage->is_mark_unchecked ? 0 : reporter->tenure,
		.activity = activity_of(stage),
		.failure = WORK_FAILURE(-1)};
	struct buffer body = {};

	if (report.activity == STAGE_HAS_FAILED) {
		report.failed_offset = stage->failure.offset;
		report.failure = stage->failure.cause;
	}
	stage_report_encode(&report, &body);
	buffer_clear(&stage->scratch);
	stream_request_encode(&(struct stream_request){rng_next(&stage->rng) | 1, buffer_bytes(&body)}, &stage->scratch);
	buffer_fini(&body);
	reporter->ticket = stage_link_send(stage, STAGE_SOURCE,
		&(struct client_request){.kind = REQUEST_QUERY,
			.level = QUERY_STRONG,
			.is_idempotent = true,
			.has_effect = true,
			.bytes = buffer_bytes(&stage->scratch)});
	if (reporter->ticket == 0)
		return;
	reporter->reports++;
	reporter->activity = report.activity;
	reporter->sent_at = stage->now;
	reporter->due_at = stage->now + STAGE_REPORT_EVERY;
	stage->failure.is_pending &= report.activity != STAGE_HAS_FAILED;
}

msec stage_source_deadline(const struct stage *stage)
{
	return stage_if_future(stage, reports_at(stage));
}

void stage_source_reset(struct stage *stage)
{
	stage->reporter.ticket = 0;
	stage_source_report_within(stage, 0);
}

/* ---- answers ---- */

static void proceed(struct stage *stage, const struct stage_answer *answer)
{
	bool is_current = stage->flow != STAGE_HALTED && answer->run == stage->run &&
		stage->position == u64_max(answer->offset, stage->mark.offset) &&
		bytes_equal(answer->criteria, criteria_bytes(stage->criteria));

	if (is_current) {
		stage->flow = STAGE_FLOWING;
		if (answer->next > stage->input.end && list_is_empty(&stage->input.chunks))
			stage->starved_since = msec_min(stage->starved_since, stage->now);
		return;
	}
	if (stage->flow != STAGE_HALTED)
		stage->failure.is_pending = false;
	stage_halt(stage);
	if (stage->phase != STAGE_WORKING || stage->failure.is_pending)
		return;
	criteria_free(stage->criteria);
	stage->criteria = nullptr;
	if (answer->criteria.size > 0 && criteria_new(answer->criteria, &stage->criteria) != OK)
		stage_fail_request(stage, STAGE_SOURCE, ERROR_MALFORMED);
	else
		stage_start_flow(stage, answer);
}

static void refuse(struct stage *stage, const struct stage_answer *answer)
{
	bool is_usage = answer->verdict == STAGE_OTHER_GROUP || answer->verdict == STAGE_OTHER_NETWORK;

	stage_fail(stage, is_usage ? STAGE_EXIT_USAGE : STAGE_EXIT_DATA,
		(struct stage_notice){STAGE_NOTICE_REFUSED, .answer = answer});
	if (answer->verdict >= STAGE_OTHER_GROUP) /* it has no lease */
		stage->exit_by = stage->now;
}

/* Records that the filter skips do not restart `idle`, so the stage need only reach the end that it has first seen. */
static void check_idle(struct stage *stage, const struct stage_answer *answer)
{
	struct stage_reporter *reporter = &stage->reporter;

	if (reporter->sent_at < stage_idle_at(stage) || reporter->activity == STAGE_HAS_FAILED) {
		reporter->idle_end = UINT64_MAX;
		return;
	}
	reporter->idle_end = u64_min(reporter->idle_end, answer->next);
	if (answer->offset >= reporter->idle_end)
		stage_finish(stage, stage->records > 0 ? STAGE_EXIT_YES : STAGE_EXIT_NO);
	else if (answer->verdict != STAGE_PROCEED && answer->verdict != STAGE_STANDBY && answer->verdict != STAGE_MISSED)
		stage_fail(stage, answer->verdict == STAGE_BLOCKED ? STAGE_EXIT_DATA : STAGE_EXIT_TEMPORARY,
			(struct stage_notice){STAGE_NOTICE_WITHHELD, .answer = answer});
}

/* The stage may have read the records before they were deleted. */
static void on_missed(struct stage *stage, const struct stage_answer *answer)
{
	if (stage->flow != STAGE_HALTED && answer->run == stage->run && stage->input.end > answer->offset)
		return;
	if (stage->mark.offset > answer->offset)
		stage_source_report_within(stage, 0);
	else
		refuse(stage, answer);
}

static void obey(struct stage *stage, const struct stage_answer *answer)
{
	enum stage_verdict verdict = answer->verdict;

	if (verdict == STAGE_PROCEED)
		proceed(stage, answer);
	else if (verdict == STAGE_PAUSED)
		stage->flow = stage->flow == STAGE_HALTED ? STAGE_HALTED : STAGE_SETTLING;
	else if (verdict == STAGE_DELAYED || verdict == STAGE_BLOCKED || verdict == STAGE_STANDBY)
		stage_halt(stage);
	else if (verdict == STAGE_MISSED)
		on_missed(stage, answer);
	else
		refuse(stage, answer);
	if (verdict == STAGE_DELAYED)
		stage_source_report_within(stage, msec_max(answer->wait, 1));
}

static void on_answer(struct stage *stage, const struct stage_answer *answer)
{
	struct stage_reporter *reporter = &stage->reporter;
	bool must_wait = answer->verdict == STAGE_REPEAT && answer->run == reporter->run;

	reporter->answers++;
	reporter->run = answer->run;
	reporter->first_run = answer->first_run;
	reporter->is_accepted = answer->verdict <= STAGE_MISSED;
	if (answer->verdict <= STAGE_FORKED) {
		reporter->revision = answer->revision;
		if (answer->tenure != reporter->tenure)
			stage_check_source(stage);
		reporter->tenure = answer->tenure;
	}
	if (answer->verdict == STAGE_READ_MARK || answer->verdict == STAGE_REPEAT) {
		stage_source_report_within(stage, must_wait ? REPEAT_AFTER : 0);
		return;
	}
	if (stage->phase == STAGE_LEAVING) {
		if (reporter->activity == STAGE_LEAVES || answer->verdict == STAGE_STANDBY)
			reporter->verdict = STAGE_STANDBY;
		stage_source_report_within(stage, 0);
		return;
	}
	if (stage_must_bind_mark(stage)) {
		stage_source_report_within(stage, 0); /* which first reads the mark */
		return;
	}
	if (answer->verdict != reporter->verdict)
		stage_notify(stage, (struct stage_notice){STAGE_NOTICE_VERDICT, .answer = answer});
	reporter->verdict = answer->verdict;
	if (stage->flow == STAGE_HALTED)
		reporter->first = answer->first;
	obey(stage, answer);
	if (stage->phase == STAGE_WORKING)
		check_idle(stage, answer);
}

bool stage_source_on_result(struct stage *stage, const struct client_fact *fact)
{
	struct stage_answer answer;

	if (fact->ticket != stage->reporter.ticket)
		return true;
	stage->reporter.ticket = 0;
	if (fact->reason != OK)
		return false;
	if (stage_answer_decode(fact->bytes, &answer) != OK || answer.verdict == STAGE_MALFORMED) {
		stage_fail_request(stage, STAGE_SOURCE, ERROR_MALFORMED);
		return false;
	}
	if (answer.verdict == STAGE_GATED) {
		stage_fail_request(stage, STAGE_SOURCE, ERROR_OLDER_MEMBER);
		return false;
	}
	if (answer.verdict != STAGE_REPEAT)
		stage_link_note_progress(stage, STAGE_SOURCE);
	on_answer(stage, &answer);
	return true;
}
