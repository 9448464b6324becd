/*
 * group_flow_test.c - members that wait for the memory account, and that release their logs.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "consensus/member/group_memory.h"
#include "consensus/raft/raft_tuning.h"
#include "stores/collections/collection.h"
#include "stores/collections/map_wire.h"

#define MB (UINT64_C(1) << 20)
#define VALUE_SIZE 200000

struct scene {
	struct cluster cluster;
	struct memory_account *account[3];
	size_t leader, follower, third;
};

static struct state new_map(void)
{
	return collection_new(&(struct collection_shape){.kind = COLLECTION_MAP, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}});
}

static void attach(struct scene *scene, size_t n)
{
	group_memory_attach(scene->cluster.node[n].group, scene->account[n]);
	(void)group_memory_set_share(scene->cluster.node[n].group, &(struct memory_share){1024 * MB, 1024 * MB, 16 * MB});
}

static void start(struct scene *scene, uint64_t limit)
{
	struct cluster *c = &scene->cluster;

	cluster_init_empty(c, 3);
	c->new_state = new_map;
	for (size_t n = 0; n < 3; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		cluster_start(c, n);
		scene->account[n] = memory_account_new();
		memory_account_set_limit(scene->account[n], limit);
		attach(scene, n);
	}
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 20000);
	scene->leader = cluster_leader(c);
	scene->follower = (scene->leader + 1) % 3;
	scene->third = (scene->leader + 2) % 3;
}

/* Also checks that no claim is left. */
static void stop(struct scene *scene)
{
	cluster_run(&scene->cluster, 500);
	for (size_t n = 0; n < 3; n++) {
		assert_int_equal(memory_account_total(scene->account[n]), 0);
		assert_int_equal(group_memory_wait(scene->cluster.node[n].group), MEMORY_WAIT_NONE);
		memory_account_drop(scene->account[n]);
	}
	cluster_fini(&scene->cluster);
}

static uint64_t put(struct scene *scene, size_t n, uint32_t key, size_t size)
{
	static const uint8_t value[VALUE_SIZE];
	struct cluster *c = &scene->cluster;
	struct buffer command = {0};

	map_put(&command, bytes_of(&key, sizeof key), bytes_of(value, size));
	group_propose(c->node[n].group, c->now, ++c->last_ticket, buffer_bytes(&command));
	buffer_fini(&command);
	return c->last_ticket;
}

static void put_many(struct scene *scene, size_t count, uint32_t keys)
{
	for (uint32_t i = 0; i < count; i++) {
		uint64_t ticket = put(scene, scene->leader, i % keys, VALUE_SIZE);

		CLUSTER_UNTIL(&scene->cluster, cluster_is_ok(&scene->cluster, scene->leader, ticket), 5000);
	}
}

/* Another group of that member's process takes the reserve of a queue. */
static void occupy(struct memory_claim *claim, struct memory_account *account, enum memory_purpose purpose,
	const struct id *peer)
{
	memory_claim_init(claim, account, purpose, peer);
	assert_true(memory_claim_request(claim, MB, UINT64_MAX));
}

static void release(struct scene *scene, struct memory_claim *claim, size_t n)
{
	struct group *group = scene->cluster.node[n].group;

	assert_int_equal(group_memory_wait(group), MEMORY_WAIT_QUEUED);
	memory_claim_fini(claim);
	assert_int_equal(group_memory_wait(group), MEMORY_WAIT_OVER);
	group_tick(group, scene->cluster.now);
}

static uint64_t position_at(const struct scene *scene, size_t n)
{
	return cluster_status(&scene->cluster, n).position;
}

static void bulk_entries_wait_for_their_follower_only_and_small_ones_do_not(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;
	struct memory_claim other;

	(void)unused;
	start(&scene, 1);
	occupy(&other, scene.account[scene.leader], CLAIM_APPENDS, &c->node[scene.follower].id);
	put(&scene, scene.leader, 0, 100);
	CLUSTER_UNTIL(c, position_at(&scene, scene.follower) == 1, 100);
	put_many(&scene, 3, 3);
	cluster_run(c, 3000);
	assert_int_equal(position_at(&scene, scene.follower), 1);
	assert_int_equal(cluster_leader(c), scene.leader);
	release(&scene, &other, scene.leader);
	CLUSTER_UNTIL(c, position_at(&scene, scene.follower) == 4, 20);
	stop(&scene);
}

static void a_former_leader_leaves_the_queue(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;
	struct memory_claim other;

	(void)unused;
	start(&scene, 1);
	occupy(&other, scene.account[scene.leader], CLAIM_APPENDS, &c->node[scene.follower].id);
	put_many(&scene, 1, 1);
	group_transfer(c->node[scene.leader].group, c->now);
	CLUSTER_UNTIL(c, cluster_leader(c) == scene.third, 5000);
	assert_int_equal(group_memory_wait(c->node[scene.leader].group), MEMORY_WAIT_NONE);
	memory_claim_fini(&other);
	stop(&scene);
}

static void bulk_proposals_wait_at_a_follower(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;
	struct memory_claim other;

	(void)unused;
	start(&scene, 1);
	occupy(&other, scene.account[scene.follower], CLAIM_PROPOSALS, &c->node[scene.leader].id);
	uint64_t ticket = put(&scene, scene.follower, 0, VALUE_SIZE);

	cluster_run(c, 3000);
	assert_int_equal(position_at(&scene, scene.leader), 0);
	release(&scene, &other, scene.follower);
	CLUSTER_UNTIL(c, cluster_is_ok(c, scene.follower, ticket), 20);
	stop(&scene);
}

static void the_smallest_member_bounds_what_a_slow_disk_must_hold(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;

	(void)unused;
	start(&scene, UINT64_MAX);
	(void)group_memory_set_share(c->node[scene.follower].group, &(struct memory_share){20 * MB, 20 * MB, 16 * MB});
	c->node[scene.follower].disk_delay = 2000;
	cluster_run(c, 10);
	put_many(&scene, 20, 1);
	assert_in_range(raft_log_size(group_raft(c->node[scene.follower].group)), VALUE_SIZE, MB + MEMORY_SMALL);
	c->node[scene.follower].disk_delay = 0;
	CLUSTER_UNTIL(c, position_at(&scene, scene.follower) == 20, 10000);
	stop(&scene);
}

static void bulk_writes_wait_for_the_disk_of_a_leader_with_a_full_pool(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;

	(void)unused;
	start(&scene, UINT64_MAX);
	memory_account_set_limit(scene.account[scene.leader], 1);
	(void)group_memory_set_share(c->node[scene.leader].group, &(struct memory_share){20 * MB, 20 * MB, 16 * MB});
	c->node[scene.leader].disk_delay = 200;
	for (size_t i = 0; i < 30; i++) {
		const struct raft *raft = group_raft(c->node[scene.leader].group);

		put_many(&scene, 1, 1);
		assert_in_range(raft_last(raft) - raft_durable(raft), 0, 2 * (MB / VALUE_SIZE + 1));
		uint64_t renewal = put(&scene, scene.leader, 1, 100);

		CLUSTER_UNTIL(c, cluster_is_ok(c, scene.leader, renewal), 10);
	}
	assert_int_equal(cluster_leader(c), scene.leader);
	stop(&scene);
}

static void a_snapshot_waits_for_its_turn_and_arrives_through_a_full_pool(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;
	struct memory_claim other;

	(void)unused;
	start(&scene, 1);
	cluster_stop(c, scene.follower);
	put_many(&scene, 10, 10);
	assert_in_range(raft_log_size(group_raft(c->node[scene.leader].group)), 0, MEMORY_SMALL);
	occupy(&other, scene.account[scene.follower], CLAIM_CHUNKS, NULL);
	cluster_start(c, scene.follower);
	attach(&scene, scene.follower);
	CLUSTER_UNTIL(c, group_memory_wait(c->node[scene.follower].group) == MEMORY_WAIT_QUEUED, 10000);
	release(&scene, &other, scene.follower);
	while (c->node[scene.follower].facts[GROUP_RESTORED] == 0 && c->now < 60000) {
		assert_in_range(memory_account_total(scene.account[scene.follower]), 0, 256 << 10);
		cluster_step(c);
	}
	cluster_expect_equal(c, scene.leader, scene.follower);
	stop(&scene);
}

static void an_idle_group_releases_its_log_within_a_minute(void **unused)
{
	struct scene scene;
	struct cluster *c = &scene.cluster;

	(void)unused;
	start(&scene, UINT64_MAX);
	put_many(&scene, 20, 1);
	cluster_run(c, 20000);
	assert_true(group_memory_use(c->node[scene.leader].group).log > 20 * (uint64_t)VALUE_SIZE);
	cluster_run(c, 40000);
	for (size_t n = 0; n < 3; n++) {
		struct memory_use use = group_memory_use(c->node[n].group);

		assert_in_range(use.log + use.idle_max, 0, 64 << 10);
		assert_in_range(use.tables, 0, 32 << 10);
		assert_in_range(c->node[n].disk.count, 0, 5);
	}
	put_many(&scene, 1, 1);
	assert_int_equal(group_memory_use(c->node[scene.leader].group).idle_max, UINT64_MAX);
	stop(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bulk_entries_wait_for_their_follower_only_and_small_ones_do_not),
		cmocka_unit_test(a_former_leader_leaves_the_queue),
		cmocka_unit_test(bulk_proposals_wait_at_a_follower),
		cmocka_unit_test(the_smallest_member_bounds_what_a_slow_disk_must_hold),
		cmocka_unit_test(bulk_writes_wait_for_the_disk_of_a_leader_with_a_full_pool),
		cmocka_unit_test(a_snapshot_waits_for_its_turn_and_arrives_through_a_full_pool),
		cmocka_unit_test(an_idle_group_releases_its_log_within_a_minute),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
