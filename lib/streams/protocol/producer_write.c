/*
 * producer_write.c - fans a new batch out to every subscriber that is up to date.
 *
 * A batch is encoded and hashed once for all subscribers. Only subscribers with a filter need messages of their own. Groups,
 * and subscribers that cannot accept the batch unchanged, read it from the backlog (consumer_group_records.c,
 * producer_catch_up.c).
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "core/wire/limits.h"

#include <string.h>

static void survey_fields(struct subscription *subscription, msec now, struct bytes records, bool is_queued, struct outbox *out)
{
	struct bytes record;

	while (records_next(&records, &record))
		field_survey_add(&subscription->survey, subscription->criteria, record);
	struct blob *report = subscription_report_fields(subscription, subscription->survey);

	if (report != NULL && is_queued)
		subscription_queue(subscription, report);
	else if (report != NULL)
		subscription_send(subscription, now, report, out);
}

/* A filtered subscriber needs its own message, digest and tally. */
bool producer_send_picked(struct subscription *subscription, msec now, const struct record_run *piece, const struct offer *how,
	struct outbox *out)
{
	struct producer *producer = subscription->producer;
	struct picking *picking = &producer->picking;
	struct stream_message message = {.sequence = piece->sequence, .span = piece->count, .skipped = subscription->skipped};
	struct offer offer = *how;
	bool accepted;

	survey_fields(subscription, now, piece->records, how->is_queued, out);
	picking_by_criteria(picking, subscription->criteria, piece->records, piece->count);
	if (picking->count == 0) {
		subscription->skipped += piece->count;
		return true;
	}
	message.picked = buffer_bytes(&picking->bits);
	message.records = buffer_bytes(&picking->records);
	offer.message = stream_wire_picked(&message);
	offer.digest = checksum_of(message.records);
	offer.bytes = message.records.size;
	offer.records = picking->count;
	accepted = subscription_offer(subscription, now, &offer, out);
	blob_drop(offer.message);
	subscription->skipped = 0;
	for (size_t i = 0; accepted && i < producer->delivered.size; i++)
		producer->delivered.data[i] |= message.picked.data[i];
	return accepted;
}

/* Does the subscriber have to read this batch from the backlog, later or in pieces? */
static bool falls_behind(const struct subscription *subscription, const struct record_run *batch)
{
	const struct producer_options *options = &subscription->producer->options;

	if (batch->records.size > subscription->record_max || batch->sequence + batch->count >= subscription->limit)
		return true;
	if (subscription->criteria == NULL && subscription->skipped > 0)
		return true;
	return options->keep > 0 && (subscription_is_full(subscription) || options->rate.records > 0);
}

/* Returns true if a subscriber without a filter accepted the batch. */
static bool write_to_all(struct producer *producer, msec now, const struct record_run *batch, const struct offer *offer,
	struct outbox *out)
{
	bool is_delivered = false;
	size_t i = 0;

	while (i < producer->subscriptions.count) {
		struct subscription *subscription = subscription_at(producer, i);
		bool accepted;

		if (subscription->crew == NULL && !subscription->lags && falls_behind(subscription, batch)) {
			subscription_set_lags(subscription, true);
			subscription->unsent = batch->sequence;
		}
		if (subscription->crew != NULL || subscription->lags) {
			accepted = true;
		} else if (subscription->criteria != NULL) {
			accepted = producer_send_picked(subscription, now, batch, offer, out);
		} else {
			accepted = subscription_offer(subscription, now, offer, out);
			is_delivered |= accepted;
		}
		/* Closing moves the next subscription to index i. */
		if (!accepted && producer->options.on_slow == SLOW_DISCONNECT)
			subscription_close(subscription, now, (struct departure){.reason = ERROR_TOO_SLOW}, out);
		else
			i++;
	}
	return is_delivered;
}

bool producer_is_compressing(const struct producer *producer)
{
	for (size_t i = 0; i < receiver_count(producer); i++)
		if (receiver_at(producer, i)->outlet.in_flight.bytes > 0 ||
			!queue_is_empty(&receiver_at(producer, i)->outlet.held))
			return true;
	return false;
}

struct compression_job *producer_take_job(struct producer *producer)
{
	return compressor_take_job(&producer->compressor);
}

void producer_finish_job(struct producer *producer, const struct compression_job *job, struct outbox *out)
{
	struct compression_result result = {.first = job->plain.first, .count = job->plain.count};

	if (job->compressed.size > 0)
		result.message = stream_wire_compressed(result.first, result.count, buffer_bytes(&job->compressed));
	compressor_finish(&producer->compressor, result);
	for (size_t i = 0; i < receiver_count(producer); i++)
		subscription_resume(receiver_at(producer, i), out);
}

void producer_stamp(struct producer *producer, const struct stamp *stamp)
{
	struct stamp kept = stamp_keep(stamp);

	stamp_drop(&producer->stamp);
	producer->stamp = kept;
}

void producer_write(struct streams *streams, msec now, struct producer *producer, struct batch batch, struct outbox *out)
{
	ASSERT(producer->streams == streams);
	producer_write_forms(producer, now, batch, NULL, out);
}

void producer_write_forms(struct producer *producer, msec now, struct batch batch, struct blob *compressed, struct outbox *out)
{
	struct record_run piece = {.records = blob_bytes(batch.blob), .sequence = producer->next, .count = batch.count};
	struct offer offer = {.message = batch.blob,
		.bytes = piece.records.size,
		.records = batch.count,
		.stamp = &producer->stamp};
	size_t bits = (size_t)((batch.count + 7) / 8);
	bool is_delivered;

	ASSERT(!producer->ended && producer_has_room(producer));
	ASSERT(batch.blob->start >= BATCH_HEADROOM && batch.blob->references == 1);
	ASSERT(batch.count > 0 && offer.bytes >= batch.count && offer.bytes <= FRAME_MAX);
	ASSERT(producer->next <= UINT64_MAX - batch.count);
	if (producer->options.tell_undelivered && producer->options.keep == 0)
		memset(buffer_extend(&producer->delivered, bits), 0, bits);
	stream_wire_batch(batch.blob, producer->next, batch.count);
	/* Hash once per batch, and only if some subscriber gets the whole batch. */
	if (producer->subscriptions.count > producer->filtering)
		offer.digest = checksum_of(piece.records);
	is_delivered = write_to_all(producer, now, &piece, &offer, out);
	if (producer->subscriptions.count == 0 && !producer->is_unread && producer->options.keep == 0) {
		producer->is_unread = true;
		readers_arm(producer, now);
	}
	producer->ledger.next = producer->next += batch.count;
	if (producer->options.keep == 0)
		write_off_unwanted(producer, &piece, is_delivered);
	buffer_clear(&producer->delivered);
	window_add(producer, now, &(struct backlog_batch){batch.blob, offer.bytes, piece.sequence, batch.count, compressed});
	blob_drop(batch.blob);
	for (size_t i = 0; i < producer->subscriptions.count; i++)
		if (subscription_at(producer, i)->lags)
			producer_catch_up(subscription_at(producer, i), now, subscription_at(producer, i)->unsent, out);
	peekers_feed(producer, now, out);
	producer_admit(producer, now, out);
}
