/* publisher_test.c - single decisions of a publisher and its spool. tests/sim/publisher_test.c adds consumers and faults. */
#include "client/publish/publisher.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "tests/sim/sim.h"
#include "tests/sim/sim_journal.h"

struct scene {
	struct sim *sim;
	struct sim_journal journal;
	struct publisher publisher;
	enum publisher_fed fed;
	bool is_blocked; /* the owner's output */
	unsigned notices[SPOOL_NOTICE_NOT_IMPORTED + 1];
};

static enum publisher_fed feed(void *self, msec now)
{
	(void)now;
	return ((struct scene *)self)->fed;
}

static enum publisher_input input(void *self)
{
	(void)self;
	return PUBLISHER_INPUT_EMPTY;
}

static bool is_flushed(void *self)
{
	return !((struct scene *)self)->is_blocked;
}

static void notify(void *self, msec now, enum publisher_event event)
{
	(void)self;
	(void)now;
	(void)event;
}

static void on_notice(void *self, struct spool_notice notice)
{
	((struct scene *)self)->notices[notice.kind]++;
}

static int set_up(void **state)
{
	static const struct publisher_ops ops = {.feed = feed, .input = input, .is_flushed = is_flushed, .notify = notify};
	struct scene *scene = memory_new(sizeof *scene);
	struct past past = sim_journal_open(&scene->journal);
	struct producer_options options = {.keep = 4096, .past = &past, .stores_groups = true, .max_stall = MSEC_NEVER};
	struct spool spool = {.ops = &sim_journal_ops, .journal = &scene->journal, .notify = on_notice, .listener = scene};

	scene->journal.capacity = 1u << 20;
	scene->sim = sim_new(&sim_defaults);
	sim_start(scene->sim, 0, false);
	spool.node = scene->sim->node[0].node;
	spool.producer = node_produce(spool.node, 0, "orders", &options);
	publisher_init(&scene->publisher, 0,
		&(struct publisher_options){&ops, scene, .wait = MSEC_NEVER, .deadline = MSEC_NEVER}, spool);
	*state = scene;
	return 0;
}

static int tear_down(void **state)
{
	struct scene *scene = *state;

	publisher_fini(&scene->publisher);
	sim_free(scene->sim);
	sim_journal_fini(&scene->journal);
	memory_free(scene);
	return 0;
}

static void expect_phase(struct scene *scene, msec now, enum publisher_phase phase)
{
	assert_true(publisher_turn(&scene->publisher, now));
	assert_int_equal(scene->publisher.phase, phase);
}

static void a_follower_ends_only_at_a_stop_and_closes_after_its_output(void **state)
{
	struct scene *scene = *state;

	scene->publisher.options.follows = true;
	scene->fed = PUBLISHER_FED_ALL;
	scene->is_blocked = true;
	expect_phase(scene, 0, PUBLISHER_RUNNING);
	assert_true(publisher_stop(&scene->publisher, 1, 2000));
	expect_phase(scene, 1, PUBLISHER_ENDING);
	expect_phase(scene, 2, PUBLISHER_ENDING);
	scene->is_blocked = false;
	assert_false(publisher_turn(&scene->publisher, 3));
}

static void a_cut_byte_stream_gets_no_end_and_the_first_cause_counts(void **state)
{
	struct scene *scene = *state;

	expect_phase(scene, 0, PUBLISHER_RUNNING);
	assert_true(publisher_stop(&scene->publisher, 1, 2000));
	scene->fed = PUBLISHER_FED_CUT;
	expect_phase(scene, 1, PUBLISHER_BROKEN);
	publisher_fail_storage(&scene->publisher, 2);
	assert_int_equal(scene->publisher.cause, PUBLISHER_STOPPED);
}

static void a_shared_input_waits_for_all_streams_on_a_small_disk(void **state)
{
	struct spool *spool = &((struct scene *)*state)->publisher.spool;

	assert_in_range(spool_may_read_shared(spool, 0, true), 2, 1u << 19);
	assert_int_equal(spool_may_read_shared(spool, 1, true), 0);
	spool->other_streams = 63;
	assert_int_equal(spool_may_read_shared(spool, 0, true), 1);
	assert_int_equal(spool_may_read_shared(spool, 0, false), 0);
}

static void a_failed_journal_is_reported_once_and_loses_only_sole_copies(void **state)
{
	struct scene *scene = *state;
	struct spool *spool = &scene->publisher.spool;
	struct spool_batch collected = sim_journal_batch(0, 5);
	uint64_t synced;

	collected.stamp.origin = stamp_origin_new(&(struct id){{1}}, NULL);
	spool_write(spool, 0, collected);
	stamp_drop(&collected.stamp);
	spool_write(spool, 0, sim_journal_batch(5, 3));
	scene->journal.error = EIO;
	spool_turn(spool, 1);
	spool_stop_importing(spool);
	assert_int_equal(spool->phase, SPOOL_FAILED);
	assert_int_equal(spool_close(spool, 2, spool_last_limits(spool), &synced).lost, 3);
	assert_int_equal(synced, 0);
	assert_int_equal(scene->notices[SPOOL_NOTICE_FAILED], 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_signal_cuts_a_byte_stream_unless_its_file_was_read_to_the_end(void **state)
{
	(void)state;
	for (enum record_form form = RECORD_FORM_LINES; form < RECORD_FORM_MIXED; form++) {
		bool is_bytes = form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE;

		assert_int_equal(publisher_judge_stop(form, EXTENT_OPEN), is_bytes ? PUBLISHER_FED_CUT : PUBLISHER_FED_SOME);
		assert_int_equal(publisher_judge_stop(form, EXTENT_PIPE_END), PUBLISHER_FED_CUT);
		assert_int_equal(publisher_judge_stop(form, EXTENT_ENDLESS), PUBLISHER_FED_CUT);
		assert_int_equal(publisher_judge_stop(form, EXTENT_FILE_END), PUBLISHER_FED_ALL);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_follower_ends_only_at_a_stop_and_closes_after_its_output),
		TEST(a_cut_byte_stream_gets_no_end_and_the_first_cause_counts),
		TEST(a_shared_input_waits_for_all_streams_on_a_small_disk),
		TEST(a_failed_journal_is_reported_once_and_loses_only_sole_copies),
		cmocka_unit_test(a_signal_cuts_a_byte_stream_unless_its_file_was_read_to_the_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
