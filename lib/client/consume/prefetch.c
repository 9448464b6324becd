/* prefetch.c - see prefetch.h. */
#include "client/consume/prefetch.h"

#include "core/base/check.h"
#include "streams/protocol/stream_wire.h"

/* A failing member would use an attempt of every waiting record, and other records would delay one that must run alone. */
static uint64_t limit_of(const struct prefetch_member *member)
{
	return member->solo->state == SOLO_SHARING && !breaker_is_open(member->breaker) ? member->limit : 0;
}

static void drop_oldest(struct prefetch *prefetch)
{
	struct streams_fact batch;
	bool has_batch = queue_take(&prefetch->batches, &batch, sizeof batch);

	ASSERT(has_batch);
	blob_drop(batch.message);
	stamp_drop(&batch.stamp);
}

void prefetch_fini(struct prefetch *prefetch)
{
	while (!queue_is_empty(&prefetch->batches))
		drop_oldest(prefetch);
	queue_fini(&prefetch->batches);
	prefetch->records = 0;
}

uint64_t prefetch_room(const struct prefetch *prefetch, const struct prefetch_member *member)
{
	uint64_t limit = limit_of(member);

	return limit > prefetch->records ? limit - prefetch->records : 0;
}

bool prefetch_put(struct prefetch *prefetch, const struct prefetch_member *member, const struct streams_fact *batch)
{
	/* The producer counts a crash against a record that must run alone, so that record must never wait. */
	if ((batch->tries & STREAM_TRIES_ALONE) != 0 || batch->count > prefetch_room(prefetch, member))
		return false;
	ASSERT(batch->kind == CONSUMER_BATCH && batch->count > 0 && batch->span == batch->count);
	struct streams_fact *queued = queue_put(&prefetch->batches, sizeof *queued);

	*queued = *batch;
	queued->stamp = stamp_keep(&batch->stamp);
	prefetch->records += batch->count;
	return true;
}

static void split_first(struct streams_fact *batch, struct streams_fact *out)
{
	struct bytes record;

	*out = *batch;
	bool has_record = records_next(&batch->records, &record);

	ASSERT(has_record);
	out->count = out->span = 1;
	out->records.size -= batch->records.size;
	out->message = blob_keep(batch->message);
	out->stamp = stamp_keep(&batch->stamp);
	batch->sequence++;
	batch->span = --batch->count;
}

enum prefetch_action prefetch_take(struct prefetch *prefetch, const struct prefetch_member *member, const struct node *node,
	struct streams_fact *out)
{
	struct streams_fact *batch = queue_first(&prefetch->batches, sizeof *batch);

	if (batch == NULL)
		return PREFETCH_WAIT;
	/* After the loss of a link, the producer may give its records to other members. */
	bool may_start = limit_of(member) > 0 && node_is_assigned(node, batch->link, batch->sequence);

	if (may_start && !member->has_free_slot)
		return PREFETCH_WAIT;
	split_first(batch, out);
	prefetch->records--;
	if (batch->count == 0)
		drop_oldest(prefetch);
	return may_start ? PREFETCH_START : PREFETCH_RETURN;
}
