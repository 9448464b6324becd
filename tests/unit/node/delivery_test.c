/* delivery_test.c - consumers of a replicated stream. The nodes are real, and the test plays the Raft group and the journal. */
#include "tests/sim/checkpoint_edit.h"
#include "tests/unit/node/world.h"

#include "streams/ledger/checkpoint.h"
#include "node/delivery.h"
#include "node/node_internal.h"
#include "node/node_memory.h"
#include "core/wire/cbor.h"

enum { FIRST, SECOND, READER, OTHER, NODES };

#define RUN(count) ((uint64_t)(count) << 32 | 7)
#define MEMORY_LIMIT (UINT64_C(128) << 20)

struct test_replica {
	struct stream_delivery *delivery;
	struct queue reads, barriers;
	size_t facts;
};

static struct {
	struct world *world;
	struct test_replica replica[READER];
	size_t leader;
	uint64_t term;
	struct stream_run run[2];
	struct past log;
	struct range unreadable;
	bool has_no_quorum;
	struct stored_group group;
	struct buffer checkpoint;
	enum task_outcome outcome; /* of each record that a group member gets */
	const struct member_failure *failure; /* replaces the outcome, unless it is NULL */
	size_t facts;
	uint64_t marked;
	uint64_t found; /* the answer to a search by time */
	size_t record_size; /* of the records on disk */
	bool holds_records; /* the reader acknowledges nothing */
	uint64_t payloads; /* what the gauge of the leader reports */
	size_t reads[DEMAND_REPLAY + 1];
} rig;

/* Every byte of a record is its offset. */
static struct blob *read_record(uint64_t offset)
{
	struct blob *blob = blob_new(BATCH_HEADROOM, CBOR_HEAD_MAX + rig.record_size);

	blob->end += cbor_bytes_head(blob->data + blob->end, rig.record_size);
	memset(blob->data + blob->end, (uint8_t)offset, rig.record_size);
	blob->end += rig.record_size;
	return blob;
}

static void on_read(void *self, uint64_t offset, enum read_demand demand)
{
	assert_int_not_equal(demand, DEMAND_NONE);
	rig.reads[demand]++;
	*(uint64_t *)queue_put(&((struct test_replica *)self)->reads, sizeof offset) = offset;
}

static void on_barrier(void *self, uint64_t token)
{
	*(uint64_t *)queue_put(&((struct test_replica *)self)->barriers, sizeof token) = token;
}

static void on_put_group(void *self, const struct stored_group *group, uint64_t expected)
{
	if (self != &rig.replica[rig.leader] || rig.has_no_quorum || expected != rig.group.version)
		return;
	buffer_clear(&rig.checkpoint);
	buffer_append(&rig.checkpoint, group->checkpoint);
	rig.group = (struct stored_group){group->name, group->version, buffer_bytes(&rig.checkpoint)};
}

static struct backlog_size measure(void *self, msec now, uint64_t offset)
{
	(void)self;
	return (struct backlog_size){rig.log.next - offset, now};
}

static uint64_t offset_at(void *self, msec age, msec date)
{
	(void)self;
	(void)age;
	assert_int_not_equal(date, 0);
	return rig.found;
}

static const struct delivery_ops ops = {on_read, on_barrier, on_put_group, offset_at, measure, .reply = NULL};

static void turn_replica(size_t n)
{
	struct test_replica *replica = &rig.replica[n];
	const struct world_node *own = &rig.world->node[n];
	msec now = rig.world->now;
	uint64_t number;

	for (; replica->facts < own->fact_count; replica->facts++)
		if (own->fact[replica->facts].kind == NODE_STREAM)
			(void)delivery_on_fact(replica->delivery, now, &own->fact[replica->facts].stream);
	delivery_turn(replica->delivery, now);
	if (n != rig.leader)
		return;
	delivery_on_group(replica->delivery, now, &rig.group);
	while (!rig.has_no_quorum && queue_take(&replica->barriers, &number, sizeof number))
		delivery_on_barrier(replica->delivery, now, number);
	while (queue_take(&replica->reads, &number, sizeof number)) {
		bool is_readable = number < rig.unreadable.first || number >= rig.unreadable.end;

		delivery_supply(replica->delivery, now,
			(struct supply){is_readable ? read_record(number) : NULL, 1, number, .stamps = NULL});
	}
}

static void turn_reader(void)
{
	const struct world_node *own = &rig.world->node[READER];

	for (; !rig.holds_records && rig.facts < own->fact_count; rig.facts++) {
		const struct streams_fact *fact = &own->fact[rig.facts].stream;

		if (own->fact[rig.facts].kind == NODE_STREAM && fact->kind == CONSUMER_BATCH && rig.group.version == 0) {
			node_taken(own->node, fact->link, fact->sequence + fact->count);
			continue;
		}
		for (uint64_t i = 0;
			own->fact[rig.facts].kind == NODE_STREAM && fact->kind == CONSUMER_BATCH && i < fact->count; i++) {
			rig.marked += fact->sequence + i < fact->again;
			if (rig.failure != NULL)
				node_fail(own->node, fact->link, fact->sequence + i, rig.failure);
			else
				node_done(own->node, fact->link, fact->sequence + i, rig.outcome);
		}
	}
}

static void run(msec span)
{
	for (; span > 0; span -= WORLD_LATENCY) {
		world_run(rig.world, WORLD_LATENCY);
		turn_replica(FIRST);
		turn_replica(SECOND);
		turn_reader();
	}
}

/* The previous leader does not learn of the election. */
static void elect(size_t n)
{
	rig.leader = n;
	delivery_lead(rig.replica[n].delivery, rig.world->now, ++rig.term, &rig.log);
	delivery_on_group(rig.replica[n].delivery, rig.world->now, &rig.group);
}

/* Each record is one byte with its offset. */
static void commit(uint64_t count)
{
	struct queue stamps = {&(struct stamp_span){.first = rig.log.next}, .count = 1};

	delivery_on_batch(rig.replica[rig.leader].delivery, rig.world->now,
		(struct supply){world_batch((uint8_t)rig.log.next, count), count, rig.log.next, .stamps = &stamps});
	rig.log.next += count;
}

static void trim(uint64_t first)
{
	rig.log.first = first;
	delivery_on_trim(rig.replica[rig.leader].delivery, rig.world->now, first);
}

static struct consumer *consume(struct consumer_options options)
{
	options.record_max = MIB;
	options.crew.byte[0] = options.room > 0;
	return node_consume(rig.world->node[READER].node, rig.world->now, "orders", &options);
}

/* Checks the records that have arrived since the last call. */
static void expect(uint64_t first, uint64_t end)
{
	struct buffer *records = &rig.world->node[READER].records;

	assert_int_equal(records->size, (end - first) * rig.record_size);
	for (size_t i = 0; i < records->size; i++)
		if (records->data[i] != (uint8_t)(first + i / rig.record_size))
			fail_msg("byte %zu belongs to record %d", i, records->data[i]);
	buffer_clear(records);
}

static struct checkpoint_summary summary(void)
{
	struct group_checkpoint checkpoint;

	assert_int_equal(checkpoint_decode(rig.group.checkpoint, &checkpoint), OK);
	struct checkpoint_summary result = checkpoint_summarize(&checkpoint, rig.log.first, rig.log.next);
	checkpoint_records_fini(&checkpoint.records);
	return result;
}

static void replace_group(struct group_checkpoint *checkpoint)
{
	struct buffer encoded = {0};

	checkpoint_encode(checkpoint, &encoded);
	on_put_group(&rig.replica[rig.leader], &(struct stored_group){rig.group.name, 2, buffer_bytes(&encoded)},
		rig.group.version);
	buffer_fini(&encoded);
	checkpoint_records_fini(&checkpoint->records);
}

/* The stream starts with 10 records on disk. */
static int set_up(void **state)
{
	(void)state;
	memset(&rig, 0, sizeof rig);
	rig.record_size = 1;
	rig.world = world_new(NODES);
	rig.run[0].number = RUN(1);
	rig.log = (struct past){.next = 10, .run = rig.run, .runs = 1};
	for (size_t n = 0; n < NODES; n++) {
		world_start(rig.world, n);
		if (n != SECOND)
			world_bootstrap(rig.world, n, SECOND);
	}
	for (size_t n = 0; n < READER; n++)
		rig.replica[n].delivery = delivery_new(&(struct delivery_options){.node = rig.world->node[n].node,
							       .name = "orders",
							       .group = {{9}},
							       .retry.attempts = 2,
							       .ops = &ops,
							       .self = &rig.replica[n]},
			0);
	elect(FIRST);
	run(500);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	assert_int_equal(rig.world->violations, 0);
	for (size_t n = 0; n < READER; n++) {
		delivery_free(rig.replica[n].delivery, rig.world->now);
		queue_fini(&rig.replica[n].reads);
		queue_fini(&rig.replica[n].barriers);
	}
	buffer_fini(&rig.checkpoint);
	world_free(rig.world);
	return 0;
}

static void a_plain_consumer_starts_at_the_end_and_follows_elections(void **state)
{
	(void)state;
	commit(1);
	consume((struct consumer_options){0});
	run(10);
	commit(4);
	run(200);
	expect(11, 15);
	rig.log.next += 3;
	elect(SECOND);
	commit(2);
	run(500);
	expect(15, 20);
	delivery_follow(rig.replica[SECOND].delivery, rig.world->now);
	elect(FIRST);
	commit(2);
	run(500);
	expect(20, 22);
	assert_int_equal(rig.marked + world_stream_facts(rig.world, READER, CONSUMER_GAP), 0);
}

static bool skip_batch(uint64_t count)
{
	bool is_skipped = delivery_skip_batch(rig.replica[rig.leader].delivery, rig.world->now, count);

	rig.log.next += is_skipped ? count : 0;
	return is_skipped;
}

static void a_batch_is_skipped_only_without_readers_and_then_read_from_the_disk(void **state)
{
	(void)state;
	commit(1);
	assert_true(skip_batch(3));
	commit(1);
	struct consumer *plain = consume((struct consumer_options){.from = {ORIGIN_RECORD, 10}});
	run(500);
	expect(10, 15);
	assert_int_equal(rig.reads[DEMAND_REPLAY], 4);
	assert_false(skip_batch(1));
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, plain);
	run(500);
	assert_true(skip_batch(2));
	struct consumer *member = consume((struct consumer_options){.room = 4});
	run(2000);
	expect(0, 17);
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, member);
	run(500);
	assert_false(skip_batch(1));
}

static void only_consumers_with_a_filter_get_the_small_pages_of_a_search(void **state)
{
	struct buffer criteria = {0};

	(void)state;
	assert_int_equal(criteria_encode(&(struct criterion){CRITERION_PREFIX, .value = bytes_of("\7", 1)}, 1, &criteria), OK);
	consume((struct consumer_options){.from.kind = ORIGIN_RECORD, .criteria = buffer_bytes(&criteria)});
	run(1000);
	expect(7, 8);
	assert_int_equal(rig.reads[DEMAND_SEARCH], 10);
	assert_int_equal(rig.reads[DEMAND_REPLAY], 0);
	assert_int_equal(delivery_demand(rig.replica[FIRST].delivery, 0), DEMAND_NONE);
	consume((struct consumer_options){.from.kind = ORIGIN_RECORD});
	run(1000);
	expect(0, 10);
	assert_int_equal(rig.reads[DEMAND_REPLAY], 10);
	buffer_fini(&criteria);
}

static void a_leader_without_a_quorum_does_not_decide_the_end(void **state)
{
	(void)state;
	rig.has_no_quorum = true;
	consume((struct consumer_options){.to.kind = LIMIT_END});
	run(500);
	expect(0, 0);
	rig.has_no_quorum = false;
	rig.log.next = 12;
	elect(SECOND);
	run(500);
	expect(0, 12);
	assert_true(world_last_stream(rig.world, READER, CONSUMER_ENDED).verified);
}

static void a_range_up_to_a_date_waits_until_its_end_is_known(void **state)
{
	(void)state;
	rig.found = STREAM_OFFSET_UNKNOWN;
	consume((struct consumer_options){.to = {LIMIT_AGE, 1000}, .to_date = 1});
	run(12000);
	expect(0, 0);
	assert_int_equal(world_stream_facts(rig.world, READER, CONSUMER_ENDED), 0);
	rig.found = 6;
	run(12000);
	expect(0, 6);
	assert_true(world_last_stream(rig.world, READER, CONSUMER_ENDED).verified);
}

static void check_damage(struct consumer_options options)
{
	rig.unreadable = (struct range){3, 7};
	consume(options);
	run(500);
	expect(0, 3);
	rig.unreadable.first = 5;
	run(500);
	expect(3, 5);
	assert_int_equal(world_stream_facts(rig.world, READER, CONSUMER_DAMAGED), 0);
	delivery_on_damage(rig.replica[FIRST].delivery, rig.world->now, rig.unreadable);
	run(100);
	assert_int_equal(world_last_stream(rig.world, READER, CONSUMER_DAMAGED).sequence, 5);
	trim(7);
	run(500);
	expect(7, 10);
	assert_int_equal(world_last_stream(rig.world, READER, CONSUMER_GAP).count, 2);
}

static void a_plain_consumer_waits_at_damage_until_a_repair_or_a_trim(void **state)
{
	(void)state;
	check_damage((struct consumer_options){.from.kind = ORIGIN_OLDEST});
}

static void a_group_waits_at_damage_until_a_repair_or_a_trim(void **state)
{
	(void)state;
	check_damage((struct consumer_options){.room = 4});
}

static void a_consumer_that_read_lost_records_continues_at_the_new_run(void **state)
{
	(void)state;
	consume((struct consumer_options){.from = {ORIGIN_RECORD, 4}, .from_run = RUN(1)});
	run(500);
	expect(4, 10);
	assert_false(world_last_stream(rig.world, READER, CONSUMER_SUBSCRIBED).is_older);
	rig.run[rig.log.runs++] = (struct stream_run){RUN(2), 8};
	rig.log.next = 13;
	elect(SECOND);
	run(500);
	expect(8, 13);
	assert_true(world_last_stream(rig.world, READER, CONSUMER_SUBSCRIBED).is_older);
}

static void a_group_pauses_while_its_checkpoint_is_late(void **state)
{
	(void)state;
	consume((struct consumer_options){.room = 4});
	run(1000);
	expect(0, 10);
	rig.has_no_quorum = true;
	commit(1);
	run(CHECKPOINT_AGE_MAX + 20);
	commit(1);
	run(500);
	expect(10, 11);
	rig.has_no_quorum = false;
	run(1500);
	expect(11, 12);
	assert_int_equal(summary().offset, 12);
}

static void an_election_marks_only_the_records_that_were_reserved(void **state)
{
	(void)state;
	struct consumer *consumer = consume((struct consumer_options){.room = 100});
	run(1000);
	rig.has_no_quorum = true;
	commit(200);
	run(500);
	expect(0, 74);
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, consumer);
	rig.has_no_quorum = false;
	elect(SECOND);
	consume((struct consumer_options){.room = 100});
	run(2000);
	expect(10, 210);
	assert_int_equal(rig.marked, 64);
}

static void failed_records_survive_an_election_until_a_retry_or_retention(void **state)
{
	struct group_checkpoint checkpoint;

	(void)state;
	rig.outcome = TASK_FAILED;
	consume((struct consumer_options){.room = 4});
	run(2000);
	assert_int_equal(rig.world->node[READER].records.size, 20);
	buffer_clear(&rig.world->node[READER].records);
	rig.outcome = TASK_DONE;
	elect(SECOND);
	trim(2);
	run(1000);
	assert_int_equal(summary().failed, 8);
	assert_int_equal(checkpoint_decode(rig.group.checkpoint, &checkpoint), OK);
	assert_int_equal(checkpoint_retry(&checkpoint, 0, 5), 3);
	replace_group(&checkpoint);
	run(1000);
	expect(2, 5);
	assert_int_equal(summary().failed, 5);
	assert_int_equal(summary().backlog, 0);
}

static void a_running_member_processes_records_again_after_a_rewind(void **state)
{
	struct group_checkpoint checkpoint;

	(void)state;
	consume((struct consumer_options){.room = 4});
	run(1000);
	expect(0, 10);
	assert_int_equal(checkpoint_decode(rig.group.checkpoint, &checkpoint), OK);
	checkpoint_rewind(&checkpoint, 6, 99);
	replace_group(&checkpoint);
	run(500);
	expect(6, 10);
	assert_int_equal(rig.marked, 4);
}

static void another_producer_of_the_name_is_ignored(void **state)
{
	(void)state;
	struct producer *producer = node_produce(rig.world->node[OTHER].node, rig.world->now, "orders",
		&(struct producer_options){.max_stall = MSEC_NEVER});
	run(500);
	consume((struct consumer_options){0});
	run(500);
	assert_int_equal(producer_subscribers(producer), 0);
	assert_true(world_stream_facts(rig.world, READER, CONSUMER_IGNORED) > 0);
}

static void a_consumer_does_not_move_to_another_raft_group(void **state)
{
	struct test_replica *replica = &rig.replica[FIRST];

	(void)state;
	consume((struct consumer_options){0});
	run(500);
	delivery_free(replica->delivery, rig.world->now);
	replica->delivery = delivery_new(&(struct delivery_options){.node = rig.world->node[FIRST].node,
						 .name = "orders",
						 .group = {{8}},
						 .ops = &ops,
						 .self = replica},
		rig.world->now);
	elect(FIRST);
	run(1000);
	commit(1);
	run(500);
	expect(0, 0);
	assert_true(world_stream_facts(rig.world, READER, CONSUMER_IGNORED) > 0);
}

static void a_group_at_its_limit_of_failed_records_pauses_with_a_fault(void **state)
{
	struct group_checkpoint checkpoint = {.cursor = CHECKPOINT_RECORDS_MAX};

	(void)state;
	commit(CHECKPOINT_RECORDS_MAX);
	for (uint64_t offset = 0; offset < checkpoint.cursor; offset++)
		checkpoint_records_add(&checkpoint.records,
			(struct checkpoint_record){.offset = offset, .state = CHECKPOINT_FAILED});
	rig.group.name.byte[0] = 1;
	replace_group(&checkpoint);
	consume((struct consumer_options){.room = 4});
	run(1100);
	expect(0, 0);
	assert_non_null(rig.world->node[FIRST].node->troubles);
	trim(1);
	run(1100);
	expect(CHECKPOINT_RECORDS_MAX, rig.log.next);
	assert_null(rig.world->node[FIRST].node->troubles);
}

static void a_deleted_record_is_not_retried(void **state)
{
	(void)state;
	rig.outcome = TASK_FAILED;
	consume((struct consumer_options){.room = 4});
	run(500);
	expect(0, 10);
	trim(8);
	run(1500);
	expect(8, 10);
	assert_int_equal(world_last_stream(rig.world, READER, CONSUMER_GAP).count, 8);
}

static void a_consumer_keeps_its_offset_while_a_new_stream_awaits_its_restore(void **state)
{
	(void)state;
	consume((struct consumer_options){.from.kind = ORIGIN_OLDEST});
	run(500);
	expect(0, 10);
	rig.run[0].number++;
	rig.log.next = 0;
	elect(FIRST);
	run(1000);
	rig.run[0].number--;
	rig.run[rig.log.runs++] = (struct stream_run){RUN(2), 8};
	rig.log.next = 12;
	elect(FIRST);
	run(1000);
	expect(8, 12);
}

/* ---- memory ---- */

static uint64_t gauge(void)
{
	return rig.payloads;
}

static struct memory_account *limit_memory(uint64_t payloads)
{
	struct memory_account *account = node_memory_account(rig.world->node[FIRST].node);

	rig.payloads = payloads;
	memory_account_set_limit(account, MEMORY_LIMIT);
	memory_account_set_gauge(account, gauge);
	return account;
}

static size_t received(void)
{
	return rig.world->node[READER].records.size / rig.record_size;
}

static void store_records(uint64_t count, size_t size)
{
	rig.log.next = count;
	rig.record_size = size;
	elect(FIRST);
}

static void a_busy_key_stays_within_the_pool_and_in_order(void **state)
{
	struct memory_account *account = limit_memory(0);

	(void)state;
	store_records(200, 300000);
	delivery_set_capabilities(rig.replica[FIRST].delivery, SKILL_GATE);
	rig.holds_records = true;
	consume((struct consumer_options){.room = 4, .runs_commands = true, .mode = {ORDER_BY_KEY, .field = "k"}});
	run(3000);
	assert_int_equal(received(), 1);
	assert_in_range(memory_account_part(account, MEMORY_RECORDS), MIB, memory_account_pool(account) / 4);
	rig.payloads = MEMORY_LIMIT;
	run(200);
	assert_in_range(memory_account_part(account, MEMORY_RECORDS), 1, MEMORY_SMALL);
	rig.holds_records = false;
	run(6000);
	expect(0, 200);
	assert_int_equal(rig.marked, 0);
}

static void a_group_without_members_holds_no_records(void **state)
{
	struct memory_account *account = limit_memory(0);

	(void)state;
	store_records(50, 10000);
	delivery_set_capabilities(rig.replica[FIRST].delivery, SKILL_GATE);
	rig.holds_records = true;
	struct consumer *member = consume(
		(struct consumer_options){.room = 4, .runs_commands = true, .mode = {ORDER_BY_KEY, .field = "k"}});
	run(1000);
	assert_true(memory_account_part(account, MEMORY_RECORDS) > 50 * rig.record_size);
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, member);
	run(1000);
	assert_in_range(memory_account_part(account, MEMORY_RECORDS), 1, KIB);
	assert_int_equal(summary().backlog, 50);
}

static void the_compiled_pattern_of_a_group_is_in_the_account(void **state)
{
	struct memory_account *account = limit_memory(0);
	struct buffer pattern = {0}, filter = {0};

	(void)state;
	for (size_t i = 0; i < 4 * 64 - 1; i++) /* 64 characters, each with four words of states */
		*buffer_extend(&pattern, 1) = (uint8_t)(0x80 + i % 64);
	assert_int_equal(criteria_encode(&(struct criterion){CRITERION_WILDCARD, bytes_of_text("k"), buffer_bytes(&pattern)}, 1,
				 &filter),
		OK);
	delivery_set_capabilities(rig.replica[FIRST].delivery, criteria_needs(buffer_bytes(&filter)));
	struct criteria *compiled;

	assert_int_equal(criteria_new(buffer_bytes(&filter), &compiled), OK);
	assert_true(criteria_memory(compiled) > 64 * 4 * sizeof(uint64_t));
	run(1000);
	uint64_t before = memory_account_part(account, MEMORY_FIXED);
	struct consumer *member = consume((struct consumer_options){.room = 1, .criteria = buffer_bytes(&filter)});

	run(1000);
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, member);
	run(1000);
	assert_true(memory_account_part(account, MEMORY_FIXED) > before + criteria_memory(compiled) + KIB);
	criteria_free(compiled);
	buffer_fini(&pattern);
	buffer_fini(&filter);
}

static void a_full_pool_keeps_the_attempts_of_dropped_records(void **state)
{
	(void)state;
	(void)limit_memory(MEMORY_LIMIT);
	store_records(10, 100000);
	rig.outcome = TASK_FAILED;
	consume((struct consumer_options){.room = 4});
	run(3000);
	assert_int_equal(received(), 20);
	assert_int_equal(summary().failed, 10);
}

static void a_member_gets_its_dropped_records_back_after_an_election(void **state)
{
	(void)state;
	(void)limit_memory(MEMORY_LIMIT);
	store_records(10, 100000);
	rig.holds_records = true;
	consume((struct consumer_options){.room = 4});
	run(1000);
	expect(0, 4);
	elect(FIRST);
	run(1000);
	rig.holds_records = false;
	run(1000);
	expect(4, 10);
	assert_int_equal(summary().backlog, 0);
}

static void a_dropped_record_is_retried_while_the_group_waits_at_damage(void **state)
{
	(void)state;
	(void)limit_memory(MEMORY_LIMIT);
	store_records(10, 1000);
	rig.unreadable = (struct range){1, 10};
	rig.outcome = TASK_FAILED;
	consume((struct consumer_options){.room = 4});
	run(3000);
	assert_int_equal(received(), 2);
}

static void check_blocked_output(struct consumer_options options)
{
	struct memory_account *account = limit_memory(MEMORY_LIMIT);

	store_records(10, 1000000);
	rig.holds_records = true;
	consume(options);
	run(1000);
	assert_int_equal(received(), 2);
	assert_int_equal(memory_account_part(account, MEMORY_TRANSFERS), 0);
	rig.holds_records = false;
	run(1000);
	expect(0, 10);
}

static void a_blocked_plain_consumer_holds_no_permit(void **state)
{
	(void)state;
	check_blocked_output((struct consumer_options){.from.kind = ORIGIN_OLDEST});
}

static void a_blocked_member_holds_no_permit(void **state)
{
	(void)state;
	check_blocked_output((struct consumer_options){.room = 8});
}

/* Its transport stops just after it has subscribed. */
static void a_frozen_consumer_does_not_stop_another(void **state)
{
	struct memory_account *account = limit_memory(MEMORY_LIMIT);
	struct world *world = rig.world;

	(void)state;
	store_records(10, 100000);
	rig.unreadable = (struct range){0, 10};
	node_consume(world->node[OTHER].node, world->now, "orders",
		&(struct consumer_options){.from.kind = ORIGIN_OLDEST, .record_max = MIB});
	run(500);
	for (size_t i = 0; i < world->wire_count; i++)
		if (world->wire[i]->protocol == PROTOCOL_STREAMS)
			world->wire[i]->end[0].uncredited = WINDOW_LINK;
	rig.unreadable.end = 0;
	run(500);
	assert_int_equal(memory_account_part(account, MEMORY_TRANSFERS), rig.record_size);
	consume((struct consumer_options){.from.kind = ORIGIN_OLDEST});
	run(3000);
	expect(0, 10);
	run(3000);
	assert_int_equal(world->node[OTHER].records.size, 10 * rig.record_size);
}

static void check_cache_release(uint64_t payloads, msec after)
{
	commit(50000);
	run(1000);
	uint64_t cached = blob_live_bytes();

	(void)limit_memory(payloads);
	run(after);
	assert_true(blob_live_bytes() + 90000 < cached);
}

static void an_idle_stream_releases_its_cache(void **state)
{
	(void)state;
	check_cache_release(0, 30000);
}

static void a_full_pool_releases_the_cache(void **state)
{
	(void)state;
	check_cache_release(MEMORY_LIMIT, 200);
}

static void only_a_new_group_is_refused_without_memory(void **state)
{
	struct memory_account *account = limit_memory(0);

	(void)state;
	memory_account_set_limit(account, MEMORY_PROGRAM);
	struct consumer *member = consume((struct consumer_options){.room = 4});
	run(1000);
	expect(0, 0);
	assert_int_equal(world_last_stream(rig.world, READER, CONSUMER_LOST).reason, ERROR_NO_CAPACITY);
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, member);
	rig.group.name.byte[0] = 1;
	replace_group(&(struct group_checkpoint){.cursor = 3});
	consume((struct consumer_options){.room = 4});
	run(1000);
	expect(3, 10);
}

static void a_delay_survives_an_election_and_holds_back_no_other_record(void **state)
{
	(void)state;
	elect(FIRST);
	rig.failure = &(struct member_failure){.failure = {.delay = 8000}};
	consume((struct consumer_options){.room = 10});
	run(1000);
	expect(0, 10);
	assert_int_equal(summary().waiting, 10);
	rig.failure = NULL;
	elect(SECOND);
	commit(5);
	run(6900);
	expect(10, 15);
	run(2500);
	expect(0, 10);
	assert_int_equal(world_last_stream(rig.world, READER, CONSUMER_BATCH).attempts, 1);
	assert_int_equal(summary().backlog, 0);
}

static void a_rejection_fails_at_once_unless_the_record_ran_in_a_batch(void **state)
{
	struct member_failure failed = {{65, true, 1000, bytes_of_text("no such user")}, FAILED_BATCH_REST};
	struct group_checkpoint checkpoint;

	(void)state;
	elect(FIRST);
	rig.failure = &failed;
	consume((struct consumer_options){.room = 10, .batch = 10, .mode.retry.attempts = 9});
	run(900);
	assert_int_equal(summary().failed, 0);
	failed.scope = FAILED_ALONE;
	run(1000);
	elect(SECOND);
	run(2000);
	assert_int_equal(received(), 20);
	assert_int_equal(checkpoint_decode(rig.group.checkpoint, &checkpoint), OK);
	struct checkpoint_record last = checkpoint.records.record[9];

	assert_true(last.state == CHECKPOINT_FAILED && last.attempts == 2 && last.status == 65);
	assert_true(bytes_equal(failure_texts_get(checkpoint.errors, 9).text, failed.failure.error));
	checkpoint_records_fini(&checkpoint.records);
}

static void a_new_member_sets_the_policy_and_the_stream_supplies_the_rest(void **state)
{
	(void)state;
	elect(FIRST);
	struct consumer *member = consume((struct consumer_options){.room = 10, .mode.retry.attempts = 7});

	run(500);
	node_stop_consuming(rig.world->node[READER].node, rig.world->now, member);
	consume((struct consumer_options){.room = 10, .mode.retry.attempts = 3});
	run(500);
	delivery_set_retry(rig.replica[FIRST].delivery, (struct retry_policy){4, {20, 30}});
	commit(1);
	run(500);
	struct streams_fact last = world_last_stream(rig.world, READER, CONSUMER_BATCH);

	assert_true(last.attempts == 0 && last.policy.attempts == 3 && last.policy.backoff.last == 30);
}

static void an_idle_member_gets_a_whole_batch_at_once(void **state)
{
	(void)state;
	elect(FIRST);
	consume((struct consumer_options){.room = 200, .batch = 200, .runs_commands = true});
	run(2000);
	commit(200);
	run(500);
	assert_int_equal(world_last_stream(rig.world, READER, CONSUMER_BATCH).count, 200);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_plain_consumer_starts_at_the_end_and_follows_elections),
		TEST(only_consumers_with_a_filter_get_the_small_pages_of_a_search),
		TEST(a_leader_without_a_quorum_does_not_decide_the_end),
		TEST(a_plain_consumer_waits_at_damage_until_a_repair_or_a_trim),
		TEST(a_group_waits_at_damage_until_a_repair_or_a_trim),
		TEST(a_consumer_that_read_lost_records_continues_at_the_new_run),
		TEST(a_group_pauses_while_its_checkpoint_is_late),
		TEST(an_election_marks_only_the_records_that_were_reserved),
		TEST(a_range_up_to_a_date_waits_until_its_end_is_known),
		TEST(failed_records_survive_an_election_until_a_retry_or_retention),
		TEST(a_running_member_processes_records_again_after_a_rewind),
		TEST(a_group_at_its_limit_of_failed_records_pauses_with_a_fault),
		TEST(a_deleted_record_is_not_retried),
		TEST(a_consumer_keeps_its_offset_while_a_new_stream_awaits_its_restore),
		TEST(a_busy_key_stays_within_the_pool_and_in_order),
		TEST(a_group_without_members_holds_no_records),
		TEST(the_compiled_pattern_of_a_group_is_in_the_account),
		TEST(a_full_pool_keeps_the_attempts_of_dropped_records),
		TEST(a_member_gets_its_dropped_records_back_after_an_election),
		TEST(a_dropped_record_is_retried_while_the_group_waits_at_damage),
		TEST(a_blocked_plain_consumer_holds_no_permit),
		TEST(a_blocked_member_holds_no_permit),
		TEST(a_frozen_consumer_does_not_stop_another),
		TEST(a_batch_is_skipped_only_without_readers_and_then_read_from_the_disk),
		TEST(an_idle_stream_releases_its_cache),
		TEST(a_full_pool_releases_the_cache),
		TEST(only_a_new_group_is_refused_without_memory),
		TEST(a_delay_survives_an_election_and_holds_back_no_other_record),
		TEST(a_rejection_fails_at_once_unless_the_record_ran_in_a_batch),
		TEST(a_new_member_sets_the_policy_and_the_stream_supplies_the_rest),
		TEST(an_idle_member_gets_a_whole_batch_at_once),
		TEST(another_producer_of_the_name_is_ignored),
		TEST(a_consumer_does_not_move_to_another_raft_group),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
