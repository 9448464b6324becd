/*
 * window.c - which records a producer keeps in memory, and when that memory applies backpressure to the input.
 *
 *      without retention     from the slowest account on, up to STREAM_BACKLOG_BYTES_MAX or STREAM_LAG_BYTES_MAX
 *      retention in memory   the last options.keep bytes, and more while a reader needs them
 *      on disk               a cache for readers that are nearly up to date; it never blocks the input
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/wire/limits.h"

#define CACHE_BYTES_MAX (12u * MIB)

/* A subscriber that sent SUBSCRIBE acknowledges nothing before it leaves. */
static bool lacks_acks(const struct subscription *subscription)
{
	return subscription->reader == NULL && subscription->crew == NULL;
}

static uint64_t slowest_of(const struct producer *producer)
{
	uint64_t slowest = crews_behind(producer);

	LIST_EACH (node, &producer->readers)
		if (reader_of(node)->account->cursor < slowest)
			slowest = reader_of(node)->account->cursor;
	for (size_t i = 0;
		producer->options.tell_undelivered && producer->options.keep == 0 && i < producer->subscriptions.count; i++)
		if (lacks_acks(subscription_at(producer, i)) && subscription_at(producer, i)->account->cursor < slowest)
			slowest = subscription_at(producer, i)->account->cursor;
	return slowest;
}

static size_t capacity_of(const struct producer *producer)
{
	if (producer->past != NULL)
		return CACHE_BYTES_MAX;
	return producer->options.keep > STREAM_BACKLOG_BYTES_MAX ? producer->options.keep : STREAM_BACKLOG_BYTES_MAX;
}

/* With SLOW_BLOCK and without retention, a full window blocks the input for consumers that are away or catching up. An
 * up-to-date consumer fills its link long before that, unless its filter matches few records; its part of the window may be
 * dropped. */
static bool may_block_input(const struct producer *producer)
{
	if (producer->options.on_slow != SLOW_BLOCK)
		return false;
	for (size_t i = 0; i < producer->subscriptions.count; i++)
		if (subscription_at(producer, i)->account->cursor < subscription_at(producer, i)->joined_at)
			return true;
	return producer->away > 0;
}

static bool is_crowded(const struct producer *producer)
{
	const struct backlog *backlog = &producer->backlog;

	if (producer->past != NULL)
		return false;
	if (producer->options.keep > 0)
		return producer->options.on_slow == SLOW_BLOCK && backlog->bytes >= capacity_of(producer) &&
			backlog_bytes_from(backlog, producer->slowest) >= capacity_of(producer);
	return crews_are_full(producer) || (backlog->bytes >= STREAM_BACKLOG_BYTES_MAX && may_block_input(producer));
}

/* Whether a connected consumer without a filter has yet to acknowledge a record of the oldest block. */
static bool is_oldest_in_transit(const struct producer *producer)
{
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *subscription = subscription_at(producer, i);

		if (subscription->reader != NULL && subscription->criteria == NULL &&
			subscription->account->cursor < backlog_oldest_end(&producer->backlog))
			return true;
	}
	return false;
}

/* Flow control does not count the part of a lag that was compressed. */
static size_t lag_max(const struct producer *producer)
{
	return STREAM_LAG_BYTES_MAX + (queue_is_empty(&producer->compressor.results) ? 0 : COMPRESSED_LAG_MAX);
}

/* Is there a block before `sequence` that has to be dropped, although a reader has not acknowledged it? */
static bool must_evict(const struct producer *producer, uint64_t sequence)
{
	if (producer->backlog.bytes < capacity_of(producer) || backlog_oldest_end(&producer->backlog) > sequence)
		return false;
	if (producer->options.keep > 0)
		return producer->options.on_slow != SLOW_BLOCK || producer->past != NULL;
	if (producer->options.on_slow == SLOW_BLOCK && producer->past == NULL && producer->backlog.bytes < lag_max(producer) &&
		is_oldest_in_transit(producer))
		return false;
	return !may_block_input(producer) && backlog_oldest_end(&producer->backlog) <= crews_behind(producer);
}

/* A subscriber without acknowledgements cannot lag by a whole window, so it has these records. */
static void drop_oldest(struct producer *producer)
{
	uint64_t end = backlog_oldest_end(&producer->backlog);

	for (size_t i = 0; producer->options.keep == 0 && i < producer->subscriptions.count; i++)
		if (lacks_acks(subscription_at(producer, i)) && subscription_at(producer, i)->account->cursor < end)
			subscription_at(producer, i)->account->cursor = end;
	write_off_due(producer);
	backlog_drop_oldest(&producer->backlog);
}

/* Beside connected groups, a consumer that cannot return is awaited only until the window is full. */
static void forget_stopped(struct producer *producer)
{
	LIST_EACH_SAFE (node, after, &producer->readers)
		if (reader_of(node)->subscription == NULL && !reader_of(node)->may_return)
			reader_forget(reader_of(node));
}

void window_update(struct producer *producer)
{
	bool was_crowded = producer->is_crowded;

	write_off_due(producer);
	producer->slowest = slowest_of(producer);
	backlog_trim(&producer->backlog, producer->slowest, producer->options.keep);
	if (producer->options.keep > 0 && producer_first(producer) > producer->ledger.first) {
		ledger_expire(&producer->ledger, producer_first(producer));
		crews_expire(producer);
		producer->slowest = slowest_of(producer);
	}
	producer->is_crowded = is_crowded(producer);
	producer_note_full(producer, was_crowded, producer->is_crowded);
}

void window_pass_filtered(struct producer *producer)
{
	for (size_t i = 0; producer->filtering > 0 && i < producer->subscriptions.count; i++)
		if (subscription_at(producer, i)->reader != NULL && subscription_at(producer, i)->skipped > 0)
			reader_take(subscription_at(producer, i)->reader, subscription_at(producer, i)->account->cursor);
}

void window_add(struct producer *producer, msec now, const struct backlog_batch *batch)
{
	if (producer->options.keep == 0 && producer->slowest == UINT64_MAX && producer->peekers.count == 0)
		return;
	backlog_index_time(&producer->backlog, now, batch->sequence);
	backlog_add(&producer->backlog, batch, &producer->stamp);
	peekers_take_batch(producer, batch->sequence);
	window_pass_filtered(producer);
	if (producer->away > 0 && producer->subscriptions.count > 0 && producer->past == NULL &&
		backlog_bytes_from(&producer->backlog, producer->slowest) >= capacity_of(producer))
		forget_stopped(producer);
	while (must_evict(producer, batch->sequence))
		drop_oldest(producer);
	window_update(producer);
}

void window_check(const struct producer *producer)
{
	ASSERT(producer->slowest == slowest_of(producer));
	ASSERT(producer->is_crowded == is_crowded(producer));
	ASSERT(backlog_first(&producer->backlog, producer->next) <= producer->next);
	ASSERT(producer->backlog.from == producer->backlog.end || producer->backlog.end == producer->next);
	backlog_check(&producer->backlog);
}
