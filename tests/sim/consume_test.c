/*
 * consume_test.c - the machine of mosaik-consume against a real producer or real replicas, on whole nodes with faults.
 *
 *     consume_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * It checks the four properties of client/consume/consume.h. README.md lists the faults.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/minmax.h"
#include "node/node_internal.h"
#include "streams/protocol/streams_internal.h"
#include "tests/sim/consume_process.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_cluster.h"

static constexpr uint64_t SEEDS = 300;
static constexpr size_t PROCESSES = 2;
static constexpr msec TICK = 25;
static constexpr msec FAULTS_FROM = 3000;
static constexpr msec FAULTS_UNTIL = 18000;
static constexpr msec FINISH_WITHIN = 400000; /* after the faults */
static constexpr msec STOP_WITHIN = 7500; /* after a signal and --drain: for the commands or the output, and for a sync */
static constexpr msec HOLD_MARGIN = 200; /* by which the sighting of a held record may precede the answer to a probe */

enum consume_kind { KIND_PLAIN, KIND_GROUP, KIND_ORDER, KIND_BATCHES, KIND_REPLIES, KINDS };

enum consume_counter {
	SUCCESSES,
	IDLE_ENDS,
	WITHHELD,
	INCOMPLETE,
	BLOCKED,
	UNAVAILABLE,
	FAILED_OUTPUTS,
	BROKEN_PIPES,
	SIGNALLED,
	EXPIRED,
	REPLIES,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"exits with status 0", "checked ends of --idle", "exits with status 75",
	"exits with missed records", "exits with blocked keys", "exits with status 69", "exits after a failed output",
	"broken pipes", "exits after a signal", "exits at -W", "replies"};

struct consume_world {
	struct stream_cluster stream; /* without replicas, it only provides the simulator */
	struct sim *sim;
	uint64_t *count;
	enum consume_kind kind;
	struct group_mode mode;
	struct buffer criteria; /* empty, or they select the key 1 */
	bool is_replicated, has_faults;
	bool has_end; /* the producer ends after `total` records */
	bool has_met_block; /* a member has exited because a key is blocked */
	struct producer *producer; /* NULL: it is down, or the stream is replicated */
	struct consume_workload workload;
	struct consume_process process[PROCESSES];
	msec stop_by[PROCESSES]; /* after a signal; 0: it has had none */
	uint64_t starts;
	uint64_t total, offered, stored, trimmed;
	msec stored_at[CONSUME_SIM_RECORDS];
	msec held_at[CONSUME_SIM_RECORDS]; /* when a member was last seen to have it */
};

static const struct id group = {{1}};

static uint64_t draw(struct consume_world *world, uint64_t below)
{
	return log_cluster_draw(&world->stream.cluster, below);
}

static void expect(struct consume_world *world, bool holds, const char *failure)
{
	consume_workload_expect(&world->workload, holds, failure);
}

static bool is_calm(const struct consume_world *world)
{
	return !world->has_faults || world->sim->now >= FAULTS_UNTIL;
}

static bool is_excluded(const struct consume_world *world, uint64_t offset)
{
	return world->criteria.size > 0 && world->workload.key[offset] != 1;
}

/* ---- the stream ---- */

static unsigned key_of(const void *world, uint64_t offset)
{
	return ((const struct consume_world *)world)->workload.key[offset];
}

static struct blob *records_of(const struct consume_world *world, uint64_t first, uint64_t count)
{
	struct blob *blob = blob_new(BATCH_HEADROOM, count * (CBOR_HEAD_MAX + 8));

	for (uint64_t offset = first; offset < first + count; offset++) {
		const uint8_t text[8] = {'{', '"', 'k', '"', ':', ' ', (uint8_t)('0' + key_of(world, offset)), '}'};

		blob->end += cbor_bytes_head(blob->data + blob->end, sizeof text);
		memcpy(blob->data + blob->end, text, sizeof text);
		blob->end += sizeof text;
	}
	return blob;
}

static void start_producer(struct consume_world *world)
{
	struct sim *sim = world->sim;

	sim_start(sim, 0, true);
	struct past past = sim_spool_open(sim->spool, &sim->node->identity.public_key, 1, draw(world, UINT32_MAX));

	past.first = world->trimmed;
	world->producer = node_produce(sim->node->node, sim->now, STREAM_CLUSTER_NAME,
		&(struct producer_options){.max_stall = MSEC_NEVER,
			.linger = MSEC_NEVER,
			.keep = 1 << 20,
			.past = &past,
			.wants_answers = world->kind == KIND_REPLIES,
			.stores_groups = true});
	sim_turn(sim, sim->node);
}

static void on_producer_fact(struct consume_world *world, const struct streams_fact *fact)
{
	if (fact->kind == PRODUCER_WANTED) {
		uint64_t count = u64_min(1 + draw(world, 16), world->stored - fact->sequence);

		node_supply(world->sim->node->node, world->sim->now, world->producer,
			(struct supply){records_of(world, fact->sequence, count), count, fact->sequence, .stamps = NULL});
	} else if (fact->kind == PRODUCER_END_SOUGHT) {
		node_sought(world->sim->node->node, world->sim->now, fact->link, world->stored);
	} else if (fact->kind == PRODUCER_ANSWER) {
		expect(world, fact->answer.size == 1 && fact->answer.data[0] == fact->sequence,
			"a record gets the wrong reply");
		expect(world, world->workload.is_processed[fact->sequence], "a reply precedes the success of its command");
		world->count[REPLIES]++;
	}
}

static void note_stored(struct consume_world *world, uint64_t end)
{
	while (world->stored < end)
		world->stored_at[world->stored++] = world->sim->now;
}

static void feed_producer(struct consume_world *world)
{
	struct sim *sim = world->sim;
	uint64_t first = world->stored, count = world->offered - first;

	sim->spool->next += count;
	note_stored(world, world->offered);
	if (count > 0)
		node_write(sim->node->node, sim->now, world->producer, records_of(world, first, count), count);
	if (world->has_end && world->stored == world->total)
		node_end(sim->node->node, sim->now, world->producer);
	sim_spool_remember(sim->spool, sim->now, world->producer);
	if (sim->spool->remembered == sim->now)
		node_groups_stored(sim->node->node, sim->now, world->producer, producer_groups_created(world->producer));
	sim_turn(sim, sim->node);
}

static void feed_stream(struct consume_world *world)
{
	size_t leader;

	if (world->producer != NULL && stream_cluster_is_active(world->sim->node)) {
		feed_producer(world);
	} else if (stream_cluster_find_leader(&world->stream, &leader)) {
		note_stored(world, stream_state_summary(group_state(world->stream.cluster.host[leader].group))->extents.next);
		stream_cluster_append(&world->stream, leader, world->offered, key_of);
	}
}

static struct producer *producer_at(const struct consume_world *world, size_t place)
{
	const struct node *node = world->sim->node[place].node;

	return node != NULL ? streams_producer(node->streams, 0) : NULL;
}

/* ---- property 1: the ledger has no acknowledgement of a record that is not processed ---- */

static void expect_processed(struct consume_world *world, uint64_t first, uint64_t end)
{
	for (uint64_t offset = u64_max(first, world->trimmed); offset < end; offset++)
		expect(world, world->workload.is_processed[offset], "a record is acknowledged before it is processed");
}

static void check_group(struct consume_world *world, const struct account *account)
{
	uint64_t first = 0;

	LIST_EACH_OF (const struct open_record, record, place, &account->open) {
		expect_processed(world, first, record->offset);
		first = record->offset + 1;
		if (record->is_held)
			world->held_at[record->offset] = world->sim->now;
	}
	expect_processed(world, first, account->cursor);
}

static void check_ledger(struct consume_world *world, const struct ledger *ledger)
{
	LIST_EACH_OF (const struct account, account, place, &ledger->accounts) {
		if (account->is_group)
			check_group(world, account);
		else
			expect_processed(world, account->first, account->cursor);
	}
	for (uint64_t offset = 0; world->kind == KIND_PLAIN && offset < world->stored; offset++)
		if (ranges_skip(&ledger->acknowledged, offset) != offset)
			expect_processed(world, offset, offset + 1);
}

/* ---- properties 2 and 3: the meaning of status 0 and 1 ---- */

static uint64_t stored_before(const struct consume_world *world, msec time)
{
	uint64_t end = 0;

	while (end < world->stored && world->stored_at[end] < time)
		end++;
	return end;
}

/* The answer to a probe, or a leader's proof of its quorum, cannot cover later records. */
static msec horizon_of(const struct consume_world *world, const struct consume_process *process)
{
	msec probed_at = process->machine.timers.probed_at;

	return msec_min(probed_at != 0 ? probed_at : process->finished_at,
		world->is_replicated ? process->subscribed_at : MSEC_NEVER);
}

static bool has_ended_idle(const struct consume *machine)
{
	return machine->options.idle != MSEC_NEVER &&
		(machine->options.count == 0 || machine->records < machine->options.count);
}

static void check_plain_success(struct consume_world *world, const struct consume_process *process)
{
	const struct consume *machine = &process->machine;
	const struct consume_options *options = &machine->options;
	uint64_t first = options->subscription.from.kind == ORIGIN_RECORD ? 0 : process->first, end = first, count = 0;

	/* Without --from, the producer leaves out the records that a predecessor has acknowledged. */
	const bool *is_done = options->subscription.from.kind == ORIGIN_USUAL ? world->workload.is_processed
									      : process->has_processed;

	while (end < world->total && (is_done[end] || is_excluded(world, end)))
		count += process->has_processed[end++];
	expect(world, count == machine->records, "status 0 hides a missed record");
	if (has_ended_idle(machine))
		expect(world, end >= stored_before(world, horizon_of(world, process)), "--idle succeeds while a record waits");
	else if (options->subscription.to.kind == LIMIT_END)
		expect(world, end >= stored_before(world, machine->started_at), "--to end succeeds before the end");
	else if (options->until_end)
		expect(world, end == world->total, "-e succeeds before the end");
}

/* The records of other members do not count, nor do those that they block. */
static void check_idle_member(struct consume_world *world, const struct consume_process *process)
{
	msec horizon = horizon_of(world, process);
	bool is_blocked = false;

	for (uint64_t offset = 0; offset < stored_before(world, horizon); offset++) {
		bool is_elsewhere = world->starts > 1 && world->held_at[offset] >= horizon - HOLD_MARGIN;

		is_blocked |= is_elsewhere && world->mode.order != ORDER_NONE;
		expect(world, world->workload.is_processed[offset] || is_elsewhere || is_blocked,
			"--idle succeeds while work waits");
	}
}

static void check_success(struct consume_world *world, const struct consume_process *process)
{
	const struct consume *machine = &process->machine;

	expect(world, (machine->status == CONSUME_EXIT_NO) <= (process->processed == 0), "status 1 follows a record");
	if (!consume_is_member(machine) || !consume_has_commands(machine))
		expect(world, process->processed == machine->records, "status 0 hides a record that was not processed");
	if (!consume_is_member(machine))
		check_plain_success(world, process);
	else if (has_ended_idle(machine))
		check_idle_member(world, process);
	world->count[IDLE_ENDS] += has_ended_idle(machine);
}

static void check_exit(struct consume_world *world, const struct consume_process *process)
{
	const struct consume *machine = &process->machine;
	int status = machine->status;
	bool is_blocked = status == CONSUME_EXIT_DATA && machine->source->standing.blocked > 0;

	if (status <= CONSUME_EXIT_NO)
		check_success(world, process);
	/* A short --idle can end before the producer has stored a new group. */
	expect(world, world->has_faults || status <= CONSUME_EXIT_NO || status == CONSUME_EXIT_TEMPORARY,
		"a consumer fails without a fault");
	world->has_met_block |= is_blocked;
	world->count[SUCCESSES] += status == CONSUME_EXIT_YES;
	world->count[WITHHELD] += status == CONSUME_EXIT_TEMPORARY;
	world->count[INCOMPLETE] += status == CONSUME_EXIT_DATA && machine->missed > 0;
	world->count[BLOCKED] += is_blocked;
	world->count[UNAVAILABLE] += status == CONSUME_EXIT_UNAVAILABLE;
	world->count[FAILED_OUTPUTS] += status == CONSUME_EXIT_IO && machine->lost.count == 0;
	world->count[BROKEN_PIPES] += status == 128 + SIGPIPE;
	world->count[SIGNALLED] += status == 128 + SIGTERM;
	world->count[EXPIRED] += status == CONSUME_EXIT_DEADLINE;
}

/* ---- consumers ---- */

static void choose_limit(struct consume_world *world, struct consume_options *options)
{
	uint64_t limit = draw(world, 6);

	if (limit == 0 && world->kind == KIND_PLAIN) {
		options->subscription.to.kind = LIMIT_END;
		options->until_end = true;
	} else if (limit == 1 && world->has_end && world->mode.retry.attempts == RETRY_UNLIMITED) { /* or a key may block */
		options->until_end = true;
	} else if (limit == 2) {
		options->run_for = 1000 + (msec)draw(world, 5000);
	} else {
		options->idle = 700 + (msec)draw(world, 3000);
		options->count = limit == 3 ? 1 + draw(world, 20) : 0;
	}
	options->has_wait = true;
	options->wait = options->leader_wait = 10000;
	if (!is_calm(world) && draw(world, 8) == 0)
		options->deadline = world->sim->now + (msec)draw(world, 4000);
}

static void choose_commands(struct consume_world *world, struct consume_options *options)
{
	bool is_total = world->mode.order == ORDER_TOTAL;

	options->parallel = is_total ? 1 : 1 + draw(world, CONSUME_SIM_SLOTS);
	options->drain = draw(world, 2) == 0 ? (msec)draw(world, 2000) : 0;
	options->is_strict = draw(world, 8) == 0;
	if (world->kind == KIND_BATCHES)
		options->batch = (struct batch_options){.size = 2 + draw(world, 5), .wait = (msec)draw(world, 1500)};
	else if (world->kind == KIND_GROUP && draw(world, 2) == 0)
		options->prefetch = 1 + draw(world, 12);
	options->is_persistent = world->kind == KIND_GROUP && draw(world, 2) == 0;
	if (world->kind != KIND_PLAIN && draw(world, 3) == 0)
		options->job_timeout = 2000;
}

static struct consume_options choose_options(struct consume_world *world)
{
	static char name[] = STREAM_CLUSTER_NAME, *const streams[] = {name};
	struct consume_options options = {.streams = streams,
		.stream_count = 1,
		.subscription = {.record_max = RECORD_MAX, .wants_about = true, .from.kind = ORIGIN_OLDEST},
		.min_producers = 1,
		.idle = MSEC_NEVER,
		.run_for = MSEC_NEVER,
		.deadline = MSEC_NEVER,
		.has_group = world->kind != KIND_PLAIN && world->kind != KIND_REPLIES};
	struct consumer_options *subscription = &options.subscription;

	choose_limit(world, &options);
	if (world->kind > KIND_GROUP || draw(world, 2) == 0)
		choose_commands(world, &options);
	subscription->criteria = buffer_bytes(&world->criteria);
	subscription->runs_commands = options.parallel > 0;
	if (world->kind == KIND_PLAIN) {
		subscription->from.kind = draw(world, 2) == 0 ? ORIGIN_RECORD : ORIGIN_USUAL;
		return options;
	}
	subscription->crew = group;
	subscription->room = options.parallel > 0 ? options.parallel * u64_max(options.batch.size, 1) + options.prefetch
						  : 1 + draw(world, 30);
	subscription->room = options.count > 0 ? u64_min(subscription->room, options.count) : subscription->room;
	subscription->answers = world->kind == KIND_REPLIES;
	subscription->mode = world->mode;
	subscription->batch = options.batch.size;
	subscription->rejoins = !options.until_end;
	return options;
}

static void start_process(struct consume_world *world, struct consume_process *process)
{
	struct consume_options options = choose_options(world);
	size_t place = process->node->place;

	if (options.parallel == 0 && draw(world, 3) > 0)
		process->output = (struct model_output){.capacity = 5 + draw(world, 200), .pace = 2 + draw(world, 40)};
	else if (options.parallel == 0 && options.has_group && draw(world, 4) > 0)
		process->output = (struct model_output){.kind = OUTPUT_TO_SYNCED_FILE, .capacity = UINT32_MAX};
	else
		process->output = (struct model_output){.kind = OUTPUT_TO_FILE, .capacity = UINT32_MAX};
	if (process->output.kind != OUTPUT_TO_PIPE && !is_calm(world) && draw(world, 3) == 0)
		process->output.capacity = draw(world, 20 * CONSUME_SIM_FRAMED);
	world->starts++;
	world->stop_by[process - world->process] = 0;
	sim_start(world->sim, place, false);
	consume_process_start(process, options);
	for (size_t other = 0; other < (world->is_replicated ? world->stream.cluster.members : 1); other++)
		sim_bootstrap(world->sim, place, other);
	sim_turn(world->sim, process->node);
}

static void kill_process(struct consume_world *world, struct consume_process *process)
{
	sim_crash(world->sim, process->node->place, draw(world, 4) == 0);
	consume_process_free(process);
}

static void tend_process(struct consume_world *world, struct consume_process *process)
{
	msec stop_by = world->stop_by[process - world->process];

	if (process->is_running && process->node->node == NULL)
		consume_process_free(process);
	if (!process->is_running || process->node->departing || !stream_cluster_is_active(process->node))
		return;
	consume_process_tick(process);
	expect(world, process->has_exited || stop_by == 0 || world->sim->now < stop_by, "a signal does not end the consumer");
	if (process->machine.phase == CONSUME_CLOSED) {
		check_exit(world, process);
		sim_depart(world->sim, process->node->place);
	}
}

/* ---- faults ---- */

static void repair(struct consume_world *world)
{
	sim_heal(world->sim);
	if (world->is_replicated)
		log_cluster_repair(&world->stream.cluster);
	else if (world->producer == NULL)
		start_producer(world);
}

static void hold_group(struct consume_world *world, bool is_on_hold)
{
	size_t leader;
	struct producer *producer = stream_cluster_find_leader(&world->stream, &leader) ? producer_at(world, leader) : NULL;
	struct crew *crew = producer != NULL ? crew_find(producer, &group) : NULL;

	if (crew == NULL || crew->account->is_on_hold == is_on_hold)
		return;
	struct sim_node *node = &world->sim->node[leader];
	struct group_operation operation = {.kind = is_on_hold ? OPERATION_PAUSE : OPERATION_RESUME,
		.group = group,
		.after = group_receipts_count(buffer_bytes(&crew->commit.receipts))};

	(void)leader_operate(producer, world->sim->now, draw(world, INT64_MAX), &operation,
		node_outbox(node->node, PROTOCOL_STREAMS));
	sim_turn(world->sim, node);
}

/* Deletes records that a plain consumer may not have read. */
static void trim_stream(struct consume_world *world)
{
	struct buffer command = {};
	size_t leader;

	world->trimmed += draw(world, world->stored - world->trimmed + 1);
	if (world->producer != NULL) {
		node_kept_from(world->sim->node->node, world->sim->now, world->producer, world->trimmed);
	} else if (stream_cluster_find_leader(&world->stream, &leader)) {
		stream_command_encode(&(struct stream_command){STREAM_TRIM, .offset = world->trimmed}, &command);
		stream_cluster_propose(&world->stream, leader, &command);
	}
}

static void disturb_stream(struct consume_world *world, const struct consume_process *process)
{
	struct sim *sim = world->sim;
	size_t leader;

	if (draw(world, 3) == 0 && stream_cluster_find_leader(&world->stream, &leader)) {
		stream_cluster_depose(&world->stream, leader, process->node->place);
	} else if (world->is_replicated) {
		log_cluster_cause_fault(&world->stream.cluster, FAULTS_UNTIL);
	} else if (draw(world, 2) == 0) {
		sim_pause(sim, 0, (msec)draw(world, 6000));
	} else {
		world->producer = NULL;
		sim_crash(sim, 0, draw(world, 4) == 0);
	}
}

static void signal_process(struct consume_world *world, struct consume_process *process)
{
	msec *stop_by = &world->stop_by[process - world->process];

	if (*stop_by == 0)
		*stop_by = world->sim->now + process->machine.options.drain + STOP_WITHIN;
	consume_process_signal(process, SIGTERM);
}

static void disturb_process(struct consume_world *world, struct consume_process *process)
{
	uint64_t kind = draw(world, 9);
	size_t place = process->node->place;

	if (kind == 0) {
		kill_process(world, process);
	} else if (kind < 4) {
		signal_process(world, process);
	} else if (kind == 4 && process->machine.signal == 0) {
		sim_pause(world->sim, place, (msec)draw(world, 9000));
	} else if (kind == 5) {
		process->output.stalled_until = world->sim->now + (msec)draw(world, 9000);
	} else if (kind == 6) {
		for (size_t other = 0; other < world->stream.cluster.members; other++) {
			sim_cut(world->sim, place, other, true);
			sim_cut(world->sim, other, place, true);
		}
	} else if (process->output.health == OUTPUT_SOUND) {
		process->output.health = OUTPUT_BREAKING;
	}
}

static void cause_fault(struct consume_world *world)
{
	struct consume_process *process = &world->process[world->kind == KIND_PLAIN ? 0 : draw(world, PROCESSES)];
	uint64_t kind = draw(world, 10);

	if (world->sim->options.log != NULL)
		printf("%" PRId64 " *** fault %" PRIu64 " for consumer %zu\n", world->sim->now, kind, process->node->place);
	if (kind < 2)
		disturb_stream(world, process);
	else if (kind < 4)
		repair(world);
	else if (kind == 4 && world->kind == KIND_PLAIN)
		trim_stream(world);
	else if (kind == 4)
		hold_group(world, draw(world, 3) > 0);
	else if (process->is_running && !process->has_exited && stream_cluster_is_active(process->node))
		disturb_process(world, process);
}

/* ---- a run ---- */

static bool take_fact(void *self, struct sim_node *node, struct node_fact *fact)
{
	struct consume_world *world = self;

	if (fact->kind == NODE_STREAM && !world->is_replicated && node->place == 0)
		on_producer_fact(world, &fact->stream);
	return !world->is_replicated;
}

static bool run_node(struct sim *sim, struct sim_node *node)
{
	struct consume_world *world = sim->observer;
	size_t members = world->stream.cluster.members;

	if (node->place >= members)
		return world->process[node->place - members].is_running &&
			consume_process_turn(&world->process[node->place - members]);
	if (world->producer == NULL && world->stream.disks.host[node->place].replica == NULL)
		return false;
	bool had_facts = stream_cluster_take_facts(&world->stream, node, take_fact);

	if (world->is_replicated)
		stream_cluster_turn(&world->stream, node->place);
	if (producer_at(world, node->place) != NULL)
		check_ledger(world, &producer_at(world, node->place)->ledger);
	return had_facts;
}

static void on_tick(struct sim *sim, void *subject)
{
	struct consume_world *world = subject;

	if (draw(world, 40) == 0)
		world->offered = u64_min(world->offered + draw(world, 16), world->total);
	if (draw(world, 8) == 0)
		feed_stream(world);
	stream_cluster_turn_due(&world->stream);
	for (size_t place = 0; world->kind != KIND_PLAIN && place < world->stream.cluster.members; place++)
		if (producer_at(world, place) != NULL)
			check_ledger(world, &producer_at(world, place)->ledger);
	for (size_t n = 0; n < PROCESSES; n++)
		tend_process(world, &world->process[n]);
	sim_at(sim, &world->stream.tick, sim->now + TICK);
}

/* A plain consumer may start after records that its predecessor left, so only a group must process every one. */
static bool has_work(const struct consume_world *world)
{
	for (uint64_t offset = 0; world->kind != KIND_PLAIN && !world->has_met_block && offset < world->total; offset++)
		if (!world->workload.is_processed[offset])
			return true;
	return world->stored < world->total;
}

/* Property 4. */
static void finish(struct consume_world *world)
{
	struct sim *sim = world->sim;
	msec deadline = sim->now + FINISH_WITHIN;

	repair(world);
	world->workload.long_percent = 0;
	while (world->workload.failure == NULL &&
		(has_work(world) || world->process[0].is_running || world->process[1].is_running)) {
		hold_group(world, false);
		if (has_work(world) && !world->process->is_running)
			start_process(world, world->process);
		sim_run_until(sim, sim->now + 250);
		expect(world, sim->now < deadline, "a consumer or its group does not finish without faults");
	}
}

static void play(struct consume_world *world)
{
	struct sim *sim = world->sim;
	size_t processes = world->kind == KIND_PLAIN ? 1 : 1 + draw(world, PROCESSES), leader;
	uint64_t gap = 500 + draw(world, 3000);

	repair(world);
	sim_at(sim, &world->stream.tick, 0);
	while (sim->now < FAULTS_FROM || (world->is_replicated && !stream_cluster_find_leader(&world->stream, &leader)))
		sim_run_until(sim, sim->now + 500);
	while (world->workload.failure == NULL && sim->now < (world->has_faults ? FAULTS_UNTIL : FAULTS_UNTIL / 2)) {
		for (size_t n = 0; n < processes; n++)
			if (!world->process[n].is_running)
				start_process(world, &world->process[n]);
		sim_run_until(sim, sim->now + 1 + (msec)draw(world, gap));
		if (!is_calm(world))
			cause_fault(world);
	}
	finish(world);
}

static void choose_workload(struct consume_world *world, uint64_t seed)
{
	uint64_t failure_percent = draw(world, 2) == 0 ? draw(world, 12) : 0;
	msec backoff = 1 + (msec)draw(world, 5000);
	const struct criterion filter = {CRITERION_FIELD, bytes_of_text("k"), bytes_of_text("1")};

	world->kind = (enum consume_kind)(seed % KINDS);
	world->is_replicated = world->kind != KIND_REPLIES && draw(world, 5) < 2;
	world->has_faults = draw(world, 6) > 0;
	world->has_end = !world->is_replicated && draw(world, 3) == 0;
	world->stream.timing = raft_timing_default; /* heartbeats are most of the cost of a seed */
	world->stream.gauge = NULL;
	if (world->kind == KIND_ORDER && draw(world, 3) == 0)
		world->mode.order = ORDER_TOTAL;
	else if (world->kind == KIND_ORDER || (world->kind == KIND_BATCHES && draw(world, 2) == 0))
		world->mode = (struct group_mode){.order = ORDER_BY_KEY, .field = "k"};
	world->mode.retry = (struct retry_policy){world->mode.order != ORDER_NONE && draw(world, 3) == 0 ? 2 : RETRY_UNLIMITED,
		{backoff, backoff}};
	world->total = 1 + draw(world, CONSUME_SIM_RECORDS);
	world->offered = draw(world, world->total);
	world->workload.long_percent = world->has_faults ? (unsigned)draw(world, world->mode.order != ORDER_NONE ? 40 : 6) : 0;
	if (draw(world, 4) == 0 && criteria_encode(&filter, 1, &world->criteria) != OK)
		fail();
	for (uint64_t offset = 0; offset < world->total; offset++) {
		world->workload.key[offset] = (uint8_t)(draw(world, 2) == 0 ? 1 : draw(world, 5));
		world->workload.is_processed[offset] = is_excluded(world, offset);
		if (world->has_faults && draw(world, 100) < failure_percent)
			world->workload.failures[offset] = 1 + (unsigned)draw(world, 2);
	}
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct consume_world *world = memory_new(sizeof *world);

	stream_cluster_open(&world->stream, seed, PROCESSES, is_verbose);
	world->count = count;
	world->sim = stream_cluster_set_world(&world->stream, world, run_node, on_tick);
	for (size_t n = 0; n < PROCESSES; n++) {
		world->process[n].node = &world->sim->node[world->stream.cluster.members + n];
		world->process[n].workload = &world->workload;
	}
	choose_workload(world, seed);
	if (is_verbose)
		printf("*** kind %d, order %d, replicated %d, faults %d, end %d, records %" PRIu64 "\n", world->kind,
			world->mode.order, world->is_replicated, world->has_faults, world->has_end, world->total);
	play(world);
	for (size_t n = 0; n < PROCESSES; n++)
		kill_process(world, &world->process[n]);
	log_cluster_expect(&world->stream.cluster, world->workload.failure == NULL, world->workload.failure);
	const char *failure = stream_cluster_close(&world->stream);

	buffer_fini(&world->criteria);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **)
{
	char name[] = "consume_test", *argv[] = {name, NULL};

	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
