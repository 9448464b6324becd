/*
 * stream_readers.c - see stream_readers.h.
 *
 *      R1  The delivery has exactly the committed records, and only while the replica serves.
 *      R2  A consumer learns the end of the stream only after a successful linearizable read, and after the events before it.
 *      R3  A new leader restores every consumer group before it accepts a consumer.
 *      R4  A checkpoint applies only in the term in which it was taken.
 *      R5  A search gets small pages, so that the thread serves other stores between them. The disk reads one page ahead.
 */
#include "node/stream_readers.h"

#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "node/node_memory.h"
#include "streams/records/record_cursor.h"

#define CACHE_SHARE 8 /* the cache may take this fraction of the memory for the log */
#define BARRIER_TIMEOUT 10000 /* msec */

enum { TICKET_CHECKPOINT = STREAM_READERS_TICKETS, TICKET_BARRIERS };

/* ---- requests of the delivery ---- */

static void start_read(void *self, uint64_t offset, enum read_demand demand)
{
	const struct stream_readers *readers = self;

	(demand == DEMAND_SEARCH ? stream_replica_search : stream_replica_read)(readers->replica, offset);
}

static void start_barrier(void *self, uint64_t token)
{
	struct stream_readers *readers = self;
	msec now = readers->now;

	ASSERT(token < GROUPS_TICKET - TICKET_BARRIERS);
	group_query(readers->group, now,
		&(struct group_query){.ticket = TICKET_BARRIERS + token,
			.level = QUERY_STRONG,
			.deadline = now + BARRIER_TIMEOUT});
}

static void put_group(void *self, const struct stored_group *group, uint64_t expected)
{
	struct stream_readers *readers = self;
	const struct stream_command command = {.kind = checkpoint_is_patch(group->checkpoint) ? STREAM_PATCH_GROUP
											      : STREAM_PUT_GROUP,
		.id = group->name,
		.term = readers->term, /* R4 */
		.expected = expected,
		.version = group->version,
		.bytes = group->checkpoint};
	struct buffer encoded = {0};

	stream_command_encode(&command, &encoded);
	group_propose(readers->group, readers->now, TICKET_CHECKPOINT, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

static uint64_t offset_at(void *self, msec age, msec date)
{
	const struct stream_readers *readers = self;

	return stream_replica_start_at(readers->replica, readers->now, age, date);
}

static struct backlog_size measure(void *self, msec now, uint64_t offset)
{
	return stream_replica_measure(((struct stream_readers *)self)->replica, now, offset);
}

static void reply(void *self, uint64_t request, struct bytes body)
{
	const struct stream_readers *readers = self;

	stream_replica_reply(readers->replica, readers->now, request, body);
}

/* ---- events of the replica ---- */

static void lead(struct stream_readers *readers, msec now, uint64_t term)
{
	const struct state *state = group_state(readers->group);
	const struct stream_summary *summary = stream_state_summary(state);
	__attribute__((uninitialized)) struct stream_run run[STREAM_RUNS_MAX];
	const struct past log = {summary->extents.first, summary->extents.next, .run = run, .runs = summary->runs};
	struct stream_checkpoint group;

	stream_state_client_runs(summary, run);
	readers->term = term;
	delivery_lead(readers->delivery, now, term, &log);
	for (size_t n = 0; stream_state_group_at(state, n, &group); n++) /* R3 */
		delivery_on_group(readers->delivery, now, &(struct stored_group){group.name, group.version, group.bytes});
	delivery_set_forms(readers->delivery, now, stream_state_forms(state));
}

/* Adds the plain records and the stamp of a batch to a part that has room for them. false: the batch is unreadable. */
static bool add_batch(struct supply *part, struct queue *stamps, const struct stream_batch *batch)
{
	uint8_t *end = part->blob->data + part->blob->end;

	if (!compression_is_used(batch->records))
		memcpy(end, batch->records.data, batch->records.size);
	else if (!compression_decode(batch->records, batch->count, end))
		return false;
	part->blob->end += compression_plain_size(batch->records);
	part->count += batch->count;
	struct stamp_span span = {batch->first, stream_batch_stamp(batch)}, *earlier = stamps->item;

	if (stamps->count > 0 && stamp_equal(&earlier[stamps->count - 1].stamp, &span.stamp))
		stamp_drop(&span.stamp);
	else
		*(struct stamp_span *)queue_put(stamps, sizeof span) = span;
	return true;
}

/* Passes the records of a page to the delivery, up to the first unreadable batch. Returns false if that is the first. */
static bool deliver(struct stream_readers *readers, msec now, struct bytes page,
	void (*sink)(struct stream_delivery *delivery, msec now, struct supply part))
{
	struct queue stamps = {0};
	struct supply part = {blob_new(BATCH_HEADROOM, stream_page_plain_size(page)), .sequence = stream_page_range(page).first,
		.stamps = &stamps};
	struct buffer compressed = {0};
	struct stream_batch batch;
	struct stamp_span span;

	while (stream_batch_next(&page, &batch) && add_batch(&part, &stamps, &batch))
		if (compression_is_used(batch.records))
			record_cursor_put_compressed(&compressed,
				&(struct compressed_batch){batch.first, batch.count, batch.records});
	part.compressed = compressed.size > 0 ? blob_from_buffer(&compressed) : NULL;
	if (part.count > 0)
		sink(readers->delivery, now, part);
	else
		blob_drop(part.blob);
	blob_drop(part.compressed);
	while (queue_take(&stamps, &span, sizeof span))
		stamp_drop(&span.stamp);
	queue_fini(&stamps);
	return part.count > 0;
}

/* Returns false if a batch is unreadable. The delivery then lacks it, and no longer leads. */
static bool on_batches(struct stream_readers *readers, msec now, struct bytes page)
{
	delivery_limit_cache(readers->delivery, group_memory_log_max(readers->group) / CACHE_SHARE);
	while (page.size > 0) {
		struct bytes batch = stream_page_prefix(page, 0);
		struct range range = stream_page_range(batch);
		/* Decompression is not worth its cost for the cache alone. */
		bool is_skipped = stream_page_has_compressed(batch) &&
			delivery_skip_batch(readers->delivery, now, range.end - range.first);

		if (!is_skipped && !deliver(readers, now, batch, delivery_on_batch)) {
			delivery_follow(readers->delivery, now);
			return false;
		}
		page = bytes_of(page.data + batch.size, page.size - batch.size);
	}
	return true;
}

/* An earlier producer of this term may have made it. If the stored version is a later one, an event for that follows. */
static void on_patch(struct stream_readers *readers, msec now, struct stored_group group)
{
	struct stream_checkpoint stored;

	if (delivery_on_version(readers->delivery, now, &group) ||
		!stream_state_find_group(group_state(readers->group), &group.name, &stored) || stored.version != group.version)
		return;
	group.checkpoint = stored.bytes;
	delivery_on_group(readers->delivery, now, &group);
}

static void on_group(struct stream_readers *readers, msec now, struct bytes encoded)
{
	struct stream_command put;

	if (stream_command_decode(encoded, &put) != OK)
		return;
	const struct stored_group group = {put.id, put.bytes.size > 0 ? put.version : 0, put.bytes};

	if (put.kind == STREAM_PATCH_GROUP)
		on_patch(readers, now, group);
	else
		delivery_on_group(readers->delivery, now, &group);
}

static void supply(struct stream_readers *readers, msec now, struct bytes page)
{
	struct range range = stream_page_range(page);
	enum read_demand demand = delivery_demand(readers->delivery, range.first);

	if (demand == DEMAND_NONE)
		return;
	if (demand == DEMAND_SEARCH)
		stream_replica_search(readers->replica, range.end); /* R5 */
	if (!deliver(readers, now, page, delivery_supply))
		delivery_on_damage(readers->delivery, now, stream_page_range(stream_page_prefix(page, 0)));
}

static void take_events(struct stream_readers *readers, msec now)
{
	struct stream_event event;
	bool has_all_batches = true;

	readers->now = now;
	if (readers->term != 0)
		delivery_set_forms(readers->delivery, now, stream_state_forms(group_state(readers->group)));
	while (stream_replica_next_event(readers->replica, &event)) {
		switch (event.kind) {
		case STREAM_EVENT_LEAD:
			lead(readers, now, event.term);
			break;
		case STREAM_EVENT_BATCH:
			has_all_batches &= on_batches(readers, now, blob_bytes(event.bytes));
			break;
		case STREAM_EVENT_TRIM:
			delivery_on_trim(readers->delivery, now, event.range.first);
			break;
		case STREAM_EVENT_GROUP:
			on_group(readers, now, blob_bytes(event.bytes));
			break;
		case STREAM_EVENT_FOLLOW:
			readers->term = 0;
			delivery_follow(readers->delivery, now);
			break;
		case STREAM_EVENT_PAGE:
			supply(readers, now, blob_bytes(event.bytes));
			break;
		case STREAM_EVENT_LOST:
			delivery_on_damage(readers->delivery, now, event.range);
			break;
		case STREAM_EVENT_REQUEST:
			delivery_on_request(readers->delivery, now, event.request, blob_bytes(event.bytes));
			break;
		}
		blob_drop(event.bytes);
	}
	/* A new producer starts at the end, and reads the batch from the replica if a consumer needs it. */
	if (!has_all_batches && readers->term != 0)
		lead(readers, now, readers->term);
	delivery_require_groups(readers->delivery, now,
		stream_state_summary(group_state(readers->group))->retention.deletes_finished);
	delivery_set_capabilities(readers->delivery, readers->term != 0 ? group_capabilities(readers->group) : 0);
}

/* ---- the interface ---- */

static bool is_busy(const void *self)
{
	const struct stream_readers *readers = self;

	return readers->delivery == NULL || delivery_is_busy(readers->delivery);
}

bool stream_readers_open(struct stream_readers *readers, msec now, struct delivery_options options,
	const struct ticket_policy *policy)
{
	static const struct delivery_ops ops = {start_read, start_barrier, put_group, offset_at, measure, reply};

	for (size_t i = 0; policy && i < policy->count; i++)
		readers->ticket[i] = (struct peer_condition){.kind = PEER_HAS_TICKET, .ticket = policy->rule[i]};
	options.group = *group_id(readers->group);
	options.accept = (struct peer_rule){readers->ticket, policy ? policy->count : 0};
	options.ops = &ops;
	options.self = readers;
	group_role_set_busy_check(readers->group, is_busy, readers);
	readers->delivery = delivery_new(&options, now);
	if (readers->delivery != NULL)
		memory_claim_init(&readers->state_claim, node_memory_account(options.node), CLAIM_FIXED, NULL);
	return readers->delivery != NULL;
}

void stream_readers_close(struct stream_readers *readers, msec now)
{
	delivery_free(readers->delivery, now);
	readers->delivery = NULL;
	memory_claim_fini(&readers->state_claim);
}

bool stream_readers_on_fact(struct stream_readers *readers, msec now, const struct streams_fact *fact)
{
	readers->now = now;
	return delivery_on_fact(readers->delivery, now, fact);
}

void stream_readers_on_answer(struct stream_readers *readers, msec now, const struct group_fact *answer)
{
	take_events(readers, now); /* R2 */
	if (answer->reason == OK && answer->ticket >= TICKET_BARRIERS)
		delivery_on_barrier(readers->delivery, now, answer->ticket - TICKET_BARRIERS);
}

void stream_readers_turn(struct stream_readers *readers, msec now)
{
	const struct store_settings *logged = &group_settings_logged(readers->group)->values;

	take_events(readers, now);
	delivery_set_retry(readers->delivery, store_settings_retry_policy(logged));
	memory_claim_set(&readers->state_claim, stream_state_memory(group_state(readers->group)));
	delivery_turn(readers->delivery, now);
}

/* R1 */
void stream_readers_check(const struct stream_readers *readers)
{
	uint64_t end = stream_state_summary(group_state(readers->group))->extents.next;

	delivery_check(readers->delivery, readers->term != 0 ? &end : NULL);
}
