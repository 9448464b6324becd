/* consume_check.c - the invariants of consume.h. */
#include "client/consume/consume_internal.h"

static void check_phase(const struct consume *consume)
{
	const struct consume_options *options = &consume->options;

	ASSERT(!consume_is_reading(consume) || (consume->status == 0 && consume->signal == 0 && !consume->is_refused));
	ASSERT(consume->deadline <= options->deadline);
	ASSERT(consume->phase != CONSUME_DRAINING || (consume->signal != 0 && consume->status > CONSUME_EXIT_NO));
	ASSERT(options->count == 0 || consume->records <= options->count);
	ASSERT(consume->missed == 0 || consume->flaw != CONSUME_FLAW_NONE);
	/* No command starts after a signal. */
	if (consume->phase == CONSUME_DRAINING || consume->phase == CONSUME_STOPPING)
		ASSERT(!consume_has_input(consume) && batch_queue_count(&consume->runner.queued) == 0 &&
			consume->member.prefetch.records == 0);
	if (consume->phase < CONSUME_PARTED)
		return;
	ASSERT(consume_runner_is_idle(consume));
	ASSERT(consume->status > CONSUME_EXIT_NO || consume->flaw == CONSUME_FLAW_NONE);
}

static void check_runner(const struct consume *consume)
{
	const struct consume_runner *runner = &consume->runner;
	uint64_t slot_max = consume->options.batch.size > 0 ? consume->options.batch.size : runner->depth;
	size_t running = 0;

	for (size_t i = 0; i < consume->options.parallel; i++) {
		const struct runner_record *record = queue_first(&runner->slot[i].records, sizeof *record);
		size_t load = runner_slot_load(&runner->slot[i]);

		ASSERT(load <= slot_max);
		for (size_t n = 0; n < load; n++)
			ASSERT(record[n].number <= runner->started && (n == 0 || record[n - 1].number < record[n].number));
		running += load;
	}
	ASSERT(running == runner->running);
	ASSERT(running + batch_queue_count(&runner->queued) + runner->room <= consume->options.parallel * slot_max);
	ASSERT(consume_has_input(consume) == (runner->input.left > 0));
	/* A plain consumer has one mark for each command, and never passes one that has not succeeded. */
	if (consume_has_commands(consume) && !consume_is_member(consume))
		ASSERT(consume->acks.delivered == runner->started &&
			consume->acks.processed <= runner->started - consume_runner_unfinished(consume));
}

void consume_check(const struct consume *consume)
{
	check_phase(consume);
	check_runner(consume);
	readings_check(&consume->readings);
	ASSERT(consume->acks.processed <= consume->acks.delivered);
	ASSERT(queue_is_empty(&consume->acks.marks) == (consume->acks.due == MSEC_NEVER));
	ASSERT(!consume_reports_each(consume) || consume->acks.delivered == 0);
	ASSERT(consume_is_member(consume) || (consume->member.returned.count == 0 && consume->member.prefetch.records == 0));
	for (size_t i = 0; i < consume->options.stream_count; i++) {
		ASSERT((consume->source[i].consumer == NULL) == (consume->phase == CONSUME_CLOSED));
		ASSERT(consume->source[i].leader != LEADER_CONNECTED || !id_is_zero(&consume->source[i].replicated));
	}
}
