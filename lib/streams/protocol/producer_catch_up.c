/*
 * producer_catch_up.c - replays the backlog, from memory or from disk, to a plain consumer that lags.
 *
 * A block is sent unchanged where possible. It is split at a change of stamp, at the subscriber's limit, around an oversized
 * record, before records that a predecessor acknowledged, where the rate limit requires it, and around a compressed batch.
 * Messages are queued and then pushed, because the caller may have no clock.
 */
#include "streams/protocol/streams_internal.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "core/base/minmax.h"

/* Returns how many of the next `max` records fit one message, and deducts them from *allowed, the rate limit's budget. */
static uint64_t piece_length(const struct subscription *subscription, uint64_t max, uint64_t *allowed)
{
	struct bytes rest = subscription->excerpt.rest, record;
	uint64_t count = 0;

	if (*allowed == UINT64_MAX && rest.size <= subscription->record_max)
		return max;
	for (; count < max && records_next(&rest, &record); count++) {
		if (!criteria_match(subscription->criteria, record))
			continue;
		if (*allowed == 0 || record.size > subscription->record_max)
			break;
		*allowed -= *allowed != UINT64_MAX;
	}
	return count;
}

static bool next_compressed(struct subscription *subscription, struct compressed_batch *out)
{
	return subscription->criteria == NULL && stream_link_has_extensions(subscription->link) &&
		record_cursor_next_compressed(&subscription->excerpt, out);
}

/* The offset at which the next compressed batch starts or ends; UINT64_MAX: the subscriber gets none. */
static uint64_t compressed_boundary(struct subscription *subscription)
{
	struct compressed_batch next;

	if (!next_compressed(subscription, &next))
		return UINT64_MAX;
	return next.first > subscription->excerpt.offset ? next.first : next.first + next.count;
}

static bool is_compressed_piece(struct subscription *subscription, uint64_t count, struct compressed_batch *out)
{
	return next_compressed(subscription, out) && out->first == subscription->excerpt.offset && out->count == count;
}

/* Shortens a leader's piece to the window, or to one record. Returns 0 if that record waits for a permit. */
static uint64_t fit_window(struct subscription *subscription, uint64_t count)
{
	struct bytes all = subscription->excerpt.rest, rest = all, record = {0};
	struct compressed_batch compressed;
	uint64_t fitting = 0;

	if (subscription->producer->memory == NULL || all.size <= subscription->window ||
		(is_compressed_piece(subscription, count, &compressed) && compressed.records.size <= subscription->window))
		return count;
	while (fitting < count && records_next(&rest, &record) && all.size - rest.size <= subscription->window)
		fitting++;
	if (fitting > 0)
		return fitting;
	return !criteria_match(subscription->criteria, record) || permit_request_when_ready(subscription, record.size);
}

static struct blob *batch_of(const struct record_run *piece)
{
	struct blob *message = blob_new(BATCH_HEADROOM, piece->records.size);

	memcpy(message->data + message->end, piece->records.data, piece->records.size);
	message->end += piece->records.size;
	stream_wire_batch(message, piece->sequence, piece->count);
	return message;
}

static void send_piece(struct subscription *subscription, uint64_t count, const struct stamp *stamp, struct outbox *out)
{
	struct record_cursor *record_cursor = &subscription->excerpt;
	bool is_whole = record_cursor->offset == record_cursor->first && record_cursor->offset + count == record_cursor->end;
	struct offer offer = {.records = count, .is_late = true, .is_queued = true, .stamp = stamp};
	struct record_run piece = {.sequence = record_cursor->offset, .count = count};
	struct compressed_batch compressed;
	bool is_compressed = is_compressed_piece(subscription, count, &compressed);
	uint64_t sent = subscription->tally.count;
	bool accepted;

	piece.records = record_cursor_advance(record_cursor, count);
	if (subscription->criteria != NULL) {
		accepted = producer_send_picked(subscription, 0, &piece, &offer, out);
	} else {
		if (subscription->skipped > 0) /* BATCH has no field for the skipped count */
			subscription_queue(subscription, stream_wire_next(piece.sequence, subscription->skipped));
		subscription->skipped = 0;
		if (is_compressed)
			offer.message = stream_wire_compressed(piece.sequence, count, compressed.records);
		else
			offer.message = is_whole ? blob_keep(record_cursor->message) : batch_of(&piece);
		offer.digest = checksum_of(piece.records);
		offer.bytes = piece.records.size;
		accepted = subscription_offer(subscription, 0, &offer, out);
		blob_drop(offer.message);
	}
	ASSERT(accepted);
	if (subscription->tally.count > sent)
		subscription->permit.last_piece = piece.sequence;
}

/* The first NEXT keeps records that the criteria left out from counting as part of the gap. */
static void skip_oversized(struct subscription *subscription, size_t size)
{
	uint64_t offset = subscription->excerpt.offset;

	if (subscription->skipped > 0)
		subscription_queue(subscription, stream_wire_next(offset, subscription->skipped));
	subscription_queue(subscription, stream_wire_oversized(offset, size));
	subscription_queue(subscription, stream_wire_next(offset + 1, 0));
	subscription->skipped = 0;
	subscription->dropped++;
	if (!subscription_peeks(subscription))
		subscription->account->has_gaps = subscription->producer->past != NULL;
	record_cursor_advance(&subscription->excerpt, 1);
}

static struct range next_skip(const struct subscription *subscription)
{
	if (subscription->reader == NULL)
		return ranges_next(&subscription->finished, subscription->unsent);
	return succession_next_skip(&subscription->producer->ledger.succession, subscription->key, subscription->unsent);
}

/* Skips the records that other consumers acknowledged, as if they were filtered out. */
static void skip_acknowledged(struct subscription *subscription, uint64_t end)
{
	struct producer *producer = subscription->producer;

	end = end < subscription->limit ? end : subscription->limit;
	if (subscription->reader != NULL && producer->past != NULL &&
		ranges_skip(&producer->ledger.acknowledged, subscription->unsent) < end)
		subscription->account->has_gaps |= subscription->criteria == NULL;
	record_cursor_fini(&subscription->excerpt);
	subscription->skipped += end - subscription->unsent;
	subscription->unsent = end;
	if (subscription->reader != NULL)
		reader_take(subscription->reader, subscription->account->cursor);
}

/* Queues the next piece from the record cursor. Returns false if the rate limit permits nothing now. */
static bool send_next(struct subscription *subscription, struct outbox *out)
{
	struct record_cursor *record_cursor = &subscription->excerpt;
	uint64_t allowed = pace_allows(&subscription->pace, subscription->pace.last), left = allowed, end, count;
	const struct stamp *stamp = record_cursor_stamp(record_cursor, &end);
	struct bytes encoded;

	if (!subscription->wants_stamps)
		end = record_cursor->end;
	end = u64_min(end, record_form_boundary(subscription->producer->options.forms, record_cursor->offset));
	end = u64_min(end, compressed_boundary(subscription));
	if (end > subscription->limit)
		end = subscription->limit;
	if (end > next_skip(subscription).first)
		end = next_skip(subscription).first;
	count = piece_length(subscription, end - record_cursor->offset, &left);
	if (count > 0 && (count = fit_window(subscription, count)) == 0)
		return true; /* can_continue is now false */
	pace_spend(&subscription->pace, allowed - left);
	if (count > 0)
		send_piece(subscription, count, stamp, out);
	else if (allowed > 0)
		skip_oversized(subscription, record_cursor_peek(record_cursor, &encoded).size);
	subscription->unsent = record_cursor->offset;
	if (record_cursor_is_empty(record_cursor))
		record_cursor_fini(record_cursor);
	return count > 0 || allowed > 0;
}

/* Skips expired records; the next message shows the gap. With SLOW_DISCONNECT, subscription_tick disconnects instead. */
static bool skip_expired(struct subscription *subscription)
{
	struct producer *producer = subscription->producer;
	uint64_t first = producer_first(producer);

	if (subscription->unsent >= first)
		return true;
	if (producer->options.on_slow == SLOW_DISCONNECT && !subscription_peeks(subscription)) {
		stream_timer_set(producer->streams, &subscription->timer, 0);
		return false;
	}
	first = first < subscription->limit ? first : subscription->limit;
	subscription->dropped += first - subscription->unsent;
	subscription->unsent = first;
	subscription->skipped = 0;
	return true;
}

/* Does one step. Returns false if the subscriber has to wait. */
static bool step(struct subscription *subscription, struct outbox *out)
{
	struct producer *producer = subscription->producer;

	if (subscription->unsent >= subscription->limit) {
		record_cursor_fini(&subscription->excerpt);
		subscription_queue_end(subscription);
	} else if (subscription->unsent == producer->next) {
		subscription_set_lags(subscription, false);
		if (producer->ended)
			subscription_queue_end(subscription);
	} else if (producer->is_paused) {
		return false;
	} else if (next_skip(subscription).first == subscription->unsent) {
		skip_acknowledged(subscription, next_skip(subscription).end);
	} else if (!record_cursor_is_empty(&subscription->excerpt)) {
		if (send_next(subscription, out))
			return true;
		stream_timer_set(producer->streams, &subscription->pace_timer, pace_due(&subscription->pace));
		return false;
	} else if (subscription->unsent < producer_first(producer)) {
		return skip_expired(subscription);
	} else if (subscription->unsent < backlog_first(&producer->backlog, producer->next)) {
		subscription->asks = true;
		producer_want(producer, subscription->unsent);
	} else {
		subscription->excerpt = backlog_cursor(&producer->backlog, subscription->unsent);
	}
	return true;
}

static bool can_continue(const struct subscription *subscription)
{
	return subscription->lags && !subscription->asks && !subscription->ended && !subscription_is_full(subscription) &&
		!permit_is_pending(subscription);
}

/* Records that a filter drops do not fill the window, so a search would otherwise hold the thread until its end. */
void producer_follow_up(struct subscription *subscription, struct outbox *out)
{
	size_t filtered = 0;

	subscription->window = u64_min(subscription->window, leader_memory_window(subscription));
	while (can_continue(subscription)) {
		size_t before = subscription->excerpt.rest.size;

		if (filtered >= FILTERED_PER_TURN) {
			stream_timer_set(subscription->producer->streams, &subscription->pace_timer,
				subscription->pace.last + 1);
			break;
		}
		if (!step(subscription, out))
			break;
		subscription_push(subscription, out);
		if (subscription->criteria != NULL)
			filtered += u64_less(before, subscription->excerpt.rest.size);
	}
	permit_release_unused(subscription);
	leader_memory_drop_page(subscription->producer, &subscription->excerpt);
}

void producer_catch_up(struct subscription *subscription, msec now, uint64_t next, struct outbox *out)
{
	bool was_quiet = subscription->outstanding == 0;
	bool was_full = subscription_holds_up(subscription);

	ASSERT(!subscription->lags || next == subscription->unsent);
	subscription_set_lags(subscription, true);
	subscription->unsent = next;
	(void)pace_allows(&subscription->pace, now);
	producer_follow_up(subscription, out);
	producer_note_full(subscription->producer, was_full, subscription_holds_up(subscription));
	if (was_quiet && subscription->outstanding > 0)
		subscription_wake(subscription, now);
}
