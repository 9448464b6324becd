/*
 * unfinished_test.c - a replicated stream with --keep unfinished, on whole nodes with faults.
 *
 *     unfinished_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * The oracle knows what each member has finished, and what the operator has skipped. It takes only the epoch from a checkpoint.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "consensus/member/group_gate.h"
#include "consensus/member/group_internal.h"
#include "consensus/state/settings_wire.h"
#include "core/base/minmax.h"
#include "core/wire/level.h"
#include "streams/ledger/group_operation.h"
#include "streams/records/criteria.h"
#include "tests/sim/checkpoint_edit.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_cluster.h"

#define SEEDS 16
#define RECORDS 400
#define GROUPS 3 /* each has one member */
#define FILTERED 1 /* this group selects the records with even offsets */
#define ROOM 3
#define BATCH_MAX 8 /* records, with a quota */
#define BATCH_BYTES_MAX (STREAM_BATCH_OVERHEAD + 9 * BATCH_MAX)
#define LATE_RECORDS 6 /* of RECORDS; they follow when the stream is drained */
#define PASSES_MAX 256
#define GROUP_ITEM 2 /* see stream_state.h */
#define TICK 20 /* msec, as are the next two */
#define FAULTS_UNTIL 40000
#define FINISH_WITHIN 120000

enum unfinished_counter { DELETED, CREATED, IMPLICIT, REFUSED, REWOUND, DISMISSED, REMOVED, RESTORED, FULL, SCANNED, COUNTERS };

static const char *const counter_name[COUNTERS] = {"deleted records", "created groups", "groups that a member created",
	"refused members", "rewinds", "dismissed records", "deletions of a group", "restores", "offers at the quota",
	"idle groups with an exact backlog"};

/* A group from its creation or rewind until the next. */
struct model_pass {
	uint64_t epoch;
	size_t group;
	msec since; /* earlier successes do not count */
	bool is_skipped[RECORDS];
	bool is_rewind; /* it may have been committed after a deletion of its records */
	bool is_committed;
};

struct model_member {
	struct sim_node *node;
	struct consumer *consumer;
	struct running_record {
		link_id link;
		uint64_t offset;
		msec ends_at;
	} running[16 * ROOM]; /* some are of lost links */
	size_t count;
	msec succeeded_at[RECORDS]; /* 0: never */
	bool is_received[RECORDS];
	size_t passes;
	bool is_bad[RECORDS]; /* it fails until the faults end */
	struct model_pass *live_rewind; /* at most one is uncommitted; the leader chooses its epoch */
};

struct unfinished_world {
	struct stream_cluster stream;
	struct sim *sim;
	struct model_member member[GROUPS];
	struct model_pass pass[PASSES_MAX];
	size_t passes;
	struct buffer filter;
	uint64_t offered, trimmed, first; /* the highest so far */
	uint64_t to_restore; /* records; 0: the restore has ended, or there is none */
	msec enable_at;
	bool is_enabled; /* some replica has applied that */
	bool has_trims;
	bool has_rare_member; /* that of the filtered group often stops, and no operator changes its group */
	struct store_settings own; /* of each replica: a quota, or nothing */
	struct buffer request; /* of the operator, until it is sent */
	msec request_at;
	uint64_t *count;
};

static uint64_t draw(struct unfinished_world *world, uint64_t below)
{
	return log_cluster_draw(&world->stream.cluster, below);
}

static void expect(struct unfinished_world *world, bool holds, const char *failure)
{
	log_cluster_expect(&world->stream.cluster, holds, failure);
}

static struct id name_of(size_t group)
{
	return (struct id){{(uint8_t)(group + 1)}};
}

static const struct state *state_at(const struct unfinished_world *world, size_t place)
{
	return group_state(world->stream.cluster.host[place].group);
}

static bool find_group(const struct state *state, size_t group, struct stream_checkpoint *out)
{
	for (size_t n = 0; stream_state_group_at(state, n, out); n++)
		if (out->name.byte[0] == name_of(group).byte[0])
			return true;
	return false;
}

/* ---- the oracle ---- */

static struct model_pass *add_pass(struct unfinished_world *world, size_t group, uint64_t start)
{
	ASSERT(world->passes < PASSES_MAX);
	struct model_pass *pass = &world->pass[world->passes++];

	world->member[group].passes++;
	*pass = (struct model_pass){.epoch = 2 * world->passes + 1, .group = group, .since = world->sim->now};
	for (uint64_t offset = 0; offset < RECORDS; offset++)
		pass->is_skipped[offset] = offset < start || (group == FILTERED && offset % 2 == 1);
	return pass;
}

static struct model_pass *find_pass(struct unfinished_world *world, uint64_t epoch)
{
	for (size_t i = 0; i < world->passes; i++)
		if (world->pass[i].epoch == epoch)
			return &world->pass[i];
	return NULL;
}

static bool is_finished(const struct unfinished_world *world, const struct model_pass *pass, uint64_t offset)
{
	return pass->is_skipped[offset] || world->member[pass->group].succeeded_at[offset] > pass->since;
}

static void check_group(struct unfinished_world *world, const struct stream_checkpoint *stored, uint64_t first)
{
	struct group_checkpoint checkpoint;

	ASSERT(checkpoint_decode(stored->bytes, &checkpoint) == OK);
	expect(world, world->trimmed > 0 || checkpoint_summarize(&checkpoint, first, first).lost == 0,
		"a finished record counts as lost");
	checkpoint_records_fini(&checkpoint.records);
	struct model_pass *pass = find_pass(world, checkpoint.epoch);
	struct model_pass *rewind = world->member[stored->name.byte[0] - 1].live_rewind;

	if (!pass && rewind && !rewind->is_committed) {
		pass = rewind;
		pass->epoch = checkpoint.epoch;
	}
	if (!pass) {
		expect(world, !world->is_enabled, "a member has created a group");
		pass = add_pass(world, stored->name.byte[0] - 1U, 0);
		pass->epoch = checkpoint.epoch;
		pass->since = 0;
		world->count[IMPLICIT]++;
	} else if (!pass->is_committed) {
		world->count[pass->is_rewind ? REWOUND : CREATED]++;
	}
	for (uint64_t offset = world->trimmed; offset < first; offset++) {
		pass->is_skipped[offset] |= pass->is_rewind && !pass->is_committed;
		expect(world, is_finished(world, pass, offset), "a record is deleted that a group has not finished");
	}
	pass->is_committed = true;
}

static bool has_any_finished(const struct unfinished_world *world, uint64_t offset)
{
	for (size_t i = 0; i < world->passes; i++)
		if (world->pass[i].is_committed && is_finished(world, &world->pass[i], offset))
			return true;
	return false;
}

static void check_replica(struct unfinished_world *world, size_t place)
{
	const struct state *state = state_at(world, place);
	const struct stream_summary *summary = stream_state_summary(state);
	struct stream_checkpoint stored;

	for (size_t n = 0; stream_state_group_at(state, n, &stored); n++)
		check_group(world, &stored, summary->extents.first);
	expect(world,
		world->own.quota == 0 ||
			summary->extents.bytes < world->own.quota + world->stream.cluster.members * BATCH_BYTES_MAX,
		"the stream has grown beyond its quota");
	world->is_enabled |= summary->retention.deletes_finished;
	for (; world->first < summary->extents.first; world->first++) {
		if (world->first < world->trimmed)
			continue;
		expect(world, world->is_enabled && has_any_finished(world, world->first),
			"a record is deleted without a group");
		world->count[DELETED]++;
	}
}

/* ---- members ---- */

static struct group_mode mode_of(size_t group)
{
	return (struct group_mode){.retry.attempts = 1 + group};
}

static struct bytes filter_of(const struct unfinished_world *world, size_t group)
{
	return group == FILTERED ? buffer_bytes(&world->filter) : bytes_of(NULL, 0);
}

static void stop_member(struct unfinished_world *world, struct model_member *member)
{
	sim_crash(world->sim, member->node->place, draw(world, 2) == 0);
	member->consumer = NULL;
	member->count = 0;
}

static void start_member(struct unfinished_world *world, size_t group)
{
	struct model_member *member = &world->member[group];

	sim_start(world->sim, member->node->place, false);
	member->consumer = node_consume(member->node->node, world->sim->now, STREAM_CLUSTER_NAME,
		&(struct consumer_options){.crew = name_of(group),
			.room = ROOM,
			.record_max = RECORD_MAX,
			.from.kind = ORIGIN_OLDEST,
			.criteria = filter_of(world, group),
			.runs_commands = true,
			.mode = mode_of(group)});
	for (size_t place = 0; place < world->stream.cluster.members; place++)
		sim_bootstrap(world->sim, member->node->place, place);
}

static void on_member_fact(struct unfinished_world *world, struct model_member *member, const struct streams_fact *fact)
{
	world->count[REFUSED] += fact->kind == CONSUMER_LOST && fact->reason == ERROR_GROUP_NOT_FOUND;
	if (fact->kind != CONSUMER_BATCH)
		return;
	for (uint64_t offset = fact->sequence; offset < fact->sequence + fact->count; offset++) {
		bool is_long = world->sim->now < FAULTS_UNTIL && draw(world, 40) == 0;

		expect(world, fact->again || !member->is_received[offset] || member->passes > 1,
			"a redelivered record is not marked");
		member->is_received[offset] = true;
		ASSERT(member->count < sizeof member->running / sizeof member->running[0]);
		member->running[member->count++] = (struct running_record){fact->link, offset,
			world->sim->now + (msec)draw(world, is_long ? 3000 : 40)};
	}
	node_consumed(member->node->node, fact->link, blob_size(fact->message));
}

static void turn_member(struct unfinished_world *world, struct model_member *member)
{
	for (size_t i = member->count; i-- > 0;) {
		const struct running_record record = member->running[i];
		bool fails = member->is_bad[record.offset] && world->sim->now < FAULTS_UNTIL;

		if (world->sim->now < record.ends_at)
			continue;
		if (!fails)
			member->succeeded_at[record.offset] = world->sim->now;
		node_done(member->node->node, record.link, record.offset, fails ? TASK_FAILED : TASK_DONE);
		member->running[i] = member->running[--member->count];
	}
}

/* ---- the operator ---- */

/* It waits, so that checkpoints and deletions can overtake it. */
static void request(struct unfinished_world *world, const struct stream_command *command)
{
	stream_command_encode(command, &world->request);
	world->request_at = world->sim->now + (draw(world, 2) == 0 ? 0 : (msec)draw(world, 800));
}

static void request_put(struct unfinished_world *world, size_t group, uint64_t expected, struct group_checkpoint *checkpoint)
{
	struct buffer encoded = {0};

	checkpoint_encode(checkpoint, &encoded);
	request(world,
		&(struct stream_command){STREAM_PUT_GROUP, name_of(group), .expected = expected,
			.version = draw(world, INT64_MAX) | 1, .bytes = buffer_bytes(&encoded)});
	buffer_fini(&encoded);
}

static struct group_checkpoint new_group(struct unfinished_world *world, size_t group, uint64_t start)
{
	return (struct group_checkpoint){.criteria = filter_of(world, group),
		.mode = mode_of(group),
		.cursor = start,
		.epoch = add_pass(world, group, start)->epoch};
}

static void operate_live(struct unfinished_world *world, size_t leader, const struct group_checkpoint *checkpoint,
	uint64_t target)
{
	const struct model_pass *pass = find_pass(world, checkpoint->epoch);

	ASSERT(pass != NULL);
	size_t group = pass->group;
	struct model_member *member = &world->member[group];
	struct group_operation operation = {OPERATION_RETRY, name_of(group), group_receipts_count(checkpoint->receipts),
		.is_for_all = true};
	struct buffer encoded = {0};

	if (member->live_rewind && member->live_rewind->is_committed)
		member->live_rewind = NULL;
	if (!member->live_rewind && world->sim->now < FAULTS_UNTIL && draw(world, 2) == 0) {
		operation.kind = OPERATION_REWIND;
		operation.offset = target;
		member->live_rewind = add_pass(world, group, target);
		member->live_rewind->is_rewind = true;
	}
	group_operation_encode(&operation, &encoded);
	delivery_on_request(world->stream.readers[leader].delivery, world->sim->now, 1 + draw(world, INT64_MAX),
		buffer_bytes(&encoded));
	buffer_fini(&encoded);
	sim_turn(world->sim, &world->sim->node[leader]);
}

/* Retries or dismisses the failed records in a stored checkpoint. Returns false if that would change nothing. */
static bool edit_checkpoint(struct unfinished_world *world, struct group_checkpoint *checkpoint)
{
	struct model_pass *pass = find_pass(world, checkpoint->epoch);

	if (world->sim->now >= FAULTS_UNTIL || draw(world, 2) == 0)
		return checkpoint_retry(checkpoint, 0, UINT64_MAX) > 0;
	for (size_t i = 0; i < checkpoint->records.count; i++) {
		const struct checkpoint_record *record = &checkpoint->records.record[i];

		if (record->state == CHECKPOINT_FAILED)
			pass->is_skipped[record->offset] = true;
	}
	uint64_t count = checkpoint_dismiss(checkpoint, 0, UINT64_MAX);

	world->count[DISMISSED] += count;
	return count > 0;
}

static void operate(struct unfinished_world *world, size_t group, bool may_remove)
{
	struct group_checkpoint checkpoint;
	struct stream_checkpoint stored;
	size_t leader;

	if (world->request.size > 0 || world->to_restore > 0 || world->passes > PASSES_MAX / 2 ||
		!stream_cluster_find_leader(&world->stream, &leader))
		return;
	check_replica(world, leader);
	const struct stream_extents *extents = &stream_state_summary(state_at(world, leader))->extents;
	uint64_t target = extents->first + (draw(world, 2) == 0 ? 0 : draw(world, extents->next - extents->first + 1));

	if (!find_group(state_at(world, leader), group, &stored)) {
		if (world->sim->now >= FAULTS_UNTIL)
			return;
		checkpoint = new_group(world, group, target);
		request_put(world, group, 0, &checkpoint);
	} else if (group == FILTERED && world->has_rare_member && world->sim->now < FAULTS_UNTIL) {
		if (world->member[group].consumer)
			stop_member(world, &world->member[group]);
	} else if (may_remove && world->has_trims && draw(world, 2) == 0) {
		world->trimmed = u64_max(world->trimmed, target);
		request(world, &(struct stream_command){STREAM_TRIM, .offset = target});
	} else if (may_remove) {
		world->count[REMOVED]++;
		request(world, &(struct stream_command){STREAM_PUT_GROUP, name_of(group), .expected = STREAM_ANY_VERSION});
	} else {
		ASSERT(checkpoint_decode(stored.bytes, &checkpoint) == OK);
		if (world->is_enabled && draw(world, 2) == 0)
			operate_live(world, leader, &checkpoint, target);
		else if (edit_checkpoint(world, &checkpoint))
			request_put(world, group, stored.version, &checkpoint);
		checkpoint_records_fini(&checkpoint.records);
	}
}

/* ---- records ---- */

/* Each record has the 8 bytes that a simulated journal stores. */
static struct stream_batch batch_of(uint64_t first, uint64_t end, struct buffer *room)
{
	for (uint64_t offset = first; offset < end; offset++)
		cbor_put_bytes(room, bytes_of_text(offset % 2 == 0 ? "even...." : "odd....."));
	return (struct stream_batch){first, end - first, .records = buffer_bytes(room)};
}

/* The groups arrive one at a time, after the records. The first has finished them all, and the last none. */
static void put_restored_group(struct unfinished_world *world, size_t group, struct buffer *items)
{
	struct group_checkpoint checkpoint = new_group(world, group, world->to_restore * (GROUPS - 1 - group) / (GROUPS - 1));
	struct buffer encoded = {0}, item = {0};

	checkpoint_encode(&checkpoint, &encoded);
	*buffer_extend(&item, 1) = GROUP_ITEM;
	stream_checkpoint_encode(&(struct stream_checkpoint){name_of(group), 1, buffer_bytes(&encoded)}, &item);
	cbor_put_buffer(items, &item);
	buffer_fini(&encoded);
}

static void continue_restore(struct unfinished_world *world, const struct state *state, struct buffer *out)
{
	const struct stream_summary *summary = stream_state_summary(state);
	struct stream_command command = {STREAM_RESTORE_BEGIN, .id = {{7}}};
	struct buffer room = {0}, bytes = {0};
	struct stream_checkpoint stored;
	size_t groups = 0;

	while (stream_state_group_at(state, groups, &stored))
		groups++;
	if (id_is_zero(&summary->backup) && summary->extents.next > 0) {
		world->to_restore = 0;
		world->count[RESTORED]++;
		return;
	}
	if (id_is_zero(&summary->backup)) {
		command.offset = 0;
	} else if (summary->extents.next == 0) {
		const struct stream_batch batch = batch_of(0, world->to_restore, &room);

		command.kind = STREAM_RESTORE_PAGE;
		stream_batch_encode(&batch, &bytes);
	} else if (groups < GROUPS && draw(world, 2) == 0) {
		command.kind = STREAM_TRIM; /* to 0, which deletes nothing by itself */
	} else if (groups < GROUPS) {
		command.kind = STREAM_RESTORE_ITEMS;
		put_restored_group(world, groups, &bytes);
	} else {
		command.kind = STREAM_RESTORE_END;
		command.offset = world->to_restore;
	}
	command.bytes = buffer_bytes(&bytes);
	stream_command_encode(&command, out);
	buffer_fini(&room);
	buffer_fini(&bytes);
}

static void tick_leader(struct unfinished_world *world, size_t leader)
{
	const struct stream_summary *summary = stream_state_summary(state_at(world, leader));
	struct store_settings edit = {SETTING_BIT(SETTING_KEEP), .keep = STREAM_KEEP_ALL};
	struct buffer command = {0}, room = {0};
	uint64_t next = summary->extents.next;
	msec now = world->sim->now;

	edit.keep.deletes_finished = true;
	if (!summary->retention.deletes_finished && now >= world->enable_at) {
		if (group_gate_open(world->stream.cluster.host[leader].group, now, level_latest()) == OK)
			settings_edit_encode(&edit, &command);
	} else if (world->to_restore > 0) {
		continue_restore(world, state_at(world, leader), &command);
	} else if (next < world->offered) {
		uint64_t end = world->own.quota > 0 ? u64_min(world->offered, next + BATCH_MAX) : world->offered;

		world->count[FULL] += world->own.quota > 0 && summary->extents.bytes >= world->own.quota;
		stream_command_encode(&(struct stream_command){STREAM_APPEND, .id = {{1}}, .confirmed = next,
					      .batch = batch_of(next, end, &room)},
			&command);
	}
	buffer_fini(&room);
	if (command.size > 0)
		stream_cluster_propose(&world->stream, leader, &command);
}

/* ---- a run ---- */

static bool take_fact(void *self, struct sim_node *node, struct node_fact *fact)
{
	struct unfinished_world *world = self;
	size_t replicas = world->stream.cluster.members;

	if (node->place >= replicas && fact->kind == NODE_STREAM)
		on_member_fact(world, &world->member[node->place - replicas], &fact->stream);
	return false;
}

static bool run_node(struct sim *sim, struct sim_node *node)
{
	struct unfinished_world *world = sim->observer;
	size_t replicas = world->stream.cluster.members;
	struct model_member *member = node->place >= replicas ? &world->member[node->place - replicas] : NULL;

	if (member ? !member->consumer : !world->stream.disks.host[node->place].replica)
		return false;
	bool had_facts = stream_cluster_take_facts(&world->stream, node, take_fact);

	if (member) {
		turn_member(world, member);
	} else {
		world->stream.cluster.host[node->place].group->options.own_settings = &world->own;
		stream_cluster_turn(&world->stream, node->place);
		check_replica(world, node->place);
	}
	return had_facts;
}

static void on_tick(struct sim *sim, void *subject)
{
	struct unfinished_world *world = subject;
	size_t leader;

	if (sim->now < FAULTS_UNTIL && draw(world, 15) == 0)
		world->offered = u64_min(world->offered + draw(world, 6), RECORDS - LATE_RECORDS);
	if (world->request.size > 0 && sim->now >= world->request_at && stream_cluster_find_leader(&world->stream, &leader))
		stream_cluster_propose(&world->stream, leader, &world->request);
	if (draw(world, 10) == 0 && stream_cluster_find_leader(&world->stream, &leader))
		tick_leader(world, leader);
	stream_cluster_turn_due(&world->stream);
	for (size_t replicas = world->stream.cluster.members, place = replicas; place < sim->options.places; place++)
		if (stream_cluster_is_active(&sim->node[place]) && world->member[place - replicas].count > 0)
			sim_turn(sim, &sim->node[place]);
	sim_at(sim, &world->stream.tick, sim->now + TICK);
}

static void repair(struct unfinished_world *world)
{
	sim_heal(world->sim);
	log_cluster_repair(&world->stream.cluster);
	for (size_t group = 0; group < GROUPS && (world->to_restore == 0 || world->is_enabled); group++)
		if (!world->member[group].consumer)
			start_member(world, group);
}

static void cause_event(struct unfinished_world *world)
{
	size_t group = draw(world, GROUPS), leader;
	struct model_member *member = &world->member[group];
	uint64_t kind = draw(world, 24);

	if (kind == 0)
		log_cluster_cause_fault(&world->stream.cluster, FAULTS_UNTIL);
	else if (kind == 1 && stream_cluster_find_leader(&world->stream, &leader))
		stream_cluster_depose(&world->stream, leader, member->node->place);
	else if (kind == 2 && member->consumer)
		stop_member(world, member);
	else if (kind < 9)
		repair(world);
	else
		operate(world, group, kind < 12);
}

/* Without a group, the records stay. */
static bool is_drained(struct unfinished_world *world)
{
	struct stream_checkpoint stored;
	size_t leader;

	if (!world->is_enabled || world->to_restore > 0 || !stream_cluster_find_leader(&world->stream, &leader))
		return false;
	return world->first == world->offered || !stream_state_group_at(state_at(world, leader), 0, &stored);
}

/* Returns UINT64_MAX if there is no leader, or the filtered group does not exist. */
static uint64_t idle_backlog(struct unfinished_world *world, uint64_t *next)
{
	struct group_checkpoint checkpoint;
	struct stream_checkpoint stored;
	size_t leader;

	if (!stream_cluster_find_leader(&world->stream, &leader) || !find_group(state_at(world, leader), FILTERED, &stored))
		return UINT64_MAX;
	const struct stream_extents *extents = &stream_state_summary(state_at(world, leader))->extents;

	ASSERT(checkpoint_decode(stored.bytes, &checkpoint) == OK);
	uint64_t backlog = checkpoint_summarize(&checkpoint, extents->first, extents->next).backlog;

	checkpoint_records_fini(&checkpoint.records);
	*next = extents->next;
	return backlog;
}

/* Of the records that arrive while the filtered group has no member, only the selected ones are its backlog. */
static void check_idle_group(struct unfinished_world *world)
{
	msec until = world->sim->now + FINISH_WITHIN;
	uint64_t next = 0;
	size_t leader;

	if (world->request.size > 0 || idle_backlog(world, &next) != 0 || !world->member[FILTERED].consumer)
		return;
	stop_member(world, &world->member[FILTERED]);
	if (stream_cluster_find_leader(&world->stream, &leader))
		stream_cluster_depose(&world->stream, leader, world->member[0].node->place);
	sim_run_until(world->sim, world->sim->now + 3000);
	sim_heal(world->sim);
	world->offered += LATE_RECORDS;
	while (!world->stream.cluster.failure && (idle_backlog(world, &next) != LATE_RECORDS / 2 || next != world->offered)) {
		sim_run_until(world->sim, world->sim->now + 500);
		expect(world, world->sim->now < until, "excluded records are the backlog of a group without members");
	}
	world->count[SCANNED]++;
}

static void play(struct unfinished_world *world)
{
	struct sim *sim = world->sim;

	repair(world);
	sim_at(sim, &world->stream.tick, 0);
	sim_run_until(sim, 2000);
	while (sim->now < FAULTS_UNTIL && !world->stream.cluster.failure) {
		cause_event(world);
		sim_run_until(sim, sim->now + (msec)draw(world, 1000));
	}
	for (size_t round = 0; !world->stream.cluster.failure && !is_drained(world); round++) {
		repair(world);
		operate(world, round % GROUPS, false);
		sim_run_until(sim, sim->now + 500);
		expect(world, sim->now < FAULTS_UNTIL + FINISH_WITHIN, "finished records are not deleted");
	}
	if (!world->stream.cluster.failure)
		check_idle_group(world);
}

static void choose_workload(struct unfinished_world *world)
{
	const struct criterion even = {.kind = CRITERION_PREFIX, .value = bytes_of_text("even")};
	uint64_t bad_percent = draw(world, 4);

	ASSERT(criteria_encode(&even, 1, &world->filter) == OK);
	world->stream.timing = raft_timing_default; /* heartbeats are most of the cost of a seed */
	world->has_trims = draw(world, 2) == 0;
	world->has_rare_member = draw(world, 3) == 0;
	if (draw(world, 3) == 0)
		store_settings_set_number(&world->own, SETTING_QUOTA, 500 + draw(world, 1000));
	if (draw(world, 3) == 0)
		world->offered = world->to_restore = 2 + draw(world, 40);
	else if (draw(world, 2) == 0)
		world->enable_at = (msec)draw(world, FAULTS_UNTIL / 2);
	for (size_t group = 0; group < GROUPS; group++) {
		world->member[group].node = &world->sim->node[world->stream.cluster.members + group];
		for (size_t offset = 0; offset < RECORDS; offset++)
			world->member[group].is_bad[offset] = draw(world, 100) < bad_percent;
	}
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct unfinished_world *world = memory_new(sizeof *world);

	stream_cluster_open(&world->stream, seed, GROUPS, is_verbose);
	world->count = count;
	world->sim = stream_cluster_set_world(&world->stream, world, run_node, on_tick);
	choose_workload(world);
	play(world);
	for (size_t group = 0; group < GROUPS; group++)
		stop_member(world, &world->member[group]);
	buffer_fini(&world->request);
	buffer_fini(&world->filter);
	const char *failure = stream_cluster_close(&world->stream);

	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "unfinished_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
