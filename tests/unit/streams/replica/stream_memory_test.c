/*
 * stream_memory_test.c - many streams share the buffer pool of a process whose disk is slow.
 *
 * Each stream is a simulated world of its own. One replica of each belongs to the slow process, and uses its account.
 */
#include "tests/unit/streams/replica/stream_bench.h"

#include "consensus/member/group_memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "streams/replica/stream_query.h"
#include "tests/sim/stream_sim.h"

#define MB (UINT64_C(1) << 20)
#define STREAMS 8
#define RECORDS 14 /* of each stream; together they are less than its own backlog may hold */
#define RECORD_SIZE (256u << 10)
#define ALL_BYTES ((uint64_t)STREAMS * RECORDS * RECORD_SIZE)
#define POOL (4 * MB)
#define FIRST_TICKET (STREAM_REPLICA_TICKET + 1)
#define QUERY_TICKET (FIRST_TICKET + RECORDS)
#define SETTLE_WITHIN 60000 /* msec */

enum slow_role { SLOW_LEADS, SLOW_LEADS_FOR_A_FOLLOWER, SLOW_FOLLOWS };

struct stream {
	struct stream_world world; /* first, so that a host leads here */
	struct stream_host *slow, *accepting; /* NULL: no leader yet */
	uint64_t sent, confirmed; /* records */
	struct range answered; /* by the last query */
};

static struct slow_process {
	struct stream stream[STREAMS];
	struct memory_account *account;
	uint64_t count[STREAM_SIM_COUNTERS];
} *process; /* a gauge has no argument */

static uint64_t backlogs(void)
{
	uint64_t sum = 0;

	for (const struct stream *stream = process->stream; stream < process->stream + STREAMS; stream++)
		sum += stream_replica_status(stream->slow->replica).backlog;
	return sum;
}

/* ---- publishers, each with one record in flight ---- */

static void publish(struct stream_world *world)
{
	static const uint8_t record[RECORD_SIZE];
	struct stream *stream = (struct stream *)world;
	struct buffer records = {0};

	if (!stream->accepting || stream->sent > stream->confirmed || stream->sent == RECORDS)
		return;
	cbor_put_bytes(&records, bytes_of(record, sizeof record));
	stream_sim_propose(stream->accepting, FIRST_TICKET + stream->sent,
		&(struct stream_command){STREAM_APPEND, id_of(1),
			.batch = {stream->sent, 1, .records = buffer_bytes(&records)}});
	stream->accepting->has_input = true;
	stream->sent++;
	buffer_fini(&records);
}

static void on_fact(struct stream_host *host, const struct group_fact *fact)
{
	struct stream *stream = (struct stream *)host->world;

	if (fact->kind == GROUP_ANSWER && fact->ticket == QUERY_TICKET && fact->reason == OK)
		stream->answered = stream_page_range(blob_bytes(fact->bytes));
	if (fact->kind != GROUP_RESULT || fact->ticket == STREAM_REPLICA_TICKET)
		return;
	assert_int_equal(fact->reason, OK);
	assert_int_equal(fact->ticket, FIRST_TICKET + stream->confirmed++);
}

static void on_event(struct stream_host *host, const struct stream_event *event)
{
	host->serves |= event->kind == STREAM_EVENT_LEAD;
}

static void on_persist(struct stream_host *host, const struct persist *persist)
{
	(void)host, (void)persist;
}

static void on_batch(struct stream_host *host, struct stream_batch batch)
{
	(void)host, (void)batch;
}

static void on_journal(struct stream_host *host, enum journal_change change, uint64_t first)
{
	(void)host, (void)change, (void)first;
}

static const struct stream_sim_oracle oracle = {publish, on_fact, on_event, NULL, on_persist, on_batch, on_journal};

/* ---- the process ---- */

static void run_world(struct stream_world *world, msec span)
{
	for (msec until = world->now + span; world->now < until;)
		stream_sim_step(world);
	assert_null(world->failure);
}

static void open_stream(struct stream *stream, enum slow_role role)
{
	struct stream_world *world = &stream->world;
	size_t leader = 0;

	*world = (struct stream_world){.oracle = &oracle, .hosts = 3, .record_size = RECORD_SIZE, .count = process->count};
	rng_init(&world->rng, (uint64_t)(stream - process->stream));
	for (size_t i = 0; i < world->hosts; i++)
		world->host[i] = (struct stream_host){world, .id = {{(uint8_t)(i + 1)}}, .retention = STREAM_KEEP_ALL};
	run_world(world, 10000);
	while (leader < world->hosts && raft_role(group_raft(world->host[leader].group)) != RAFT_IS_LEADER)
		leader++;
	assert_true(leader < world->hosts && world->host[leader].serves);
	stream->slow = &world->host[role == SLOW_FOLLOWS ? (leader + 1) % 3 : leader];
	stream->accepting = &world->host[role == SLOW_LEADS_FOR_A_FOLLOWER ? (leader + 1) % 3 : leader];
	group_memory_attach(stream->slow->group, process->account);
	(void)group_memory_set_share(stream->slow->group, &(struct memory_share){2 * POOL, 2 * POOL, POOL});
}

static void open_process(enum slow_role role, uint64_t pool)
{
	process = memory_new(sizeof *process);
	process->account = memory_account_new();
	for (size_t i = 0; i < STREAMS; i++)
		open_stream(&process->stream[i], role);
	memory_account_set_limit(process->account, MEMORY_PROGRAM + 2 * pool);
	memory_account_set_gauge(process->account, backlogs);
}

static void run(msec span)
{
	for (msec passed = 0; passed < span; passed += STREAM_SIM_STEP)
		for (size_t i = 0; i < STREAMS; i++)
			run_world(&process->stream[i].world, STREAM_SIM_STEP);
}

/* Returns the most bytes that have waited for the journals. */
static uint64_t stall_journals(msec span)
{
	uint64_t peak = 0;

	for (size_t i = 0; i < STREAMS; i++)
		process->stream[i].slow->journal.stalled_until = process->stream[i].world.now + span;
	for (msec passed = 0; passed < span; passed += STREAM_SIM_STEP) {
		run(STREAM_SIM_STEP);
		peak = u64_max(peak, backlogs());
	}
	return peak;
}

static bool is_stored(void)
{
	for (size_t i = 0; i < STREAMS; i++)
		if (process->stream[i].confirmed < RECORDS || process->stream[i].slow->journal.status.synced < RECORDS)
			return false;
	return true;
}

/* Also checks that every record arrives once the disk works, and that no claim is left. */
static void close_process(void)
{
	struct memory_claim probe;

	for (msec passed = 0; !is_stored(); passed += STREAM_SIM_STEP) {
		assert_true(passed < SETTLE_WITHIN);
		run(STREAM_SIM_STEP);
	}
	memory_claim_init(&probe, process->account, CLAIM_WRITES, NULL);
	assert_int_equal(memory_claim_queue_bytes(&probe), 0);
	memory_claim_fini(&probe);
	memory_account_set_gauge(process->account, NULL);
	for (size_t i = 0; i < (size_t)STREAMS * 3; i++) {
		stream_sim_crash(&process->stream[i / 3].world.host[i % 3], 0);
		stream_sim_wipe(&process->stream[i / 3].world.host[i % 3]);
	}
	memory_account_drop(process->account);
	memory_free(process);
}

/* ---- tests ---- */

/* Entries that are accepted but not yet committed can still exceed the pool. */
static void check_bound(enum slow_role role)
{
	open_process(role, POOL);
	assert_in_range(stall_journals(2000), POOL / 2, POOL + (uint64_t)STREAMS * RECORD_SIZE);
	for (size_t i = 0; i < STREAMS; i++)
		assert_int_equal(process->stream[i].confirmed == RECORDS, role == SLOW_FOLLOWS);
	close_process();
}

static void publishers_wait_for_a_slow_leader(void **unused)
{
	(void)unused;
	check_bound(SLOW_LEADS);
}

static void publishers_at_a_follower_wait_for_a_slow_leader(void **unused)
{
	(void)unused;
	check_bound(SLOW_LEADS_FOR_A_FOLLOWER);
}

static void a_slow_follower_falls_behind_and_publishers_continue(void **unused)
{
	(void)unused;
	check_bound(SLOW_FOLLOWS);
}

static void no_publisher_waits_while_the_pool_has_room(void **unused)
{
	(void)unused;
	open_process(SLOW_LEADS, 2 * ALL_BYTES);
	assert_true(stall_journals(2000) >= ALL_BYTES);
	close_process();
}

static void a_hung_journal_stops_no_other_stream_even_without_a_pool(void **unused)
{
	(void)unused;
	open_process(SLOW_LEADS, 0);
	process->stream[0].slow->journal.stalled_until = MSEC_NEVER;
	run(10000);
	for (size_t i = 0; i < STREAMS; i++)
		assert_int_equal(process->stream[i].confirmed == RECORDS, i > 0);
	process->stream[0].slow->journal.stalled_until = 0;
	close_process();
}

static void a_query_gets_no_more_records_than_it_wants(void **unused)
{
	(void)unused;
	open_process(SLOW_LEADS, 2 * ALL_BYTES);
	process->stream[0].slow->journal.stalled_until = MSEC_NEVER; /* the simulated journal treats zeros as damage */
	run(2000);
	for (uint32_t records = 1; records <= 2; records++) {
		struct stream *stream = process->stream;
		struct stream_query query = stream_query_records(3, (struct page_limit){.records = records});
		struct buffer encoded = {0};

		stream_query_encode(&query, &encoded);
		group_query(stream->slow->group, stream->world.now,
			&(struct group_query){QUERY_TICKET, .deadline = MSEC_NEVER, .query = buffer_bytes(&encoded)});
		stream->slow->has_input = true;
		run(500);
		assert_int_equal(stream->answered.first, 3);
		assert_int_equal(stream->answered.end, 3 + records);
		buffer_fini(&encoded);
	}
	process->stream[0].slow->journal.stalled_until = 0;
	close_process();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(publishers_wait_for_a_slow_leader),
		cmocka_unit_test(publishers_at_a_follower_wait_for_a_slow_leader),
		cmocka_unit_test(a_slow_follower_falls_behind_and_publishers_continue),
		cmocka_unit_test(no_publisher_waits_while_the_pool_has_room),
		cmocka_unit_test(a_hung_journal_stops_no_other_stream_even_without_a_pool),
		cmocka_unit_test(a_query_gets_no_more_records_than_it_wants),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
