/*
 * consumer.c - one reader of a stream: a table of sources (source.c), one for each producer peer, in id order.
 *
 * The sources do the work; this file is the owner's way to them. The owner names peers when it repeats the catalog, and links
 * when it speaks of data, because the data of a link may outlive the link.
 */
#include "streams/protocol/source.h"

#include "core/base/check.h"
#include "core/base/memory.h"

static struct source *source_at(const struct consumer *consumer, size_t n)
{
	ASSERT(n < consumer->sources.count);
	return consumer->sources.slot[n].value;
}

struct consumer *consumer_new(struct streams *streams, msec now, const struct consumer_options *options)
{
	struct consumer *consumer = memory_new(sizeof(*consumer));

	ASSERT(now >= 0);
	ASSERT(options->record_max > 0);
	ASSERT(options->room == 0 || options->to.kind == LIMIT_NONE);
	consumer->streams = streams;
	consumer->options = *options;
	consumer->key = options->key != 0 ? options->key : rng_next(&streams->keys);
	consumer->since = now;
	if (criteria_new(options->criteria, &consumer->criteria) != OK)
		consumer->criteria = NULL;
	list_init(&consumer->absent);
	list_init(&consumer->leased);
	read_states_init(&consumer->reads);
	list_append(&streams->consumers, &consumer->place);
	return consumer;
}

const struct criterion *consumer_missing_field(const struct consumer *consumer, bool is_final)
{
	return field_survey_missing(consumer->survey, consumer->criteria, is_final);
}

static void close_link(struct streams *streams, const struct source *source, struct outbox *out)
{
	/* The last message on its way must still arrive; a reset would overtake it. */
	bool has_ended = source->state == SOURCE_ENDED && source->end.step != END_DUE;

	if (source->link != NULL)
		streams_close_link(streams, source->link, has_ended ? OK : ERROR_CANCELLED, out);
}

static bool is_unconfirmed(const struct source *source)
{
	return source->end.is_acknowledged && source->end.step != END_CONFIRMED;
}

void consumer_stop(struct streams *streams, struct consumer *consumer, struct outbox *out)
{
	ASSERT(consumer->streams == streams);
	consumer->is_stopped = true;
	for (size_t i = consumer->sources.count; i-- > 0;) {
		struct source *source = source_at(consumer, i);

		if (is_unconfirmed(source))
			continue;
		close_link(streams, source, out);
		source_drop(source);
	}
	facts_forget(&streams->facts, NULL, consumer);
}

size_t consumer_unconfirmed(const struct consumer *consumer)
{
	size_t count = 0;

	for (size_t i = 0; i < consumer->sources.count; i++)
		count += is_unconfirmed(source_at(consumer, i));
	return count;
}

void consumer_free(struct streams *streams, struct consumer *consumer, struct outbox *out)
{
	if (consumer == NULL)
		return;
	ASSERT(consumer->streams == streams);
	for (size_t i = 0; i < consumer->sources.count; i++)
		close_link(streams, source_at(consumer, i), out);
	facts_forget(&streams->facts, NULL, consumer);
	consumer_drop(consumer);
}

void consumer_drop(struct consumer *consumer)
{
	/* From the back, where a removal moves nothing. */
	while (consumer->sources.count > 0)
		source_drop(source_at(consumer, consumer->sources.count - 1));
	ASSERT(list_is_empty(&consumer->absent) && consumer->absent_count == 0);
	source_leases_fini(consumer);
	read_states_fini(&consumer->reads);
	id_table_fini(&consumer->sources);
	list_remove(&consumer->place);
	criteria_free(consumer->criteria);
	memory_free(consumer);
}

void consumer_producer_found(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out)
{
	struct source *source = id_table_get(&consumer->sources, peer);

	ASSERT(consumer->streams == streams);
	if (source == NULL)
		source_connect(source_new(consumer, peer), now, out);
	else
		source_found(source, now, out);
}

void consumer_producer_renewed(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out)
{
	struct source *source = id_table_get(&consumer->sources, peer);

	if (source != NULL)
		source_forget_end(source);   /* the end that we remember is an older incarnation's */
	source = id_table_get(&consumer->sources, peer);
	if (source == NULL || source->state == SOURCE_ABSENT)
		consumer_producer_found(streams, now, consumer, peer, out);
	else
		source_peer_restarted(source, now, out);
}

void consumer_producer_doubted(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out)
{
	struct source *source = id_table_get(&consumer->sources, peer);

	ASSERT(consumer->streams == streams);
	if (source != NULL)
		source_suspect(source, now, out);
}

void consumer_producer_forgotten(struct streams *streams, struct consumer *consumer, const struct id *peer)
{
	struct source *source = id_table_get(&consumer->sources, peer);

	ASSERT(consumer->streams == streams);
	if (source != NULL)
		source_forget_end(source);
}

void consumer_producer_gone(struct streams *streams, msec now, struct consumer *consumer, const struct id *peer,
	struct outbox *out)
{
	struct source *source = id_table_get(&consumer->sources, peer);

	ASSERT(consumer->streams == streams);
	if (source != NULL)
		source_leave(source, now, out);
}

static enum channel_state channel_state(enum source_state state)
{
	static const enum channel_state states[] = {
		[SOURCE_CONNECTING] = CHANNEL_CONNECTING,
		[SOURCE_SUBSCRIBING] = CHANNEL_CONNECTING,
		[SOURCE_QUEUED] = CHANNEL_QUEUED,
		[SOURCE_RUNNING] = CHANNEL_RUNNING,
		[SOURCE_ENDING] = CHANNEL_RUNNING,
		[SOURCE_ENDED] = CHANNEL_ENDED,
		[SOURCE_WAITING] = CHANNEL_WAITING,
	};

	ASSERT(state != SOURCE_ABSENT);
	return states[state];
}

bool consumer_channel(const struct consumer *consumer, size_t n, struct channel_stats *stats)
{
	for (size_t i = 0; i < consumer->sources.count; i++) {
		const struct source *source = source_at(consumer, i);

		if (source->state == SOURCE_ABSENT || n-- > 0)
			continue;
		*stats = (struct channel_stats){
			.peer = source->peer,
			.state = channel_state(source->state),
			.records = source->tally.count,
			.bytes = source->tally.bytes,
			.missed = source->missed,
			.held = source->link != NULL ? source->link->uncredited : 0,
			.since = source->started,
		};
		return true;
	}
	return false;
}

size_t consumer_unsettled(const struct consumer *consumer)
{
	size_t unsettled = 0;

	for (size_t i = 0; i < consumer->sources.count; i++) {
		const struct source *source = source_at(consumer, i);

		if (source->state == SOURCE_RUNNING || source->state == SOURCE_ENDING)
			unsettled++;
		else if (source->state != SOURCE_ENDED && source->state != SOURCE_ABSENT && !source->failed)
			unsettled++;
	}
	return unsettled;
}

void consumer_consumed(struct streams *streams, link_id id, size_t message_bytes, struct outbox *out)
{
	struct stream_link *link = number_table_get(&streams->links, id);

	/* The data of a link may be read long after the link is gone, so both cases are ordinary. */
	if (link == NULL || link->role == LINK_CLOSED)
		return;
	ASSERT(link->role == LINK_SOURCE);
	source_credit(streams, link, message_bytes, out);
}
