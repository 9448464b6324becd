/* consume_commands.c - what the results of commands mean for the consumer and for its producers. */
#include <signal.h>

#include "client/consume/consume_internal.h"
#include "core/work/attempt_rule.h"

void consume_return(struct consume *consume, link_id link, struct range offsets)
{
	for (uint64_t offset = offsets.first; offset < offsets.end; offset++)
		node_done(consume->options.node, link, offset, TASK_NOT_STARTED);
	number_table_put(&consume->member.returned, link, consume);
}

static void request_records(struct consume *consume)
{
	struct number_table *returned = &consume->member.returned;

	for (size_t i = 0; i < returned->count;) {
		link_id link = returned->slot[i].key;

		if (!solo_may_request(&consume->member.solo, link)) {
			i++;
			continue;
		}
		node_request(consume->options.node, link);
		number_table_remove(returned, link);
	}
}

/* Returns false if the command's output cannot be read. */
static bool send_reply(const struct consume *consume, const struct runner_record *record)
{
	[[gnu::cleanup(buffer_fini)]] struct buffer reply = {};

	if (record->reply < 0 || !consume_commands(consume)->take_reply(consume->options.self, record->reply, &reply))
		return false;
	node_answer(consume->options.node, record->link, record->offset, buffer_bytes(&reply));
	return true;
}

/* A rejection or a release concerns the record, so it does not slow the member down. */
static void report_failure(struct consume *consume, const struct runner_record *record, const struct member_failure *failed)
{
	if (failed->scope != FAILED_BATCH_REST && !failed->failure.is_rejected && failed->failure.status != WORK_POSTPONED &&
		breaker_fail(&consume->member.breaker, 0, record->offset))
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_SLOWED});
	node_fail(consume->options.node, record->link, record->offset, failed);
}

void consume_report(struct consume *consume, const struct runner_record *record, enum task_outcome result,
	const struct member_failure *failed)
{
	if (!consume_is_member(consume))
		return;
	if (result != TASK_DONE && record->reply >= 0)
		(void)consume_commands(consume)->take_reply(consume->options.self, record->reply, NULL);
	if (result == TASK_FAILED) {
		report_failure(consume, record, failed);
	} else if (result != TASK_DONE) {
		number_table_put(&consume->member.returned, record->link, consume);
		node_done(consume->options.node, record->link, record->offset, result);
	} else if (consume->options.subscription.answers && !send_reply(consume, record)) {
		report_failure(consume, record, &(struct member_failure){.failure = WORK_FAILURE(0)});
	} else {
		breaker_succeed(&consume->member.breaker);
		node_done(consume->options.node, record->link, record->offset, TASK_DONE);
	}
}

/* A batch may mix streams, so the records of other groups return too. */
static void return_queued_at_pause(struct consume *consume)
{
	for (size_t i = 0; i < consume->options.stream_count; i++) {
		struct consume_source *source = &consume->source[i];
		bool was_on_hold = source->is_on_hold;

		source->is_on_hold = consumer_is_on_hold(source->consumer);
		if (source->is_on_hold && !was_on_hold)
			consume->records -= consume_runner_return_queued(consume);
	}
}

void consume_start_no_more(struct consume *consume)
{
	const struct runner_input *input = &consume->runner.input;

	ASSERT(!consume_is_reading(consume));
	(void)consume_take_prefetched(consume);
	uint64_t dropped = consume_runner_return_queued(consume) + input->left, first = input->first + input->index;

	if (consume_has_input(consume) && consume_is_member(consume))
		consume_return(consume, input->link, (struct range){first, first + input->left});
	consume_runner_drop_input(consume);
	consume->records -= dropped;
	if (dropped > 0)
		readings_cut(&consume->readings);
}

static void stop_at_failure(struct consume *consume)
{
	if (!consume_is_member(consume))
		readings_cut(&consume->readings);
	if (consume->status <= CONSUME_EXIT_NO) {
		consume_notify(consume, (struct consume_notice){.kind = CONSUME_STOPPED_BY_FAILURE});
		consume_abort(consume, CONSUME_EXIT_DATA);
	}
}

/* Returns as consume_runner_start. A member gets a message for each free slot, so it takes all before it polls again. */
static int start_commands(struct consume *consume)
{
	bool has_work = consume_take_prefetched(consume) || consume_has_input(consume) ||
		batch_queue_count(&consume->runner.queued) > 0;

	if (has_work && !consume_commands(consume)->follow_output(consume->options.self))
		return CONSUME_EXIT_IO;
	while (consume_has_input(consume)) {
		int status = consume_runner_start(consume);

		if (status != 0)
			return status;
		if (!consume_is_member(consume) || consume_has_input(consume))
			break;
		if (!consume_take_prefetched(consume) && consume->runner.room > 0) {
			(void)consume_pull(consume);
			(void)consume_take_prefetched(consume);
		}
	}
	return batch_queue_count(&consume->runner.queued) > 0 ? consume_runner_start_batches(consume) : 0;
}

/* A failed command ends the consumer, unless a consumer group retries its record. */
bool consume_run_commands(struct consume *consume)
{
	bool had_input = consume_has_input(consume);
	struct runner_news news = consume_runner_poll(consume);

	if (news.interrupted > 0)
		readings_cut(&consume->readings);
	if (news.status == 128 + SIGPIPE && consume->signal == 0)
		consume->signal = SIGPIPE;
	if (news.status != 0)
		consume_abort(consume, news.status);
	if (news.failed > 0 && (consume->options.is_strict || !consume_is_member(consume)))
		stop_at_failure(consume);
	if (consume_is_member(consume))
		return_queued_at_pause(consume);
	int status = start_commands(consume);

	if (status != 0) {
		readings_cut(&consume->readings);
		consume_abort(consume, status);
	}
	solo_turn(&consume->member.solo, consume->now, consume_runner_is_idle(consume));
	if (consume_wants_records(consume))
		request_records(consume);
	return had_input && !consume_has_input(consume);
}
