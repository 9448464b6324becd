/*
 * stage_test.c - chains and merges of stages, with two copies of each, while streams and processes fail.
 *
 *     stage_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * README.md lists the checks.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stage_sim.h"

static constexpr uint64_t SEEDS = 100;
static constexpr msec TICK = 20;
static constexpr msec FAULTS_UNTIL = 20000;
static constexpr msec FINISH_WITHIN = 120000;

static const char *const counter_name[STAGE_SIM_COUNTERS] = {"appends", "refused appends", "standbys", "returns to a mark",
	"halved outputs", "dismissed records", "reset marks", "recoveries", "restores", "copied marks", "disk rollbacks",
	"stops at a fork", "stops at a gap", "complete stages"};

/* The source and the target of each stage: a chain, a merge, and two paths into one stream. */
static const size_t layouts[][STAGE_SIM_STAGES][2] = {
	{{0, 1}, {1, 2}, {2, 3}},
	{{0, 2}, {1, 2}, {2, 3}},
	{{0, 1}, {0, 2}, {1, 2}},
};

/* What a seed enables, besides crashes, elections and partitions. */
struct swarm {
	bool rolls_back[STAGE_SIM_STREAMS]; /* by a recovery, a restore or a copy of the disks */
	bool trims, skips, resets, renames;
};

static bool one_in(struct stage_world *world, uint64_t count)
{
	return stage_sim_draw(world, count) == 0;
}

/* ---- publishers ---- */

static bool is_target(const struct stage_world *world, const struct model_stream *stream)
{
	for (size_t n = 0; n < STAGE_SIM_STAGES; n++)
		if (world->stage[n].target == stream)
			return true;
	return false;
}

static void publish(struct stage_world *world, struct model_stream *stream)
{
	struct stream_command append = {STREAM_APPEND, .batch.count = 1 + stage_sim_draw(world, 6)};
	struct buffer records = {};

	bytes_put_be64(append.id.byte, rng_next(&world->rng));
	for (uint64_t n = 0; n < append.batch.count; n++)
		stage_sim_put_record(&records, stage_sim_value(rng_next(&world->rng)));
	append.batch.records = buffer_bytes(&records);
	model_stream_commit(stream, &append);
	buffer_fini(&records);
}

/* ---- the operator ---- */

static void operate(struct stage_world *world, const struct model_stage *stage, const struct group_checkpoint *group,
	struct group_operation operation)
{
	stage_sim_log(world, "operation on stage", (size_t)(stage - world->stage), operation.kind);
	operation.group = stage->group;
	operation.after = group_receipts_count(group->receipts);
	(void)leader_operate(stage->source->leader, world->now, ++world->tickets, &operation, &stage->source->out);
}

static void unblock(struct stage_world *world, const struct model_stage *stage, const struct group_checkpoint *group)
{
	uint64_t offset = group->records.record[0].offset;
	bool dismisses = stage_sim_is_poison(stage, model_run_record(stage->source->view.run, offset)->value) &&
		!one_in(world, 4);
	uint8_t encoded[sizeof offset];

	bytes_put_be64(encoded, offset);
	operate(world, stage, group,
		(struct group_operation){dismisses ? OPERATION_DISMISS : OPERATION_RETRY,
			.offsets = bytes_of(encoded, sizeof encoded)});
	world->count[STAGE_SEEN_DISMISSALS] += dismisses;
}

/* A rewind that goes backward must have no effect. */
static void skip_records(struct stage_world *world, struct model_stage *stage, const struct group_checkpoint *group)
{
	const struct stream_extents *source = model_stream_extents(stage->source);
	uint64_t offset = u64_min(u64_less(group->cursor + stage_sim_draw(world, 8), 4), source->next);
	bool dismisses_losses = group->lost > 0;

	stage->skips_before = u64_max(stage->skips_before, u64_max(dismisses_losses ? 0 : offset, source->first));
	operate(world, stage, group,
		dismisses_losses
			? (struct group_operation){OPERATION_DISMISS, .is_for_all = true, .flags = OPERATION_SPARES_FAILED}
			: (struct group_operation){OPERATION_REWIND, .offset = offset});
}

static void reset_mark(struct stage_world *world, struct model_stage *stage)
{
	uint64_t offset = u64_less(stage->source->view.next, stage_sim_draw(world, 12));

	stage_sim_log(world, "reset of stage", (size_t)(stage - world->stage), offset);
	model_stream_commit(stage->target,
		&(struct stream_command){STREAM_SET_MARK, .mark = {bytes_of_text(stage->mark_name), offset}});
	stage->may_miss |= stage->source->is_work_queue;
	world->count[STAGE_SEEN_RESETS]++;
}

static void tend(struct stage_world *world, const struct swarm *swarm, struct model_stage *stage)
{
	bool has_faults = world->now < world->faults_until;
	struct group_checkpoint group;

	if (!stage->source->leader || !model_stream_read_group(stage->source, &stage->group, &group))
		return;
	if (group.records.count > 0 && group.records.record[0].state == CHECKPOINT_FAILED)
		unblock(world, stage, &group);
	else if (group.is_on_hold || (has_faults && one_in(world, 40)))
		operate(world, stage, &group,
			(struct group_operation){.kind = group.is_on_hold ? OPERATION_RESUME : OPERATION_PAUSE});
	else if (has_faults && swarm->skips && one_in(world, 20))
		skip_records(world, stage, &group);
	else if (has_faults && swarm->resets && one_in(world, 30))
		reset_mark(world, stage);
	checkpoint_records_fini(&group.records);
}

/* ---- faults ---- */

/* The operator stops the stages of the old name first, so none of their requests arrives later. */
static void rename_source(struct stage_world *world, const struct model_stream *stream)
{
	char name = (char)('a' + stage_sim_draw(world, 3));

	for (struct stage_copy *copy = world->copy; copy < world->copy + STAGE_SIM_COPIES; copy++) {
		if (copy->stage->source != stream)
			continue;
		stage_copy_kill(copy);
		model_stream_depose(copy->stage->target);
		copy->stage->mark_name[2] = name;
	}
	stage_sim_drop_requests(world);
	stage_sim_log(world, "new name of stream", (size_t)(stream - world->stream), (uint64_t)(name - 'a'));
}

static void roll_back(struct stage_world *world, const struct swarm *swarm, struct model_stream *stream)
{
	bool restores = stream->backup.view.run && one_in(world, 2);
	/* These three can remove the record that shows a rollback of the disks, or skip the comparison. */
	bool hides_disk_rollback = swarm->trims || swarm->skips || swarm->resets;

	if (restores && swarm->renames)
		rename_source(world, stream);
	if (restores)
		model_stream_restore(stream);
	else if (!hides_disk_rollback && one_in(world, 2))
		model_stream_roll_back_disks(stream);
	else
		model_stream_recover(stream);
	for (struct model_stage *stage = world->stage; stage < world->stage + STAGE_SIM_STAGES; stage++) {
		stage->may_fork |= stage->source == stream;
		stage->may_miss |= (stage->source->is_work_queue || swarm->trims) &&
			(stage->target == stream || (stage->source == stream && restores));
	}
}

static void trim(struct stage_world *world, struct model_stream *stream)
{
	model_stream_commit(stream,
		&(struct stream_command){STREAM_TRIM, .offset = u64_less(stream->view.next, stage_sim_draw(world, 20))});
	for (struct model_stage *stage = world->stage; stage < world->stage + STAGE_SIM_STAGES; stage++)
		stage->may_miss |= stage->source == stream;
}

static void disturb_stream(struct stage_world *world, const struct swarm *swarm)
{
	size_t number = stage_sim_draw(world, STAGE_SIM_STREAMS);
	struct model_stream *stream = &world->stream[number];
	uint64_t kind = stage_sim_draw(world, 10);

	if (kind < 2)
		model_stream_depose(stream);
	else if (kind == 2)
		stream->stalled_until = world->now + (msec)stage_sim_draw(world, 1500);
	else if (kind < 5)
		model_stream_save(stream);
	else if (kind < 7 && !swarm->trims)
		model_stream_overtake_backup(stream);
	else if (kind == 6)
		trim(world, stream);
	else if (kind > 7 && swarm->rolls_back[number])
		roll_back(world, swarm, stream);
}

/* The longer faults outlast a lease, so that both copies work at once. */
static void disturb_copy(struct stage_world *world)
{
	struct stage_copy *copy = &world->copy[stage_sim_draw(world, STAGE_SIM_COPIES)];
	msec until = msec_min(world->now + (msec)stage_sim_draw(world, 2 * STAGE_LEASE), world->faults_until);
	uint64_t kind = stage_sim_draw(world, 6);

	if (kind == 0) {
		stage_copy_kill(copy);
	} else if (kind == 1) {
		copy->paused_until = until;
	} else if (kind < 4) {
		copy->cut_until[kind == 2 ? STAGE_SOURCE : STAGE_TARGET] = until;
	} else if (copy->is_running) {
		stage_on_signal(&copy->machine, world->now, SIGTERM);
		copy->has_input = true;
	}
}

/* ---- a run ---- */

/* A stream that deletes records gets its groups first, as from `create-group --into`. */
static void create_group(const struct model_stage *stage)
{
	struct buffer encoded = {};

	checkpoint_encode(&(struct group_checkpoint){.criteria = buffer_bytes(&stage->criteria),
				  .mode.order = ORDER_TOTAL,
				  .stage = {.target = bytes_of_text("target"), .revision = 1},
				  .epoch = 1},
		&encoded);
	model_stream_commit(stage->source,
		&(struct stream_command){STREAM_PUT_GROUP, stage->group, .version = 1, .bytes = buffer_bytes(&encoded)});
	stage->source->log_floor = stage->source->log.count;
	buffer_fini(&encoded);
}

static struct swarm set_up(struct stage_world *world)
{
	const size_t(*layout)[2] = layouts[stage_sim_draw(world, sizeof layouts / sizeof layouts[0])];
	const struct criterion selected = {CRITERION_PREFIX, .value = bytes_of(&STAGE_SIM_SELECTED, 1)};
	struct swarm swarm = {};

	swarm.trims = one_in(world, 5);
	swarm.skips = one_in(world, 4);
	swarm.resets = one_in(world, 4);
	swarm.renames = !swarm.resets && one_in(world, 2); /* a mark that an operator has set does not name its source */
	list_init(&world->requests);
	for (size_t n = 0; n < STAGE_SIM_STREAMS; n++) {
		swarm.rolls_back[n] = one_in(world, 2);
		model_stream_init(&world->stream[n], world, one_in(world, 3));
	}
	for (size_t n = 0; n < STAGE_SIM_STAGES; n++) {
		struct model_stage *stage = &world->stage[n];

		*stage = (struct model_stage){.source = &world->stream[layout[n][0]],
			.target = &world->stream[layout[n][1]],
			.name = {(char)('0' + n)},
			.mark_name = {(char)('0' + n), '@', 'a'},
			.group = {{(uint8_t)(1 + n)}},
			.is_mirror = one_in(world, 3)};
		if (one_in(world, 3))
			ASSERT(criteria_encode(&selected, 1, &stage->criteria) == OK);
		if (stage->source->is_work_queue || swarm.trims)
			create_group(stage);
	}
	for (size_t n = 0; n < STAGE_SIM_COPIES; n++) {
		world->copy[n] = (struct stage_copy){.world = world, .stage = &world->stage[n % STAGE_SIM_STAGES]};
		list_init(&world->copy[n].calls);
	}
	return swarm;
}

static void step(struct stage_world *world, const struct swarm *swarm)
{
	world->now += TICK;
	if (world->now < world->faults_until && one_in(world, 25))
		disturb_stream(world, swarm);
	if (world->now < world->faults_until && world->has_copied_mark && one_in(world, 3))
		roll_back(world, swarm, world->has_copied_mark); /* a repetition of that request may still be on its way */
	world->has_copied_mark = nullptr;
	if (world->now < world->faults_until && one_in(world, 100))
		disturb_copy(world);
	for (struct model_stream *stream = world->stream; stream < world->stream + STAGE_SIM_STREAMS; stream++) {
		if (world->now < world->faults_until && stream->leader && !is_target(world, stream) && one_in(world, 40))
			publish(world, stream);
		model_stream_turn(stream);
	}
	if (one_in(world, 6))
		tend(world, swarm, &world->stage[stage_sim_draw(world, STAGE_SIM_STAGES)]);
	for (size_t n = 0; n < STAGE_SIM_COPIES; n++)
		stage_copy_turn(&world->copy[n]);
	stage_sim_deliver_requests(world);
}

static bool has_ended(const struct stage_world *world)
{
	for (const struct model_stage *stage = world->stage; stage < world->stage + STAGE_SIM_STAGES; stage++)
		if (!stage->has_stopped && !stage_sim_is_complete(world, stage))
			return false;
	return true;
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct stage_world *world = memory_new(sizeof *world);

	*world = (struct stage_world){.faults_until = FAULTS_UNTIL, .is_verbose = is_verbose, .count = count};
	rng_init(&world->rng, seed);
	const struct swarm swarm = set_up(world);

	while (!world->failure && (world->now < FAULTS_UNTIL || world->now % 1000 != 0 || !has_ended(world))) {
		step(world, &swarm);
		stage_sim_expect(world, world->now < FAULTS_UNTIL + FINISH_WITHIN, "a stage neither finishes nor stops");
	}
	for (size_t n = 0; n < STAGE_SIM_COPIES; n++)
		stage_copy_kill(&world->copy[n]);
	for (size_t n = 0; n < STAGE_SIM_STAGES; n++) {
		count[STAGE_SEEN_COMPLETE] += !world->stage[n].has_stopped;
		buffer_fini(&world->stage[n].criteria);
	}
	for (size_t n = 0; n < STAGE_SIM_STREAMS; n++)
		model_stream_fini(&world->stream[n]);
	stage_sim_drop_requests(world);
	const char *failure = world->failure;

	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, STAGE_SIM_COUNTERS};

static void the_default_seeds_pass(void **)
{
	char name[] = "stage_test", *argv[] = {name, nullptr};

	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, nullptr, nullptr);
}
