/*
 * replicated_test.c - a replicated stream under faults (stream_sim.h).
 *
 * Any host can crash, pause, stall or run out of space. Only one has a bad disk, and only one a wrong clock and configuration.
 * A second run of each seed steps the clocks of one or all hosts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "client/backup/backup_stream.h"
#include "core/base/minmax.h"
#include "consensus/member/recovery.h"
#include "stores/collections/sequence.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/stream_sim.h"

#define SEEDS 100
#define FAULTS_FOR 15000 /* msec */
#define SETTLE_WITHIN 240000 /* msec; includes the pause between two scans */
#define SAVED_RECORDS 60
#define CUT_TIME_MAX 600 /* msec */
#define HOUR 3600000

enum { BAD_DISK, MISCONFIGURED, SURVIVOR };

static const char *const counter_name[STREAM_SIM_COUNTERS] = {"confirmations", "duplicates dropped", "records out of order",
	"leaders", "snapshots installed", "steps with a full backlog", "torn writes", "patches", "losses reported",
	"records expired", "refusals for disk space", "recoveries", "journals archived", "turns with slowed publishers",
	"compressed batches stored", "compressed batches that the stream had in part", "backups restored",
	"cuts undone by a crash", "turns with an ignored step of the clock", "records with a future date deleted",
	"searches by date deferred"};

static uint64_t below(struct stream_world *world, uint64_t bound)
{
	return rng_below(&world->rng, bound);
}

static msec soon(struct stream_world *world)
{
	return world->now + (msec)below(world, below(world, 4) == 0 ? 6000 : 1200);
}

static struct stream_host *leader_of(struct stream_world *world)
{
	for (size_t i = 0; i < world->hosts; i++)
		if (world->host[i].serves)
			return &world->host[i];
	return NULL;
}

static void run_for(struct stream_world *world, msec span)
{
	for (msec until = world->now + span; !world->failure && world->now < until;)
		stream_sim_step(world);
}

/* ---- faults ---- */

static void crash(struct stream_world *world, struct stream_host *host)
{
	stream_sim_crash(host, soon(world) - world->now);
}

static void fail_power(struct stream_world *world, struct stream_host *host)
{
	for (host = world->host; host < world->host + world->hosts; host++)
		host->journal.stalled_until = world->now + 400;
	run_for(world, (msec)below(world, 400));
	for (host = world->host; host < world->host + world->hosts; host++)
		stream_sim_crash(host, (msec)below(world, 300));
}

static void pause_host(struct stream_world *world, struct stream_host *host)
{
	host->paused_until = soon(world);
}

static void isolate(struct stream_world *world, struct stream_host *host)
{
	host->isolated_until = soon(world);
}

static void slow_copies(struct stream_world *world, struct stream_host *host)
{
	host->slow_until = world->now + 5000;
}

static void stall_disk(struct stream_world *world, struct stream_host *host)
{
	msec until = soon(world);

	*(below(world, 3) == 0 ? &host->store.stalled_until : &host->journal.stalled_until) = until;
}

static void set_full(struct stream_host *host, bool is_full)
{
	host->journal.status.is_full = is_full;
	host->has_input = true;
}

static void fill_disk(struct stream_world *world, struct stream_host *host)
{
	set_full(host, below(world, 2));
}

static void set_clock(struct stream_world *world, struct stream_host *host)
{
	host = &world->host[MISCONFIGURED];
	host->skew = ((msec)below(world, 3) - 1) * HOUR;
}

static void damage(struct stream_world *world, struct stream_host *host)
{
	host = &world->host[BAD_DISK];
	uint64_t first = below(world, host->journal.status.synced + 1);

	for (uint64_t end = u64_min(first + 1 + below(world, 60), host->journal.status.synced); end > first; end--)
		host->journal.value[end - 1] = 0;
	world->cursor = u64_min(world->cursor, first);
}

static void lose_files(struct stream_world *world, struct stream_host *host)
{
	host = &world->host[BAD_DISK];
	crash(world, host);
	if (below(world, 3) == 0)
		host->journal.status.owner = 0;
	else if (below(world, 2) == 0)
		stream_sim_wipe_journal(host);
	else
		stream_sim_wipe(host);
}

static void destroy_record(struct stream_world *world, struct stream_host *host)
{
	uint64_t offset = below(world, stream_sim_model(world)->next / 2 + 1);

	world->is_destroyed[offset] = true;
	for (host = world->host; host < world->host + world->hosts; host++)
		host->journal.value[offset] = 0;
}

static void restore_spool(struct stream_world *world, struct stream_host *host)
{
	struct model_publisher *publisher = &world->publisher[below(world, STREAM_SIM_PUBLISHERS)];

	publisher->sent = publisher->confirmed -= u64_min(publisher->confirmed, below(world, 30));
	publisher->host = (size_t)(host - world->host);
}

/* As run_for, but about half of the cuts of a journal end in a crash. */
static void interrupt_cuts(struct stream_world *world, msec span)
{
	for (msec until = world->now + span; !world->failure && world->now < until;) {
		stream_sim_step(world);
		for (struct stream_host *host = world->host; host < world->host + world->hosts; host++)
			if (host->uncut && below(world, CUT_TIME_MAX / STREAM_SIM_STEP / 2) == 0)
				crash(world, host);
	}
}

static void inject_faults(struct stream_world *world)
{
	static const struct {
		const char *name;
		void (*inject)(struct stream_world *world, struct stream_host *host);
	} faults[] = {{"crash", crash}, {"power failure", fail_power}, {"pause", pause_host}, {"partition", isolate},
		{"slow copies", slow_copies}, {"stall", stall_disk}, {"full disk", fill_disk}, {"wrong clock", set_clock},
		{"damage", damage}, {"lost files", lose_files}, {"damage everywhere", destroy_record},
		{"restored spool", restore_spool}};
	uint64_t enabled = rng_next(&world->rng);

	world->has_input = true;
	for (msec until = world->now + FAULTS_FOR; !world->failure && world->now < until;) {
		size_t kind = below(world, sizeof faults / sizeof faults[0]);
		struct stream_host *host = &world->host[below(world, world->hosts)];

		if (leader_of(world) && below(world, 3) == 0)
			host = leader_of(world);
		if (enabled >> kind & 1) {
			stream_sim_log(host, faults[kind].name, stream_sim_model(world)->next);
			faults[kind].inject(world, host);
		}
		interrupt_cuts(world, (msec)below(world, 700));
	}
	for (size_t i = 0; i < world->hosts; i++)
		set_full(&world->host[i], false);
}

/* ---- after the faults ---- */

static const char *host_problem(const struct stream_world *world, const struct stream_host *host, const struct id *hash)
{
	struct group_status status;

	if (!stream_sim_is_active(host) || !stream_sim_is_current(host) ||
		host->journal.status.synced != stream_sim_model(world)->next)
		return "a journal does not reach the end of the log";
	for (uint64_t offset = world->first; offset < host->journal.status.synced; offset++)
		if (host->journal.value[offset] != world->value[offset])
			return "a journal lacks a retained record";
	if (stream_replica_status(host->replica).slows_publishers)
		return "publishers are still slowed";
	group_status(host->group, &status);
	if (!id_equal(&status.state_hash, hash))
		return "the states differ";
	return status.voters >= 3 && status.health.level == HEALTH_GOOD ? NULL : "the stream is not healthy";
}

static const char *problem_of(struct stream_world *world)
{
	const struct stream_host *leader = leader_of(world);
	const char *problem = NULL;

	for (size_t i = 0; i < STREAM_SIM_PUBLISHERS; i++)
		if (world->publisher[i].confirmed < world->publisher[i].end)
			return "a record is never confirmed";
	if (!leader || world->cursor < stream_sim_model(world)->next)
		return "the reader does not reach the end";
	const struct state *state = group_state(leader->group);
	const struct stream_extents *extents = &stream_state_summary(state)->extents;
	struct id hash = state->ops->hash(state->self);

	if (extents->bytes / 2 > world->retention.bytes || (world->retention.age != MSEC_NEVER && extents->bytes > 0))
		return "records outlive the retention";
	for (size_t i = 0; i < world->hosts && !problem; i++)
		problem = host_problem(world, &world->host[i], &hash);
	return problem;
}

/* discarded: a history that the operator discards, or NULL. */
static void settle(struct stream_world *world, const struct id *discarded)
{
	const char *problem = "";

	world->has_input = false;
	world->cursor = 0;
	for (msec until = world->now + SETTLE_WITHIN; problem && !world->failure && world->now < until;) {
		struct stream_host *leader = leader_of(world);

		if (leader) {
			if (discarded && group_discard(leader->group, world->now, discarded) == OK)
				leader->has_input = true;
			world->cursor = u64_min(world->cursor, stream_replica_status(leader->replica).lost.first);
		}
		run_for(world, 500);
		problem = problem_of(world);
	}
	stream_sim_require(world, !problem, problem);
}

static void end_faults(struct stream_world *world)
{
	for (struct stream_host *host = world->host; host < world->host + world->hosts; host++)
		host->down_until = host->paused_until = host->isolated_until = host->slow_until = host->store.stalled_until =
			host->journal.stalled_until = 0;
}

/* Publishers pause, and a deletion also reaches a follower that cannot write its Raft log. */
static void fill_all_disks(struct stream_world *world)
{
	struct stream_host *stuck = &world->host[leader_of(world) == &world->host[0]];

	world->has_input = true;
	stuck->store.stalled_until = MSEC_NEVER;
	run_for(world, 4000); /* the leader stops sending to it */
	for (size_t i = 0; i < world->hosts; i++)
		set_full(&world->host[i], true);
	run_for(world, 300);
	uint64_t next = stream_sim_model(world)->next, produced = 0;

	for (size_t i = 0; i < STREAM_SIM_PUBLISHERS; i++)
		produced += world->publisher[i].end; /* these may already have been admitted */
	for (int i = 0; i < 20 && stuck->journal.first < next; i++) {
		for (size_t n = 0; n < world->hosts; n++)
			stream_sim_trim(&world->host[n], next);
		run_for(world, 500);
	}
	stream_sim_require(world, stream_sim_model(world)->next <= produced, "a batch is admitted although every disk is full");
	stream_sim_require(world, stuck->journal.first >= next, "a replica with a full disk does not delete");
	for (size_t i = 0; i < world->hosts; i++)
		set_full(&world->host[i], false);
	end_faults(world);
	settle(world, NULL);
}

/* Of three voters, one is full and one cannot finish its copy. The quorum would use up the reserve of the full one. */
static void fill_disk_during_copy(struct stream_world *world)
{
	struct stream_host *copying = &world->host[BAD_DISK];

	stream_sim_crash(copying, 0);
	stream_sim_wipe_journal(copying);
	copying->journal.stalled_until = MSEC_NEVER;
	set_full(&world->host[MISCONFIGURED], true);
	run_for(world, 3000);
	stream_sim_require(world,
		!copying->group || stream_replica_status(copying->replica).to_copy == 0 ||
			stream_replica_status(world->host[SURVIVOR].replica).intake == STREAM_IS_FULL,
		"batches are admitted although the quorum depends on a full voter");
	set_full(&world->host[MISCONFIGURED], false);
	end_faults(world);
	settle(world, NULL);
}

/* The survivor's journal may be ahead of its Raft log. One other host returns with the old history. */
static void recover(struct stream_world *world)
{
	struct stream_host *survivor = &world->host[SURVIVOR];
	struct id old = world->history;
	struct recovered recovered;
	struct persist *request;
	struct blob *chunk;

	world->has_input = true;
	survivor->store.stalled_until = MSEC_NEVER;
	run_for(world, (msec)below(world, 1000));
	for (size_t i = 0; i < world->hosts; i++) {
		stream_sim_crash(&world->host[i], 0);
		if (i != SURVIVOR && i != BAD_DISK)
			stream_sim_wipe(&world->host[i]);
	}
	struct image image = stream_sim_image(survivor, &chunk);
	enum recovery outcome = recovery_fork(&(struct recovery_input){&image, survivor->id, .seed = 1}, &recovered, &request);

	ASSERT(outcome == RECOVERY_POSSIBLE);
	world->count[SEEN_RECOVERIES]++;
	world->history = request->hard.lineage;
	world->models.count = image.meta.position + 1;
	stream_sim_store(survivor, request);
	/* The survivor may have carried out a deletion that its log lacks. */
	for (world->trimmed = u64_max(world->trimmed, world->first); world->first > 0;)
		world->is_destroyed[--world->first] = true;
	end_faults(world);
	world->host[BAD_DISK].down_until = world->now + 3000;
	run_for(world, 3000);
	settle(world, &old);
	if (world->failure)
		return;
	const struct stream_summary *summary = stream_state_summary(group_state(survivor->group));
	const struct log_model *model = world->models.item;

	stream_sim_require(world, summary->runs == 2 && summary->run[1].first == model[recovered.position].next,
		"no new run starts at the end of the survivor's log");
}

/* ---- wrong dates ---- */

static void step_clocks(struct stream_world *world, uint64_t hosts, msec skew)
{
	bool restarts = below(world, 2);
	msec step = skew - world->host[0].skew;

	if (hosts == UINT64_MAX && skew != 0 && step > 0 && step <= world->retention.age)
		world->counted_steps += step;
	world->has_overshot |= hosts == UINT64_MAX && world->host[0].skew > 0 && skew < 0;
	for (size_t i = 0; i < world->hosts; i++) {
		struct stream_host *host = &world->host[i];

		if (!(hosts >> i & 1))
			continue;
		stream_sim_log(host, skew < 0 ? "has a clock that is behind by" : "has a clock that is ahead by",
			(uint64_t)(skew < 0 ? -skew : skew));
		host->skew = skew;
		if (restarts)
			crash(world, host);
		if (restarts && below(world, 2))
			host->journal.clock_put_at = MSEC_NEVER;
	}
}

/* A backward step has any size. A forward step of all hosts is longer than the retention, because a shorter one counts. */
static msec draw_skew(struct stream_world *world, uint64_t hosts)
{
	msec far = (1 + (msec)below(world, 365)) * 24 * HOUR;

	if (below(world, 2))
		return hosts == UINT64_MAX || below(world, 2) ? far : (msec)below(world, (uint64_t)world->retention.age);
	return below(world, 2) ? -far : -(msec)below(world, 2 * (uint64_t)world->retention.age);
}

static void run_with_some_input(struct stream_world *world, msec span)
{
	world->has_input = below(world, 4) > 0;
	run_for(world, span / 2);
	world->has_input = false;
	run_for(world, span / 2);
}

static void use_wrong_date(struct stream_world *world)
{
	uint64_t hosts = below(world, 4) == 0 ? 1u << below(world, world->hosts) : UINT64_MAX;

	if (hosts == UINT64_MAX && world->misdated.end == 0)
		world->misdated = (struct range){stream_sim_model(world)->next, UINT64_MAX};
	for (uint64_t steps = 1 + below(world, 2); steps > 0; steps--) {
		step_clocks(world, hosts, draw_skew(world, hosts));
		run_with_some_input(world, (msec)below(world, 6000));
		if (below(world, 8) == 0)
			lose_files(world, NULL);
		else if (leader_of(world) && below(world, 2))
			crash(world, leader_of(world));
		run_with_some_input(world, (msec)below(world, 4000));
	}
	step_clocks(world, hosts, 0);
	end_faults(world);
	run_for(world, 2 * (msec)HEALTH_PERIOD + 100);
}

static void start_with_age(struct stream_world *world, msec age)
{
	world->retention = (struct stream_retention){UINT64_MAX, age, false};
	for (size_t i = 0; i < world->hosts; i++)
		world->host[i].retention = world->retention;
	settle(world, NULL);
}

static void run_wrong_dates(struct stream_world *world, uint64_t seed)
{
	start_with_age(world, 15000 + (msec)below(world, 30000));
	run_with_some_input(world, 3000);
	for (uint64_t dates = 1 + seed % 3; dates > 0; dates--) {
		use_wrong_date(world);
		run_with_some_input(world, 3000);
		if (leader_of(world))
			stream_sim_check_search(leader_of(world), (msec)below(world, (uint64_t)world->retention.age));
	}
	settle(world, NULL);
}

/* ---- a backup ---- */

static void apply(const struct state *state, const struct stream_command *command)
{
	struct buffer encoded = {0}, result = {0};

	stream_command_encode(command, &encoded);
	state->ops->apply(state->self, &(struct state_moment){0}, buffer_bytes(&encoded), &result, NULL);
	buffer_fini(&encoded);
	buffer_fini(&result);
}

/* Appends the next records of the first publisher to a stream, and their page to a backup of it. */
static void save_page(struct stream_world *world, const struct state *state, struct buffer *pages)
{
	struct model_publisher *publisher = &world->publisher[0];
	struct stream_command append = {.kind = STREAM_APPEND};
	struct buffer item = {0}, records = {0}, room = {0};

	*buffer_extend(&item, 1) = BACKUP_STREAM_PAGE;
	for (uint64_t batches = 1 + below(world, 3); batches > 0; batches--) {
		append.batch = (struct stream_batch){.first = publisher->end, .count = 1 + below(world, 5)};
		append.batch.written = STREAM_SIM_WALL + world->now;
		buffer_clear(&records);
		while (publisher->end < append.batch.first + append.batch.count) {
			publisher->produced[publisher->end] = world->now;
			stream_sim_put_sized_record(world, &records, stream_sim_value(0, publisher->end++));
		}
		append.batch.records = buffer_bytes(&records);
		apply(state, &append);
		stream_sim_draw_form(world, &append.batch, &room);
		stream_batch_encode(&append.batch, &item);
	}
	publisher->confirmed = publisher->end;
	sequence_put(pages, buffer_bytes(&item));
	buffer_fini(&item);
	buffer_fini(&records);
	buffer_fini(&room);
}

/* Each attempt goes to a random host, and any host may crash meanwhile. */
static enum stream_restore_step send_next(struct stream_world *world, struct stream_restore *restore)
{
	enum stream_restore_step step = STREAM_RESTORE_CONTINUES;
	struct stream_command command;

	ASSERT(stream_command_decode(buffer_bytes(&restore->command), &command) == OK);
	world->restore_ticket = (uint64_t)world->now + STREAM_SIM_STEP;
	stream_sim_propose(&world->host[below(world, world->hosts)], world->restore_ticket, &command);
	if (below(world, 6) == 0)
		crash(world, &world->host[below(world, world->hosts)]);
	run_for(world, 200);
	if (world->restore_result)
		step = backup_stream_restore_result(restore, blob_bytes(world->restore_result));
	blob_drop(world->restore_result);
	world->restore_result = NULL;
	return step;
}

static void restore_backup(struct stream_world *world)
{
	enum stream_restore_step step = STREAM_RESTORE_CONTINUES;
	struct state state = stream_state_new();
	struct buffer items = {0}, pages = {0};
	struct stream_restore restore;

	apply(&state, &(struct stream_command){STREAM_START_RUN, {{1}}, .retention = STREAM_KEEP_ALL});
	while (world->publisher[0].end < SAVED_RECORDS)
		save_page(world, &state, &pages);
	void *frozen = state.ops->freeze(state.self);

	(void)state.ops->items(frozen, &(uint64_t){0}, SIZE_MAX, &items);
	state.ops->thaw(frozen);
	state.ops->free(state.self);
	backup_stream_restore_init(&restore,
		&(struct saved_stream){buffer_bytes(&items), buffer_bytes(&pages), .records = {0, world->publisher[0].end}},
		&(struct id){{1}});
	for (msec until = world->now + SETTLE_WITHIN;
		step == STREAM_RESTORE_CONTINUES && !world->failure && world->now < until;)
		step = send_next(world, &restore);
	stream_sim_require(world, step == STREAM_RESTORE_DONE, "a restore does not finish");
	world->count[SEEN_RESTORES]++;
	backup_stream_restore_fini(&restore);
	buffer_fini(&items);
	buffer_fini(&pages);
}

/* ---- a seed ---- */

static void draw_world(struct stream_world *world)
{
	world->hosts = below(world, 2) == 0 ? 3 : 3 + below(world, 3);
	world->compact_entries = 8 + (uint32_t)below(world, 100);
	world->retention = STREAM_KEEP_ALL;
	if (below(world, 4) == 0)
		world->retention.bytes = (2000 + below(world, 10000)) * (world->mixes_forms ? 4 : 1);
	if (below(world, 4) == 0)
		world->retention.age = 4000 + (msec)below(world, 6000);
	*(struct log_model *)queue_put(&world->models, sizeof(struct log_model)) = (struct log_model){0};
	for (size_t i = 0; i < world->hosts; i++) {
		world->host[i].world = world;
		world->host[i].id.byte[0] = (uint8_t)(i + 1);
		world->host[i].retention = i == MISCONFIGURED ? (struct stream_retention){1, 1, false} : world->retention;
	}
}

static void describe(const struct stream_host *host)
{
	struct stream_replica_status replica = stream_replica_status(host->replica);
	struct group_status group;

	group_status(host->group, &group);
	stream_sim_log(host, "role", group.role);
	stream_sim_log(host, "voters", group.voters);
	stream_sim_log(host, health_word(group.health.level), group.voters_up);
	stream_sim_log(host, "in conflict", group.frozen);
	stream_sim_log(host, "last index", group.log_last);
	stream_sim_log(host, "position", group.position);
	stream_sim_log(host, "synced", host->journal.status.synced);
	stream_sim_log(host, "to copy", replica.to_copy);
	stream_sim_log(host, "damaged", replica.damaged);
	stream_sim_log(host, "backlog", replica.backlog);
}

static void run_faults(struct stream_world *world, uint64_t seed)
{
	settle(world, NULL);
	if (!world->failure && world->mixes_forms && seed % 4 == 3)
		restore_backup(world);
	inject_faults(world);
	end_faults(world);
	settle(world, NULL);
	if (!world->failure && seed % 4 == 0)
		fill_all_disks(world);
	if (!world->failure && seed % 4 == 1)
		recover(world);
	if (!world->failure && seed % 4 == 2 && world->hosts == 3)
		fill_disk_during_copy(world);
}

static const char *run_world(void (*run)(struct stream_world *world, uint64_t seed), uint64_t seed, bool is_verbose,
	uint64_t *count)
{
	struct stream_world *world = memory_new(sizeof *world);

	world->oracle = &stream_sim_model_oracle;
	world->count = count;
	world->is_verbose = is_verbose;
	rng_init(&world->rng, seed);
	if (seed % 5 < 2)
		stream_sim_mix_forms(world);
	world->cut_time_max = seed % 3 == 1 ? CUT_TIME_MAX : 0;
	draw_world(world);
	run(world, seed);
	const char *failure = world->failure;

	for (size_t i = 0; i < world->hosts; i++)
		if (is_verbose && world->host[i].group)
			describe(&world->host[i]);
	for (size_t i = 0; i < world->hosts; i++) {
		stream_sim_crash(&world->host[i], 0);
		stream_sim_wipe(&world->host[i]);
	}
	queue_fini(&world->models);
	memory_free(world);
	return failure;
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	const char *failure = run_world(run_faults, seed, is_verbose, count);

	return failure ? failure : run_world(run_wrong_dates, seed, is_verbose, count);
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, STREAM_SIM_COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "replicated_test", option[] = "--seeds", seeds[24], *argv[] = {name, option, seeds, NULL};

	(void)state;
	snprintf(seeds, sizeof seeds, "%u", (unsigned)seed_runner_affordable(SEEDS));
	assert_int_equal(seed_runner_main(&runner, 3, argv), 0);
}

static void assert_seed_passes(uint64_t seed)
{
	uint64_t count[STREAM_SIM_COUNTERS] = {0};
	const char *failure = run_seed(seed, false, count);

	assert_string_equal(failure ? failure : "", "");
}

static void a_voter_abandons_a_snapshot_that_is_ahead_of_the_restarted_leader(void **state)
{
	(void)state;
	assert_seed_passes(2369);
}

static void a_leader_that_has_applied_nothing_offers_no_snapshot(void **state)
{
	(void)state;
	assert_seed_passes(3348);
}

static void run_month_off(struct stream_world *world, uint64_t seed)
{
	(void)seed;
	start_with_age(world, 24 * (msec)HOUR);
	world->has_input = true;
	run_for(world, 2000);
	world->has_input = false;
	run_for(world, 2000);
	for (size_t i = 0; i < world->hosts; i++) {
		stream_sim_crash(&world->host[i], 0);
		world->host[i].journal.clock_put_at = MSEC_NEVER;
	}
	world->now += (msec)HOUR * 24 * 30;
	run_for(world, 5000);
	const struct stream_host *leader = leader_of(world);
	uint64_t next = stream_sim_model(world)->next;

	assert_true(next > 0 && leader && stream_replica_offset_at(leader->replica, world->now, HOUR, 0) == next);
	run_for(world, HOUR - 10000);
	assert_int_equal(world->first, 0);
	run_for(world, 15000);
	assert_int_equal(world->first, next);
}

static void after_a_month_off_searches_are_right_at_once_and_records_expire_in_an_hour(void **state)
{
	uint64_t count[STREAM_SIM_COUNTERS] = {0};

	(void)state;
	assert_null(run_world(run_month_off, 2, false, count));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass),
		cmocka_unit_test(a_voter_abandons_a_snapshot_that_is_ahead_of_the_restarted_leader),
		cmocka_unit_test(a_leader_that_has_applied_nothing_offers_no_snapshot),
		cmocka_unit_test(after_a_month_off_searches_are_right_at_once_and_records_expire_in_an_hour)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
