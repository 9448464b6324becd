/*
 * streams_check.c - every invariant of the machine, in executable form. Simulators and fuzzers call it after each
 * step.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "streams/protocol/source.h"

/* A link and its user point at each other, or neither does. */
static void check_link(const struct stream_link *link, link_id key)
{
	ASSERT(link->id == key);
	ASSERT((link->role == LINK_SUBSCRIBER) == (link->subscription != NULL));
	ASSERT((link->role == LINK_SOURCE) == (link->source != NULL));
	ASSERT((link->role == LINK_WAITING) == (link->waits_for != NULL));
	ASSERT(link->wish.criteria == NULL || link->role == LINK_WAITING || link->seeks != NULL || link->is_held);
	ASSERT(!link->is_held || link->role == LINK_GUEST);
	ASSERT(link->seeks == NULL || link->role == LINK_GUEST);
	ASSERT((link->role != LINK_GUEST && link->role != LINK_REFUSED) || stream_timer_is_set(&link->timer));
	ASSERT(link->role != LINK_CLOSED || !stream_timer_is_set(&link->timer));
	ASSERT(link->role != LINK_SOURCE || !queue_is_empty(&link->deferred) || !stream_timer_is_set(&link->timer));
	ASSERT(link->expansion <= link->uncredited);
	ASSERT(link->subscription == NULL || link->subscription->link == link);
	ASSERT(link->source == NULL || link->source->link == link);
	if (link->role == LINK_SUBSCRIBER || link->role == LINK_SOURCE)
		ASSERT((link->id % 2 == 1) == (link->role == LINK_SUBSCRIBER));
}

static void check_queue(const struct subscription *subscription)
{
	const struct queue *queue = &subscription->queue;
	const struct queued *queued = queue->item;
	uint64_t records = 0;
	size_t bytes = 0, late_bytes = 0, batches = 0;

	ASSERT(queue->first <= queue->count && queue->count <= queue->capacity);
	for (size_t i = queue->first; i < queue->count; i++) {
		records += queued[i].records;
		batches += queued[i].records > 0;
		bytes += blob_size(queued[i].message);
		late_bytes += queued[i].is_late ? blob_size(queued[i].message) : 0;
	}
	ASSERT(subscription->queued_records == records && subscription->queued_bytes == bytes);
	ASSERT(subscription->late_bytes == late_bytes);
	ASSERT(queue_is_empty(queue) || subscription_is_full(subscription));
	/* An empty queue takes any batch. */
	ASSERT(subscription->catches_up || batches <= 1 || records <= subscription->producer->options.buffer);
}

static void check_line(const struct producer *producer)
{
	size_t waiting = 0;

	LIST_EACH_OF(const struct stream_link, link, place, &producer->waiting) {
		ASSERT(link->role == LINK_WAITING && link->waits_for == producer);
		waiting++;
	}
	ASSERT(waiting == producer->waiting_count && waiting <= producer->options.waiting_max);
	ASSERT(waiting == 0 || producer->subscriptions.count == producer->options.subscribers_max);
	ASSERT(waiting == 0 || !producer->ended);
}

static void check_subscription(const struct subscription *subscription, const struct producer *producer)
{
	const struct producer_options *options = &producer->options;

	ASSERT(subscription->producer == producer);
	ASSERT(subscription->link->subscription == subscription);
	ASSERT(subscription->tally.count <= producer->next || subscription->crew != NULL);   /* what failed is given again */
	ASSERT(subscription->tally.bytes >= subscription->tally.count);
	check_queue(subscription);
	ASSERT(subscription->outlet.in_flight.bytes <= subscription->outstanding);
	ASSERT(queue_is_empty(&subscription->outlet.held) || producer->compressor.state != COMPRESSOR_IDLE);
	ASSERT(subscription->ended == producer->ended || subscription->lags || (producer->ended && subscription->crew != NULL));
	ASSERT(subscription->lags == list_is_linked(&subscription->lagging_place));
	ASSERT(!subscription->lags || (subscription->crew == NULL && subscription->unsent <= producer->next));
	ASSERT(record_cursor_is_empty(&subscription->excerpt) || (subscription->lags && subscription->excerpt.offset == subscription->unsent));
	/* Whatever has a time limit has a running timer. */
	if (subscription->outstanding > 0 && options->max_stall != MSEC_NEVER)
		ASSERT(stream_timer_is_set(&subscription->timer));
	if (subscription->outstanding == 0 && subscription->ended && subscription->producer->ended && options->linger != MSEC_NEVER)
		ASSERT(stream_timer_is_set(&subscription->timer));
}

static void check_producer(const struct producer *producer, const struct id *key)
{
	size_t full = 0, filtering = 0;

	ASSERT(id_equal(&producer->options.stream, key));
	ASSERT(producer->subscriptions.count <= producer->options.subscribers_max);
	ASSERT(producer->ledger.next == producer->next);
	for (size_t i = 0; i < producer->subscriptions.count; i++) {
		const struct subscription *subscription = producer->subscriptions.slot[i].value;

		ASSERT(subscription->link->id == producer->subscriptions.slot[i].key);
		check_subscription(subscription, producer);
		full += subscription_holds_up(subscription);
		filtering += subscription->criteria != NULL || subscription->crew != NULL;
	}
	TABLE_EACH (const struct subscription, peeker, &producer->peekers) {
		ASSERT(subscription_peeks(peeker) && peeker->link->subscription == peeker && !stream_timer_is_set(&peeker->timer));
		check_queue(peeker);
	}
	/* The counts that producer_has_room relies on must be what a search would find. */
	ASSERT(producer->full == full + producer->is_crowded);
	ASSERT(producer->choked == (producer->full > 0));
	ASSERT(producer->filtering == filtering);
	ledger_check(&producer->ledger);
	window_check(producer);
	readers_check(producer);
	crews_check(producer);
	check_line(producer);
}

static void check_facts(const struct queue *facts)
{
	for (size_t i = facts->first; i < facts->count; i++) {
		const struct streams_fact *fact = (const struct streams_fact *)facts->item + i;

		ASSERT((fact->producer == NULL) != (fact->consumer == NULL));
		if (fact->kind != CONSUMER_LOST || fact->reason != ERROR_NOT_ALLOWED)
			ASSERT((fact->kind == CONSUMER_BATCH || fact->kind == PRODUCER_UNDELIVERED || fact->kind == PRODUCER_GAVE_UP ||
				fact->kind == PRODUCER_ANSWER) == (fact->message != NULL));
		ASSERT(fact->message == NULL || fact->message->references > 0);
	}
}

void streams_check(const void *self)
{
	const struct streams *streams = self;

	for (size_t i = 0; i < streams->links.count; i++)
		check_link(streams->links.slot[i].value, streams->links.slot[i].key);
	for (size_t i = 0; i < streams->producers.count; i++)
		check_producer(streams->producers.slot[i].value, &streams->producers.slot[i].key);
	LIST_EACH(node, &streams->consumers)
		consumer_check(LIST_OF(node, struct consumer, place));
	check_facts(&streams->facts);
}
