/* stage_sim_oracle.c - see stage_sim.h. */
#include <inttypes.h>
#include <stdio.h>

#include "core/base/minmax.h"
#include "tests/sim/stage_sim.h"

void stage_sim_expect(struct stage_world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

void stage_sim_log(const struct stage_world *world, const char *event, size_t subject, uint64_t number)
{
	if (world->is_verbose)
		printf("%6" PRId64 " %s %zu: %" PRIu64 "\n", world->now, event, subject, number);
}

/* ---- the filters ---- */

void stage_sim_put_record(struct buffer *records, uint64_t value)
{
	uint8_t record[STAGE_SIM_RECORD_SIZE];

	bytes_put_be64(record, value);
	cbor_put_bytes(records, bytes_of(record, sizeof record));
}

uint64_t stage_sim_value(uint64_t random)
{
	return (uint64_t)(STAGE_SIM_SELECTED + (random % 4 == 0)) << 56 | random >> 8;
}

static struct rng hash_of(const struct model_stage *stage, uint64_t value)
{
	struct rng rng;

	rng_init(&rng, value + (uint64_t)stage->name[0]);
	return rng;
}

bool stage_sim_is_poison(const struct model_stage *stage, uint64_t value)
{
	struct rng rng = hash_of(stage, value);

	return !stage->is_mirror && rng_below(&rng, 40) == 0;
}

size_t stage_sim_filter(const struct model_stage *stage, uint64_t value, uint64_t out[STAGE_SIM_OUTPUTS_MAX])
{
	struct rng rng = hash_of(stage, ~value);
	size_t count = stage->is_mirror ? 1 : rng_below(&rng, STAGE_SIM_OUTPUTS_MAX + 1);

	for (size_t i = 0; i < count; i++)
		out[i] = stage->is_mirror ? value : stage_sim_value(rng_next(&rng));
	return count;
}

/* ---- the targets ---- */

static const struct model_mark *mark_of(const struct stage_world *world, const struct model_stage *stage)
{
	return &stage->target->view.stage[stage - world->stage];
}

/* If the stage's records before *end finish with the output for this value, moves *end before that output. */
static bool take_output(const struct stage_world *world, const struct model_stage *stage, uint64_t value, uint64_t *end)
{
	bool is_selected = stage->criteria.size == 0 || value >> 56 == STAGE_SIM_SELECTED;
	uint64_t output[STAGE_SIM_OUTPUTS_MAX], at = *end;
	size_t missing = is_selected && !stage_sim_is_poison(stage, value) ? stage_sim_filter(stage, value, output) : 0;

	while (missing > 0 && at > mark_of(world, stage)->reset_at) {
		const struct model_record *record = model_run_record(stage->target->view.run, --at);

		if (record->writer == (size_t)(stage - world->stage) && record->value != output[--missing])
			return false;
	}
	*end = missing == 0 ? at : *end;
	return missing == 0;
}

/* Whether the stage's records since the last reset are exactly the output for the records of the run before `next`. */
static bool has_output_of(const struct stage_world *world, const struct model_stage *stage, const struct model_run *run,
	uint64_t next)
{
	const struct model_mark *mark = mark_of(world, stage);
	uint64_t end = stage->target->view.next;

	for (uint64_t offset = next; offset-- > mark->reset_to;)
		if (!take_output(world, stage, model_run_record(run, offset)->value, &end) && offset >= stage->skips_before)
			return false;
	while (end > mark->reset_at)
		if (model_run_record(stage->target->view.run, --end)->writer == (size_t)(stage - world->stage))
			return false;
	return true;
}

void stage_sim_check_append(struct stage_world *world, const struct model_stage *stage)
{
	struct stage_mark mark = mark_of(world, stage)->mark;
	struct model_run *const *run = stage->source->runs.item;
	bool matches = false;

	for (size_t n = 0; n < stage->source->runs.count && !matches; n++)
		matches = run[n]->number == mark.run && mark.offset <= run[n]->records.count &&
			has_output_of(world, stage, run[n], mark.offset);
	stage_sim_expect(world, matches, "a target differs from the filter of its source");
}

/* The offset up to which the source has the records of the mark's run. STAGE_OFFSET_UNKNOWN: the run is not an ancestor. */
static uint64_t shared_end(const struct model_stage *stage, struct stage_mark mark)
{
	uint64_t shared = stage->source->view.next;

	if (stage->source->had_disk_rollback) /* the mark's number no longer names one history */
		return STAGE_OFFSET_UNKNOWN;
	for (const struct model_run *run = stage->source->view.run; run; run = run->parent) {
		if (run->number == mark.run)
			return shared;
		shared = u64_min(shared, run->base);
	}
	return STAGE_OFFSET_UNKNOWN;
}

/* A copy that has run during the faults may report a mark that its target has lost since. */
void stage_sim_check_stop(const struct stage_copy *copy, const struct stage_answer *answer)
{
	struct stage_world *world = copy->world;
	struct model_stage *stage = copy->stage;
	struct stage_mark mark = mark_of(world, stage)->mark;
	bool is_final = copy->machine.started_at > world->faults_until;
	uint64_t shared = is_final ? shared_end(stage, mark) : STAGE_OFFSET_UNKNOWN;

	if (answer->verdict == STAGE_FORKED && shared < mark.offset)
		stage_sim_expect(world, stage->may_fork && answer->offset == shared,
			"a stage names another offset than the fork");
	else if (answer->verdict == STAGE_FORKED)
		stage_sim_expect(world, stage->may_fork && shared == STAGE_OFFSET_UNKNOWN,
			"a stage stops although its source has the history of its mark");
	else if (answer->verdict == STAGE_MISSED)
		stage_sim_expect(world, stage->may_miss && answer->offset < answer->first,
			"a stage stops although its source has lost no record that it needs");
	else
		stage_sim_expect(world, false, "a stage is refused");
	if (answer->verdict == STAGE_FORKED && is_final && !stage->source->had_disk_rollback && mark.run != 0)
		stage_sim_expect(world, answer->offset <= stage->source->view.run->base,
			"a stage names an offset that skips records of the present run");
	world->count[answer->verdict == STAGE_FORKED ? STAGE_SEEN_FORKS : STAGE_SEEN_MISSES]++;
	stage->has_stopped |= is_final;
}

bool stage_sim_is_complete(const struct stage_world *world, const struct model_stage *stage)
{
	const struct stream_extents *source = model_stream_extents(stage->source);
	struct group_checkpoint group;

	if (!model_stream_read_group(stage->source, &stage->group, &group))
		return false;
	struct checkpoint_summary summary = checkpoint_summarize(&group, source->first, source->next);

	checkpoint_records_fini(&group.records);
	return summary.backlog + summary.failed + summary.lost == 0 &&
		stage_mark_equal(group.stage.confirmed, mark_of(world, stage)->mark) &&
		has_output_of(world, stage, stage->source->view.run, source->next);
}
