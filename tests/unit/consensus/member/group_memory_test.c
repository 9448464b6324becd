/*
 * group_memory_test.c - admission to a map whose members have unequal memory.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "consensus/member/client_sessions.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_overflow.h"
#include "consensus/member/group_shrink.h"
#include "consensus/service/memory_budget.h"
#include "consensus/state/disk_budget.h"
#include "core/wire/cbor.h"
#include "stores/collections/collection.h"
#include "stores/collections/map_wire.h"
#include "stores/tree/tree.h"

#define VALUE_SIZE 10000
#define TEN_VALUES UINT64_C(105000) /* bytes */

static const uint8_t value[VALUE_SIZE];

static struct state new_map(void)
{
	return collection_new(&(struct collection_shape){.kind = COLLECTION_MAP, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}});
}

/* Members after the third are observers. Returns a follower. */
static size_t start(struct cluster *c, size_t count)
{
	cluster_init_empty(c, count);
	c->new_state = new_map;
	for (size_t n = 0; n < count; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		c->node[n].preference = n < 3 ? PREFER_NORMAL : PREFER_OBSERVER;
		cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_has_voters(c, 3), 20000);
	return (cluster_leader(c) + 1) % 3;
}

static void limit(struct cluster *c, size_t n, uint64_t ceiling, uint64_t log_max)
{
	(void)group_memory_set_share(c->node[n].group, &(struct memory_share){2 * ceiling, ceiling, log_max});
	cluster_run(c, 100);
}

/* Proposes the first `count` keys for values of this size, all at once. Returns how many were stored. */
static size_t offer_of_size(struct cluster *c, size_t n, size_t count, size_t size)
{
	struct buffer command = {0};
	size_t stored = 0;

	for (size_t key = 0; key < count; key++) {
		const uint32_t name[] = {(uint32_t)size, (uint32_t)key};

		map_put(&command, bytes_of(name, sizeof name), bytes_of(value, size));
		group_propose(c->node[n].group, c->now, ++c->last_ticket, buffer_bytes(&command));
		buffer_fini(&command);
	}
	for (uint64_t ticket = c->last_ticket - count + 1; ticket <= c->last_ticket; ticket++) {
		const struct outcome_told *result = &c->node[n].result[ticket];

		CLUSTER_UNTIL(c, result->answers == 1, 20000);
		assert_true(result->reason == OK || result->reason == ERROR_NO_CAPACITY);
		stored += result->reason == OK;
	}
	return stored;
}

static size_t offer(struct cluster *c, size_t n, size_t count)
{
	return offer_of_size(c, n, count, sizeof value);
}

static void every_member_respects_the_smallest_voter_but_no_observer(void **unused)
{
	struct cluster c;

	(void)unused;
	limit(&c, start(&c, 4), TEN_VALUES, UINT64_MAX);
	limit(&c, 3, 1, UINT64_MAX);
	for (size_t n = 0; n < 3; n++) {
		assert_int_equal(offer(&c, n, 30), 10);
		assert_int_equal(group_memory_use(c.node[n].group).pending, 0);
		cluster_run(&c, 100);
	}
	assert_int_equal(group_memory_use(c.node[3].group).state, group_memory_use(c.node[0].group).state);
	cluster_fini(&c);
}

static void a_joining_copy_limits_nothing_until_it_stays_or_votes(void **unused)
{
	struct cluster c;
	size_t follower = start(&c, 4), leader = cluster_leader(&c);

	(void)unused;
	group_memory_set_binding(c.node[3].group, BINDS_AS_VOTER);
	group_role_prefer(c.node[3].group, c.now, PREFER_NORMAL);
	limit(&c, 3, TEN_VALUES, UINT64_MAX);
	assert_false(group_role(c.node[3].group).is_voter);
	assert_int_equal(offer(&c, leader, 20), 20);
	group_memory_set_binding(c.node[3].group, BINDS_ALWAYS);
	cluster_run(&c, 2000);
	assert_int_equal(group_memory_room(c.node[leader].group), 0);
	group_memory_set_binding(c.node[3].group, BINDS_AS_VOTER);
	cluster_run(&c, 2000);
	assert_int_equal(offer(&c, leader, 30), 30);
	group_role_prefer(c.node[follower].group, c.now, PREFER_OBSERVER);
	CLUSTER_UNTIL(&c, group_role(c.node[3].group).is_voter, 60000);
	cluster_run(&c, 2000);
	assert_int_equal(group_memory_room(c.node[leader].group), 0);
	cluster_fini(&c);
}

static void a_voter_that_is_down_keeps_its_budget_until_it_returns_with_more(void **unused)
{
	struct cluster c;
	size_t small = start(&c, 3), leader = cluster_leader(&c);

	(void)unused;
	limit(&c, small, TEN_VALUES, UINT64_MAX);
	cluster_stop(&c, small);
	cluster_run(&c, 100);
	assert_int_equal(offer(&c, leader, 30), 20);
	cluster_start(&c, small);
	cluster_run(&c, 100);
	assert_int_equal(offer(&c, leader, 30), 30);
	cluster_fini(&c);
}

static void limit_disk(struct cluster *c, size_t n, uint64_t space)
{
	group_memory_set_disk_space(c->node[n].group, space);
	limit(c, n, UINT64_C(1) << 40, UINT64_MAX);
}

static void growth_needs_disk_space_on_a_quorum_of_the_live_voters(void **unused)
{
	struct cluster c;
	size_t small = start(&c, 4), leader = cluster_leader(&c), third = 3 - small - leader;

	(void)unused;
	limit_disk(&c, small, disk_budget_need(TEN_VALUES));
	assert_int_equal(offer(&c, small, 20), 20);
	limit_disk(&c, third, disk_budget_need(3 * TEN_VALUES - VALUE_SIZE));
	assert_in_range(offer(&c, leader, 40), 29, 30); /* a replacement may count until it is applied */
	assert_int_equal(offer(&c, leader, 40), 30);
	for (size_t n = 0; n < 4; n++) {
		cluster_run(&c, 100);
		assert_in_range(group_memory_room(c.node[n].group), 0, VALUE_SIZE);
	}
	assert_int_equal(offer(&c, third, 40), 30); /* those that replace a value */
	limit_disk(&c, third, UINT64_MAX);
	assert_int_equal(offer(&c, leader, 40), 40);
	cluster_stop(&c, third);
	cluster_run(&c, 2000);
	assert_int_equal(group_memory_room(c.node[leader].group), 0);
	cluster_fini(&c);
}

static void stores_leave_each_other_the_disk_space_that_they_need(void **unused)
{
	struct disk_budget budget = {.free = 100};
	struct disk_claim a = {0}, b = {0};

	(void)unused;
	assert_int_equal(disk_budget_claim(&budget, &a, (struct disk_claim){.files = 20, .need = 50}), 120);
	assert_int_equal(disk_budget_claim(&budget, &b, (struct disk_claim){.files = 10, .need = 5}), 80);
	assert_int_equal(disk_budget_claim(&budget, &a, (struct disk_claim){.files = 20, .need = 500}), 120);
	assert_int_equal(disk_budget_claim(&budget, &b, b), 10);
	(void)disk_budget_claim(&budget, &a, (struct disk_claim){0});
	assert_int_equal(disk_budget_claim(&budget, &b, b), 110);
}

/* With 64 bytes, a full map of short entries exceeded the memory limit in a snapshot. */
static void an_entry_counts_with_the_nodes_that_a_snapshot_copies(void **unused)
{
	struct cluster c;
	size_t member = start(&c, 3);

	(void)unused;
	assert_int_equal(offer_of_size(&c, member, 100, 0), 100);
	assert_int_equal(group_memory_use(c.node[member].group).state, 100 * (sizeof(uint64_t) + 96));
	cluster_fini(&c);
}

static void only_the_first_attempt_of_an_entry_is_refused(void **unused)
{
	struct client_entry entry = {.seal.sequence = 1, .owner = 1, .first_ticket = 1, .count = 2};
	struct buffer clear = {0}, put = {0}, both = {0};
	struct cluster c;

	(void)unused;
	limit(&c, start(&c, 3), 1, UINT64_MAX);
	(void)client_sessions_set_demand(c.node[0].group, c.now, 1, MSEC_NEVER);
	cluster_run(&c, 100);
	assert_true(client_sessions_take(c.node[0].group, &entry.seal.grant));
	map_clear(&clear);
	map_put(&put, bytes_of_text("key"), bytes_of_text("value"));
	cbor_put_bytes(&both, buffer_bytes(&clear));
	cbor_put_bytes(&both, buffer_bytes(&put));
	entry.commands = buffer_bytes(&both);
	client_sessions_propose(c.node[0].group, c.now, &entry);
	cluster_run(&c, 100);
	assert_int_equal(c.node[0].result[1].reason, ERROR_GRACEFUL);
	assert_int_equal(c.node[0].result[2].reason, ERROR_NO_CAPACITY);
	assert_int_equal(cluster_status(&c, 0).position, 0);
	entry.seal.is_repeat = true;
	client_sessions_propose(c.node[1].group, c.now, &entry);
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, 1, 2), 1000);
	assert_int_equal(group_memory_use(c.node[1].group).pending, 0);
	buffer_fini(&clear);
	buffer_fini(&put);
	buffer_fini(&both);
	cluster_fini(&c);
}

static void an_idle_log_is_compacted_when_its_share_shrinks(void **unused)
{
	struct cluster c;

	(void)unused;
	(void)start(&c, 3);
	for (int round = 0; round < 5; round++)
		assert_int_equal(offer(&c, 0, 10), 10);
	assert_true(group_memory_use(c.node[0].group).log > 4 * TEN_VALUES);
	limit(&c, 0, TEN_VALUES, TEN_VALUES);
	assert_true(group_memory_use(c.node[0].group).log < TEN_VALUES);
	assert_true(cluster_status(&c, 0).log_first > 5);
	cluster_fini(&c);
}

/* Returns the leader, which has begun a snapshot of 6 MB on a slow disk. */
static size_t begin_slow_snapshot(struct cluster *c)
{
	(void)start(c, 3);
	size_t leader = cluster_leader(c);

	assert_int_equal(offer(c, leader, 600), 600);
	c->node[leader].disk_delay = 20;
	limit(c, leader, 100 * TEN_VALUES, 10 * TEN_VALUES);
	assert_int_equal(c->node[leader].disk.meta.index, 0);
	return leader;
}

static void writes_do_not_outrun_a_slow_snapshot(void **unused)
{
	struct cluster c;
	size_t leader = begin_slow_snapshot(&c), written = 0;

	(void)unused;
	while (c.node[leader].disk.meta.index == 0 && written < 1000)
		written += offer(&c, leader, 5);
	assert_in_range(written, 20, 65);
	cluster_fini(&c);
}

/* An entry weighs several times as much as the command that replaces it. */
static void a_slow_snapshot_retains_few_short_entries(void **unused)
{
	struct cluster c;
	size_t replaced = 0;

	(void)unused;
	(void)start(&c, 3);
	size_t leader = cluster_leader(&c);

	assert_int_equal(offer(&c, leader, 600), 600);
	c.node[leader].disk_delay = 20;
	limit(&c, leader, 100 * TEN_VALUES, 2 * TEN_VALUES);
	while (c.node[leader].disk.meta.index == 0 && replaced < 10000)
		replaced += offer_of_size(&c, leader, 400, 0);
	assert_in_range(replaced, 400, 2 * TEN_VALUES / TREE_ENTRY_WEIGHT);
	cluster_fini(&c);
}

static void a_snapshot_of_cleared_content_is_abandoned(void **unused)
{
	struct buffer clear = {0};
	struct cluster c;
	size_t leader = begin_slow_snapshot(&c);

	(void)unused;
	map_clear(&clear);
	group_propose(c.node[leader].group, c.now, ++c.last_ticket, buffer_bytes(&clear));
	CLUSTER_UNTIL(&c, c.node[leader].disk.meta.index > 0, 5000);
	assert_int_equal(c.node[leader].disk.meta.position, 601);
	buffer_fini(&clear);
	cluster_fini(&c);
}

static void a_lost_announcement_is_repeated(void **unused)
{
	struct cluster c;

	(void)unused;
	(void)start(&c, 3);
	c.loss = 100;
	limit(&c, 1, TEN_VALUES, UINT64_MAX);
	c.loss = 0;
	assert_int_equal(group_memory_room(c.node[0].group), UINT64_MAX);
	CLUSTER_UNTIL(&c, group_memory_room(c.node[0].group) == TEN_VALUES, 25000);
	cluster_fini(&c);
}

static void a_limited_page_has_at_least_one_entry(void **unused)
{
	struct buffer list = {0}, page = {0};
	struct cluster c;

	(void)unused;
	assert_int_equal(offer(&c, start(&c, 3), 20), 20);
	const struct state *map = group_state(c.node[cluster_leader(&c)].group);

	map_list(&list, &(struct map_list){.parts = MAP_PAIRS});
	for (size_t entries = 1; entries <= 10; entries += 9) {
		void *view = NULL;

		map->ops->limit_pages(map->self, entries == 1 ? 1 : TEN_VALUES);
		assert_int_equal(map->ops->read(map, &view, buffer_bytes(&list), &page), OK);
		assert_int_equal(page.size / VALUE_SIZE, entries);
		map->ops->read_end(view);
		buffer_fini(&page);
	}
	buffer_fini(&list);
	cluster_fini(&c);
}

static void a_warning_does_not_flap_at_its_threshold(void **unused)
{
	(void)unused;
	assert_int_equal(memory_budget_warning(79, 100, 0), 0);
	assert_int_equal(memory_budget_warning(80, 100, 0), 80);
	assert_int_equal(memory_budget_warning(76, 100, 80), 80);
	assert_int_equal(memory_budget_warning(75, 100, 80), 0);
	assert_int_equal(memory_budget_warning(918, 100, 80), 920);
	assert_int_equal(memory_budget_warning(917, 100, 920), 920);
	assert_int_equal(memory_budget_warning(999, 1000, 95), 100);
	assert_int_equal(memory_budget_warning(UINT32_MAX, memory_budget_of(UINT64_MAX), 0), 0);
}

static void only_growth_beyond_the_ceiling_and_the_stored_data_is_overflow(void **unused)
{
	struct cluster c;

	(void)unused;
	(void)start(&c, 4);
	limit(&c, 3, TEN_VALUES, UINT64_MAX);
	assert_int_equal(offer(&c, 0, 10), 10);
	cluster_run(&c, 1000);
	assert_int_equal(group_overflow(c.node[3].group), 0);
	assert_int_equal(offer(&c, 0, 20), 20);
	cluster_run(&c, 1000);
	assert_in_range(group_overflow(c.node[3].group), 10 * VALUE_SIZE, TEN_VALUES);
	cluster_stop(&c, 3);
	cluster_start(&c, 3);
	limit(&c, 3, TEN_VALUES, UINT64_MAX);
	CLUSTER_UNTIL(&c, group_memory_use(c.node[3].group).state > 20 * (uint64_t)VALUE_SIZE, 20000);
	assert_int_equal(group_overflow(c.node[3].group), 0);
	cluster_fini(&c);
}

static void a_full_group_that_can_shrink_admits_one_small_command_a_second(void **unused)
{
	struct cluster c;
	size_t n = start(&c, 3);

	(void)unused;
	limit(&c, n, 1, UINT64_MAX);
	assert_int_equal(offer_of_size(&c, n, 3, 10), 0);
	group_shrink_allow(c.node[n].group, true);
	assert_int_equal(offer(&c, n, 1), 0);
	assert_int_equal(offer_of_size(&c, n, 3, 20), 1);
	assert_int_equal(offer_of_size(&c, n, 3, 30), 0);
	cluster_run(&c, SHRINK_EVERY);
	assert_int_equal(offer_of_size(&c, n, 3, 40), 1);
	cluster_fini(&c);
}

static void cleared_entries_count_until_they_are_freed(void **unused)
{
	struct state state = new_map();
	struct buffer command = {0}, result = {0};

	(void)unused;
	for (uint32_t key = 0; key < 20000; key++) {
		buffer_clear(&command);
		map_put(&command, bytes_of(&key, sizeof key), bytes_of(value, 500));
		state.ops->apply(state.self, &(struct state_moment){key + 1, 1}, buffer_bytes(&command), &result, NULL);
		buffer_clear(&result);
	}
	state.ops->clear(state.self);
	assert_int_equal(state.ops->size(state.self), 0);
	assert_true(state_memory(&state) > UINT64_C(20000) * 500);
	while (state.ops->defragment(state.self))
		continue;
	assert_in_range(state_memory(&state), 0, 1 << 20);
	state.ops->free(state.self);
	buffer_fini(&command);
	buffer_fini(&result);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_member_respects_the_smallest_voter_but_no_observer),
		cmocka_unit_test(a_joining_copy_limits_nothing_until_it_stays_or_votes),
		cmocka_unit_test(a_voter_that_is_down_keeps_its_budget_until_it_returns_with_more),
		cmocka_unit_test(growth_needs_disk_space_on_a_quorum_of_the_live_voters),
		cmocka_unit_test(stores_leave_each_other_the_disk_space_that_they_need),
		cmocka_unit_test(an_entry_counts_with_the_nodes_that_a_snapshot_copies),
		cmocka_unit_test(only_the_first_attempt_of_an_entry_is_refused),
		cmocka_unit_test(an_idle_log_is_compacted_when_its_share_shrinks),
		cmocka_unit_test(writes_do_not_outrun_a_slow_snapshot),
		cmocka_unit_test(a_slow_snapshot_retains_few_short_entries),
		cmocka_unit_test(a_snapshot_of_cleared_content_is_abandoned),
		cmocka_unit_test(a_lost_announcement_is_repeated),
		cmocka_unit_test(a_limited_page_has_at_least_one_entry),
		cmocka_unit_test(only_growth_beyond_the_ceiling_and_the_stored_data_is_overflow),
		cmocka_unit_test(a_full_group_that_can_shrink_admits_one_small_command_a_second),
		cmocka_unit_test(cleared_entries_count_until_they_are_freed),
		cmocka_unit_test(a_warning_does_not_flap_at_its_threshold),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
