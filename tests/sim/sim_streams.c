/*
 * sim_streams.c - the workload of streams, and the oracle that watches it.
 *
 * Every record says which producer wrote it and its number there: [class 4][life of the producer 4][number 8],
 * big-endian, and zeros up to its size. The class is the number modulo 3; some readers ask for one class only. So a reader
 * sees by itself whether records come in order, once, and without a gap that was not reported, and at an end that none is
 * missing at the tail. What differs from that is a failed assertion: the run ends there, and its seed repeats it.
 *
 * A producer is owed an account of every record that it wrote while somebody read, or was awaited: somebody took it, or it was told
 * that nobody has it. Who takes up the work of a dead reader is told which records that one may have seen. Who was awaited and
 * comes back misses nothing.
 */
#include "tests/sim/sim_flow.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "streams/ledger/ranges.h"
#include "core/wire/cbor.h"

#define RECORDS_A_BATCH 8
#define RECORD_SIZE 16         /* at least */
#define CLASSES 3
#define CLASS_WANTED 1
#define RETRY_FULL 20          /* msec until a producer without room looks again */
#define PLENTY 5000            /* records: then a producer writes slowly, or a crew of one slow worker would never be done */
#define SLOW_PACE 500          /* msec */

/* What a reader knows of one producer. */
struct reading {
	uint64_t life;             /* of the producer */
	uint64_t expected;         /* number of its next record, gaps that were reported included */
	uint64_t read;
	bool begun;
	bool fresh;                /* subscribed, and no record since */
	link_id link;              /* of the last subscription */
	size_t ends;
	struct ranges skippable;   /* processed before this plain consumer first subscribed to a producer with retention */
};

static struct sim_flow *flow_of(struct sim_node *node)
{
	struct sim_flow *flow = node->flow;

	if (!flow) {
		flow = node->flow = memory_new(sizeof(*flow));
		flow->node = node;
		list_init(&flow->open_batch);
	}
	return flow;
}

/* ---- writing ---- */

static size_t record_size(const struct sim *sim)
{
	return sim->streams.record_size > 0 ? sim->streams.record_size : RECORD_SIZE;
}

static struct blob *make_batch(const struct sim *sim, const struct sim_flow *flow, uint64_t first, uint64_t count)
{
	struct buffer records = {0};
	size_t size = record_size(sim);
	uint8_t *record = memory_new(size);
	struct blob *blob;

	for (uint64_t i = 0; i < count; i++) {
		uint64_t number = first + i;

		bytes_put_be32(record, (uint32_t)(number % CLASSES));
		bytes_put_be32(record + 4, (uint32_t)flow->life);
		bytes_put_be32(record + 12, (uint32_t)number);
		cbor_put_bytes(&records, bytes_of(record, size));
	}
	blob = blob_new(BATCH_HEADROOM, records.size);
	memcpy(blob->data + blob->end, records.data, records.size);
	blob->end += records.size;
	memory_free(record);
	buffer_fini(&records);
	return blob;
}

/* Memory of a producer is bounded by what every subscriber may owe, and by its queue. */
static void check_backlog(const struct sim *sim, const struct producer *producer)
{
	size_t batch_max = RECORDS_A_BATCH * (record_size(sim) + CBOR_HEAD_MAX) + BATCH_HEADROOM;
	struct subscription_stats stats;

	for (size_t n = 0; producer_subscription(producer, n, &stats); n++) {
		ASSERT(stats.outstanding <= LINK_OUTSTANDING_MAX + 2 * batch_max);
		ASSERT(stats.dropped == 0 || sim->streams.on_slow == SLOW_DROP);
	}
	ASSERT(producer_waiting(producer) <= sim->streams.waiting_max);
}

static void end_writing(struct sim *sim, struct sim_flow *flow)
{
	flow->ended = true;
	sim_cancel(sim, &flow->write);
	node_end(flow->node->node, sim->now, flow->producer);
	sim_turn(sim, flow->node);
}

static void on_write(struct sim *sim, void *subject)
{
	struct sim_flow *flow = subject;
	uint64_t count = 1 + rng_below(&sim->workload, RECORDS_A_BATCH);

	if (flow->node->paused_until > sim->now) {
		sim_at(sim, &flow->write, flow->node->paused_until);
		return;
	}
	if (!producer_has_room(flow->producer)) {
		sim_at(sim, &flow->write, sim->now + RETRY_FULL);
		return;
	}
	if (flow->records > 0 && count > flow->records - flow->written)
		count = flow->records - flow->written;
	if (count > 0) {
		bool is_owed = sim->streams.keep > 0 || producer_subscribers(flow->producer) + producer_away(flow->producer) > 0;

		memset(buffer_extend(&flow->owed, (size_t)count), is_owed, (size_t)count);
		node_write(flow->node->node, sim->now, flow->producer, make_batch(sim, flow, flow->written, count), count);
		flow->written += count;
	}
	if (sim->streams.on_disk)
		sim_spool_remember(&sim->spool[flow->node->place], sim->now, flow->producer);
	check_backlog(sim, flow->producer);
	if (flow->records > 0 && flow->written == flow->records) {
		end_writing(sim, flow);
		return;
	}
	sim_turn(sim, flow->node);
	sim_at(sim, &flow->write, sim->now + 1 + (msec)rng_below(&sim->workload, (uint64_t)flow->pace * 2) +
		(sim->streams.crew_percent > 0 && flow->written > PLENTY ? SLOW_PACE : 0));
}

void sim_produce(struct sim *sim, size_t place, const char *stream, uint64_t records, msec pace)
{
	struct sim_flow *flow = flow_of(&sim->node[place]);
	struct past past;

	ASSERT(!flow->producer && pace > 0);
	flow->life = place << 16 | flow->node->life;
	if (sim->streams.on_disk) {
		past = sim_spool_open(&sim->spool[place], &flow->node->identity.public_key, flow->life, rng_next(&sim->workload));
		flow->life = sim->spool[place].life;
		flow->written = past.next;
		flow->owed = sim->spool[place].owed;
		sim->spool[place].owed = (struct buffer){0};
	}
	flow->producer = node_produce(flow->node->node, sim->now, stream,
		&(struct producer_options){.past = sim->streams.on_disk ? &past : NULL, .max_stall = MSEC_NEVER, .linger = 10000, .on_slow = sim->streams.on_slow,
			.buffer = sim->streams.buffer, .subscribers_max = sim->streams.subscribers_max,
			.waiting_max = sim->streams.waiting_max, .keep = sim->streams.keep});
	ASSERT(flow->producer);
	flow->records = records;
	flow->pace = pace;
	flow->write = (struct sim_event){.happen = on_write, .subject = flow};
	sim_turn(sim, flow->node);
	sim_at(sim, &flow->write, sim->now + pace);
}

void sim_produce_end(struct sim *sim, size_t place)
{
	struct sim_flow *flow = sim->node[place].flow;

	if (flow && flow->producer && !flow->ended)
		end_writing(sim, flow);
}

void sim_produce_stop(struct sim *sim, size_t place)
{
	struct sim_flow *flow = sim->node[place].flow;

	ASSERT(sim->streams.on_disk && flow && flow->producer);
	node_shut_down_producer(flow->node->node, sim->now, flow->producer);
	sim_turn(sim, flow->node);
	sim_spool_close(&sim->spool[place], flow->producer);
	sim->count.producer_stops++;
	sim_crash(sim, place, false);
}

/* What its node has no longer in memory comes from the disk. */
static void read_disk(struct sim *sim, struct sim_flow *flow, const struct streams_fact *fact)
{
	uint64_t count = flow->written - fact->sequence;

	ASSERT(sim->streams.on_disk);
	if (fact->kind == PRODUCER_SOUGHT) {
		node_sought(flow->node->node, sim->now, fact->link, rng_below(&sim->workload, flow->written + 1));
		return;
	}
	count = count < RECORDS_A_BATCH ? count : RECORDS_A_BATCH;
	node_supply(flow->node->node, sim->now, flow->producer,
		(struct supply){make_batch(sim, flow, fact->sequence, count), count, fact->sequence, .stamps = NULL});
}

/* ---- reading ---- */

static void ask_for_a_class(struct sim_flow *flow)
{
	static const uint8_t class[] = {0, 0, 0, CLASS_WANTED};
	struct criterion criterion = {.kind = CRITERION_PREFIX, .value = bytes_of(class, sizeof(class))};
	enum error error = criteria_encode(&criterion, 1, &flow->criteria);

	ASSERT(error == OK);
}

/* Half of the readers of kept records ask for old ones, or for new ones. */
static struct origin draw_origin(struct sim *sim)
{
	if (sim->streams.keep == 0 || rng_below(&sim->workload, 2) == 0)
		return (struct origin){.kind = ORIGIN_USUAL};
	return (struct origin){(enum origin_kind)rng_below(&sim->workload, ORIGIN_AGE + 1), rng_below(&sim->workload, 1000)};
}

void sim_consume(struct sim *sim, size_t place, const char *stream, msec pace)
{
	struct sim_flow *flow = flow_of(&sim->node[place]);
	struct origin from;

	ASSERT(!flow->consumer);
	flow->pace = pace;
	if (!flow->shares)   /* the successor of a stopped member is a member */
		flow->shares = sim->streams.crew_percent > 0 && rng_below(&sim->workload, 100) < sim->streams.crew_percent;
	flow->acknowledges_by_count = flow->shares && sim->streams.members_stop && rng_below(&sim->workload, 2) == 0;
	if (!flow->shares && sim->streams.filter_percent > 0 && rng_below(&sim->workload, 100) < sim->streams.filter_percent)
		ask_for_a_class(flow);
	from = draw_origin(sim);
	flow->starts_at_offset = from.kind == ORIGIN_RECORD;
	flow->consumer = node_consume(flow->node->node, sim->now, stream,
		&(struct consumer_options){.record_max = RECORD_MAX, .criteria = buffer_bytes(&flow->criteria),
			.from = from, .crew = id_hash(bytes_of_text("crew")), .room = flow->shares ? 1 + rng_below(&sim->workload, 20) : 0});
	sim_turn(sim, flow->node);
}

static struct reading *reading_of(struct sim_flow *flow, const struct id *peer)
{
	struct reading *reading = id_table_get(&flow->reading, peer);

	if (!reading) {
		reading = memory_new(sizeof(*reading));
		id_table_put(&flow->reading, peer, reading);
	}
	return reading;
}

/* NULL: it has gone. */
static struct sim_flow *writer_of(const struct sim *sim, const struct id *peer, uint64_t life)
{
	size_t place = sim_place_of(sim, peer);
	struct sim_flow *writer = place < sim->options.places ? sim->node[place].flow : NULL;

	return writer && writer->producer && writer->life == life ? writer : NULL;
}

/* The oracle's list of unprocessed records. While a producer with a disk is down, its spool holds the list. NULL: it is gone. */
static struct buffer *owed_by(struct sim *sim, const struct id *peer, uint64_t life)
{
	struct sim_flow *writer = writer_of(sim, peer, life);
	size_t place = sim_place_of(sim, peer);

	if (writer)
		return &writer->owed;
	if (sim->streams.on_disk && place < sim->options.places && sim->spool[place].life == life)
		return &sim->spool[place].owed;
	return NULL;
}

void sim_flow_note(struct sim *sim, const struct open_batch *batch, uint64_t count, enum record_event event)
{
	struct sim_flow *writer = writer_of(sim, &batch->peer, batch->life);
	struct buffer *owed = owed_by(sim, &batch->peer, batch->life);

	for (uint64_t n = batch->from; n < batch->from + count; n++) {
		if (owed && event == RECORD_PROCESSED)
			owed->data[n] = false;
		if (writer && batch->flow->shares)
			sim_member_note(writer, n, event);
	}
}

/* Batches are done with in any order, but a position is the first record that was not taken. */
static void take(struct sim *sim, struct sim_flow *flow, const struct open_batch *done)
{
	const struct reading *reading = reading_of(flow, &done->peer);
	uint64_t next = reading->expected;

	sim_flow_note(sim, done, done->next - done->from, RECORD_PROCESSED);
	if (flow->shares) {
		sim_member_acknowledge(sim, done);
		return;
	}
	LIST_EACH(place, &flow->open_batch) {
		const struct open_batch *other = LIST_OF(place, struct open_batch, place);

		if (other->life == done->life && other->from < next)
			next = other->from;
	}
	if (reading->life == done->life && rng_below(&sim->workload, 3) == 0)
		node_taken(flow->node->node, reading->link, next);
}

static void on_chewed(struct sim *sim, void *subject)
{
	struct open_batch *chewing = subject;
	struct sim_flow *flow = chewing->flow;

	node_consumed(flow->node->node, chewing->link, chewing->bytes);
	list_remove(&chewing->place);
	take(sim, flow, chewing);
	memory_free(chewing);
	sim_turn(sim, flow->node);
}

static void chew(struct sim *sim, struct sim_flow *flow, const struct streams_fact *fact)
{
	struct open_batch *chewing = memory_new(sizeof(*chewing));

	*chewing = (struct open_batch){.flow = flow, .link = fact->link, .bytes = blob_size(fact->message), .peer = fact->peer,
		.life = reading_of(flow, &fact->peer)->life, .from = fact->sequence, .next = fact->sequence + fact->span,
		.done = {.happen = on_chewed, .subject = chewing}};
	list_append(&flow->open_batch, &chewing->place);
	if (flow->shares)
		sim_member_receive(chewing);
	sim_at(sim, &chewing->done, sim->now + (msec)rng_below(&sim->workload, (uint64_t)flow->pace + 1));
}

static bool is_wanted(const struct sim_flow *flow, uint64_t number)
{
	return flow->criteria.size == 0 || number % CLASSES == CLASS_WANTED;
}

/* Of what this reader asked for; true: `to` may be what comes next. */
static bool none_between(const struct sim_flow *flow, const struct reading *reading, uint64_t to)
{
	uint64_t from = reading->expected;

	if (from > to)
		return false;
	while (from < to && (!is_wanted(flow, from) || ranges_skip(&reading->skippable, from) > from))
		from++;
	return from == to;
}

/* What another reader has seen is marked, unless it comes to both of them. */
static void note_seen(struct sim_flow *writer, const struct streams_fact *fact)
{
	if (writer && fact->sequence + fact->span > writer->seen)
		writer->seen = fact->sequence + fact->span;
}

/* What comes late over a link that the writer has given up may have been done by others meanwhile: it was sent before that. */
static bool is_linked(const struct sim_flow *writer, const struct id *reader)
{
	struct subscription_stats stats;

	for (size_t n = 0; producer_subscription(writer->producer, n, &stats); n++)
		if (id_equal(&stats.peer, reader))
			return true;
	return false;
}

static bool is_done(const struct sim_flow *writer, uint64_t number)
{
	return writer && number < writer->owed.size && !writer->owed.data[number];
}

/* Has this group member, or another one, begun the record before? */
static bool is_repeated(const struct sim *sim, const struct sim_flow *flow, const struct sim_flow *writer, uint64_t number)
{
	return flow->shares && writer &&
		(sim_member_has_begun(writer, number) || (sim->streams.crew_percent == 100 && is_done(writer, number)));
}

static void read_batch(struct sim *sim, struct sim_flow *flow, const struct streams_fact *fact)
{
	struct reading *reading = reading_of(flow, &fact->peer);
	struct bytes rest = fact->records, record;
	uint64_t count = 0, at = 0;

	while (records_next(&rest, &record)) {
		ASSERT(record.size == record_size(sim));
		uint64_t life = bytes_get_be32(record.data + 4);
		uint64_t number = bytes_get_be32(record.data + 12);

		while (fact->picked.size > 0 && !picking_bit(fact->picked, at))
			at++;
		ASSERT(number == fact->sequence + at && is_wanted(flow, number));
		at++;
		if (flow->shares)
			reading->expected = number;   /* it gets some of them, in any order */
		if (!reading->begun || reading->life != life) {
			ASSERT(!reading->begun || life > reading->life);   /* never back to an older life */
			*reading = (struct reading){.life = life, .begun = true, .expected = number, .read = reading->read,
				.ends = reading->ends, .skippable = reading->skippable};
		}
		ASSERT(none_between(flow, reading, number));   /* a duplicate, or a gap that nobody reported */
		/* A redelivery to a group is marked. */
		ASSERT(fact->again > number || !is_repeated(sim, flow, writer_of(sim, &fact->peer, life), number) ||
			(reading->link != 0 && fact->link != reading->link) ||
			!is_linked(writer_of(sim, &fact->peer, life), &flow->node->identity.public_key));
		reading->expected = number + 1;
		reading->read++;
		count++;
	}
	ASSERT(count == fact->count);
	reading->fresh = false;
	note_seen(writer_of(sim, &fact->peer, reading->life), fact);
	sim->count.records += count;
	sim->count.filtered += fact->picked.size > 0 ? count : 0;
	chew(sim, flow, fact);
}

/* What was not kept for a reader that was away is told to the reader. */
static void account_for(struct sim_flow *writer, const struct streams_fact *gap)
{
	for (uint64_t n = gap->sequence; n < gap->sequence + gap->count && n < writer->owed.size; n++)
		writer->owed.data[n] = false;
}

static void read_gap(struct sim *sim, struct sim_flow *flow, const struct streams_fact *fact)
{
	static const struct id nobody = {{0}};   /* FORGOT names no peer when it is about a crew */
	struct reading *reading = reading_of(flow, &fact->peer);

	ASSERT(!sim->streams.on_disk);   /* whatever was written is there */
	/* On a link, only what a slow reader is refused can be missing. */
	ASSERT(reading->fresh || flow->shares || sim->streams.on_slow == SLOW_DROP);
	/* Between links, nothing is missing while a producer waits; but who asks for old records, or was away long, may be too late. */
	if (sim->streams.on_slow == SLOW_BLOCK && writer_of(sim, &fact->peer, reading->life) && !flow->starts_at_offset &&
		!(flow->shares && sim->streams.keep > 0))
		ASSERT(id_table_get(&writer_of(sim, &fact->peer, reading->life)->given_up,
			flow->shares ? &nobody : &flow->node->identity.public_key));
	if (sim->streams.on_slow == SLOW_DISCONNECT && writer_of(sim, &fact->peer, reading->life))
		account_for(writer_of(sim, &fact->peer, reading->life), fact);
	sim->count.gaps++;
	sim->count.missed += fact->count;
	/* Of a producer that started anew we learn with its first record. */
	if (none_between(flow, reading, fact->sequence))
		reading->expected = fact->sequence + fact->count;
}

/* What the producer wrote last has been read, or reported as missed. */
static void read_end(struct sim *sim, struct sim_flow *flow, const struct streams_fact *fact)
{
	struct reading *reading = reading_of(flow, &fact->peer);
	size_t place = sim_place_of(sim, &fact->peer);
	const struct sim_flow *writer = place < sim->options.places ? sim->node[place].flow : NULL;

	ASSERT(fact->verified);   /* the transport is honest: what arrived is what was sent */
	if (!flow->shares && reading->begun && writer && writer->producer && writer->life == reading->life && fact->count > 0)
		ASSERT(none_between(flow, reading, writer->written));
	reading->ends++;
	sim->count.ends++;
	node_acknowledge(flow->node->node, fact->link);
}

/* Who comes when nobody else reads gets everything that nobody has taken, but for what is known to be lost. */
static void check_heir(const struct sim *sim, const struct sim_flow *flow, const struct streams_fact *fact)
{
	const struct sim_streams *streams = &sim->streams;
	uint64_t owed = 0;

	if (fact->resumes || producer_subscribers(flow->producer) > 1 || streams->on_slow != SLOW_BLOCK ||
			streams->filter_percent + streams->crew_percent + streams->keep > 0)
		return;
	for (uint64_t n = 0; n < fact->sequence; n++)
		owed += flow->owed.data[n];
	ASSERT(owed <= flow->lost);
}

/* With retention, a new plain consumer may skip the records that were processed before it subscribed. */
static void note_skippable(struct sim *sim, const struct sim_flow *writer, const struct streams_fact *fact)
{
	size_t place = sim_place_of(sim, &fact->peer);
	struct sim_flow *reader = place < sim->options.places ? sim->node[place].flow : NULL;
	struct ranges done = {.range = NULL};

	if (!reader || reader->shares || fact->resumes || sim->streams.keep == 0)
		return;
	for (uint64_t n = fact->sequence; n < writer->owed.size; n++)
		ranges_add(&done, n, n + is_done(writer, n));
	ranges_unite(&reading_of(reader, &writer->node->identity.public_key)->skippable, &done);
	ranges_fini(&done);
}

static void on_subscribed(struct sim *sim, struct sim_node *node, const struct streams_fact *fact)
{
	struct sim_flow *flow = node->flow;

	check_heir(sim, flow, fact);
	note_skippable(sim, flow, fact);
	if (sim->streams.filter_percent + sim->streams.crew_percent + sim->streams.keep == 0 && !fact->resumes)
		ASSERT(fact->sequence >= flow->seen || fact->again >= flow->seen);
	if (sim->streams.on_disk) {   /* what it gets from now on may be done before the next look */
		sim->spool[node->place].remembered = -1000;
		sim_spool_remember(&sim->spool[node->place], sim->now, flow->producer);
	}
	sim->count.inherited += fact->again > 0;
	sim->count.resumed += fact->resumes;
}

void sim_streams_fact(struct sim *sim, struct sim_node *node, const struct streams_fact *fact)
{
	struct sim_flow *flow = node->flow;

	sim_mix(sim, fact->count << 8 ^ (uint64_t)fact->kind);
	switch (fact->kind) {
	case CONSUMER_BATCH:
		read_batch(sim, flow, fact);
		blob_drop(fact->message);
		break;
	case CONSUMER_GAP:
		read_gap(sim, flow, fact);
		break;
	case CONSUMER_ENDED:
		read_end(sim, flow, fact);
		break;
	case CONSUMER_QUEUED:
		sim->count.queued++;
		break;
	case PRODUCER_UNSUBSCRIBED:
		sim->count.dropped += fact->missed;
		sim->count.too_slow += fact->reason == ERROR_TOO_SLOW;
		if (!fact->is_awaited)
			id_table_put(&flow->given_up, &fact->peer, flow);
		break;
	case PRODUCER_LOST:
		flow->lost += fact->lost;
		break;
	case PRODUCER_FORGOT:
		if (!id_equal(&fact->group, &(struct id){{0}}))
			sim_member_write_off(flow);
		id_table_put(&flow->given_up, &fact->peer, flow);
		break;
	case PRODUCER_SUBSCRIBED:
		on_subscribed(sim, node, fact);
		break;
	case PRODUCER_WANTED:
	case PRODUCER_SOUGHT:
		read_disk(sim, flow, fact);
		break;
	case CONSUMER_SUBSCRIBED:
		ASSERT(!fact->is_older);
		reading_of(flow, &fact->peer)->fresh = true;
		reading_of(flow, &fact->peer)->link = fact->link;
		break;
	case PRODUCER_GAVE_UP:
	case PRODUCER_EXPIRED:
	case PRODUCER_EVICTED:
	case PRODUCER_END_SOUGHT:
	case PRODUCER_FILTERED_RELEASED:
	case PRODUCER_BACKLOG_RELEASED:
	case PRODUCER_UNANSWERED:
	case PRODUCER_KEPT:
	case PRODUCER_AWAITS_SLOW:
	case PRODUCER_BLOCKED:
	case PRODUCER_ANSWER:
	case PRODUCER_ANSWERED:
	case PRODUCER_ROOM:
	case PRODUCER_QUEUED:
	case PRODUCER_REFUSED:
	case PRODUCER_UNDELIVERED:
	case CONSUMER_OVERSIZED:
	case CONSUMER_DAMAGED:
	case CONSUMER_IGNORED:
	case CONSUMER_INPUT_ENDED:
	case CONSUMER_LOST:
		break;
	}
}

/* ---- for its owner ---- */

uint64_t sim_records_read(const struct sim_node *node)
{
	uint64_t read = 0;

	for (size_t i = 0; node->flow && i < node->flow->reading.count; i++)
		read += ((const struct reading *)node->flow->reading.slot[i].value)->read;
	return read;
}

uint64_t sim_records_written(const struct sim_node *node)
{
	return node->flow ? node->flow->written : 0;
}

/* With `keep`: what a producer that has ended tells when nobody comes any more. */
static uint64_t left_over(const struct sim_flow *flow)
{
	struct stream_outcome outcome;

	if (!flow || !flow->producer || !flow->ended || producer_subscribers(flow->producer) + producer_away(flow->producer) > 0)
		return 0;
	outcome = producer_outcome(flow->producer, (struct unwritten){.lost = 0});
	return outcome.unprocessed + outcome.lost + outcome.left_by_choice + outcome.expired;
}

uint64_t sim_records_unaccounted(const struct sim_node *node)
{
	uint64_t owed = 0;

	for (size_t n = 0; node->flow && n < node->flow->owed.size; n++)
		owed += node->flow->owed.data[n];
	if (node->flow && sim_member_returned(node->flow) > owed)
		owed = sim_member_returned(node->flow);
	return owed > 0 && owed > node->flow->lost + left_over(node->flow) ? owed - node->flow->lost : 0;
}

size_t sim_ends_verified(const struct sim_node *node)
{
	size_t ends = 0;

	for (size_t i = 0; node->flow && i < node->flow->reading.count; i++)
		ends += ((const struct reading *)node->flow->reading.slot[i].value)->ends;
	return ends;
}

void sim_flow_free(struct sim *sim, struct sim_node *node)
{
	struct sim_flow *flow = node->flow;

	if (!flow)
		return;
	node->flow = NULL;
	sim_cancel(sim, &flow->write);
	if (sim->streams.on_disk && flow->producer) {
		sim->spool[node->place].next = flow->written;
		sim->spool[node->place].owed = flow->owed;
		flow->owed = (struct buffer){0};
	}
	LIST_EACH_SAFE(place, after, &flow->open_batch) {
		struct open_batch *chewing = LIST_OF(place, struct open_batch, place);

		sim_cancel(sim, &chewing->done);
		memory_free(chewing);
	}
	for (size_t i = 0; i < flow->reading.count; i++) {
		ranges_fini(&((struct reading *)flow->reading.slot[i].value)->skippable);
		memory_free(flow->reading.slot[i].value);
	}
	id_table_fini(&flow->reading);
	id_table_fini(&flow->given_up);
	sim_member_fini(flow);
	buffer_fini(&flow->owed);
	buffer_fini(&flow->criteria);
	memory_free(flow);
}
