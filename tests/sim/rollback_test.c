/*
 * rollback_test.c - members of a stream or a store start from old copies of their disks (rollback_oracle.h).
 *
 * Odd seeds run a stream, and even seeds a store. After the faults, an operator discards all histories but a random one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "consensus/member/recovery.h"
#include "tests/sim/rollback_oracle.h"
#include "tests/sim/seed_runner.h"

#define SEEDS 80
#define LONG_RUN 1000 /* seeds from which every counter must be above zero */
#define WEIGH_FROM 100000 /* confirmed writes */
#define FAULTS_FOR 10000 /* msec */
#define SETTLE_WITHIN 120000 /* msec */
#define OPERATOR_EVERY 500 /* msec */
#define OPERATOR_PATIENCE 15000 /* msec until the operator keeps another history, or runs `recover` */

static const char *const counter_name[ROLLBACK_COUNTERS] = {"writes confirmed", "writes served", "writes only in an archive",
	"writes trimmed", "exempt: every copy was rolled back", "exempt: no remaining holder knew of the commit",
	"exempt: the holder received a snapshot", "disks restored", "snapshots installed", "forks", "journal tails archived",
	"stores erased without an order", "stores erased on an order", "orders to keep a history without a leader",
	"recoveries", "compressed batches stored"};

struct trial {
	struct rollback_world world;
	struct stream_host copy[STREAM_SIM_HOSTS]; /* only their disks are used */
	struct write_set copied[STREAM_SIM_HOSTS];
	struct id kept; /* the history that the operator has chosen */
	msec chosen_at, led_at;
};

static uint64_t below(struct trial *trial, uint64_t bound)
{
	return rng_below(&trial->world.sim.rng, bound);
}

static msec some_time(struct trial *trial)
{
	return (msec)below(trial, below(trial, 3) == 0 ? 5000 : 1200);
}

static void run_for(struct stream_world *sim, msec span)
{
	for (msec until = sim->now + span; !sim->failure && sim->now < until;)
		stream_sim_step(sim);
}

/* ---- faults ---- */

static void copy_disk(struct trial *trial, size_t n)
{
	stream_sim_copy_disk(&trial->copy[n], &trial->world.sim.host[n]);
	trial->copied[n] = trial->world.owed[n];
}

static void crash(struct trial *trial, size_t n)
{
	stream_sim_crash(&trial->world.sim.host[n], some_time(trial));
}

static void restore_disk(struct trial *trial, size_t n)
{
	struct stream_host *host = &trial->world.sim.host[n];

	stream_sim_crash(host, (msec)below(trial, 500));
	rollback_before_restore(&trial->world, host);
	stream_sim_copy_disk(host, &trial->copy[n]);
	trial->world.owed[n] = trial->copied[n];
	trial->world.count[ROLLBACK_RESTORES]++;
	stream_sim_log(host, "gets an old disk in term", host->store.hard.term);
}

static void isolate(struct trial *trial, size_t n)
{
	trial->world.sim.host[n].isolated_until = trial->world.sim.now + some_time(trial);
}

static void pause_host(struct trial *trial, size_t n)
{
	trial->world.sim.host[n].paused_until = trial->world.sim.now + some_time(trial);
}

static void stall_disk(struct trial *trial, size_t n)
{
	struct stream_host *host = &trial->world.sim.host[n];

	*(below(trial, 2) ? &host->store.stalled_until : &host->journal.stalled_until) = host->world->now + some_time(trial);
}

static void trim(struct trial *trial, size_t n)
{
	struct stream_host *host = &trial->world.sim.host[n];

	rollback_trim(&trial->world, host, below(trial, host->journal.status.synced / 3 + 1));
}

/* Restores this host and some others at once. Each of the rest crashes, is isolated, or keeps running. */
static void restore_several(struct trial *trial, size_t n)
{
	static void (*const fate[])(struct trial *trial, size_t n) = {restore_disk, restore_disk, crash, crash, isolate, NULL};

	for (size_t i = 0; i < trial->world.sim.hosts; i++) {
		size_t drawn = i == n ? 0 : below(trial, sizeof fate / sizeof fate[0]);

		if (fate[drawn])
			fate[drawn](trial, i);
	}
}

/* One host misses writes. It returns together with a restored host, while the others are down. */
static void restore_behind_quorum(struct trial *trial, size_t n)
{
	struct stream_world *sim = &trial->world.sim;
	struct stream_host *absent = &sim->host[(n + 1 + below(trial, sim->hosts - 1)) % sim->hosts];

	copy_disk(trial, n);
	stream_sim_crash(absent, SETTLE_WITHIN);
	run_for(sim, 500 + (msec)below(trial, 1500));
	for (size_t i = 0; i < sim->hosts; i++)
		stream_sim_crash(&sim->host[i], 500 + some_time(trial));
	restore_disk(trial, n);
	absent->down_until = sim->now + (msec)below(trial, 500);
}

static void inject_faults(struct trial *trial)
{
	static const struct {
		const char *name;
		void (*inject)(struct trial *trial, size_t n);
	} faults[] = {{"restore behind the quorum", restore_behind_quorum}, {"restore of several", restore_several},
		{"restore", restore_disk}, {"copy", copy_disk}, {"copy", copy_disk}, {"crash", crash}, {"partition", isolate},
		{"pause", pause_host}, {"stall", stall_disk}, {"trim", trim}};
	struct stream_world *sim = &trial->world.sim;
	uint64_t enabled = rng_next(&sim->rng) | 1u << below(trial, 2);

	sim->has_input = true;
	run_for(sim, (msec)below(trial, 1000));
	for (size_t i = 0; i < sim->hosts; i++)
		copy_disk(trial, i);
	for (msec until = sim->now + FAULTS_FOR; !sim->failure && sim->now < until;) {
		size_t kind = below(trial, sizeof faults / sizeof faults[0]), n = below(trial, sim->hosts);

		run_for(sim, (msec)below(trial, 1000));
		if (enabled >> kind & 1 && (faults[kind].inject != trim || !sim->new_store)) {
			stream_sim_log(&sim->host[n], faults[kind].name, trial->world.writes);
			faults[kind].inject(trial, n);
		}
	}
	run_for(sim, some_time(trial));
	sim->has_input = false;
	for (struct stream_host *host = sim->host; host < sim->host + sim->hosts; host++)
		host->down_until = host->paused_until = host->isolated_until = host->store.stalled_until =
			host->journal.stalled_until = 0;
}

/* ---- the operator ---- */

static const struct id *history_of(const struct stream_host *host)
{
	return raft_lineage(group_raft(host->group));
}

static void discard_others(struct trial *trial, struct stream_host *host)
{
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = group_histories(host->group, history);

	for (size_t i = 1; i < count; i++) {
		enum error error = group_discard(host->group, host->world->now, &history[i].lineage);

		stream_sim_log(host, error == OK ? "discards history" : "cannot discard history",
			history[i].lineage.byte[ID_SIZE - 1]);
		if (error == OK && !id_table_get(&trial->world.discarded, &history[i].lineage))
			id_table_put(&trial->world.discarded, &history[i].lineage, trial);
		trial->world.count[ROLLBACK_LEADERLESS_KEPT] += error == OK && !history[0].has_leader;
		host->has_input = true;
	}
}

/* Restored disks can bring back so many ended incarnations that the only history has no quorum. */
static void recover(struct trial *trial, struct stream_host *host)
{
	struct recovered recovered;
	struct persist *request;
	struct blob *chunk;

	stream_sim_crash(host, 0);
	struct image image = stream_sim_image(host, &chunk);
	struct recovery_input input = {&image, host->id, .seed = rng_next(&host->world->rng)};

	if (recovery_fork(&input, &recovered, &request) != RECOVERY_POSSIBLE)
		return;
	stream_sim_log(host, "is recovered at position", recovered.position);
	trial->world.count[ROLLBACK_RECOVERIES]++;
	trial->kept = request->hard.lineage;
	trial->chosen_at = trial->led_at = host->world->now;
	stream_sim_store(host, request);
}

static void operate(struct trial *trial)
{
	struct stream_world *sim = &trial->world.sim;
	struct stream_host *drawn = &sim->host[below(trial, sim->hosts)], *member = NULL;

	for (struct stream_host *host = sim->host; host < sim->host + sim->hosts; host++) {
		if (id_equal(history_of(host), &trial->kept) && !member)
			member = host;
		if (group_leads(host->group) || !id_equal(history_of(host), history_of(drawn)))
			trial->led_at = sim->now;
	}
	if (sim->now >= trial->led_at + OPERATOR_PATIENCE) {
		recover(trial, drawn);
	} else if (!member || sim->now >= trial->chosen_at + OPERATOR_PATIENCE) {
		trial->kept = *history_of(drawn);
		trial->chosen_at = sim->now;
	} else {
		discard_others(trial, member);
	}
}

/* ---- after the faults ---- */

static const char journal_lags[] = "a journal does not end with the log";

static const char *host_problem(const struct stream_host *host, const struct stream_host *leader)
{
	struct profile history[GROUP_HISTORIES_MAX];
	struct group_status ours, theirs;

	group_status(host->group, &ours);
	group_status(leader->group, &theirs);
	if (!id_equal(&ours.lineage, &theirs.lineage) || group_histories(host->group, history) > 1)
		return "a conflict does not end";
	if (!id_equal(&ours.leader, &leader->id) || ours.commit != theirs.log_last || ours.position != theirs.position)
		return "a member does not follow the leader";
	if (!id_equal(&ours.state_hash, &theirs.state_hash))
		return "the states differ";
	if (!host->replica)
		return NULL;
	const struct stream_extents *extents = &stream_state_summary(group_state(leader->group))->extents;

	if (host->journal.status.synced != extents->next)
		return journal_lags;
	for (uint64_t offset = extents->first; offset < extents->next; offset++) {
		/* A rollback can remove a trim from the log after replicas have carried it out. */
		if (host->journal.value[offset] == 0 && offset < host->world->trimmed)
			continue;
		if (host->journal.value[offset] != leader->journal.value[offset] || host->journal.value[offset] == 0)
			stream_sim_log(host, "lacks the leader's record", offset);
		if (host->journal.value[offset] == 0)
			return "a journal lacks a retained record";
		if (leader->journal.value[offset] != 0 && host->journal.value[offset] != leader->journal.value[offset])
			return "the journals differ";
	}
	return NULL;
}

/* Returns the leader once all members agree and a new write has been confirmed, or NULL after a failure. */
static struct stream_host *settle(struct trial *trial)
{
	struct stream_world *sim = &trial->world.sim;
	uint64_t writes = trial->world.writes;
	const char *problem = NULL;

	trial->led_at = sim->now;
	for (msec until = sim->now + SETTLE_WITHIN; !sim->failure && sim->now < until;) {
		struct stream_host *leader = NULL;

		run_for(sim, OPERATOR_EVERY);
		for (size_t i = 0; i < sim->hosts && !sim->failure; i++)
			if (group_leads(sim->host[i].group))
				leader = &sim->host[i];
		problem = leader ? NULL : "no member leads";
		for (size_t i = 0; i < sim->hosts && !problem; i++)
			problem = host_problem(&sim->host[i], leader);
		if (!problem && trial->world.last_confirmed > writes)
			return leader;
		/* A journal may delay its flush for longer than one round, so it catches up only without further writes. */
		if (leader && (problem != journal_lags || trial->world.last_confirmed <= writes))
			rollback_write(&trial->world, leader);
		if (!sim->failure)
			operate(trial);
	}
	stream_sim_require(sim, false, problem ? problem : "no write is confirmed");
	return NULL;
}

/* ---- a seed ---- */

static void describe(const struct stream_host *host)
{
	struct group_status status;

	group_status(host->group, &status);
	printf("host %d: history %d, role %d, term %d, leader %d, voters %d, log %d-%d, commit %d, position %d, journal %d\n",
		host->id.byte[0] - 1, status.lineage.byte[ID_SIZE - 1], status.role, (int)status.term,
		status.leader.byte[0] - 1, status.voters, (int)status.log_first, (int)status.log_last, (int)status.commit,
		(int)status.position, (int)host->journal.status.synced);
}

static void draw_world(struct trial *trial, uint64_t seed)
{
	struct stream_world *sim = &trial->world.sim;

	rollback_init(&trial->world, seed % 2 == 1 ? 0 : 1 + seed / 2 % (ROLLBACK_KINDS - 1));
	rng_init(&sim->rng, seed);
	sim->hosts = below(trial, 2) == 0 ? 3 : 3 + below(trial, 3);
	sim->compact_entries = below(trial, 2) == 0 ? 8 + (uint32_t)below(trial, 100) : GROUP_COMPACT_ENTRIES;
	for (size_t i = 0; i < sim->hosts; i++) {
		sim->host[i].world = sim;
		sim->host[i].id.byte[0] = (uint8_t)(i + 1);
		sim->host[i].retention = STREAM_KEEP_ALL;
	}
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct trial *trial = memory_new(sizeof *trial);
	struct stream_world *sim = &trial->world.sim;
	uint64_t seen[STREAM_SIM_COUNTERS] = {0};

	sim->count = seen;
	sim->is_verbose = is_verbose;
	trial->world.count = count;
	draw_world(trial, seed);
	if (trial->world.kind == 0 && (seed % 7 == 3 || seed % 7 == 6))
		stream_sim_mix_forms(sim);
	if (settle(trial))
		inject_faults(trial);
	const struct stream_host *leader = settle(trial);

	if (leader)
		rollback_judge(&trial->world, leader);
	const char *failure = sim->failure;

	count[ROLLBACK_COMPRESSED] += seen[SEEN_COMPRESSED];
	for (size_t i = 0; i < sim->hosts; i++)
		if (is_verbose && sim->host[i].group)
			describe(&sim->host[i]);
	for (size_t i = 0; i < sim->hosts; i++) {
		stream_sim_crash(&sim->host[i], 0);
		stream_sim_wipe(&sim->host[i]);
		stream_sim_wipe(&trial->copy[i]);
	}
	rollback_fini(&trial->world);
	memory_free(trial);
	return failure;
}

/* A long run also checks that archives, and not exemptions, account for most writes that are not served. */
static const char *run_and_weigh(uint64_t seed, bool is_verbose, uint64_t *count)
{
	const char *failure = run_seed(seed, is_verbose, count);
	uint64_t exempt = count[ROLLBACK_EXEMPT_RESTORED] + count[ROLLBACK_EXEMPT_UNAWARE] + count[ROLLBACK_EXEMPT_LAGGING];

	if (!failure && count[ROLLBACK_CONFIRMED] > WEIGH_FROM && exempt > count[ROLLBACK_ARCHIVED])
		return "more writes are exempt than archived";
	return failure;
}

static const struct seed_runner runner = {run_and_weigh, LONG_RUN, counter_name, ROLLBACK_COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "rollback_test", option[] = "--seeds", seeds[24], *argv[] = {name, option, seeds, NULL};

	(void)state;
	snprintf(seeds, sizeof seeds, "%u", (unsigned)seed_runner_affordable(SEEDS));
	assert_int_equal(seed_runner_main(&runner, 3, argv), 0);
}

static void assert_seed_passes(uint64_t seed)
{
	uint64_t count[ROLLBACK_COUNTERS] = {0};
	const char *failure = run_seed(seed, false, count);

	assert_string_equal(failure ? failure : "", "");
}

static void a_member_forks_from_a_leader_that_cannot_commit_without_it(void **state)
{
	(void)state;
	assert_seed_passes(250);
}

static void a_replica_compares_its_journal_before_it_accepts_a_snapshot(void **state)
{
	(void)state;
	assert_seed_passes(95);
}

static void records_that_were_copied_ahead_of_the_log_are_written_again(void **state)
{
	(void)state;
	assert_seed_passes(623);
}

static void records_that_were_copied_in_an_earlier_term_are_compared_again(void **state)
{
	(void)state;
	assert_seed_passes(89);
	assert_seed_passes(4937);
}

static void a_deletion_that_a_rollback_has_undone_covers_no_new_records(void **state)
{
	(void)state;
	assert_seed_passes(1519);
	assert_seed_passes(4275);
}

static void records_that_were_copied_after_a_deletion_survive_a_restart(void **state)
{
	(void)state;
	assert_seed_passes(967);
}

static void a_member_that_is_contradicted_during_a_fetch_keeps_its_store(void **state)
{
	(void)state;
	assert_seed_passes(1939);
	assert_seed_passes(3063);
}

static void a_member_survives_the_reuse_of_its_session(void **state)
{
	(void)state;
	assert_seed_passes(4929);
	assert_seed_passes(502);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass),
		cmocka_unit_test(a_deletion_that_a_rollback_has_undone_covers_no_new_records),
		cmocka_unit_test(records_that_were_copied_in_an_earlier_term_are_compared_again),
		cmocka_unit_test(records_that_were_copied_after_a_deletion_survive_a_restart),
		cmocka_unit_test(a_member_that_is_contradicted_during_a_fetch_keeps_its_store),
		cmocka_unit_test(a_member_survives_the_reuse_of_its_session),
		cmocka_unit_test(a_member_forks_from_a_leader_that_cannot_commit_without_it),
		cmocka_unit_test(a_replica_compares_its_journal_before_it_accepts_a_snapshot),
		cmocka_unit_test(records_that_were_copied_ahead_of_the_log_are_written_again)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
