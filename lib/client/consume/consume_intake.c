/* consume_intake.c - pulls the facts of the node, and hands their records to the output or to the commands. */
#include "client/consume/consume_internal.h"
#include "core/base/minmax.h"

static constexpr size_t PENDING_MAX = (size_t)512 * 1024; /* bytes of output at which backpressure starts */
static constexpr int TURN_FACTS = 64; /* that one turn handles, before the network is served again */

/* Each producer may use the full capacity of a member, so several of them together can exceed it. */
static void refuse_batch(struct consume *consume, const struct streams_fact *batch)
{
	consume_return(consume, batch->link, (struct range){batch->sequence, batch->sequence + batch->count});
	blob_drop(batch->message);
}

static void take_batch(struct consume *consume, const struct streams_fact *batch)
{
	const struct consume_options *options = &consume->options;
	uint64_t wanted = options->count > 0 ? options->count - consume->records : UINT64_MAX;
	uint64_t count = u64_min(batch->count, wanted);

	if (consume_reports_each(consume)) {
		count = u64_min(count, consume->runner.room);
		if (consumer_is_on_hold(batch->consumer) ||
			!solo_admit(&consume->member.solo, batch, consume_runner_is_idle(consume)) || count == 0) {
			refuse_batch(consume, batch);
			return;
		}
		if (count < batch->count)
			consume_return(consume, batch->link,
				(struct range){batch->sequence + count, batch->sequence + batch->count});
	}
	struct consume_source *source = consume_source_of(consume, batch);

	options->driver->prepare(options->self, source, batch);
	source->has_ended = false;
	consume->timers.probed_at = 0;
	consume->timers.last_record_at = consume->now;
	consume->records += count;
	consume->bytes += batch->records.size;
	if (consume_has_commands(consume))
		consume_runner_give(consume, batch, count);
	else
		consume_write(consume, batch, count);
	if (count == wanted)
		consume_finish(consume, CONSUME_EXIT_YES);
}

static struct prefetch_member member_state(const struct consume *consume)
{
	bool prefetches = consume->options.prefetch > 0 && consume_is_reading(consume);

	return (struct prefetch_member){
		.limit = prefetches ? consume->options.subscription.room * consume->readings.running.count : 0,
		.has_free_slot = consume->runner.room > 0 && !consume_has_input(consume),
		.solo = &consume->member.solo,
		.breaker = &consume->member.breaker};
}

static void on_batch(struct consume *consume, const struct streams_fact *batch)
{
	struct prefetch_member state = member_state(consume);

	node_consumed(consume->options.node, batch->link, blob_size(batch->message));
	if (!prefetch_put(&consume->member.prefetch, &state, batch))
		take_batch(consume, batch);
}

/* The last commands of a member may run for a long time. Other members can have the records that arrive meanwhile. */
static void refuse_all(struct consume *consume)
{
	struct node_fact fact;

	while (node_next_fact(consume->options.node, &fact)) {
		if (fact.kind == NODE_STREAM && fact.stream.kind == CONSUMER_BATCH) {
			node_consumed(consume->options.node, fact.stream.link, blob_size(fact.stream.message));
			refuse_batch(consume, &fact.stream);
		} else if (fact.kind == NODE_STREAM) {
			blob_drop(fact.stream.message);
		}
	}
}

bool consume_pull(struct consume *consume)
{
	const struct consume_options *options = &consume->options;
	struct node_fact fact;

	if (!consume_is_reading(consume) && consume_reports_each(consume))
		refuse_all(consume);
	for (int i = 0; i < TURN_FACTS && consume_pending(consume) < PENDING_MAX; i++) {
		if (consume_has_input(consume) || !consume_is_reading(consume) || !node_next_fact(options->node, &fact))
			return false;
		if (options->driver->intercept(options->self, &fact) || fact.kind != NODE_STREAM)
			continue;
		if (fact.stream.kind == CONSUMER_BATCH) {
			on_batch(consume, &fact.stream);
		} else {
			consume_on_event(consume, &fact.stream);
			blob_drop(fact.stream.message);
		}
	}
	return true;
}

bool consume_take_prefetched(struct consume *consume)
{
	struct prefetch_member state = member_state(consume);
	struct streams_fact record;
	enum prefetch_action action;

	while ((action = prefetch_take(&consume->member.prefetch, &state, consume->options.node, &record)) == PREFETCH_RETURN) {
		refuse_batch(consume, &record);
		stamp_drop(&record.stamp);
	}
	if (action == PREFETCH_WAIT)
		return false;
	take_batch(consume, &record);
	stamp_drop(&record.stamp);
	return true;
}

bool consume_wants_records(const struct consume *consume)
{
	struct prefetch_member state = member_state(consume);

	return consume_is_reading(consume) &&
		(consume->runner.room > 0 || prefetch_room(&consume->member.prefetch, &state) > 0);
}
