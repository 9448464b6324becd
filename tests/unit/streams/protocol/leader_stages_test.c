/* The consumer group of a stage at a leader. The test plays the log. tests/sim/stage_test.c checks the positions. */
#include "mesh.h"

#include "streams/protocol/leader.h"

static constexpr uint64_t RUN = (uint64_t)1 << 32 | 1;
static constexpr uint64_t SECOND_RUN = (uint64_t)2 << 32 | 2;
static constexpr uint64_t THIRD_RUN = (uint64_t)3 << 32 | 3;
static constexpr uint64_t OTHER_RUN = (uint64_t)3 << 32 | 4;
static constexpr uint64_t RECORDS = 10;
static constexpr msec BACKOFF = 100;
static const struct id group = {{1}};

struct bench {
	struct streams *streams;
	struct outbox out;
	struct producer *leader;
	struct past past;
	msec now;
	struct buffer checkpoint;
	uint64_t version;
	bool has_answer;
	struct stage_answer answer;
	struct group_result result;
	uint64_t operations;
};

static void take_checkpoint(void *self, const struct stored_group *stored, uint64_t)
{
	struct bench *bench = self;

	buffer_assign(&bench->checkpoint, stored->checkpoint);
	bench->version = stored->version;
}

static void take_answer(void *self, uint64_t, const struct stage_answer *answer)
{
	((struct bench *)self)->has_answer = true;
	((struct bench *)self)->answer = *answer;
}

static void take_result(void *self, uint64_t, const struct group_result *result)
{
	((struct bench *)self)->result = *result;
}

static void turn(struct bench *bench)
{
	(void)leader_serve_stages(bench->leader, bench->now, take_answer, bench);
	(void)leader_put_checkpoints(bench->leader, bench->now, take_checkpoint, bench, &bench->out);
	leader_report_results(bench->leader, bench->now, take_result, bench);
	streams_ops.check(bench->streams);
}

static void commit(struct bench *bench)
{
	assert_true(leader_on_checkpoint(bench->leader, bench->now,
		&(struct stored_group){group, bench->version, buffer_bytes(&bench->checkpoint)}, &bench->out));
	turn(bench);
}

static void wait_for(struct bench *bench, msec span)
{
	bench->now += span;
	turn(bench);
	commit(bench);
}

static void elect(struct bench *bench)
{
	if (bench->leader)
		producer_free(bench->streams, bench->leader, &bench->out);
	bench->leader = producer_new(bench->streams, bench->now,
		&(struct producer_options){.stream = {{2}},
			.is_leader = true,
			.keep = MIB,
			.past = &bench->past,
			.tries_max = GROUP_DELAY_ATTEMPTS + 1,
			.backoff = {BACKOFF, BACKOFF},
			.max_stall = MSEC_NEVER,
			.linger = MSEC_NEVER});
	leader_set_capabilities(bench->leader, SKILLS_OF_0_8 | SKILL_V0_9);
	commit(bench);
}

/* It has the revision of the last answer, and no mark. */
static struct stage_report report_of(const struct bench *bench, uint64_t holder, enum stage_activity activity)
{
	return (struct stage_report){.claim = {group, holder, .label = bytes_of_text("g")},
		.target = bytes_of_text("out"),
		.revision = bench->answer.revision,
		.network = 1,
		.run = RUN,
		.checked_in = bench->answer.tenure,
		.activity = activity,
		.failure = WORK_FAILURE(1)};
}

static enum stage_verdict send_report(struct bench *bench, struct stage_report report)
{
	bench->has_answer = !leader_report_stage(bench->leader, bench->now, 1, &report, &bench->answer);
	wait_for(bench, 0);
	assert_true(bench->has_answer);
	return bench->answer.verdict;
}

static struct group_result operate(struct bench *bench, struct group_operation operation)
{
	operation.group = group;
	operation.after = bench->operations;
	assert_true(leader_operate(bench->leader, bench->now, 100 + bench->operations, &operation, &bench->out));
	wait_for(bench, 0);
	bench->operations += operation.kind != OPERATION_INSPECT && bench->result.verdict == OPERATION_DONE;
	return bench->result;
}

static struct group_backlog backlog_of(const struct bench *bench)
{
	struct group_backlog backlog = {};

	assert_true(producer_next_backlog(bench->leader, bench->now, &backlog));
	return backlog;
}

/* The source has the first `runs` of these, and no group. */
static struct bench *bench_new(size_t runs)
{
	static const struct stream_run run[] = {{RUN, 0}, {SECOND_RUN, 3}, {THIRD_RUN, 8}};
	struct bench *bench = memory_new(sizeof *bench);

	bench->past = (struct past){.next = RECORDS, .run = run, .runs = runs};
	bench->streams = streams_new(&(struct streams_options){.seed = 1}, 0);
	elect(bench);
	return bench;
}

static int set_up(void **state)
{
	struct bench *bench = *state = bench_new(1);

	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_IS_IDLE)), STAGE_PROCEED);
	return 0;
}

static int tear_down(void **state)
{
	struct bench *bench = *state;

	streams_free(bench->streams);
	outbox_fini(&bench->out);
	buffer_fini(&bench->checkpoint);
	memory_free(bench);
	return 0;
}

static void a_standby_gets_the_lease_when_it_expires_or_ends(void **state)
{
	struct bench *bench = *state;

	elect(bench);
	wait_for(bench, STAGE_LEASE - 1);
	assert_int_equal(backlog_of(bench).members, 1);
	assert_int_equal(send_report(bench, report_of(bench, 2, STAGE_IS_IDLE)), STAGE_STANDBY);
	wait_for(bench, 1);
	assert_int_equal(backlog_of(bench).members, 0);
	assert_int_equal(send_report(bench, report_of(bench, 2, STAGE_IS_IDLE)), STAGE_PROCEED);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_LEAVES)), STAGE_STANDBY);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_IS_IDLE)), STAGE_STANDBY);
	assert_int_equal(send_report(bench, report_of(bench, 2, STAGE_LEAVES)), STAGE_STANDBY);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_IS_IDLE)), STAGE_PROCEED);
}

static void a_failure_counts_once_and_the_last_attempt_blocks(void **state)
{
	struct bench *bench = *state;

	for (uint64_t attempts = 1; attempts <= GROUP_DELAY_ATTEMPTS; attempts++) {
		const struct stage_report failure = report_of(bench, 1, STAGE_HAS_FAILED);

		assert_int_equal(send_report(bench, failure), STAGE_DELAYED);
		assert_in_range(bench->answer.wait, BACKOFF, 2 * BACKOFF);
		wait_for(bench, bench->answer.wait);
		assert_int_equal(send_report(bench, failure), STAGE_PROCEED);
		assert_int_equal(bench->answer.attempts, attempts);
	}
	assert_int_equal(backlog_of(bench).delay.kind, DELAY_RETRYING);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_HAS_FAILED)), STAGE_BLOCKED);
	elect(bench);
	assert_int_equal(backlog_of(bench).blocked, 1);
	assert_int_equal(operate(bench, (struct group_operation){OPERATION_DISMISS, .is_for_all = true}).records, 1);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_IS_IDLE)), STAGE_PROCEED);
	assert_int_equal(bench->answer.offset, 1);
}

static void a_pause_waits_until_the_stage_is_idle(void **state)
{
	struct bench *bench = *state;

	assert_int_equal(operate(bench, (struct group_operation){.kind = OPERATION_PAUSE}).running, 1);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_IS_BUSY)), STAGE_PAUSED);
	elect(bench);
	assert_int_equal(operate(bench, (struct group_operation){.kind = OPERATION_INSPECT}).running, 1);
	assert_int_equal(send_report(bench, report_of(bench, 1, STAGE_IS_IDLE)), STAGE_PAUSED);
	assert_int_equal(operate(bench, (struct group_operation){.kind = OPERATION_INSPECT}).running, 0);
}

static void a_rewind_only_goes_forward_and_an_answer_awaits_its_commit(void **state)
{
	struct bench *bench = *state;
	const struct stage_report report = report_of(bench, 1, STAGE_IS_BUSY);

	assert_true(leader_operate(bench->leader, 0, 99, &(struct group_operation){OPERATION_REWIND, group, .offset = 4},
		&bench->out));
	bench->has_answer = !leader_report_stage(bench->leader, 0, 1, &report, &bench->answer);
	turn(bench);
	assert_false(bench->has_answer);
	commit(bench);
	assert_int_equal(bench->answer.offset, 4);
	assert_int_equal(operate(bench, (struct group_operation){OPERATION_REWIND, .offset = 3}).verdict,
		OPERATION_FOLLOWS_MARK);
	assert_int_equal(backlog_of(bench).records, RECORDS - 4);
}

static void a_stage_that_moves_no_mark_is_reported(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_BUSY);

	for (; bench->now < GROUP_DELAY_AFTER; wait_for(bench, STAGE_REPORT_EVERY)) {
		assert_int_equal(backlog_of(bench).delay.kind, DELAY_NONE);
		assert_int_equal(send_report(bench, report), STAGE_PROCEED);
	}
	assert_int_equal(backlog_of(bench).delay.kind, DELAY_NO_PROGRESS);
	report.mark = (struct stage_mark){RUN, 2};
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
	assert_int_equal(backlog_of(bench).delay.kind, DELAY_NONE);
	assert_int_equal(backlog_of(bench).finished, 2);
}

static void after_a_rollback_only_a_reset_mark_is_accepted(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_IDLE);

	report.mark = (struct stage_mark){RUN, RECORDS + 1};
	assert_int_equal(send_report(bench, report), STAGE_FORKED);
	elect(bench);
	report.mark.offset = RECORDS; /* as if the source had grown */
	assert_int_equal(send_report(bench, report), STAGE_FORKED);
	report.mark = (struct stage_mark){.offset = 1};
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
	assert_int_equal(bench->answer.offset, 1);
	report.revision = bench->answer.revision;
	report.mark = (struct stage_mark){RUN, 2};
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
}

static void a_running_stage_detects_a_rollback_that_new_records_hide(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_BUSY);

	report.mark = (struct stage_mark){RUN, 1};
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
	report.mark.offset = 2;
	report.revision = bench->answer.revision + 1;
	assert_int_equal(send_report(bench, report), STAGE_FORKED);
	report.revision = bench->answer.revision;
	assert_int_equal(send_report(bench, report), STAGE_FORKED);
	assert_int_equal(bench->answer.offset, 1);
}

static void a_mark_that_was_checked_under_another_leader_moves_nothing(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_BUSY);

	report.mark = (struct stage_mark){RUN, 5};
	elect(bench);
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
	assert_int_equal(bench->answer.offset, 0);
	report.checked_in = bench->answer.tenure;
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
	assert_int_equal(bench->answer.offset, 5);
}

static void a_copy_for_another_network_is_no_standby(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 2, STAGE_IS_IDLE);

	report.network = 2;
	assert_int_equal(send_report(bench, report), STAGE_OTHER_NETWORK);
	wait_for(bench, STAGE_LEASE);
	assert_int_equal(send_report(bench, report), STAGE_PROCEED);
}

static void a_copy_repeats_shared_records_only_if_an_operator_has_decided_that(void **)
{
	static const struct stream_run seeded[] = {{RUN, 0}, {OTHER_RUN, 3}}; /* from the source's backup */
	static const struct stream_run saved[] = {{RUN, 0}, {SECOND_RUN, 3}}; /* the source is from its backup */
	static const struct {
		const struct stream_run *target;
		struct stage_mark mark;
		enum claim_start start;
		enum stage_verdict verdict;
		uint64_t offset;
	} cases[] = {
		{seeded, {}, CLAIM_FROM_OLDEST, STAGE_SHARED, 3},
		{seeded, {}, CLAIM_FROM_OFFSET, STAGE_PROCEED, 0},
		{seeded, {RUN, 2}, CLAIM_FROM_OLDEST, STAGE_PROCEED,
			0}, /* it was repeating them when the source was recovered */
		{saved, {}, CLAIM_FROM_OLDEST, STAGE_SHARED, 8},
		{saved, {RUN, 3}, CLAIM_FROM_OLDEST, STAGE_SHARED, 8},
		{saved, {RUN, 3}, CLAIM_FROM_OFFSET, STAGE_SHARED, 8},
		{saved, {RUN, 6}, CLAIM_FROM_OLDEST, STAGE_SHARED, 8},
		{saved, {RUN, 9}, CLAIM_FROM_OLDEST, STAGE_FORKED, 8},
		{saved, {OTHER_RUN, 5}, CLAIM_FROM_OLDEST, STAGE_FORKED, 8},
		{saved, {0, 2}, CLAIM_FROM_OLDEST, STAGE_PROCEED, 2},
		{saved, {THIRD_RUN, 2}, CLAIM_FROM_OLDEST, STAGE_PROCEED, 0},
	};

	for (size_t n = 0; n < sizeof cases / sizeof cases[0]; n++) {
		struct bench *bench = bench_new(3);
		struct stage_report report = report_of(bench, 1, STAGE_IS_IDLE);
		struct buffer runs = {};

		stream_runs_put(&runs, cases[n].target, 2);
		report.target_runs = buffer_bytes(&runs);
		report.run = THIRD_RUN;
		report.mark = cases[n].mark;
		report.claim.start = cases[n].start;
		if (send_report(bench, report) == STAGE_READ_MARK) {
			report.revision = bench->answer.revision;
			(void)send_report(bench, report);
		}
		assert_int_equal(bench->answer.verdict, cases[n].verdict);
		assert_int_equal(bench->answer.offset, cases[n].offset);
		buffer_fini(&runs);
		(void)tear_down(&(void *){bench});
	}
}

static void the_position_counts_only_in_runs_that_a_lost_one_can_descend_from(void **)
{
	static const struct {
		uint64_t count, first_run, offset;
	} cases[] = {{2, RUN, 3}, {3, RUN, 8}, {9, RUN, 8}, {9, OTHER_RUN, 0}};

	for (size_t n = 0; n < sizeof cases / sizeof cases[0]; n++) {
		struct bench *bench = bench_new(3);
		struct stage_report report = report_of(bench, 1, STAGE_IS_IDLE);

		report.run = THIRD_RUN;
		report.mark.offset = RECORDS;
		assert_int_equal(send_report(bench, report), STAGE_PROCEED);
		report.revision = bench->answer.revision;
		report.mark.run = cases[n].count << 32 | 99;
		report.mark_first_run = cases[n].first_run;
		assert_int_equal(send_report(bench, report), STAGE_FORKED);
		assert_int_equal(bench->answer.offset, cases[n].offset);
		(void)tear_down(&(void *){bench});
	}
}

static void a_report_needs_the_present_run(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_IDLE);

	report.run = 0;
	assert_int_equal(send_report(bench, report), STAGE_REPEAT);
	assert_int_equal(bench->answer.run, RUN);
	assert_int_equal(bench->answer.first_run, RUN);
}

static void setting_the_same_target_keeps_a_rewind_and_no_target_hides_a_rollback(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_IDLE);

	(void)operate(bench, (struct group_operation){OPERATION_REWIND, .offset = 4});
	(void)operate(bench, (struct group_operation){OPERATION_EDIT, .target = report.target});
	assert_int_equal(backlog_of(bench).records, RECORDS - 4);

	report.mark = (struct stage_mark){RUN, RECORDS + 1};
	assert_int_equal(send_report(bench, report), STAGE_FORKED);
	report.target = bytes_of_text("other");
	(void)operate(bench, (struct group_operation){OPERATION_EDIT, .target = report.target});
	report.mark.offset = RECORDS; /* as if the source had grown */
	assert_int_equal(send_report(bench, report), STAGE_READ_MARK);
	report.revision = bench->answer.revision;
	assert_int_equal(send_report(bench, report), STAGE_FORKED);
}

static void the_group_refuses_claims_and_other_targets(void **state)
{
	struct bench *bench = *state;
	struct stage_report report = report_of(bench, 1, STAGE_IS_IDLE);
	struct stream_lease_request request = {STREAM_LEASE_CLAIM,
		.claim = {group, stream_holder_new(1, STREAM_LEASE_TTL_MIN), .count = 1}};

	assert_int_equal(leader_request_lease(bench->leader, 0, 1, &request), STREAM_LEASE_CONFLICT);
	request.kind = STREAM_LEASE_CANCEL;
	assert_int_equal(leader_request_lease(bench->leader, 0, 1, &request), STREAM_LEASE_NO_GROUP);
	report.target = bytes_of_text("other");
	assert_int_equal(send_report(bench, report), STAGE_OTHER_GROUP);
	assert_true(bytes_equal(bench->answer.target, bytes_of_text("out")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_standby_gets_the_lease_when_it_expires_or_ends, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_failure_counts_once_and_the_last_attempt_blocks, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_pause_waits_until_the_stage_is_idle, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_rewind_only_goes_forward_and_an_answer_awaits_its_commit, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_stage_that_moves_no_mark_is_reported, set_up, tear_down),
		cmocka_unit_test_setup_teardown(after_a_rollback_only_a_reset_mark_is_accepted, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_running_stage_detects_a_rollback_that_new_records_hide, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_mark_that_was_checked_under_another_leader_moves_nothing, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_copy_for_another_network_is_no_standby, set_up, tear_down),
		cmocka_unit_test(a_copy_repeats_shared_records_only_if_an_operator_has_decided_that),
		cmocka_unit_test(the_position_counts_only_in_runs_that_a_lost_one_can_descend_from),
		cmocka_unit_test_setup_teardown(a_report_needs_the_present_run, set_up, tear_down),
		cmocka_unit_test_setup_teardown(setting_the_same_target_keeps_a_rewind_and_no_target_hides_a_rollback, set_up,
			tear_down),
		cmocka_unit_test_setup_teardown(the_group_refuses_claims_and_other_targets, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
