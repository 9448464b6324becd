/* pool_stale_test.c - one agent whose copy may be outdated or destroyed. Its driver completes every task in the next turn. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "consensus/lineage/lineage_id.h"
#include "core/base/memory.h"
#include "core/wire/skill.h"
#include "stores/pool/pool_agent.h"
#include "stores/pool/pool_settings.h"

#define GENERATION UINT64_C(0x1122334455667788)
#define TURN_EVERY 50 /* msec */

struct bench {
	struct pool_agent agent;
	struct state registry;
	struct pool_planner planner;
	msec now;
	enum { QUORUM_IS_LOST, QUORUM_IS_UP } quorum;
	struct replica_status status;
	enum raft_sole_voter sole_voter;
	struct heir heir;
	uint8_t floor;
	struct pool_candidate other; /* a daemon within reach, if it has reports */
	unsigned open, finalized, started_empty, erased[ERASE_SET_ASIDE + 1];
	unsigned copy_tasks, memory_tasks, reads; /* under way */
	struct buffer command, file;
};

static const struct id history = {{9}}, gone = {{8}};

static void *open_replica(void *self, const struct pool_placement *placement)
{
	(void)placement;
	((struct bench *)self)->open++;
	return self;
}

static void update(void *self, void *replica, const struct pool_placement *placement)
{
	(void)placement;
	assert_ptr_equal(self, replica);
}

static struct replica_status inspect(void *self, void *replica)
{
	assert_ptr_equal(self, replica);
	return ((struct bench *)self)->status;
}

static enum pool_membership membership(void *self, void *replica, const struct id *peer)
{
	assert_ptr_equal(self, replica);
	return id_equal(peer, &gone) ? MEMBER_IS_GONE : MEMBER_IS_IMPAIRED;
}

static void set_sole_voter(void *self, void *replica, enum raft_sole_voter setting)
{
	assert_ptr_equal(self, replica);
	((struct bench *)self)->sole_voter = setting;
}

static void set_heir(void *self, void *replica, const struct heir *heir)
{
	assert_ptr_equal(self, replica);
	((struct bench *)self)->heir = *heir;
}

static void set_floor(void *self, void *replica, uint8_t voters)
{
	assert_ptr_equal(self, replica);
	((struct bench *)self)->floor = voters;
}

static void finalize(void *self, void *replica)
{
	assert_ptr_equal(self, replica);
	((struct bench *)self)->finalized++;
}

static bool close_replica(void *self, void *replica, struct pool_voters *voters)
{
	assert_ptr_equal(self, replica);
	*voters = (struct pool_voters){7, 1};
	((struct bench *)self)->open--;
	return true;
}

static void store(void *self, const struct pool_placement *placement)
{
	(void)placement;
	((struct bench *)self)->copy_tasks++;
}

static void store_empty(void *self, const struct pool_placement *placement)
{
	((struct bench *)self)->started_empty++;
	store(self, placement);
}

static void erase(void *self, const struct pool_record *record, enum pool_erasure erasure)
{
	(void)record;
	((struct bench *)self)->erased[erasure]++;
	((struct bench *)self)->copy_tasks++;
}

static void remember(void *self, const struct pool_memory *memory)
{
	struct bench *bench = self;

	buffer_clear(&bench->file);
	pool_memory_encode(memory, &bench->file);
	bench->memory_tasks++;
}

static void read_registry(void *self)
{
	((struct bench *)self)->reads++;
}

static void propose(void *self, struct bytes command)
{
	buffer_assign(&((struct bench *)self)->command, command);
}

static void announce_destroyed(void *self, uint64_t generation, const struct pool_record *record)
{
	(void)self;
	assert_true(!record || record->generation == generation);
}

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	const struct bench *bench = self;

	(void)spec;
	(void)purpose;
	*out = (struct pool_view){&bench->other, bench->other.reports != NULL, .random = 1};
}

static void find_served(void *self, const struct pool_spec *spec, struct pool_served *out)
{
	out->unconfirmed = pool_agent_find_unconfirmed(&((struct bench *)self)->agent, spec);
}

static void commit(struct bench *bench, struct bytes command)
{
	const struct state *state = &bench->registry;
	struct buffer result = {0};

	state->ops->apply(state->self, &(struct state_moment){0}, command, &result, NULL);
	buffer_fini(&result);
	pool_agent_wake(&bench->agent, bench->now);
}

static void commit_changes(struct bench *bench, struct registry_changes *changes)
{
	struct buffer command = {0};

	registry_command(changes, &command);
	commit(bench, buffer_bytes(&command));
	buffer_fini(&command);
}

static void put(struct bench *bench, const struct pool_record *record)
{
	struct registry_changes changes = {0};

	registry_put(&changes, registry_of(&bench->registry), record, IF_UNCHANGED);
	commit_changes(bench, &changes);
}

static void run(struct bench *bench, msec span)
{
	for (msec until = bench->now + span; bench->now < until; bench->now += TURN_EVERY) {
		for (; bench->copy_tasks > 0; bench->copy_tasks--)
			pool_agent_on_disk(&bench->agent, bench->now, GENERATION, true);
		for (; bench->memory_tasks > 0; bench->memory_tasks--)
			pool_agent_on_disk(&bench->agent, bench->now, 0, true);
		for (; bench->reads > 0; bench->reads--)
			pool_agent_on_read(&bench->agent, bench->now, bench->quorum == QUORUM_IS_UP);
		if (bench->command.size > 0) {
			commit(bench, buffer_bytes(&bench->command));
			buffer_clear(&bench->command);
			pool_agent_on_result(&bench->agent, bench->now, true);
		}
		pool_agent_turn(&bench->agent, bench->now, &(struct agent_view){.registry = registry_of(&bench->registry)});
	}
}

static struct pool_record record_of(uint8_t replicas)
{
	return (struct pool_record){.generation = GENERATION,
		.spec = {"map", "conf", "str:str", .replicas = replicas},
		.phase = POOL_LIVE,
		.hosts = 1,
		.host = {{.peer = {{1}}, .name = "a"}}};
}

/* stored: the record of the copy on its disk; NULL: it has none. */
static struct bench *bench_new(const struct pool_record *stored)
{
	static const struct pool_driver_ops ops = {.open = open_replica,
		.update = update,
		.inspect = inspect,
		.membership = membership,
		.set_sole_voter = set_sole_voter,
		.set_heir = set_heir,
		.set_floor = set_floor,
		.finalize = finalize,
		.close = close_replica,
		.store = store,
		.store_empty = store_empty,
		.erase = erase,
		.remember = remember,
		.read = read_registry,
		.propose = propose,
		.announce_destroyed = announce_destroyed};
	struct bench *bench = memory_new(sizeof *bench);

	bench->registry = registry_new();
	bench->planner = (struct pool_planner){.look = look, .self = bench, .find_served = find_served};
	bench->sole_voter = SOLE_VOTER_WAITS;
	bench->status = (struct replica_status){.has_history = true, .history = history, .last = 10, .is_sole_voter = true};
	registry_set_planner(&bench->registry, &bench->planner);
	pool_agent_init(&bench->agent, 0, &(struct pool_self){{{1}}, "a", 1}, &(struct pool_memory){0});
	pool_agent_attach(&bench->agent, &ops, bench);
	if (stored)
		pool_agent_add_copy(&bench->agent, &(struct pool_placement){.record = *stored}, 0);
	return bench;
}

static void bench_free(struct bench *bench)
{
	pool_agent_fini(&bench->agent);
	bench->registry.ops->free(bench->registry.self);
	buffer_fini(&bench->command);
	buffer_fini(&bench->file);
	memory_free(bench);
}

static void receive(struct bench *bench, struct tombstones *set)
{
	struct buffer encoded = {0};

	assert_true(pool_gossip_wants(&bench->agent.gossip, tombstones_digest(set)));
	tombstones_encode(set, &encoded);
	pool_agent_on_tombstones(&bench->agent, bench->now, buffer_bytes(&encoded));
	assert_false(pool_gossip_wants(&bench->agent.gossip, tombstones_digest(set)));
	buffer_fini(&encoded);
	tombstones_fini(set);
}

static void receive_full_set(struct bench *bench)
{
	struct tombstones set = {0};

	for (uint64_t n = 1; n <= TOMBSTONES_MAX; n++)
		assert_true(tombstones_add(&set, (struct tombstone){.generation = n, .time = (msec)n}));
	receive(bench, &set);
}

static void a_sole_voter_leads_only_after_a_read(void **unused)
{
	(void)unused;
	for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
		const struct pool_record record = record_of(replicas);
		struct bench *bench = bench_new(&record);

		run(bench, POOL_SOLE_WAIT);
		assert_int_equal(bench->agent.fault[POOL_FAULT_UNCHECKED].count, 0);
		run(bench, 600000);
		assert_true(bench->open == 1 && bench->sole_voter == SOLE_VOTER_WAITS);
		assert_int_equal(bench->agent.fault[POOL_FAULT_UNCHECKED].count, 1);
		bench->quorum = QUORUM_IS_UP;
		run(bench, 1000);
		assert_int_equal(bench->sole_voter, SOLE_VOTER_LEADS);
		assert_int_equal(bench->agent.fault[POOL_FAULT_UNCHECKED].count, 0);
		bench_free(bench);
	}
}

static void the_first_run_after_a_recovery_needs_no_read(void **unused)
{
	const struct pool_record record = record_of(3);
	struct bench *bench = bench_new(&record);

	(void)unused;
	bench->status.is_just_recovered = true;
	run(bench, 1000);
	bench->status.is_just_recovered = false;
	run(bench, 2 * POOL_SOLE_WAIT);
	assert_int_equal(bench->sole_voter, SOLE_VOTER_LEADS);
	assert_int_equal(bench->agent.fault[POOL_FAULT_UNCHECKED].count, 0);
	bench_free(bench);
}

static void a_sole_founder_opens_only_after_a_read(void **unused)
{
	struct pool_placement placement = {record_of(1), true};
	struct bench *bench = bench_new(NULL);

	(void)unused;
	placement.record.phase = POOL_FOUNDING;
	pool_agent_add_copy(&bench->agent, &placement, 0);
	run(bench, 600000);
	assert_true(bench->open == 0 && pool_agent_has_opened(&bench->agent));
	assert_int_equal(bench->agent.fault[POOL_FAULT_UNCHECKED].count, 1);
	bench->quorum = QUORUM_IS_UP;
	run(bench, 1000);
	assert_int_equal(bench->open, 1);
	bench_free(bench);
}

static void an_outdated_sole_voter_waits_until_it_is_recovered(void **unused)
{
	struct pool_record record = record_of(1);
	struct bench *bench = bench_new(&record);

	(void)unused;
	record.history = history;
	record.index = bench->status.last + 1;
	put(bench, &record);
	bench->quorum = QUORUM_IS_UP;
	run(bench, 2 * POOL_SOLE_WAIT);
	assert_int_equal(bench->agent.fault[POOL_FAULT_OUTDATED].count, 1);
	bench->registry.ops->clear(bench->registry.self);
	run(bench, POOL_SOLE_WAIT);
	assert_int_equal(bench->sole_voter, SOLE_VOTER_WAITS);
	bench->status.history.byte[0]++;
	run(bench, POOL_SOLE_WAIT);
	assert_int_equal(bench->sole_voter, SOLE_VOTER_LEADS);
	assert_int_equal(bench->agent.fault[POOL_FAULT_OUTDATED].count, 0);
	bench_free(bench);
}

static void only_a_listed_leader_of_the_only_history_finds_a_store_unused(void **unused)
{
	enum { SOUND, UNLISTED, REMOVED, OTHER_HISTORY, RIVAL, BEHIND, CASES };

	(void)unused;
	for (int flaw = SOUND; flaw < CASES; flaw++) {
		struct pool_record record = record_of(1);
		struct bench *bench = bench_new(&record);

		record.phase = POOL_CHECKING;
		record.history = flaw == OTHER_HISTORY ? (struct id){{8}} : history;
		record.index = bench->status.last + (flaw == BEHIND);
		record.host[0] = flaw == UNLISTED ? (struct pool_host){.peer = {{2}}, .name = "b"} : record.host[0];
		record.host[0].state = flaw == REMOVED ? POOL_HOST_REMOVED : POOL_HOST_LISTED;
		bench->status.leads = bench->status.is_unused = true;
		bench->status.rival = flaw == RIVAL ? RIVAL_CONFLICTS : RIVAL_NONE;
		const struct step_input input = {.self = &bench->agent.self,
			.record = &record,
			.copy = STEP_HAS_COPY,
			.stored = &record,
			.status = bench->status,
			.predecessor = POOL_HOSTS_MAX};
		struct pool_record next;

		assert_int_equal(pool_step(&input, &next) == ACTION_FINALIZE, flaw == SOUND);
		assert_int_equal(next.phase, POOL_CHECKING);
		bench_free(bench);
	}
}

static void a_tombstone_records_that_the_store_was_unused(void **unused)
{
	(void)unused;
	const struct pool_record record = record_of(1);
	struct bench *bench = bench_new(&record);
	struct tombstone tombstone;
	struct pool_memory memory;

	put(bench, &record);
	bench->quorum = QUORUM_IS_UP;
	bench->status.is_final = true;
	bench->status.content = CONTENT_IS_VOID;
	run(bench, 2000);
	assert_int_equal(bench->erased[ERASE_DESTROYED], 1);
	assert_int_equal(pool_memory_decode(buffer_bytes(&bench->file), &memory), OK);
	assert_true(tombstones_get(&memory.tombstones, GENERATION, &tombstone));
	assert_int_equal(tombstone.destruction, DESTRUCTION_OF_UNUSED);
	assert_int_equal(bench->file.data[1], 2); /* the format */
	pool_memory_fini(&memory);
	bench_free(bench);
}

static void only_a_forced_destroy_deletes_a_copy_with_data(void **unused)
{
	(void)unused;
	for (enum pool_destruction destruction = DESTRUCTION_FORCED; destruction <= DESTRUCTION_OF_UNUSED; destruction++) {
		const struct pool_record record = record_of(3);
		struct bench *bench = bench_new(&record);
		struct tombstones set = {0};

		run(bench, 1000);
		assert_true(tombstones_add(&set, (struct tombstone){GENERATION, 1, destruction}));
		receive(bench, &set);
		run(bench, 1000);
		assert_int_equal(bench->erased[ERASE_DESTROYED], destruction == DESTRUCTION_FORCED);
		assert_int_equal(bench->erased[ERASE_SET_ASIDE], destruction == DESTRUCTION_OF_UNUSED);
		assert_int_equal(bench->agent.copies.count, 0);
		bench_free(bench);
	}
}

static void force_covers_only_the_history_that_was_destroyed(void **unused)
{
	const struct pool_last_seen follower = {.history = {{1}}}, leader = {.history = {{1}}, .leads = true},
				    other = {.history = {{2}}};
	const struct pool_last_seen recovered = {
		.history = lineage_id_fork(&other.history, &(struct lineage_point){.position = 1})};
	const struct tombstone forced = {.destruction = DESTRUCTION_FORCED}, unforced = {.destruction = DESTRUCTION_OF_UNUSED};
	struct pool_record record = record_of(3);

	(void)unused;
	record.history = leader.history;
	assert_int_equal(pool_trust_destruction(&record, &forced, &follower), DESTRUCTION_FORCED);
	assert_int_equal(pool_trust_destruction(&record, &forced, &leader), DESTRUCTION_OF_UNUSED);
	assert_int_equal(pool_trust_destruction(NULL, &forced, &leader), DESTRUCTION_FORCED);
	assert_int_equal(pool_trust_destruction(NULL, &forced, &recovered), DESTRUCTION_OF_UNUSED);
	record.phase = POOL_DESTROYING;
	assert_int_equal(pool_trust_destruction(&record, &unforced, &leader), DESTRUCTION_FORCED);
	assert_int_equal(pool_trust_destruction(&record, &forced, &other), DESTRUCTION_OF_UNUSED);
}

static void force_covers_no_later_write(void **unused)
{
	const struct tombstone forced = {.time = 50000};
	struct pool_last_seen copy = {.written_at = forced.time + POOL_CLOSED_WITHIN + 1};
	struct pool_record record = record_of(3);

	(void)unused;
	assert_int_equal(pool_trust_destruction(NULL, &forced, &copy), DESTRUCTION_OF_UNUSED);
	record.phase = POOL_DESTROYING;
	record.changed_at = forced.time;
	assert_int_equal(pool_trust_destruction(&record, &forced, &copy), DESTRUCTION_OF_UNUSED);
	copy.written_at--;
	pool_trust_watch_log(&copy, 49000, 6);
	pool_trust_watch_log(&copy, 60000, 7); /* the daemon was frozen, and appends old entries */
	pool_trust_watch_log(&copy, 60100, 8);
	pool_trust_watch_log(&copy, 70000, 8);
	assert_int_equal(pool_trust_destruction(NULL, &forced, &copy), DESTRUCTION_FORCED);
	pool_trust_watch_log(&copy, 71000, 9);
	assert_int_equal(pool_trust_destruction(NULL, &forced, &copy), DESTRUCTION_OF_UNUSED);
}

static void a_note_closes_a_copy_and_deletes_nothing(void **unused)
{
	const struct pool_record record = record_of(3);
	struct bench *bench = bench_new(&record);
	const char *const notes[] = {"ffffffffff1122334455"};

	(void)unused;
	put(bench, &record);
	run(bench, 1000);
	pool_agent_on_notes(&bench->agent, bench->now, notes, 1);
	run(bench, 2 * POOL_STRAY_AFTER);
	assert_int_equal(bench->open, 0);
	assert_int_equal(bench->agent.fault[POOL_FAULT_ANNOUNCED].count, 1);
	assert_true(pool_agent_has_opened(&bench->agent));
	pool_agent_on_notes(&bench->agent, bench->now, notes, 0);
	run(bench, 1000);
	assert_int_equal(bench->open, 1);
	assert_int_equal(bench->erased[ERASE_DESTROYED] + bench->erased[ERASE_SET_ASIDE], 0);
	bench_free(bench);
}

static void after_missed_tombstones_only_adopt_registers_a_copy(void **unused)
{
	const struct pool_record record = record_of(3);
	const struct pool_request request = {.verb = POOL_ADOPT, .spec = {.kind = "map", .name = "conf"}};
	struct pool_answer *answer = memory_new(sizeof *answer);
	struct bench *bench = bench_new(&record);
	struct registry_changes changes = {0};
	struct pool_memory memory;

	(void)unused;
	bench->status.leads = true;
	run(bench, 1000);
	receive_full_set(bench);
	run(bench, 2 * POOL_STRAY_AFTER);
	assert_int_equal(pool_memory_decode(buffer_bytes(&bench->file), &memory), OK);
	assert_non_null(number_table_get(&memory.unconfirmed, GENERATION));
	pool_memory_fini(&memory);
	bench->quorum = QUORUM_IS_UP;
	run(bench, 1000);
	assert_true(bench->open == 0 && !registry_has(registry_of(&bench->registry), GENERATION));
	assert_int_equal(bench->agent.fault[POOL_FAULT_UNCONFIRMED].count, 1);

	pool_request_decide(registry_of(&bench->registry), &request, answer, &changes);
	assert_int_equal(answer->verdict, POOL_NEEDS_CHANGE);
	commit_changes(bench, &changes);
	run(bench, 1000);
	assert_true(bench->open == 1 && bench->agent.memory.unconfirmed.count == 0);
	pool_request_decide(registry_of(&bench->registry), &request, answer, &changes);
	assert_int_equal(answer->verdict, POOL_DONE);
	memory_free(answer);
	bench_free(bench);
}

static void missed_tombstones_do_not_affect_a_listed_copy(void **unused)
{
	const struct pool_record record = record_of(3);
	struct bench *bench = bench_new(&record);

	(void)unused;
	put(bench, &record);
	receive_full_set(bench);
	run(bench, 1000);
	assert_true(bench->open == 1 && bench->agent.memory.unconfirmed.count == 1);
	bench->quorum = QUORUM_IS_UP;
	run(bench, 1000);
	assert_true(bench->open == 1 && bench->agent.memory.unconfirmed.count == 0);
	bench_free(bench);
}

static void a_new_copy_of_an_adopted_store_starts_empty_unless_it_is_the_adoption(void **unused)
{
	(void)unused;
	for (enum pool_line line = LINE_NONE; line <= LINE_IN_FORCE; line += LINE_IN_FORCE) {
		struct pool_record record = record_of(1);
		struct bench *bench = bench_new(NULL);

		record.is_adopted = true;
		record.host[0].line = line;
		put(bench, &record);
		bench->quorum = QUORUM_IS_UP;
		run(bench, 1000);
		assert_int_equal(bench->open, 1);
		assert_int_equal(bench->started_empty, line == LINE_NONE);
		bench_free(bench);
	}
}

/* The bench leads a store with three voters, whose log has the settings of this record. */
static struct bench *leader_new(const struct pool_record *record)
{
	struct bench *bench = bench_new(record);

	bench->quorum = QUORUM_IS_UP;
	bench->status.leads = true;
	bench->status.progress = REPLICA_IS_COMPLETE;
	bench->status.is_sole_voter = false;
	bench->status.history = record->history;
	bench->status.log = (struct pool_log){10, 10, pool_settings_from_record(record), true};
	put(bench, record);
	return bench;
}

static struct pool_record registered(const struct bench *bench)
{
	struct pool_record record;

	assert_true(registry_get(registry_of(&bench->registry), GENERATION, &record));
	return record;
}

static void a_recovered_history_names_itself_as_the_heir_during_a_conflict(void **unused)
{
	const struct id histories[] = {lineage_id_fork(&gone, &(struct lineage_point){history, 5, {{0}}}),
		lineage_id_contradicted(&gone, &history)};

	(void)unused;
	for (size_t n = 0; n < 2; n++) {
		struct pool_record record = record_of(3);

		record.history = history;
		record.host[record.hosts++] = (struct pool_host){.peer = gone, .name = "b"};
		struct bench *bench = leader_new(&record);

		bench->status.history = histories[n];
		bench->status.rival = RIVAL_CONFLICTS;
		run(bench, 1000);
		assert_int_equal(id_equal(&bench->heir.lineage, &histories[n]), n == 0);
		assert_int_equal(bench->heir.hosts, n == 0); /* the old host b must not make the claim void */
		bench->status.history = history;
		bench->status.rival = RIVAL_NONE;
		pool_agent_wake(&bench->agent, bench->now);
		run(bench, 1000);
		assert_true(id_is_zero(&bench->heir.lineage)); /* it was discarded */
		bench_free(bench);
	}
}

static void a_released_host_is_awaited_again_when_it_resumes(void **unused)
{
	const struct pool_record record = record_of(1);
	struct bench *bench = bench_new(&record);

	(void)unused;
	put(bench, &record);
	bench->quorum = QUORUM_IS_UP;
	for (int is_released = 1; is_released >= 0; is_released--) {
		bench->status = (struct replica_status){.departure = is_released ? DEPARTURE_RELEASED : DEPARTURE_NONE};
		pool_agent_wake(&bench->agent, bench->now);
		run(bench, 1000);
		const struct pool_record present = registered(bench);

		assert_int_equal(pool_record_is_destroyed(&present), is_released);
	}
	bench_free(bench);
}

static void a_copy_with_an_heir_does_not_list_itself_again(void **unused)
{
	struct pool_record record = record_of(3);
	struct bench *bench = bench_new(&record);

	(void)unused;
	record.host[0] = (struct pool_host){.peer = gone, .name = "b"};
	record.heir = record.history = lineage_id_fork(&gone, &(struct lineage_point){history, 5, {{0}}});
	put(bench, &record);
	bench->quorum = QUORUM_IS_UP;
	bench->status.rival = RIVAL_IS_HEIR;
	bench->status.leads = true;
	bench->status.progress = REPLICA_IS_COMPLETE;
	run(bench, POOL_OUTDATED_AFTER + 1000);
	assert_true(id_equal(&bench->heir.lineage, &record.heir) && bench->heir.hosts == 1);
	assert_int_equal(registered(bench).hosts, 1);
	assert_int_equal(bench->agent.fault[POOL_FAULT_RECOVERED].count, 1);
	assert_int_equal(bench->open, 1);
	bench_free(bench);
}

static void a_leader_replaces_the_settings_of_a_fork_once_it_cannot_be_deposed(void **unused)
{
	struct pool_record record = record_of(1);

	(void)unused;
	record.history = history;
	struct bench *bench = leader_new(&record);

	record.index = 99;
	record.spec.quota = SETTING_QUOTA_MIN;
	put(bench, &record);
	run(bench, POOL_DEPOSED_WITHIN);
	assert_int_equal(registered(bench).index, 99);
	run(bench, 1000);
	assert_true(registered(bench).index == 10 && registered(bench).spec.quota == 0);
	bench->status.is_sole_voter = true;
	pool_agent_wake(&bench->agent, bench->now);
	run(bench, 1000);
	assert_int_equal(bench->sole_voter, SOLE_VOTER_LEADS);
	bench_free(bench);
}

static void a_handover_sets_a_floor_only_while_the_store_has_its_hosts(void **unused)
{
	struct pool_record record = record_of(3);
	struct bench *bench = bench_new(&record);

	(void)unused;
	for (uint8_t n = 2; n <= 4; n++)
		record.host[record.hosts++] = (struct pool_host){.peer = {{n}}, .name = {(char)('a' + n)}};
	record.host[1].state = POOL_HOST_LEAVING;
	put(bench, &record);
	run(bench, 1000);
	assert_int_equal(bench->floor, 3);
	record.host[2].state = POOL_HOST_REMOVED;
	put(bench, &record);
	run(bench, 1000);
	assert_int_equal(bench->floor, 0);
	bench_free(bench);
}

static void a_destruction_ends_only_after_a_survivor_within_reach_has_stopped(void **unused)
{
	struct pool_record record = record_of(1);
	struct bench *bench = bench_new(&record);
	struct pool_reports reports = {0};

	(void)unused;
	pool_reports_put(&reports, GENERATION, (struct pool_report){.role = ROLE_LEADS});
	bench->other = (struct pool_candidate){.peer = gone, .reports = &reports};
	bench->quorum = QUORUM_IS_UP;
	record.phase = POOL_DESTROYING;
	put(bench, &record);
	run(bench, 2000);
	assert_int_equal(registered(bench).host[0].state, POOL_HOST_DELETED);
	pool_reports_fini(&reports);
	run(bench, 1000);
	assert_true(tombstones_have(&registry_of(&bench->registry)->tombstones, GENERATION));
	bench_free(bench);
}

static void the_digests_of_merged_sets_are_bounded_and_counted(void **unused)
{
	struct bench *bench = bench_new(NULL);

	(void)unused;
	for (uint64_t n = 1; n <= 2 * POOL_GOSSIP_MERGED_MAX; n++) {
		struct tombstones set = {0};

		assert_true(tombstones_add(&set, (struct tombstone){.generation = n, .time = 1}));
		pool_gossip_on_merged(&bench->agent.gossip, &set);
		assert_false(pool_gossip_wants(&bench->agent.gossip, tombstones_digest(&set)));
		tombstones_fini(&set);
	}
	assert_int_equal(bench->agent.gossip.merged.count, POOL_GOSSIP_MERGED_MAX);
	assert_true(pool_agent_memory(&bench->agent) >= POOL_GOSSIP_MERGED_MAX * sizeof(uint64_t));
	bench_free(bench);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sole_voter_leads_only_after_a_read),
		cmocka_unit_test(the_first_run_after_a_recovery_needs_no_read),
		cmocka_unit_test(a_sole_founder_opens_only_after_a_read),
		cmocka_unit_test(an_outdated_sole_voter_waits_until_it_is_recovered),
		cmocka_unit_test(only_a_listed_leader_of_the_only_history_finds_a_store_unused),
		cmocka_unit_test(a_tombstone_records_that_the_store_was_unused),
		cmocka_unit_test(only_a_forced_destroy_deletes_a_copy_with_data),
		cmocka_unit_test(force_covers_only_the_history_that_was_destroyed),
		cmocka_unit_test(force_covers_no_later_write),
		cmocka_unit_test(a_note_closes_a_copy_and_deletes_nothing),
		cmocka_unit_test(after_missed_tombstones_only_adopt_registers_a_copy),
		cmocka_unit_test(missed_tombstones_do_not_affect_a_listed_copy),
		cmocka_unit_test(a_new_copy_of_an_adopted_store_starts_empty_unless_it_is_the_adoption),
		cmocka_unit_test(a_recovered_history_names_itself_as_the_heir_during_a_conflict),
		cmocka_unit_test(a_released_host_is_awaited_again_when_it_resumes),
		cmocka_unit_test(a_copy_with_an_heir_does_not_list_itself_again),
		cmocka_unit_test(a_leader_replaces_the_settings_of_a_fork_once_it_cannot_be_deposed),
		cmocka_unit_test(a_handover_sets_a_floor_only_while_the_store_has_its_hosts),
		cmocka_unit_test(a_destruction_ends_only_after_a_survivor_within_reach_has_stopped),
		cmocka_unit_test(the_digests_of_merged_sets_are_bounded_and_counted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
