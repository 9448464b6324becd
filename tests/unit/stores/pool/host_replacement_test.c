/* host_replacement_test.c - when a new daemon is ready, and what a drain or a removal does with each store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/memory.h"
#include "stores/pool/pool_lookup.h"
#include "stores/pool/pool_retirement.h"
#include "stores/pool/pool_rollout.h"

#define REPAIR_AFTER 600000
#define GENERATION 7

enum { A, B, C, NEW, E, F, HOSTS };

/* The hosts A to NEW are up, and a store is on A, B and C. */
struct cluster {
	struct state state;
	struct pool_planner planner;
	struct pool_candidate host[HOSTS];
	size_t hosts;
	struct pool_record record;
	struct pool_rollout rollout;
	struct rollout_input input;
	msec now;
};

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	const struct cluster *cluster = self;

	(void)spec;
	(void)purpose;
	*out = (struct pool_view){.candidate = cluster->host, .count = cluster->hosts, .random = 1};
}

static void apply(struct cluster *cluster, struct registry_changes *changes)
{
	struct buffer command = {0}, result = {0};

	registry_command(changes, &command);
	cluster->state.ops->apply(cluster->state.self, &(struct state_moment){0}, buffer_bytes(&command), &result, NULL);
	assert_int_equal(registry_applied(buffer_bytes(&result)), 1);
	buffer_fini(&command);
	buffer_fini(&result);
}

static void store(struct cluster *cluster)
{
	struct registry_changes changes = {0};

	registry_put(&changes, cluster->input.registry, &cluster->record, IF_UNCHANGED);
	apply(cluster, &changes);
}

static void place(struct cluster *cluster, size_t at, size_t host, enum pool_host_state state)
{
	cluster->record.host[at] = (struct pool_host){.peer = cluster->host[host].peer,
		.name = {(char)('a' + host)},
		.run = 1,
		.state = state};
	cluster->record.hosts += at == cluster->record.hosts;
	store(cluster);
}

static int set_up(void **out)
{
	struct cluster *cluster = *out = memory_new(sizeof *cluster);

	*cluster = (struct cluster){.state = registry_new(),
		.planner = {.look = look, .self = cluster},
		.hosts = NEW + 1,
		.record = {.generation = GENERATION, .spec = {"set", "members", "str", .replicas = 3}, .phase = POOL_LIVE}};
	for (size_t i = 0; i < HOSTS; i++)
		cluster->host[i] = (struct pool_candidate){.peer = {{(uint8_t)(i + 1)}}, .name = {(char)('a' + i)}};
	registry_set_planner(&cluster->state, &cluster->planner);
	cluster->input = (struct rollout_input){.registry = registry_of(&cluster->state),
		.self = &cluster->host[NEW].peer,
		.repair_after = REPAIR_AFTER};
	for (size_t i = A; i <= C; i++)
		place(cluster, i, i, POOL_HOST_LISTED);
	pool_rollout_init(&cluster->rollout);
	return 0;
}

static int tear_down(void **self)
{
	struct cluster *cluster = *self;

	for (size_t i = 0; i < ROLLOUT_GROUPS; i++)
		id_set_fini(&cluster->input.group[i].silent_voters);
	pool_rollout_fini(&cluster->rollout);
	cluster->state.ops->free(cluster->state.self);
	memory_free(cluster);
	return 0;
}

/* Judges now, and again after the span. */
static enum rollout_verdict after(struct cluster *cluster, msec span)
{
	pool_rollout_judge(&cluster->rollout, cluster->now, &cluster->input);
	cluster->now += span;
	pool_rollout_judge(&cluster->rollout, cluster->now, &cluster->input);
	return cluster->rollout.verdict;
}

/* ---- a new daemon ---- */

static void a_complete_pool_delays_only_a_daemon_that_is_joining(void **self)
{
	struct cluster *cluster = *self;

	cluster->input.is_joining = true;
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_JOINING);
	cluster->input.is_joining = false;
	assert_int_equal(after(cluster, 0), ROLLOUT_CLEAR);
	assert_false(pool_rollout_requests_repair(&cluster->rollout));
}

static void it_waits_for_every_step_of_a_repair_and_for_the_last_vote(void **self)
{
	struct cluster *cluster = *self;
	struct rollout_group *locks = &cluster->input.group[ROLLOUT_LOCKS];

	cluster->host[A].obstacle = OBSTACLE_DOWN;
	locks->up = 3;
	assert_true(id_set_add(&locks->silent_voters, &cluster->host[A].peer));
	assert_int_equal(after(cluster, 0), ROLLOUT_PROBING);
	assert_int_equal(after(cluster, ROLLOUT_REPAIR_AFTER), ROLLOUT_AWAITS_REPAIR);
	assert_true(pool_rollout_requests_repair(&cluster->rollout));
	place(cluster, 0, A, POOL_HOST_LEAVING);
	place(cluster, 3, NEW, POOL_HOST_JOINING);
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_AWAITS_REPAIR);
	place(cluster, 3, NEW, POOL_HOST_LISTED);
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_AWAITS_REPAIR);
	assert_int_equal(cluster->rollout.replaced.count, 0);
	cluster->record.hosts = 3;
	place(cluster, 0, NEW, POOL_HOST_LISTED);
	cluster->host[A] = cluster->host[E]; /* the registry has forgotten it */
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_AWAITS_DEPARTURE);
	assert_true(id_set_equal(&cluster->rollout.replaced, &locks->silent_voters));
	id_set_fini(&locks->silent_voters);
	assert_int_equal(after(cluster, 0), ROLLOUT_CLEAR);
}

static void it_waits_for_a_store_whose_host_was_removed_earlier(void **self)
{
	struct cluster *cluster = *self;

	cluster->input.repair_after = MSEC_NEVER;
	cluster->record.hosts = 2;
	store(cluster);
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_AWAITS_REPAIR);
}

static void a_repair_that_cannot_end_delays_it_only_for_the_probe(void **self)
{
	struct cluster *cluster = *self;

	cluster->record.spec.replicas = 1;
	cluster->record.hosts = 1;
	store(cluster);
	cluster->host[A].obstacle = OBSTACLE_DOWN;
	cluster->input.is_joining = true;
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_PROBING);
	cluster->input.is_joining = false;
	assert_int_equal(after(cluster, ROLLOUT_PROBE_FOR - 1), ROLLOUT_PROBING);
	assert_int_equal(after(cluster, 1), ROLLOUT_CLEAR);
	assert_int_equal(cluster->rollout.replaced.count, 0);
}

static void hosts_that_it_has_yet_to_meet_do_not_release_it(void **self)
{
	struct cluster *cluster = *self;

	cluster->host[A].obstacle = cluster->host[B].obstacle = OBSTACLE_DOWN;
	assert_int_equal(after(cluster, ROLLOUT_PROBE_FOR - 1), ROLLOUT_PROBING);
	cluster->host[B].obstacle = OBSTACLE_NONE;
	assert_int_equal(after(cluster, 1), ROLLOUT_AWAITS_REPAIR);
}

static void never_blocks_only_a_daemon_that_the_repair_could_use(void **self)
{
	struct cluster *cluster = *self;

	cluster->input.repair_after = MSEC_NEVER;
	cluster->hosts = E + 1;
	cluster->host[A].obstacle = OBSTACLE_DOWN;
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_NEVER_REPAIRS);
	assert_string_equal(cluster->rollout.host, "a");
	cluster->host[NEW].obstacle = OBSTACLE_TAG;
	assert_int_equal(after(cluster, ROLLOUT_PROBE_FOR), ROLLOUT_CLEAR);
	cluster->host[NEW].obstacle = OBSTACLE_NONE;
	place(cluster, 0, A, POOL_HOST_REMOVED);
	assert_int_equal(after(cluster, 0), ROLLOUT_AWAITS_REPAIR);
}

static void the_pause_blocks_it_until_a_host_returns(void **self)
{
	struct cluster *cluster = *self;

	cluster->hosts = HOSTS;
	cluster->host[A].obstacle = cluster->host[F].obstacle = OBSTACLE_DOWN;
	assert_int_equal(after(cluster, REPAIR_AFTER), ROLLOUT_IS_PAUSED);
	assert_int_equal(cluster->rollout.replaced.count, 0);
	cluster->host[F].obstacle = OBSTACLE_NONE;
	assert_int_equal(after(cluster, 0), ROLLOUT_AWAITS_REPAIR);
}

static void its_request_shortens_any_repair_time_but_never(void **self)
{
	struct cluster *cluster = *self;
	const struct registry *registry = cluster->input.registry;

	assert_int_equal(pool_rollout_repair_after(registry, REPAIR_AFTER), REPAIR_AFTER);
	cluster->host[NEW].requests_repair = true;
	assert_int_equal(pool_rollout_repair_after(registry, REPAIR_AFTER), ROLLOUT_REPAIR_AFTER);
	assert_int_equal(pool_rollout_repair_after(registry, 1), 1);
	assert_true(pool_rollout_repair_after(registry, MSEC_NEVER) == MSEC_NEVER);
	cluster->host[NEW].obstacle = OBSTACLE_DOWN;
	assert_int_equal(pool_rollout_repair_after(registry, REPAIR_AFTER), REPAIR_AFTER);
}

/* ---- drains, removals and destruction ---- */

static void a_drained_replica_moves_if_it_has_a_target_and_its_peers(void **self)
{
	struct cluster *cluster = *self;
	const struct registry *registry = cluster->input.registry;
	const struct id *drained = &cluster->host[A].peer;

	cluster->host[A].obstacle = OBSTACLE_DRAIN;
	assert_int_equal(pool_retirement_prospect(registry, GENERATION, drained), PROSPECT_MOVES);
	assert_int_equal(pool_retirement_prospect(registry, GENERATION + 1, drained), PROSPECT_NO_RECORD);
	cluster->host[B].obstacle = OBSTACLE_DOWN;
	assert_int_equal(pool_retirement_prospect(registry, GENERATION, drained), PROSPECT_AWAITS_HOST);
	cluster->host[NEW].obstacle = OBSTACLE_ROOM;
	assert_int_equal(pool_retirement_prospect(registry, GENERATION, drained), PROSPECT_NO_TARGET);
}

static void only_complete_copies_on_remaining_hosts_count(void **self)
{
	struct cluster *cluster = *self;
	struct pool_record *record = &cluster->record;
	struct id_table removed = {0};

	id_table_put(&removed, &cluster->host[A].peer, cluster);
	record->host[B].state = POOL_HOST_REMOVED;
	record->host[C].state = POOL_HOST_LEAVING;
	assert_null(pool_retirement_last_copy(record, &removed));
	record->host[C].state = POOL_HOST_JOINING;
	assert_ptr_equal(pool_retirement_last_copy(record, &removed), &record->host[A]);
	record->phase = POOL_DESTROYING;
	assert_null(pool_retirement_last_copy(record, &removed));
	id_table_fini(&removed);
}

static bool is_destroyed(const struct cluster *cluster, uint64_t generation)
{
	const struct pool_request probe = pool_lookup_by_generation(&cluster->record.spec, generation);
	struct pool_answer *answer = memory_new(sizeof *answer);
	struct registry_changes changes = {0};

	pool_request_decide(cluster->input.registry, &probe, answer, &changes);
	bool result = pool_lookup_is_destroyed(answer);

	buffer_fini(&changes.encoded);
	memory_free(answer);
	return result;
}

static void a_store_without_a_record_is_destroyed_only_if_it_has_a_tombstone(void **self)
{
	struct cluster *cluster = *self;
	struct registry_changes changes = {0};

	assert_false(is_destroyed(cluster, GENERATION));
	assert_false(is_destroyed(cluster, GENERATION + 1));
	cluster->record.phase = POOL_DESTROYING;
	store(cluster);
	assert_true(is_destroyed(cluster, GENERATION));
	registry_bury(&changes, (struct tombstone){.generation = GENERATION, .time = 1});
	apply(cluster, &changes);
	assert_true(is_destroyed(cluster, GENERATION));
}

static void a_majority_of_the_founders_destroys_an_unfinished_store(void **self)
{
	struct pool_record *record = &((struct cluster *)*self)->record;

	record->host[A].state = POOL_HOST_DELETED;
	record->host[A].voters = pool_voters_unfounded(record);
	assert_false(pool_record_is_destroyed(record));
	record->host[B].state = POOL_HOST_DELETED; /* it may have had a history */
	assert_false(pool_record_is_destroyed(record));
	record->host[B].voters = pool_voters_unfounded(record);
	assert_true(pool_record_is_destroyed(record));
	record->host[B].voters = (struct pool_voters){.digest = 99, .count = 3};
	assert_true(pool_record_is_destroyed(record));
	record->host[C].run = 0; /* so those voters may be later ones, without A */
	assert_false(pool_record_is_destroyed(record));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_complete_pool_delays_only_a_daemon_that_is_joining),
		TEST(it_waits_for_every_step_of_a_repair_and_for_the_last_vote),
		TEST(it_waits_for_a_store_whose_host_was_removed_earlier),
		TEST(a_repair_that_cannot_end_delays_it_only_for_the_probe),
		TEST(hosts_that_it_has_yet_to_meet_do_not_release_it),
		TEST(never_blocks_only_a_daemon_that_the_repair_could_use),
		TEST(the_pause_blocks_it_until_a_host_returns),
		TEST(its_request_shortens_any_repair_time_but_never),
		TEST(a_drained_replica_moves_if_it_has_a_target_and_its_peers),
		TEST(only_complete_copies_on_remaining_hosts_count),
		TEST(a_store_without_a_record_is_destroyed_only_if_it_has_a_tombstone),
		TEST(a_majority_of_the_founders_destroys_an_unfinished_store),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
