/*
 * order_test.c - a consumer group, mostly an ordered one, on whole nodes with faults, for either kind of stream.
 *
 *     order_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * Commands ignore SIGTERM and outlive their member, so each runs for as long as its lease allows. README.md lists the checks.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/minmax.h"
#include "core/work/batch_rule.h"
#include "node/node_internal.h"
#include "client/consume/solo.h"
#include "streams/protocol/streams_internal.h"
#include "tests/sim/checkpoint_edit.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_cluster.h"

#define SEEDS 32
#define RECORDS 160
#define KEYS 5 /* the records of key 0 lack the field */
#define WORKERS 3
#define ROOM_MAX 3
#define BATCH_MAX 4
#define BATCH_ERROR "in a batch"
#define TICK 20 /* msec, as are the next five */
#define DUE_ROUNDING 1000
#define FAULTS_FROM 5000
#define FAULTS_UNTIL 45000
#define FINISH_WITHIN 120000 /* besides the delays of the failures that are left */
#define DELAY_MAX 10000

enum order_counter {
	STARTS,
	REPEATS,
	STEPS_BACK,
	CARRIED,
	EXPIRED,
	ORPHANS,
	DEPOSALS,
	RESTARTS,
	RETRIES,
	DISMISSALS,
	BLOCKED,
	BATCH_FAILURES,
	REJECTIONS,
	RESTORED_DELAYS,
	ENDED_DELAYS,
	HOLDS,
	POLICY_EDITS,
	ERROR_TEXTS,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"commands", "repeats", "repeats after a later record",
	"commands that outlived their link", "expired leases", "commands that outlived their member", "deposed leaders",
	"restarts of a producer", "retried records", "dismissed records", "keys blocked after the faults",
	"records in failed batches", "rejections", "delays at a new leader", "delays that an operator ended", "pauses",
	"edits of the policy", "sightings of a committed error text"};

/* Commands are numbered from 1, in the order of their starts. */
struct model_record {
	uint8_t field;
	uint64_t failures; /* that are left */
	uint64_t started, succeeded; /* the last such command */
	bool is_dismissed;
	bool is_bad; /* it had failures at the start */
	bool is_rejected; /* when it fails */
	msec delay; /* that its failures ask for */
	msec due; /* the last that was seen in a committed checkpoint, since 1970 */
	uint32_t due_attempts; /* that were committed with it */
};

struct model_command {
	link_id link;
	uint64_t offset, number;
	msec ends_at, lease_until;
	uint64_t batch, batch_size; /* the number of its first command, and its records */
	bool fails; /* its batch has a record with failures left */
};

struct model_worker {
	struct sim_node *node;
	struct consumer *consumer; /* NULL: it is down */
	struct model_command command[ROOM_MAX * BATCH_MAX]; /* one for each record */
	size_t commands, room;
	uint64_t batch_size; /* 0: no batches */
	struct work_batch batch; /* of the records that have arrived in this turn */
	struct solo solo;
	link_id link;
	struct number_table refused; /* the links on which it must request records again */
	bool is_stopping;
};

struct order_world {
	struct stream_cluster stream;
	struct sim *sim;
	bool is_replicated;
	struct producer *producer; /* otherwise, at place 0; NULL: it is down */
	struct group_mode mode;
	struct model_worker worker[WORKERS];
	struct model_record record[RECORDS];
	uint64_t offered, commands, subscriptions;
	msec busy_until[KEYS];
	uint64_t long_percent; /* of the commands */
	struct buffer edit; /* the operator's command, until it reaches a leader */
	bool has_dismissed;
	size_t overwrites; /* of the checkpoint, that an operator has made */
	msec ended_delays_at; /* when an operator last ended delays, or may have overwritten them */
	uint64_t term; /* of the leader at the last tick */
	uint64_t *count;
};

static const struct id group = {{1}};

static uint64_t draw(struct order_world *world, uint64_t below)
{
	return log_cluster_draw(&world->stream.cluster, below);
}

static void expect(struct order_world *world, bool holds, const char *failure)
{
	log_cluster_expect(&world->stream.cluster, holds, failure);
}

static void trace(const struct sim_node *node, const char *event, uint64_t number)
{
	if (node->sim->options.log)
		printf("[%zu] %" PRId64 " *** %s %" PRIu64 "\n", node->place, node->sim->now, event, number);
}

/* ---- the oracle ---- */

static size_t key_of(const struct order_world *world, uint64_t offset)
{
	return world->mode.order == ORDER_TOTAL ? 0 : world->record[offset].field;
}

/* A success counts only if no earlier record of the key has started since. */
static bool is_finished_below(const struct order_world *world, size_t key, uint64_t end)
{
	uint64_t last_start = 0;

	for (uint64_t offset = 0; offset < end; offset++) {
		const struct model_record *record = &world->record[offset];

		if (key_of(world, offset) != key)
			continue;
		if (record->succeeded <= last_start && !record->is_dismissed)
			return false;
		last_start = u64_max(last_start, record->started);
	}
	return true;
}

static void check_start(struct order_world *world, uint64_t offset, bool is_marked)
{
	struct model_record *record = &world->record[offset];
	size_t key = key_of(world, offset);
	uint64_t next = offset + 1;

	if (world->mode.order != ORDER_NONE) {
		expect(world, world->sim->now >= world->busy_until[key], "two commands of one key overlap");
		expect(world, is_finished_below(world, key, offset),
			"a record starts before an earlier one of its key has finished");
	}
	expect(world, record->started == 0 || is_marked, "a repeat is not marked");
	while (next < RECORDS && key_of(world, next) != key)
		next++;
	world->count[STEPS_BACK] += next < RECORDS && world->record[next].started > record->started;
	world->count[REPEATS] += record->started > 0;
	world->count[STARTS]++;
	record->started = ++world->commands;
}

/* Returns NULL unless this replica leads, and has the group. */
static struct crew *live_group(const struct order_world *world, size_t place)
{
	const struct producer *producer = streams_producer(world->sim->node[place].node->streams, 0);

	return producer != NULL ? crew_find(producer, &group) : NULL;
}

/* The caller frees out->records. */
static bool read_committed(const struct order_world *world, size_t place, struct group_checkpoint *out)
{
	struct stream_checkpoint stored;

	if (!stream_state_group_at(group_state(world->stream.cluster.host[place].group), 0, &stored))
		return false;
	ASSERT(checkpoint_decode(stored.bytes, out) == OK);
	return true;
}

/* A record that is not listed has the state CHECKPOINT_OPEN and the offset UINT64_MAX. */
static struct checkpoint_record listed(const struct group_checkpoint *checkpoint, uint64_t offset)
{
	for (size_t i = 0; i < checkpoint->records.count; i++)
		if (checkpoint->records.record[i].offset == offset)
			return checkpoint->records.record[i];
	return (struct checkpoint_record){.offset = UINT64_MAX};
}

/* Compares what a leader has just assigned with its committed state. A member may get its own records back. */
static void check_assignments(struct order_world *world, size_t place)
{
	const struct crew *crew = live_group(world, place);
	msec now = world->sim->now, wall = catalog_wall(node_catalog(world->sim->node[place].node), now);
	struct group_checkpoint checkpoint;

	if (crew == NULL || crew->held == 0)
		return;
	LIST_EACH_OF (const struct open_record, record, place, &crew->account->open) {
		if (!record->is_held || record->assigned_at != now || !read_committed(world, place, &checkpoint))
			continue;
		struct checkpoint_record stored = listed(&checkpoint, record->offset);
		msec due = world->record[record->offset].due - DUE_ROUNDING;
		/* An overwrite can commit long after it was proposed. It takes back the attempt together with its delay. */
		bool is_overwritten = world->overwrites > 0 && stored.attempts < world->record[record->offset].due_attempts;

		expect(world, wall > due || is_overwritten || due <= SIM_WALL_ZERO + world->ended_delays_at + DELAY_MAX,
			"a committed due time was forgotten");
		expect(world, stored.state != CHECKPOINT_WAITING || wall > (msec)stored.due - DUE_ROUNDING,
			"a record starts before its committed due time");
		expect(world, !checkpoint.is_on_hold || stored.holder == record->member,
			"a record starts during a committed pause");
		checkpoint_records_fini(&checkpoint.records);
	}
}

static void check_committed(struct order_world *world, size_t leader)
{
	struct group_checkpoint checkpoint;

	if (!read_committed(world, leader, &checkpoint))
		return;
	for (uint64_t offset = 0; offset < checkpoint.cursor; offset++) {
		struct model_record *record = &world->record[offset];
		struct checkpoint_record stored = listed(&checkpoint, offset);
		struct failure_cause cause = failure_texts_get(checkpoint.errors, offset);
		struct bytes error = cause.is_retried ? bytes_of(NULL, 0) : cause.text;

		if (stored.state == CHECKPOINT_WAITING) {
			record->due = (msec)stored.due;
			record->due_attempts = stored.attempts;
		}
		expect(world, record->succeeded > 0 || record->is_dismissed || stored.offset == offset,
			"an unfinished record has vanished");
		expect(world, error.size == 0 || (record->is_bad && !bytes_equal(error, bytes_of_text(BATCH_ERROR))),
			"a record has failed for good in a batch");
		world->count[ERROR_TEXTS] += error.size > 0;
	}
	checkpoint_records_fini(&checkpoint.records);
}

/* Without an order, members learn nothing about their group. */
static bool is_drained(const struct order_world *world, bool allows_failed)
{
	struct group_checkpoint checkpoint;
	size_t leader;

	if (!stream_cluster_find_leader(&world->stream, &leader) || !read_committed(world, leader, &checkpoint))
		return false;
	struct checkpoint_summary summary = checkpoint_summarize(&checkpoint, 0, world->offered);

	checkpoint_records_fini(&checkpoint.records);
	return summary.backlog == 0 && (allows_failed || summary.failed == 0);
}

/* A leader without memory reads no further while CREW_RECORDS_MIN records wait behind blocked keys. */
static uint64_t reachable_end(const struct order_world *world)
{
	size_t leader;
	const struct crew *crew = stream_cluster_find_leader(&world->stream, &leader) ? live_group(world, leader) : NULL;
	bool is_full = crew != NULL && world->stream.gauge != NULL && crew->account->open_count >= CREW_RECORDS_MIN;

	return is_full ? crew->account->cursor : world->offered;
}

/* Every member reports that nothing can run, and only blocked keys have unfinished records. */
static bool is_settled(const struct order_world *world, bool allows_blocked)
{
	uint64_t unfinished = 0;

	if (world->mode.order == ORDER_NONE)
		return is_drained(world, allows_blocked);
	for (size_t key = 0; key < KEYS; key++)
		unfinished += !is_finished_below(world, key, reachable_end(world));
	for (const struct model_worker *worker = world->worker; worker < world->worker + WORKERS; worker++) {
		struct group_standing standing = member_lease_standing(worker->consumer);

		if (worker->link == 0 || worker->commands > 0 || unfinished > standing.blocked ||
			standing.progress != (allows_blocked && standing.blocked > 0 ? PROGRESS_BLOCKED : PROGRESS_DRAINED))
			return false;
	}
	return true;
}

/* ---- members of the consumer group ---- */

static void start_worker(struct order_world *world, struct model_worker *worker)
{
	worker->room = world->mode.order == ORDER_TOTAL ? 1 : 1 + draw(world, ROOM_MAX);
	worker->batch_size = world->mode.order != ORDER_TOTAL && draw(world, 2) == 0 ? 2 + draw(world, BATCH_MAX - 1) : 0;
	worker->room *= u64_max(worker->batch_size, 1);
	sim_start(world->sim, worker->node->place, false);
	worker->consumer = node_consume(worker->node->node, world->sim->now, STREAM_CLUSTER_NAME,
		&(struct consumer_options){.crew = group,
			.room = worker->room,
			.record_max = RECORD_MAX,
			.from.kind = ORIGIN_OLDEST,
			.runs_commands = true,
			.batch = worker->batch_size,
			.mode = world->mode});
	for (size_t place = 0; place < (world->is_replicated ? world->stream.cluster.members : 1); place++)
		sim_bootstrap(world->sim, worker->node->place, place);
}

static void crash_worker(struct order_world *world, struct model_worker *worker)
{
	world->count[ORPHANS] += worker->commands;
	sim_crash(world->sim, worker->node->place, draw(world, 2) == 0);
	number_table_fini(&worker->refused);
	batch_fini(&worker->batch);
	*worker = (struct model_worker){.node = worker->node};
}

static void report(struct model_worker *worker, const struct model_command *command, enum task_outcome outcome)
{
	static const char *const event[] = {"finishes", "fails", "returns", "interrupts"};

	trace(worker->node, event[outcome], command->offset);
	node_done(worker->node->node, command->link, command->offset, outcome);
	if (outcome == TASK_NOT_STARTED || outcome == TASK_INTERRUPTED)
		number_table_put(&worker->refused, command->link, worker);
}

static void report_failure(struct order_world *world, const struct model_worker *worker, const struct model_command *command)
{
	const struct model_record *record = &world->record[command->offset];
	struct work_failure failure = {1, record->is_rejected, record->delay,
		bytes_of_text(command->batch_size > 1 ? BATCH_ERROR : "alone")};
	struct member_failure failed = {batch_failure(failure, command->batch_size), FAILED_ALONE};

	if (command->batch_size > 1)
		failed.scope = command->number == command->batch ? FAILED_BATCH_FIRST : FAILED_BATCH_REST;
	world->count[BATCH_FAILURES] += command->batch_size > 1;
	world->count[REJECTIONS] += failed.failure.is_rejected;
	trace(worker->node, "fails", command->offset);
	node_fail(worker->node->node, command->link, command->offset, &failed);
}

static msec death_of(const struct model_command *command)
{
	return msec_min(command->ends_at, msec_after(command->lease_until, MEMBER_LEASE_GRACE));
}

static msec lease_of(const struct order_world *world, const struct model_worker *worker, link_id link, uint64_t offset)
{
	return world->mode.order != ORDER_NONE ? node_lease_until(worker->node->node, link, offset) : MSEC_NEVER;
}

/* The newest command joins the batch before it if it may. All commands of a batch end and fail together. */
static void join_batch(struct order_world *world, struct model_worker *worker, const struct streams_fact *fact)
{
	struct model_command *newest = &worker->command[worker->commands - 1];
	bool is_alone = worker->batch_size == 0 || (fact->tries & STREAM_TRIES_ALONE) != 0;
	struct batch_record record = {is_alone ? 1 : batch_limit(worker->batch_size, fact->attempts, fact->policy.attempts),
		.has_key = world->mode.order != ORDER_NONE, .key = key_of(world, newest->offset)};

	if (!batch_join(&worker->batch, &record)) {
		batch_fini(&worker->batch);
		(void)batch_join(&worker->batch, &record);
	}
	struct model_command *first = newest + 1 - worker->batch.count;

	first->fails |= world->record[newest->offset].failures > 0;
	for (struct model_command *command = first; command <= newest; command++) {
		command->batch = first->number;
		command->batch_size = worker->batch.count;
		command->ends_at = first->ends_at;
		command->fails = first->fails;
	}
}

static void renew(struct order_world *world, const struct model_worker *worker, struct model_command *command)
{
	msec until = lease_of(world, worker, command->link, command->offset);
	msec *busy_until = &world->busy_until[key_of(world, command->offset)];

	expect(world, until == command->lease_until || (until > command->lease_until && world->sim->now < command->lease_until),
		"a lease shrinks, or grows after its end");
	command->lease_until = until;
	*busy_until = msec_max(*busy_until, death_of(command));
}

static void on_batch(struct order_world *world, struct model_worker *worker, const struct streams_fact *fact)
{
	bool is_admitted = !worker->is_stopping && solo_admit(&worker->solo, fact, worker->commands == 0);
	msec now = world->sim->now;

	for (uint64_t offset = fact->sequence; offset < fact->sequence + fact->count; offset++) {
		bool is_long = now < FAULTS_UNTIL && draw(world, 100) < world->long_percent;
		struct model_command command = {fact->link, offset, world->commands + 1,
			now + (msec)draw(world, is_long ? 25000 : 40),
			.lease_until = lease_of(world, worker, fact->link, offset)};

		if (!is_admitted || worker->commands == worker->room || command.lease_until <= now) {
			report(worker, &command, TASK_NOT_STARTED);
			continue;
		}
		trace(worker->node, "starts", offset);
		check_start(world, offset, offset < fact->again);
		worker->command[worker->commands++] = command;
		join_batch(world, worker, fact);
		renew(world, worker, &worker->command[worker->commands - 1]);
	}
	node_consumed(worker->node->node, fact->link, blob_size(fact->message));
}

static void on_worker_fact(struct order_world *world, struct model_worker *worker, const struct streams_fact *fact)
{
	expect(world, fact->kind != CONSUMER_GAP, "the group has missed records");
	if (fact->kind == CONSUMER_LOST && world->commands > 0 &&
		catalog_find(node_catalog(worker->node->node), world->is_replicated ? &fact->replica : &fact->peer))
		expect(world,
			fact->reason != ERROR_OLDER_RELEASE && fact->reason != ERROR_CONFLICT &&
				fact->reason != ERROR_MALFORMED,
			"a member of an existing group is refused");
	if (fact->kind == CONSUMER_SUBSCRIBED || fact->kind == CONSUMER_LOST)
		worker->link = fact->kind == CONSUMER_SUBSCRIBED ? fact->link : 0;
	else if (fact->kind == CONSUMER_BATCH)
		on_batch(world, worker, fact);
}

static enum task_outcome end_command(struct order_world *world, const struct model_command *command)
{
	struct model_record *record = &world->record[command->offset];

	if (command->ends_at >= command->lease_until) {
		world->count[EXPIRED]++;
		return TASK_INTERRUPTED;
	}
	if (command->fails) {
		record->failures -= record->failures > 0;
		return TASK_FAILED;
	}
	record->succeeded = u64_max(record->succeeded, command->number);
	return TASK_DONE;
}

static void turn_worker(struct order_world *world, struct model_worker *worker)
{
	batch_fini(&worker->batch);
	for (size_t i = worker->commands; i-- > 0;) {
		struct model_command *command = &worker->command[i];

		renew(world, worker, command);
		if (world->sim->now < death_of(command))
			continue;
		world->count[CARRIED] += command->link != worker->link;
		enum task_outcome outcome = end_command(world, command);

		if (outcome == TASK_FAILED)
			report_failure(world, worker, command);
		else
			report(worker, command, outcome);
		*command = worker->command[--worker->commands];
	}
	solo_turn(&worker->solo, world->sim->now, worker->commands == 0);
	for (size_t i = worker->refused.count; i-- > 0 && worker->commands < worker->room && !worker->is_stopping;) {
		link_id link = worker->refused.slot[i].key;

		if (solo_may_request(&worker->solo, link) && number_table_remove(&worker->refused, link))
			node_request(worker->node->node, link);
	}
	if (worker->is_stopping && worker->commands == 0) {
		node_part_all(worker->node->node, worker->consumer, &(struct parting){.content = true, .stopped = true});
		worker->consumer = NULL;
	}
}

/* ---- the stream ---- */

/* Each record has the 8 bytes that a simulated journal stores. */
static struct blob *records_of(const struct order_world *world, uint64_t first, uint64_t count)
{
	struct blob *blob = blob_new(BATCH_HEADROOM, count * (CBOR_HEAD_MAX + 8));

	for (const struct model_record *record = world->record + first; count-- > 0; record++) {
		const uint8_t text[8] = {'{', '"', record->field > 0 ? 'k' : 'x', '"', ':', ' ', (uint8_t)('0' + record->field),
			'}'};

		blob->end += cbor_bytes_head(blob->data + blob->end, sizeof text);
		memcpy(blob->data + blob->end, text, sizeof text);
		blob->end += sizeof text;
	}
	return blob;
}

static void start_producer(struct order_world *world)
{
	struct sim *sim = world->sim;

	sim_start(sim, 0, true);
	struct past past = sim_spool_open(sim->spool, &sim->node->identity.public_key, 1, draw(world, UINT32_MAX));

	world->producer = node_produce(sim->node->node, sim->now, STREAM_CLUSTER_NAME,
		&(struct producer_options){.max_stall = 30000,
			.linger = 5000,
			.keep = MIB,
			.past = &past,
			.stores_groups = true});
	sim_turn(sim, sim->node);
}

static void on_producer_fact(struct order_world *world, const struct streams_fact *fact)
{
	if (fact->kind == PRODUCER_WANTED) {
		uint64_t count = u64_min(1 + draw(world, 8), world->sim->spool->next - fact->sequence);

		node_supply(world->sim->node->node, world->sim->now, world->producer,
			(struct supply){records_of(world, fact->sequence, count), count, fact->sequence, .stamps = NULL});
	} else if (fact->kind == PRODUCER_GAVE_UP) {
		expect(world, world->has_dismissed, "a record is dead-lettered without a dismissal");
		world->record[fact->sequence].is_dismissed = true;
		world->count[DISMISSALS]++;
	}
}

static void tick_producer(struct order_world *world)
{
	struct sim *sim = world->sim;
	uint64_t first = sim->spool->next, count = world->offered - first;

	sim->spool->next += count;
	if (count > 0)
		node_write(sim->node->node, sim->now, world->producer, records_of(world, first, count), count);
	sim_spool_remember(sim->spool, sim->now, world->producer);
	if (sim->spool->remembered == sim->now)
		node_groups_stored(sim->node->node, sim->now, world->producer, producer_groups_created(world->producer));
	sim_turn(sim, sim->node);
}

static void tick_leader(struct order_world *world, size_t leader)
{
	uint64_t first = stream_state_summary(group_state(world->stream.cluster.host[leader].group))->extents.next;
	const struct crew *crew = live_group(world, leader);
	struct buffer append = {0};

	if (crew != NULL && world->term != world->stream.readers[leader].term)
		world->count[RESTORED_DELAYS] += crew->account->waiting.count;
	world->term = world->stream.readers[leader].term;
	check_committed(world, leader);
	if (world->edit.size > 0) {
		world->ended_delays_at = world->sim->now;
		stream_cluster_propose(&world->stream, leader, &world->edit);
	}
	if (first == world->offered)
		return;
	struct blob *records = records_of(world, first, world->offered - first);

	stream_command_encode(&(struct stream_command){STREAM_APPEND, .id = {{1}}, .confirmed = first,
				      .batch = {first, world->offered - first, .records = blob_bytes(records)}},
		&append);
	blob_drop(records);
	stream_cluster_propose(&world->stream, leader, &append);
}

/* ---- the operator ---- */

/* As mosaik-stream does: a compare-and-swap, or the overwrite that follows several failed ones. */
static void edit_checkpoint(struct order_world *world, const struct stream_checkpoint *stored, bool dismisses)
{
	struct stream_command put = {STREAM_PUT_GROUP, group, .expected = stored->version,
		.version = draw(world, INT64_MAX) | 1};
	struct group_checkpoint checkpoint;
	struct buffer encoded = {0};

	ASSERT(checkpoint_decode(stored->bytes, &checkpoint) == OK);
	for (size_t i = 0; dismisses && i < checkpoint.records.count; i++)
		if (checkpoint.records.record[i].state == CHECKPOINT_FAILED)
			world->record[checkpoint.records.record[i].offset].is_dismissed = true;
	uint64_t count = (dismisses ? checkpoint_dismiss : checkpoint_retry)(&checkpoint, 0, UINT64_MAX);

	world->count[dismisses ? DISMISSALS : RETRIES] += count;
	if (world->sim->now < FAULTS_UNTIL && draw(world, 4) == 0) {
		world->overwrites++;
		put.expected = STREAM_ANY_VERSION;
		checkpoint.exposed = UINT64_MAX;
		checkpoint.lessees = group_lessees_unknown();
	}
	checkpoint_encode(&checkpoint, &encoded);
	put.bytes = buffer_bytes(&encoded);
	if (count > 0)
		stream_command_encode(&put, &world->edit);
	checkpoint_records_fini(&checkpoint.records);
	buffer_fini(&encoded);
}

static void unblock_keys(struct order_world *world)
{
	bool dismisses = draw(world, 2) == 0;
	struct stream_checkpoint stored;
	size_t leader;

	if (world->producer && stream_cluster_is_active(world->sim->node)) {
		world->has_dismissed |= dismisses;
		if (dismisses)
			producer_dismiss(world->producer, &group, 0, 1 + draw(world, KEYS));
		else
			world->count[RETRIES] += producer_retry_group(world->producer, &group);
		sim_turn(world->sim, world->sim->node);
	} else if (world->edit.size == 0 && stream_cluster_find_leader(&world->stream, &leader) &&
		stream_state_group_at(group_state(world->stream.cluster.host[leader].group), 0, &stored)) {
		edit_checkpoint(world, &stored, dismisses);
	}
}

static struct retry_policy draw_policy(struct order_world *world)
{
	msec first = 1 + (msec)draw(world, 4000);

	return (struct retry_policy){1 + draw(world, 4), {first, first + (msec)draw(world, 4000)}};
}

static void operate(struct order_world *world, enum group_operation_kind kind)
{
	size_t leader;
	struct crew *crew = stream_cluster_find_leader(&world->stream, &leader) ? live_group(world, leader) : NULL;

	if (crew == NULL || (kind == OPERATION_RESUME && !crew->account->is_on_hold))
		return;
	struct sim_node *node = &world->sim->node[leader];
	struct group_operation operation = {kind, group, group_receipts_count(buffer_bytes(&crew->commit.receipts)),
		.is_for_all = true, .retry = draw_policy(world)};

	trace(node, "performs the operation", kind);
	if (kind == OPERATION_RETRY_NOW) {
		world->count[ENDED_DELAYS] += crew->account->waiting.count;
		world->ended_delays_at = world->sim->now;
	}
	world->count[POLICY_EDITS] += kind == OPERATION_EDIT;
	world->count[HOLDS] += kind == OPERATION_PAUSE;
	(void)leader_operate(crew->producer, world->sim->now, draw(world, INT64_MAX), &operation,
		node_outbox(node->node, PROTOCOL_STREAMS));
	sim_turn(world->sim, node);
}

static void repair(struct order_world *world)
{
	sim_heal(world->sim);
	if (world->is_replicated)
		log_cluster_repair(&world->stream.cluster);
	else if (!world->producer)
		start_producer(world);
	for (struct model_worker *worker = world->worker; worker < world->worker + WORKERS; worker++) {
		if (worker->is_stopping)
			crash_worker(world, worker);
		if (!worker->consumer)
			start_worker(world, worker);
	}
}

/* ---- faults ---- */

static void kill_producer(struct order_world *world)
{
	world->count[RESTARTS]++;
	world->producer = NULL;
	sim_crash(world->sim, 0, draw(world, 4) == 0);
}

static void disturb_producer(struct order_world *world)
{
	struct sim *sim = world->sim;
	uint64_t kind = draw(world, 4);

	if (kind == 0) {
		sim_pause(sim, 0, (msec)draw(world, 14000));
		return;
	}
	if (kind > 1) {
		node_shut_down_producer(sim->node->node, sim->now, world->producer);
		sim_spool_close(sim->spool, world->producer);
	}
	kill_producer(world);
	if (draw(world, 3) > 0)
		start_producer(world);
}

static void disturb_stream(struct order_world *world, struct model_worker *worker)
{
	size_t leader;

	if (world->producer && stream_cluster_is_active(world->sim->node)) {
		disturb_producer(world);
	} else if (draw(world, 3) == 0 && stream_cluster_find_leader(&world->stream, &leader)) {
		world->count[DEPOSALS]++;
		stream_cluster_depose(&world->stream, leader, worker->node->place);
	} else if (world->is_replicated) {
		log_cluster_cause_fault(&world->stream.cluster, FAULTS_UNTIL);
	}
}

static void disturb_worker(struct order_world *world, struct model_worker *worker)
{
	size_t place = worker->node->place;
	uint64_t kind = draw(world, 8);

	trace(worker->node, "has the fault", kind);
	if (kind < 2 || !worker->consumer) {
		crash_worker(world, worker);
		start_worker(world, worker);
	} else if (kind == 2) {
		sim_pause(world->sim, place, (msec)draw(world, 14000));
	} else if (kind == 3) {
		worker->is_stopping = true;
	} else if (kind == 4 && stream_cluster_is_active(worker->node)) {
		(void)node_resubscribe(worker->node->node, world->sim->now, worker->consumer);
		sim_turn(world->sim, worker->node);
	} else {
		for (size_t other = 0; other < world->stream.cluster.members; other++) {
			sim_cut(world->sim, place, other, kind != 5);
			sim_cut(world->sim, other, place, kind != 6);
		}
	}
}

/*
 * A new member joins a busy group, and the stream fails over before or just after it has stored that. The member cannot reach
 * the successor until its lease has expired. Independent faults rarely combine in this way.
 */
static void strand_new_member(struct order_world *world, struct model_worker *worker)
{
	struct sim *sim = world->sim;
	uint64_t long_percent = world->long_percent;
	size_t place = worker->node->place, leader;

	worker->is_stopping = true;
	world->long_percent = 100;
	world->offered = u64_min(world->offered + 10, RECORDS);
	sim_run_until(sim, sim->now + 2000);
	repair(world);
	world->subscriptions = 0;
	for (msec until = sim->now + 2000; world->subscriptions == 0 && sim->now < until;)
		sim_run_until(sim, sim->now + 1);
	bool is_early = world->is_replicated && draw(world, 2) == 0;

	sim_run_until(sim, sim->now + (is_early ? 0 : 150 + (msec)draw(world, 500)));
	if (stream_cluster_find_leader(&world->stream, &leader)) {
		world->count[DEPOSALS]++;
		stream_cluster_depose(&world->stream, leader, place);
		for (size_t other = 0; is_early && other < world->stream.cluster.members; other++)
			sim_cut(sim, leader, other, true);
	} else if (world->producer) {
		sim_cut(sim, place, 0, true);
		kill_producer(world);
		start_producer(world);
	}
	sim_run_until(sim, sim->now + 500);
	world->long_percent = long_percent;
	sim_run_until(sim, sim->now + MEMBER_LEASE_EXPIRY + 2000);
}

static void cause_fault(struct order_world *world)
{
	static const enum group_operation_kind operations[] = {OPERATION_EDIT, OPERATION_RETRY_NOW, OPERATION_PAUSE,
		OPERATION_RESUME, OPERATION_RESUME};
	struct model_worker *worker = &world->worker[draw(world, WORKERS)];
	uint64_t kind = draw(world, world->is_replicated ? 15 : 10);

	trace(world->sim->node, "event", kind);
	if (kind < 3)
		disturb_stream(world, worker);
	else if (kind < 6)
		disturb_worker(world, worker);
	else if (kind < 8)
		unblock_keys(world);
	else if (kind < 10)
		repair(world);
	else
		operate(world, operations[kind - 10]);
}

/* ---- a run ---- */

static bool take_fact(void *self, struct sim_node *node, struct node_fact *fact)
{
	struct order_world *world = self;
	size_t members = world->stream.cluster.members;

	world->subscriptions += fact->kind == NODE_STREAM && fact->stream.kind == PRODUCER_SUBSCRIBED;
	if (fact->kind == NODE_STREAM && node->place >= members)
		on_worker_fact(world, &world->worker[node->place - members], &fact->stream);
	else if (fact->kind == NODE_STREAM && !world->is_replicated)
		on_producer_fact(world, &fact->stream);
	return !world->is_replicated;
}

static bool run_node(struct sim *sim, struct sim_node *node)
{
	struct order_world *world = sim->observer;
	size_t members = world->stream.cluster.members;
	struct model_worker *worker = node->place >= members ? &world->worker[node->place - members] : NULL;

	if (worker ? !worker->consumer : !world->producer && !world->stream.disks.host[node->place].replica)
		return false;
	bool had_facts = stream_cluster_take_facts(&world->stream, node, take_fact);

	if (worker) {
		turn_worker(world, worker);
	} else if (world->is_replicated) {
		stream_cluster_turn(&world->stream, node->place);
		check_assignments(world, node->place);
	}
	return had_facts;
}

static bool needs_turn(const struct order_world *world, const struct model_worker *worker)
{
	msec due = solo_deadline(&worker->solo);

	for (size_t i = 0; i < worker->commands; i++)
		due = msec_min(due, death_of(&worker->command[i]));
	return stream_cluster_is_active(worker->node) && due <= world->sim->now;
}

/* An edit rarely meets a batch by chance. */
static void race_with_batch(struct order_world *world)
{
	const struct model_worker *worker = &world->worker[draw(world, WORKERS)];

	if (worker->commands > 0 && worker->command->fails && worker->command->batch_size > 1 && draw(world, 2) == 0)
		operate(world, OPERATION_EDIT);
}

static void on_tick(struct sim *sim, void *subject)
{
	struct order_world *world = subject;
	size_t leader;

	if (sim->now < FAULTS_UNTIL && draw(world, 100) == 0)
		world->offered = u64_min(world->offered + draw(world, 14), RECORDS);
	if (draw(world, 10) == 0) {
		if (world->producer && stream_cluster_is_active(sim->node))
			tick_producer(world);
		else if (stream_cluster_find_leader(&world->stream, &leader))
			tick_leader(world, leader);
	}
	if (world->sim->now < FAULTS_UNTIL)
		race_with_batch(world);
	stream_cluster_turn_due(&world->stream);
	for (size_t n = 0; n < WORKERS; n++)
		if (needs_turn(world, &world->worker[n]))
			sim_turn(sim, world->worker[n].node);
	sim_at(sim, &world->stream.tick, sim->now + TICK);
}

static void settle(struct order_world *world, bool allows_blocked, const char *failure)
{
	msec deadline = world->sim->now + FINISH_WITHIN;

	for (uint64_t offset = 0; offset < world->offered; offset++)
		deadline += (msec)world->record[offset].failures * DELAY_MAX;
	while (!world->stream.cluster.failure && !is_settled(world, allows_blocked)) {
		operate(world, OPERATION_RESUME);
		if (!allows_blocked)
			unblock_keys(world);
		sim_run_until(world->sim, world->sim->now + 500);
		expect(world, world->sim->now < deadline, failure);
	}
}

static void play(struct order_world *world)
{
	struct sim *sim = world->sim;
	uint64_t gap = 2000 + draw(world, 8000);

	repair(world);
	sim_at(sim, &world->stream.tick, 0);
	sim_run_until(sim, FAULTS_FROM);
	if (draw(world, 3) == 0)
		strand_new_member(world, world->worker);
	while (sim->now < FAULTS_UNTIL && !world->stream.cluster.failure) {
		cause_fault(world);
		sim_run_until(sim, msec_min(sim->now + (msec)draw(world, draw(world, 2) == 0 ? 500 : gap), FAULTS_UNTIL));
	}
	repair(world);
	settle(world, true, "a key that is not blocked does not finish");
	world->count[BLOCKED] += member_lease_standing(world->worker->consumer).blocked;
	settle(world, false, "the group does not finish after retries and dismissals");
}

static void choose_workload(struct order_world *world)
{
	uint64_t keys = 2 + draw(world, KEYS - 1), failure_percent = draw(world, draw(world, 2) == 0 ? 6 : 30);

	world->is_replicated = draw(world, 2) == 0;
	if (draw(world, 6) > 0)
		world->stream.timing = raft_timing_default; /* heartbeats are most of the cost of a seed */
	world->mode = draw(world, 3) == 0 ? (struct group_mode){.order = ORDER_TOTAL}
					  : (struct group_mode){ORDER_BY_KEY, .field = "k"};
	if (world->is_replicated && draw(world, 3) == 0)
		world->mode = (struct group_mode){.order = ORDER_NONE};
	world->mode.retry = draw_policy(world);
	world->long_percent = draw(world, 16);
	world->offered = draw(world, 30);
	for (struct model_record *record = world->record; record < world->record + RECORDS; record++) {
		record->field = (uint8_t)draw(world, keys);
		record->failures = draw(world, 100) < failure_percent ? 1 + draw(world, 4) : 0;
		record->is_bad = record->failures > 0;
		record->is_rejected = record->is_bad && draw(world, 4) == 0;
		record->delay = draw(world, 4) == 0 ? (msec)draw(world, DELAY_MAX) : MSEC_NEVER;
	}
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct order_world *world = memory_new(sizeof *world);

	stream_cluster_open(&world->stream, seed, WORKERS, is_verbose);
	world->count = count;
	world->sim = stream_cluster_set_world(&world->stream, world, run_node, on_tick);
	for (size_t n = 0; n < WORKERS; n++)
		world->worker[n].node = &world->sim->node[world->stream.cluster.members + n];
	choose_workload(world);
	play(world);
	for (size_t n = 0; n < WORKERS; n++)
		crash_worker(world, &world->worker[n]);
	buffer_fini(&world->edit);
	const char *failure = stream_cluster_close(&world->stream);

	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "order_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
