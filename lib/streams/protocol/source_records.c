/*
 * source_records.c - turns the records that a source receives into facts.
 *
 * A message usually becomes one fact, without a copy. A GIVEN is split if it contains redeliveries that the dedup log
 * recognises. Each part is then a copy. The owner returns flow control credit for the copies; credit for the rest of the
 * message is returned immediately.
 */
#include "streams/protocol/source.h"

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "core/work/attempt_rule.h"

/* Consecutive offsets of a message, with the records that the message has for them. */
struct slice {
	struct range offsets;
	uint64_t count;
	struct bytes records;
};

/* A message that is being delivered. */
struct delivery {
	struct source *source;
	const struct arrival *arrival;
	struct bytes rest; /* records that were not processed yet */
	size_t charged;    /* bytes that the owner will credit */
	struct outbox *out;
};

static uint64_t marked_end(const struct source *source, const struct stream_message *message)
{
	uint64_t again = message->kind == STREAM_GIVEN ? 0 : source->again;

	if (source->stamp.again || (message->kind == STREAM_GIVEN && message->tries > 0))
		return UINT64_MAX;
	return again > source->read->marked_end ? again : source->read->marked_end;
}

static void put_slice(struct delivery *delivery, const struct slice *slice)
{
	const struct stream_message *message = delivery->arrival->message;
	struct source *source = delivery->source;
	struct streams_fact *fact;

	fact = source_put_fact(source, CONSUMER_BATCH);
	fact->sequence = slice->offsets.first;
	fact->span = slice->offsets.end - slice->offsets.first;
	fact->count = slice->count;
	fact->again = marked_end(source, message);
	fact->tries = message->kind == STREAM_GIVEN ? message->tries : 0;
	fact->attempts = fact->tries & UINT32_MAX;
	fact->policy = source->policy;
	fact->policy.attempts = attempt_limit(source->policy.attempts, (uint8_t)(fact->tries >> STREAM_TRIES_SHARED_AT));
	fact->stamp = stamp_keep(&source->stamp);
	if (fact->span == message->span) {
		fact->message = blob_keep(delivery->arrival->blob);
		fact->records = message->records;
		fact->picked = message->picked;
	} else {
		fact->message = blob_copy(slice->records);
		fact->records = blob_bytes(fact->message);
	}
	delivery->charged += blob_size(fact->message);
	source_lease_add(source, slice->offsets.first, slice->records);
	if (message->kind == STREAM_GIVEN)
		dedup_log_open(&source->read->dedup, &source->reading->dedup, slice->offsets);
}

/* Takes the next `count` records off the message. */
static struct bytes take_records(struct delivery *delivery, uint64_t count)
{
	struct bytes all = delivery->rest, record;

	if (count == delivery->arrival->message->count)
		return all;
	for (uint64_t i = 0; i < count; i++)
		(void)records_next(&delivery->rest, &record);
	return bytes_of(all.data, all.size - delivery->rest.size);
}

static void deliver_new(struct delivery *delivery, struct range offsets)
{
	bool is_marked = delivery->arrival->message->tries > 0;

	while (offsets.first < offsets.end) {
		bool is_new;
		uint64_t end = dedup_log_receive(&delivery->source->read->dedup, offsets, is_marked, &is_new, delivery->out);
		struct slice slice = {{offsets.first, end}, end - offsets.first, take_records(delivery, end - offsets.first)};

		if (is_new)
			put_slice(delivery, &slice);
		offsets.first = end;
	}
}

/* A producer must filter if, and only if, the consumer has criteria, and send GIVEN if, and only if, it is a group member. */
static bool is_as_requested(const struct consumer_options *options, const struct stream_message *message)
{
	if (options->room > 0 || message->kind == STREAM_GIVEN)
		return options->room > 0 && message->kind == STREAM_GIVEN;
	return (message->kind == STREAM_PICKED) == (options->criteria.size > 0);
}

enum error source_receive_records(struct source *source, msec now, const struct arrival *arrival, struct outbox *out)
{
	const struct consumer_options *options = &source->consumer->options;
	const struct stream_message *message = arrival->message;
	struct delivery delivery = {.source = source, .arrival = arrival, .rest = message->records, .out = out};
	struct range offsets = {message->sequence, message->sequence + message->span};
	struct checksum digest;

	if (source->state != SOURCE_RUNNING || !is_as_requested(options, message))
		return ERROR_MALFORMED;
	if (!records_check(message->records, message->count, options->record_max))
		return ERROR_MALFORMED;
	/* A group member gets some of the records, in any order, so its offsets show no gaps. */
	if (message->kind != STREAM_GIVEN && !source_check_gap(source, now, message))
		return ERROR_MALFORMED;
	/* Hash now, while the bytes are in the CPU cache, so that END needs no further work. */
	digest = checksum_of(message->records);
	stream_tally_add(&source->tally, &digest, message->records.size, message->count);
	source_advance(source, offsets.end);
	if (message->kind == STREAM_GIVEN)
		deliver_new(&delivery, offsets);
	else
		put_slice(&delivery, &(struct slice){offsets, message->count, message->records});
	ASSERT(delivery.charged <= blob_size(arrival->blob));
	source->link->uncredited += blob_size(arrival->blob);
	source->link->expansion += arrival->expansion;
	source_credit(source->consumer->streams, source->link, blob_size(arrival->blob) - delivery.charged, out);
	return OK;
}
