/*
 * node_streams.c - the producers and consumers of this node.
 */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "node/node_card.h"
#include "node/node_internal.h"
#include "streams/protocol/roll_call.h"
#include "node/node_refusal.h"
#include "streams/protocol/leader.h"

struct producer *node_produce(struct node *node, msec now, const char *stream, const struct producer_options *options)
{
	struct card *card = announce_card(node->announce);
	struct producer_options own = *options;
	struct producer *producer;
	struct id id = node_id_of(stream);

	if (id_set_has(&card->streams, &id))
		return NULL;
	own.stream = node_card_insert(node, now, &card->streams, stream);
	own.name = stream;
	producer = producer_new(node->streams, now, &own);
	if (own.accept.count > 0) {
		struct node_producer *one = memory_new(sizeof *one);

		*one = (struct node_producer){producer, node->producers};
		node->producers = one;
	}
	return producer;
}

void node_write(struct node *node, msec now, struct producer *producer, struct blob *batch, uint64_t count)
{
	producer_write(node->streams, now, producer, (struct batch){batch, count}, node_outbox(node, PROTOCOL_STREAMS));
}

void node_report_link_load(struct node *node, msec now, link_id link, const struct link_load *load)
{
	streams_report_load(node->streams, now, link, load);
}

void node_finish_compression(struct node *node, struct producer *producer, const struct compression_job *job)
{
	producer_finish_job(producer, job, node_outbox(node, PROTOCOL_STREAMS));
}

void node_end(struct node *node, msec now, struct producer *producer)
{
	producer_end(node->streams, now, producer, node_outbox(node, PROTOCOL_STREAMS));
}

void node_supply(struct node *node, msec now, struct producer *producer, struct supply batch)
{
	producer_supply(node->streams, now, producer, batch, node_outbox(node, PROTOCOL_STREAMS));
}

void node_sought(struct node *node, msec now, link_id link, uint64_t sequence)
{
	producer_sought(node->streams, now, link, sequence, node_outbox(node, PROTOCOL_STREAMS));
}

void node_groups_stored(struct node *node, msec now, struct producer *producer, uint64_t count)
{
	producer_groups_stored(node->streams, now, producer, count, node_outbox(node, PROTOCOL_STREAMS));
}

void node_reach_end(struct node *node, msec now, struct producer *producer)
{
	producer_reach_end(node->streams, now, producer, node_outbox(node, PROTOCOL_STREAMS));
}

void node_set_forms(struct node *node, msec now, struct producer *producer, struct form_span forms)
{
	leader_set_forms(producer, now, forms, node_outbox(node, PROTOCOL_STREAMS));
}

static void forget_producer(struct node *node, const struct producer *producer)
{
	struct node_producer **place = &node->producers, *gone;

	while (*place && (*place)->producer != producer)
		place = &(*place)->next;
	gone = *place;
	if (gone)
		*place = gone->next;
	memory_free(gone);
}

void node_kept_from(struct node *node, msec now, struct producer *producer, uint64_t first)
{
	producer_retained_from(node->streams, now, producer, first, node_outbox(node, PROTOCOL_STREAMS));
}

void node_dead_letters_stored(struct node *node, msec now, struct producer *producer, uint64_t ticket)
{
	producer_dead_letters_stored(node->streams, now, producer, ticket, node_outbox(node, PROTOCOL_STREAMS));
}

bool node_change_group(struct node *node, msec now, struct producer *producer, const struct group_change *change)
{
	return producer_change_group(node->streams, now, producer, change, node_outbox(node, PROTOCOL_STREAMS));
}

void node_shut_down_producer(struct node *node, msec now, struct producer *producer)
{
	producer_shut_down(node->streams, now, producer, node_outbox(node, PROTOCOL_STREAMS));
}

void node_stop_producing(struct node *node, msec now, struct producer *producer)
{
	struct id stream = producer_stream(producer);

	forget_producer(node, producer);
	producer_free(node->streams, producer, node_outbox(node, PROTOCOL_STREAMS));
	node_card_remove(node, now, &announce_card(node->announce)->streams, &stream);
}

/* Announces a consumer to future producers. options: NULL withdraws it. */
static void announce_consumer(struct node *node, msec now, const struct id *stream, const struct consumer_options *options)
{
	struct id note = roll_call_note_id(stream);
	char text[ROLL_CALL_NOTE_SIZE];

	if (options)
		roll_call_note_text(options, text);
	node_note_set(node, now, &note, options ? text : NULL);
}

struct consumer *node_consume(struct node *node, msec now, const char *stream, const struct consumer_options *options)
{
	struct node_consumer *consumer = memory_new(sizeof *consumer);
	struct consumer_options own = *options;

	own.stream = consumer->stream = node_id_of(stream);
	own.name = stream;
	consumer->rule = own.producers;
	consumer->due = MSEC_NEVER;
	consumer->started_at = now;
	if (own.room > 0 && own.label)
		snprintf(consumer->group, sizeof consumer->group, "%s", own.label);
	else if (own.room > 0)
		id_format(&own.crew, consumer->group);
	consumer->consumer = consumer_new(node->streams, now, &own);
	consumer->next = node->consumers;
	node->consumers = consumer;
	if (!own.peeks)
		announce_consumer(node, now, &own.stream, &own);
	node_introduce(node, now, consumer);
	return consumer->consumer;
}

bool node_resubscribe(struct node *node, msec now, struct consumer *consumer)
{
	return consumer_resubscribe(consumer, now, node_outbox(node, PROTOCOL_STREAMS));
}

void node_probe_producers(struct node *node, msec now, struct consumer *consumer)
{
	member_lease_probe(consumer, now, node_outbox(node, PROTOCOL_STREAMS));
}

msec node_lease_until(const struct node *node, link_id link, uint64_t offset)
{
	return member_lease_until(node->streams, link, offset);
}

void node_consumed(struct node *node, link_id link, size_t message_bytes)
{
	consumer_consumed(node->streams, link, message_bytes, node_outbox(node, PROTOCOL_STREAMS));
}

void node_taken(struct node *node, link_id link, uint64_t next)
{
	consumer_taken(node->streams, link, next, node_outbox(node, PROTOCOL_STREAMS));
}

void node_done(struct node *node, link_id link, uint64_t sequence, enum task_outcome outcome)
{
	consumer_done(node->streams, link, sequence, outcome, node_outbox(node, PROTOCOL_STREAMS));
}

bool node_is_assigned(const struct node *node, link_id link, uint64_t sequence)
{
	return consumer_is_assigned(node->streams, link, sequence);
}

void node_fail(struct node *node, link_id link, uint64_t sequence, const struct member_failure *failed)
{
	consumer_fail(node->streams, link, sequence, failed, node_outbox(node, PROTOCOL_STREAMS));
}

void node_answer(struct node *node, link_id link, uint64_t sequence, struct bytes answer)
{
	consumer_answer(node->streams, link, sequence, answer, node_outbox(node, PROTOCOL_STREAMS));
}

void node_request(struct node *node, link_id link)
{
	consumer_ask(node->streams, link, node_outbox(node, PROTOCOL_STREAMS));
}

void node_acknowledge(struct node *node, link_id link)
{
	consumer_acknowledge(node->streams, link, node_outbox(node, PROTOCOL_STREAMS));
}

void node_part(struct node *node, link_id link, const struct parting *parting)
{
	consumer_part(node->streams, link, parting, node_outbox(node, PROTOCOL_STREAMS));
}

void node_part_all(struct node *node, struct consumer *consumer, const struct parting *why)
{
	consumer_leave(node->streams, consumer, why, node_outbox(node, PROTOCOL_STREAMS));
	consumer_stop(node->streams, consumer, node_outbox(node, PROTOCOL_STREAMS));
}

static struct node_consumer **place_of(struct node *node, const struct consumer *consumer)
{
	struct node_consumer **place = &node->consumers;

	while (*place && (*place)->consumer != consumer)
		place = &(*place)->next;
	ASSERT(*place);
	return place;
}

void node_stop_consuming(struct node *node, msec now, struct consumer *consumer)
{
	struct node_consumer **place = place_of(node, consumer);
	struct node_consumer *gone = *place;

	announce_consumer(node, now, &gone->stream, NULL);
	*place = gone->next;
	consumer_free(node->streams, consumer, node_outbox(node, PROTOCOL_STREAMS));
	node_consumer_free(gone);
}

size_t node_producers_listed(const struct node *node, const struct consumer *consumer)
{
	const struct node_consumer *one = node->consumers;
	size_t listed = 0;

	while (one && one->consumer != consumer)
		one = one->next;
	for (size_t i = 0; one && i < one->told.count; i++)
		listed += !((const struct told_producer *)one->told.slot[i].value)->doubted;
	return listed;
}

bool node_producers_are_among(const struct node *node, const struct consumer *consumer, const struct id_table *peers)
{
	const struct node_consumer *one = node->consumers;

	while (one && one->consumer != consumer)
		one = one->next;
	for (size_t i = 0; one && i < one->told.count; i++)
		if (!((const struct told_producer *)one->told.slot[i].value)->doubted &&
			!id_table_get(peers, &one->told.slot[i].key))
			return false;
	return true;
}
