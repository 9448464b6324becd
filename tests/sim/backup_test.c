/*
 * backup_test.c - saves a busy work queue while callers hold leases, and restores it into another cluster.
 *
 *     backup_test [--first N] [--seeds N] [--stop] [--verbose]
 *
 * README.md lists the checks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/backup/backup_stream.h"
#include "consensus/member/group_gate.h"
#include "consensus/state/settings_wire.h"
#include "core/base/minmax.h"
#include "core/wire/level.h"
#include "streams/replica/stream_request.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_cluster.h"

#define SEEDS 40
#define RECORDS 200
#define KEYS 7
#define PAGE 3 /* records */
#define CALLERS 2
#define TICKET_RESTORE (UINT64_C(1) << 59)
#define FIRST_TICKET (UINT64_C(1) << 60)
#define TICK 20 /* msec, as is the next */
#define PHASE_WITHIN 120000

enum backup_counter { OVERTAKEN, LEASES, REWINDS, LOSSES, COUNTERS };

static const char *const counter_name[COUNTERS] = {"overtaken backups", "backups with leases", "rewinds", "restored losses"};

struct model_caller {
	uint64_t ticket; /* of its open request; 0: none */
	struct stream_lease_request request;
	struct buffer leases;
	msec act_at;
};

struct backup_world {
	struct stream_cluster *stream;
	struct sim *sim;
	enum { PHASE_SET_UP, PHASE_SAVE, PHASE_SAVED, PHASE_RESTORE, PHASE_DRAIN, PHASE_DONE } phase;
	struct group_mode mode;
	struct model_caller caller[CALLERS];
	bool is_acknowledged[RECORDS];
	bool has_trims, is_proposing;
	uint64_t tickets;
	msec save_at;
	void *view;
	struct backup_writer writer;
	struct backup_save section;
	struct stream_save save;
	struct saved_stream saved;
	struct stream_restore restore;
	uint64_t *count;
};

static const struct id group = {{1}};

static uint64_t draw(struct backup_world *world, uint64_t below)
{
	return log_cluster_draw(&world->stream->cluster, below);
}

static void expect(struct backup_world *world, bool holds, const char *failure)
{
	log_cluster_expect(&world->stream->cluster, holds, failure);
}

static const struct state *state_at(const struct backup_world *world, size_t place)
{
	return group_state(world->stream->cluster.host[place].group);
}

/* Returns false if the group does not exist. The caller frees out->records. */
static bool read_group(const struct state *state, struct group_checkpoint *out)
{
	struct stream_checkpoint stored;

	return stream_state_group_at(state, 0, &stored) && checkpoint_decode(stored.bytes, out) == OK;
}

static struct checkpoint_summary summarize(const struct state *state)
{
	const struct stream_extents *extents = &stream_state_summary(state)->extents;
	struct group_checkpoint checkpoint = {.cursor = extents->first};

	(void)read_group(state, &checkpoint);
	struct checkpoint_summary summary = checkpoint_summarize(&checkpoint, extents->first, extents->next);

	checkpoint_records_fini(&checkpoint.records);
	return summary;
}

static void propose(struct backup_world *world, size_t leader, const struct stream_command *command)
{
	struct buffer encoded = {0};

	stream_command_encode(command, &encoded);
	stream_cluster_propose(world->stream, leader, &encoded);
}

static void send_request(struct backup_world *world, uint64_t ticket, struct buffer *body)
{
	struct buffer query = {0};

	stream_request_encode(&(struct stream_request){ticket, buffer_bytes(body)}, &query);
	stream_cluster_query(world->stream,
		&(struct group_query){ticket, QUERY_LOCAL, .deadline = MSEC_NEVER, .query = buffer_bytes(&query)});
	buffer_fini(&query);
	buffer_fini(body);
}

/* ---- callers ---- */

static void tick_caller(struct backup_world *world, struct model_caller *caller)
{
	struct buffer body = {0};

	if (caller->ticket != 0 || world->sim->now < caller->act_at)
		return;
	caller->request = (struct stream_lease_request){STREAM_LEASE_ACK, .leases = buffer_bytes(&caller->leases),
		.failure = WORK_FAILURE(1)};
	for (size_t n = 0; n < caller->leases.size / STREAM_LEASE_SIZE; n++)
		world->is_acknowledged[stream_lease_at(caller->request.leases, n).offset] = true;
	if (caller->leases.size == 0)
		caller->request = (struct stream_lease_request){STREAM_LEASE_CLAIM,
			.claim = {group, stream_holder_new(draw(world, UINT64_MAX), STREAM_LEASE_TTL_MAX),
				.count = 1 + draw(world, 4), .wait = 1000, .label = bytes_of_text("billing")}};
	caller->ticket = FIRST_TICKET + ++world->tickets;
	stream_lease_request_encode(&caller->request, &body);
	send_request(world, caller->ticket, &body);
}

static void on_answer(struct backup_world *world, struct model_caller *caller, const struct group_fact *fact)
{
	struct stream_lease_answer answer;
	struct claimed_record record;

	caller->ticket = 0;
	caller->act_at = world->sim->now + (msec)draw(world, draw(world, 8) == 0 ? 600 : 60);
	if (fact->reason != OK)
		return;
	ASSERT(stream_lease_answer_decode(blob_bytes(fact->bytes), &caller->request, &answer) == OK);
	buffer_clear(&caller->leases);
	while (caller->request.kind == STREAM_LEASE_CLAIM && claimed_record_next(&answer.items, &record)) {
		expect(world, record.attempts == 0, "an attempt was counted without a failure");
		stream_lease_put(&caller->leases,
			&(struct stream_lease){answer.run, answer.epoch, record.offset, caller->request.claim.holder});
	}
}

/* ---- the source ---- */

static unsigned digit_of(const void *world, uint64_t offset)
{
	(void)world;
	return (unsigned)(offset % KEYS);
}

/* Returns whether the leader's stream can store leases. */
static bool open_gate(struct backup_world *world, size_t leader)
{
	return stream_state_summary(state_at(world, leader))->runs > 0 &&
		group_gate_open(world->stream->cluster.host[leader].group, world->sim->now, level_latest()) == OK;
}

static void set_up(struct backup_world *world, size_t leader)
{
	const struct state *state = state_at(world, leader);
	struct stream_checkpoint stored;
	struct buffer encoded = {0};

	if (!open_gate(world, leader))
		return;
	if (!stream_state_summary(state)->retention.deletes_finished) {
		settings_edit_encode(&world->section.store.settings, &encoded);
		stream_cluster_propose(world->stream, leader, &encoded);
	} else if (!stream_state_group_at(state, 0, &stored)) {
		checkpoint_encode(&(struct group_checkpoint){.mode = world->mode, .epoch = 1}, &encoded);
		propose(world, leader,
			&(struct stream_command){STREAM_PUT_GROUP, group, .version = 1, .bytes = buffer_bytes(&encoded)});
		buffer_fini(&encoded);
	} else {
		world->phase = PHASE_SAVE;
		world->save_at = world->sim->now + 500 + (msec)draw(world, 1500);
	}
}

static void rewind_to_oldest(struct backup_world *world, const struct state *state)
{
	struct group_checkpoint checkpoint;
	struct buffer body = {0};

	ASSERT(read_group(state, &checkpoint));
	checkpoint_records_fini(&checkpoint.records);
	group_operation_encode(&(struct group_operation){.kind = OPERATION_REWIND,
				       .group = group,
				       .after = group_receipts_count(checkpoint.receipts)},
		&body);
	send_request(world, FIRST_TICKET + ++world->tickets, &body);
	world->count[REWINDS]++;
}

static void put_page(uint64_t first, struct buffer *out)
{
	struct buffer records = {0};

	for (uint64_t offset = first; offset < first + PAGE; offset++)
		cbor_put_bytes(&records,
			bytes_of((uint8_t[]){'{', '"', 'k', '"', ':', ' ', (uint8_t)('0' + digit_of(NULL, offset)), '}'}, 8));
	stream_batch_encode(&(struct stream_batch){first, PAGE, .records = buffer_bytes(&records)}, out);
	buffer_fini(&records);
}

/* Every attempt is the last one, in which a deletion may overtake the backup. */
static void answer_save(struct backup_world *world, const struct state *state)
{
	struct stream_query query = backup_stream_ask(&world->save);
	struct buffer encoded = {0}, answer = {0};
	struct restore_reply reply = {.reason = OK};

	stream_query_encode(&query, &encoded);
	if (query.kind == STREAM_QUERY_ITEMS && query.number == 0 && world->view) {
		state->ops->thaw(world->view);
		world->view = NULL;
	}
	if (query.kind == STREAM_QUERY_ITEMS)
		reply.reason = state->ops->read(state, &world->view, buffer_bytes(&encoded), &answer);
	else if (query.kind == STREAM_QUERY_INFO)
		reply.reason = state->ops->query(state->self, buffer_bytes(&encoded), &answer);
	else if (query.number < stream_state_summary(state)->extents.first)
		reply.reason = ERROR_STALE;
	else
		put_page(query.number, &answer);
	reply.result = buffer_bytes(&answer);
	world->section.failures = BACKUP_SAVE_TRIES - 1;
	ASSERT(backup_stream_answer(&world->save, 0, &reply));
	if (world->save.phase == STREAM_SAVE_UNSTABLE)
		world->save.phase = STREAM_SAVE_ITEMS;
	ASSERT(world->save.phase <= STREAM_SAVE_DONE);
	world->phase = world->save.phase == STREAM_SAVE_DONE ? PHASE_SAVED : PHASE_SAVE;
	buffer_fini(&encoded);
	buffer_fini(&answer);
}

static void tick_source(struct backup_world *world, size_t leader)
{
	const struct state *state = state_at(world, leader);
	const struct stream_extents *extents = &stream_state_summary(state)->extents;
	uint64_t kind = draw(world, 40);

	if (kind < 10)
		stream_cluster_append(world->stream, leader, u64_min(extents->next + draw(world, 8), RECORDS), digit_of);
	else if (kind == 10)
		rewind_to_oldest(world, state);
	else if (kind < 14 && world->has_trims && world->sim->now >= world->save_at)
		propose(world, leader,
			&(struct stream_command){STREAM_TRIM, .offset = u64_less(extents->next, draw(world, 4))});
	else if (kind >= 20 && world->sim->now >= world->save_at)
		answer_save(world, state);
}

/* ---- the target ---- */

static void check_restored(struct backup_world *world, const struct state *state)
{
	bool has_losses = summarize(state).lost > 0;

	for (uint64_t offset = 0; offset < world->saved.records.first; offset++)
		expect(world, world->is_acknowledged[offset] || has_losses, "a restored group hides a lost record");
	world->count[LOSSES] += has_losses;
	world->phase = has_losses ? PHASE_DONE : PHASE_DRAIN;
}

static void on_restore_result(struct backup_world *world, size_t place, const struct group_fact *fact)
{
	world->is_proposing = false;
	if (fact->reason != OK)
		return;
	enum stream_restore_step step = backup_stream_restore_result(&world->restore, blob_bytes(fact->bytes));

	expect(world, step <= STREAM_RESTORE_DONE, "a restore fails");
	if (step == STREAM_RESTORE_DONE)
		check_restored(world, state_at(world, place));
}

static void tick_restore(struct backup_world *world, size_t leader)
{
	if (world->is_proposing || !open_gate(world, leader))
		return;
	world->is_proposing = true;
	group_propose(world->stream->cluster.host[leader].group, world->sim->now, TICKET_RESTORE,
		buffer_bytes(&world->restore.command));
	sim_turn(world->sim, &world->sim->node[leader]);
}

/* ---- a run ---- */

static bool take_fact(void *self, struct sim_node *node, struct node_fact *fact)
{
	struct backup_world *world = self;
	const struct group_fact *own = &fact->group_fact;

	if (fact->kind != NODE_GROUP || own->ticket < TICKET_RESTORE || own->ticket > FIRST_TICKET + world->tickets)
		return false;
	if (own->kind == GROUP_RESULT && own->ticket == TICKET_RESTORE)
		on_restore_result(world, node->place, own);
	for (size_t n = 0; own->kind == GROUP_ANSWER && n < CALLERS; n++)
		if (world->caller[n].ticket == own->ticket)
			on_answer(world, &world->caller[n], own);
	return own->kind == GROUP_RESULT || own->kind == GROUP_ANSWER;
}

static bool run_node(struct sim *sim, struct sim_node *node)
{
	struct backup_world *world = sim->observer;

	if (!world->stream->disks.host[node->place].replica)
		return false;
	bool had_facts = stream_cluster_take_facts(world->stream, node, take_fact);

	stream_cluster_turn(world->stream, node->place);
	expect(world, world->has_trims || summarize(state_at(world, node->place)).lost == 0,
		"a finished record counts as lost");
	return had_facts;
}

static void on_tick(struct sim *sim, void *subject)
{
	struct backup_world *world = subject;
	size_t leader;
	bool has_leader = stream_cluster_find_leader(world->stream, &leader);

	if (has_leader && world->phase == PHASE_SET_UP)
		set_up(world, leader);
	else if (has_leader && world->phase == PHASE_SAVE)
		tick_source(world, leader);
	else if (has_leader && world->phase == PHASE_RESTORE)
		tick_restore(world, leader);
	else if (has_leader && world->phase == PHASE_DRAIN && summarize(state_at(world, leader)).backlog == 0)
		world->phase = PHASE_DONE;
	for (size_t n = 0; n < CALLERS && (world->phase == PHASE_SAVE || world->phase == PHASE_DRAIN); n++)
		tick_caller(world, &world->caller[n]);
	stream_cluster_turn_due(world->stream);
	sim_at(sim, &world->stream->tick, sim->now + TICK);
}

static void open_cluster(struct backup_world *world, uint64_t seed, bool is_verbose)
{
	world->stream = memory_new(sizeof *world->stream);
	stream_cluster_open(world->stream, seed, 0, is_verbose);
	world->stream->timing = raft_timing_default; /* heartbeats are most of the cost of a seed */
	world->sim = stream_cluster_set_world(world->stream, world, run_node, on_tick);
}

/* Runs the cluster up to that phase, and destroys it with its callers. Returns the violated check, or NULL. */
static const char *play(struct backup_world *world, unsigned last, const char *if_late)
{
	log_cluster_repair(&world->stream->cluster);
	sim_at(world->sim, &world->stream->tick, 0);
	while (world->phase != last && !world->stream->cluster.failure) {
		sim_run_until(world->sim, world->sim->now + TICK);
		expect(world, world->sim->now < PHASE_WITHIN, if_late);
	}
	const char *failure = stream_cluster_close(world->stream);

	memory_free(world->stream);
	for (size_t n = 0; n < CALLERS; n++) {
		buffer_fini(&world->caller[n].leases);
		world->caller[n] = (struct model_caller){.ticket = 0};
	}
	return failure;
}

static void read_backup(struct backup_world *world, const struct backup_store *store)
{
	struct group_checkpoint checkpoint;
	struct state state;
	bool has_leases = false;

	ASSERT(backup_stream_read(store, &world->saved, &state) == OK && read_group(&state, &checkpoint));
	for (size_t i = 0; i < checkpoint.records.count; i++)
		has_leases |= checkpoint.records.record[i].state == CHECKPOINT_LEASED;
	world->count[LEASES] += has_leases;
	world->count[OVERTAKEN] += world->saved.records.first > stream_state_summary(&state)->extents.first;
	checkpoint_records_fini(&checkpoint.records);
	state.ops->free(state.self);
}

static const char *run_target(struct backup_world *world, uint64_t seed, bool is_verbose)
{
	struct backup file;

	backup_write_end(&world->writer);
	ASSERT(backup_open(buffer_bytes(&world->writer.output), NULL, &file) == OK && file.count == 1);
	read_backup(world, &file.store[0]);
	backup_stream_restore_init(&world->restore, &world->saved, &file.store[0].hash);
	world->phase = PHASE_RESTORE;
	open_cluster(world, seed, is_verbose);
	const char *failure = play(world, PHASE_DONE, "a restored group does not finish its records");

	backup_stream_restore_fini(&world->restore);
	backup_fini(&file);
	return failure;
}

/* Returns the violated check, or NULL. */
static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct backup_world *world = memory_new(sizeof *world);
	const struct store_settings work_queue = {SETTING_BIT(SETTING_KEEP),
		.keep = {UINT64_MAX, MSEC_NEVER, .deletes_finished = true}};

	world->count = count;
	world->section = (struct backup_save){.writer = &world->writer,
		.store = {.shape.kind = BACKUP_STREAM, .settings = work_queue, .name = STREAM_CLUSTER_NAME}};
	world->save.section = &world->section;
	backup_writer_init_for_streams(&world->writer);
	open_cluster(world, seed, is_verbose);
	world->has_trims = draw(world, 3) == 0;
	if (!world->has_trims && draw(world, 2) == 0) /* a loss would pause it */
		world->mode = (struct group_mode){ORDER_BY_KEY, .field = "k"};
	const char *failure = play(world, PHASE_SAVED, "a backup does not finish");

	if (!failure)
		failure = run_target(world, seed, is_verbose);
	if (world->view) {
		struct state state = stream_state_new();

		state.ops->thaw(world->view);
		state.ops->free(state.self);
	}
	backup_writer_fini(&world->writer);
	memory_free(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "backup_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
