/*
 * consumer_check.c - the invariants of a consumer and its sources, in executable form.
 */
#include "streams/protocol/source.h"

#include "core/base/check.h"

static void check_source(const struct source *source, const struct consumer *consumer)
{
	bool has_timer = source->state == SOURCE_SUBSCRIBING || source->state == SOURCE_WAITING ||
		(source->state == SOURCE_RUNNING && source_is_ordered(source));
	bool must_have_link = source->state == SOURCE_CONNECTING || source->state == SOURCE_SUBSCRIBING ||
		source->state == SOURCE_QUEUED || source->state == SOURCE_RUNNING || source->state == SOURCE_ENDING;
	bool may_have_link = must_have_link || source->state == SOURCE_ENDED;

	ASSERT(source->consumer == consumer && source->read->source == source);
	ASSERT((source->reading != NULL) == (source->state == SOURCE_RUNNING || source->state == SOURCE_ENDING));
	ASSERT((source->read->dedup.link != 0) == (source->reading != NULL && consumer->options.room > 0));
	ASSERT(stream_timer_is_set(&source->timer) == has_timer || (source->state == SOURCE_ENDED && source->link == NULL));
	ASSERT(!must_have_link || source->link != NULL);
	ASSERT(may_have_link || source->link == NULL);
	ASSERT(source->link == NULL || source->link->source == source);
	ASSERT(source->refusal == NULL || source->state == SOURCE_SUBSCRIBING || source->state == SOURCE_QUEUED);
	ASSERT(source->retry >= CONSUMER_RETRY_MIN && source->retry <= CONSUMER_RETRY_MAX);
	ASSERT(list_is_linked(&source->absent) == (source->state == SOURCE_ABSENT));
	ASSERT(source->state != SOURCE_RUNNING || source->knows_next);
	ASSERT(source->state != SOURCE_ABSENT || source->knows_next != source->end_seen);
	ASSERT(!source->end_seen || source->state == SOURCE_ABSENT);
	ASSERT(source->end.step == END_CONFIRMED || source->end.step == END_DUE || source->link != NULL);
	ASSERT(source->end.step == END_CONFIRMED || source->state == SOURCE_ENDING || source->state == SOURCE_ENDED ||
		source->end_seen);
	ASSERT(source->listing == LISTING_PRESENT || source->state == SOURCE_RUNNING || source->state == SOURCE_ENDING ||
		source->state == SOURCE_ENDED);
	ASSERT(source->listing == LISTING_PRESENT || source->link != NULL);
}

void consumer_check(const struct consumer *consumer)
{
	size_t absent = 0;

	for (size_t i = 0; i < consumer->sources.count; i++) {
		const struct source *source = consumer->sources.slot[i].value;

		ASSERT(id_equal(&source->peer, &consumer->sources.slot[i].key));
		check_source(source, consumer);
		absent += source->state == SOURCE_ABSENT;
	}
	ASSERT(absent == consumer->absent_count);
	read_states_check(&consumer->reads);
}
