/*
 * group_shrunk_test.c - a state that has become small does not stay large on the disk, nor is it read at the next start.
 */
#include "groups_cluster.h"

#include "stores/collections/collection.h"
#include "stores/collections/map_wire.h"
#include "consensus/member/group_internal.h"
#include "consensus/member/group_memory.h"

#define MEMBERS 3            /* with disks; one more comes without */
#define ENTRIES 60
#define SIZE (200u << 10)    /* bytes of an entry */
#define CHUNKS 16            /* of a snapshot that is worth replacing */

static struct state new_map(void)
{
	return collection_new(&(struct collection_shape){.kind = COLLECTION_MAP});
}

static void propose(struct cluster *c, size_t n, struct buffer *command)
{
	uint64_t ticket = ++c->last_ticket;

	group_propose(c->node[n].group, c->now, ticket, buffer_bytes(command));
	CLUSTER_UNTIL(c, cluster_is_ok(c, n, ticket), 5000);
	buffer_clear(command);
}

static void put(struct cluster *c, size_t n, uint32_t number, size_t size)
{
	uint8_t *value = memory_new(size), key[4];
	struct buffer command = {0};

	bytes_put_be32(key, number);
	map_put(&command, bytes_of(key, sizeof key), bytes_of(value, size));
	propose(c, n, &command);
	buffer_fini(&command);
	memory_free(value);
}

/* Every disk has a large snapshot, and whoever comes now fetches one. */
static void fill(struct cluster *c)
{
	cluster_init_empty(c, MEMBERS + 1);
	c->new_state = new_map;
	for (size_t n = 0; n <= MEMBERS; n++) {
		c->node[n].durable = n < MEMBERS;
		c->node[n].compact_entries = 20;
		if (n < MEMBERS)
			cluster_start(c, n);
	}
	CLUSTER_UNTIL(c, cluster_has_voters(c, MEMBERS), 20000);
	for (uint32_t i = 0; i < ENTRIES; i++)
		put(c, 0, i, SIZE);
	for (size_t n = 0; n < MEMBERS; n++)
		CLUSTER_UNTIL(c, c->node[n].disk.meta.chunks >= CHUNKS, 5000);
}

static void clear(struct cluster *c)
{
	struct buffer command = {0};

	map_clear(&command);
	propose(c, 0, &command);
	buffer_fini(&command);
}

static void one_command_that_empties_a_state_empties_the_disk(void **unused)
{
	struct cluster c;

	(void)unused;
	fill(&c);
	clear(&c);
	for (size_t n = 0; n < MEMBERS; n++) {
		CLUSTER_UNTIL(&c, c.node[n].disk.meta.chunks == 1, 5000);
		cluster_stop(&c, n);
		cluster_start(&c, n);
	}
	CLUSTER_UNTIL(&c, cluster_has_voters(&c, MEMBERS), 20000);
	put(&c, 0, 1, 10);
	cluster_fini(&c);
}

static void a_member_without_a_disk_cuts_its_log_no_more_often(void **unused)
{
	struct cluster c;
	uint64_t first;

	(void)unused;
	fill(&c);
	cluster_start(&c, MEMBERS);
	CLUSTER_UNTIL(&c, c.node[MEMBERS].facts[GROUP_RESTORED] == 1, 5000);
	clear(&c);
	cluster_run(&c, 100);
	first = cluster_status(&c, MEMBERS).log_first;
	for (uint32_t i = 0; i < 15; i++)   /* fewer than 20 */
		put(&c, 0, i, 10);
	cluster_run(&c, 100);
	assert_int_equal(cluster_status(&c, MEMBERS).log_first, first);
	cluster_fini(&c);
}

static void a_log_that_grew_during_a_snapshot_is_compacted_without_another_write(void **unused)
{
	struct cluster c;
	size_t slow;
	uint64_t before;

	(void)unused;
	fill(&c);
	slow = (cluster_leader(&c) + 1) % MEMBERS;
	before = c.node[slow].disk.meta.index;
	c.node[slow].disk_delay = 2000;
	for (uint32_t i = 0; i < 70; i++)
		put(&c, cluster_leader(&c), i, 10);
	c.node[slow].disk_delay = 0;
	CLUSTER_UNTIL(&c, c.node[slow].disk.meta.index > before + 50, 10000);
	cluster_fini(&c);
}

/* Lets the disk finish its snapshot at once. The next snapshot takes time again. */
static void finish_snapshot(struct cluster *c, size_t n)
{
	uint64_t before = c->node[n].disk.meta.index;

	c->node[n].disk_delay = 0;
	c->node[n].stored_at = c->now;
	for (int step = 0; step < 5000 && c->node[n].disk.meta.index == before; step++) {
		cluster_pull(c, n);
		if (!cluster_store(c, n))
			group_tick(c->node[n].group, c->now);
	}
	c->node[n].disk_delay = 10;
	c->node[n].stored_at = c->now + 10;
}

/* The leader starts a snapshot for its disk at the index of the one that it has frozen for the joiner. */
static void a_snapshot_for_the_disk_does_not_delay_a_joiner(void **unused)
{
	(void)unused;
	for (msec finish_after = 20; finish_after < 62; finish_after += 9) {
		struct cluster c;

		fill(&c);
		size_t leader = cluster_leader(&c);
		cluster_run(&c, 300);
		c.delay = 5;
		c.node[leader].disk_delay = 100000;
		for (int i = 0; i < 45; i++)
			put(&c, leader, ENTRIES, 10);
		cluster_start(&c, MEMBERS);
		cluster_run(&c, finish_after);
		finish_snapshot(&c, leader);
		CLUSTER_UNTIL(&c, c.node[MEMBERS].facts[GROUP_RESTORED] == 1, 1000);
		cluster_fini(&c);
	}
}

static void start_alone(struct cluster *c, struct state (*new_state)(void))
{
	cluster_init_empty(c, 1);
	c->new_state = new_state;
	c->node[0].durable = true;
	cluster_start(c, 0);
	CLUSTER_UNTIL(c, cluster_has_voters(c, 1), 20000);
}

static void overwrite(struct cluster *c, unsigned mebibytes)
{
	for (unsigned i = 0; i < 2 * mebibytes; i++)
		put(c, 0, 0, 512u << 10);
	cluster_run(c, 100);
}

static unsigned this_turn, most_per_turn;   /* commands applied */

static void count_command(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	(void)self, (void)moment, (void)command, (void)result, (void)changes;
	if (++this_turn > most_per_turn)
		most_per_turn = this_turn;
}

/* The group asks for defragmentation once after each step of applying. */
static bool end_turn(void *self)
{
	(void)self;
	this_turn = 0;
	return false;
}

static struct state new_counting_map(void)
{
	static struct state_ops ops;
	struct state state = new_map();

	ops = *state.ops;
	ops.apply = count_command;
	ops.defragment = end_turn;
	return (struct state){.ops = &ops, .self = state.self};
}

static void a_large_state_is_stored_less_often(void **unused)
{
	struct cluster c;

	(void)unused;
	start_alone(&c, new_map);
	c.node[0].group->kept_chunks = (320u << 20) / SNAPSHOT_CHUNK_SIZE;   /* the log may grow to 20 MiB instead of 16 */
	overwrite(&c, 19);
	assert_int_equal(c.node[0].disk.meta.index, 0);
	overwrite(&c, 2);
	assert_int_not_equal(c.node[0].disk.meta.index, 0);
	cluster_fini(&c);
}

static void a_state_that_only_grows_is_stored_at_geometric_intervals(void **unused)
{
	struct cluster c;

	(void)unused;
	start_alone(&c, new_map);
	c.node[0].group->kept_chunks = (25u << 20) / SNAPSHOT_CHUNK_SIZE;   /* the log may grow by 17/16 of that */
	for (uint32_t i = 0; i < 2 * 26; i++)
		put(&c, 0, i, 512u << 10);
	cluster_run(&c, 100);
	assert_int_equal(c.node[0].disk.meta.index, 0);
	for (uint32_t i = 2 * 26; i < 2 * 28; i++)
		put(&c, 0, i, 512u << 10);
	CLUSTER_UNTIL(&c, c.node[0].disk.meta.index > 0, 5000);
	cluster_fini(&c);
}

static void a_snapshot_that_cannot_fit_waits_for_deletions(void **unused)
{
	struct cluster c;

	(void)unused;
	start_alone(&c, new_map);
	for (uint32_t i = 0; i < 8; i++)
		put(&c, 0, i, 512u << 10);
	c.node[0].group->kept_chunks = (4u << 20) / SNAPSHOT_CHUNK_SIZE;
	group_set_disk(c.node[0].group, &(struct group_disk){.is_measured = true, .used = 10u << 20});
	group_memory_set_disk_space(c.node[0].group, 10u << 20);
	overwrite(&c, 1);
	assert_int_equal(c.node[0].disk.meta.index, 0);
	clear(&c);
	CLUSTER_UNTIL(&c, c.node[0].disk.meta.index > 0, 5000);
	cluster_fini(&c);
}

static void a_log_of_large_entries_is_replayed_in_steps(void **unused)
{
	struct cluster c;
	uint64_t last;

	(void)unused;
	start_alone(&c, new_map);
	overwrite(&c, 10);
	last = c.node[0].group->replica.index;
	cluster_stop(&c, 0);
	most_per_turn = 0;
	c.new_state = new_counting_map;
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, c.node[0].group->replica.index >= last, 20000);
	assert_in_range(most_per_turn, 1, 5);
	cluster_fini(&c);
}

static unsigned steps_left;

static bool count_step(void *self)
{
	(void)self;
	return steps_left > 0 && --steps_left > 0;
}

static struct state new_fragmented_map(void)
{
	static struct state_ops ops;
	struct state state = new_map();

	ops = *state.ops;
	ops.defragment = count_step;
	return (struct state){.ops = &ops, .self = state.self};
}

static void defragmentation_finishes_without_another_write(void **unused)
{
	struct cluster c;

	(void)unused;
	start_alone(&c, new_fragmented_map);
	steps_left = 200;
	put(&c, 0, 1, 10);
	CLUSTER_UNTIL(&c, steps_left == 0, 300);
	cluster_fini(&c);
}

static void only_a_tick_continues_a_long_replay(void **unused)
{
	struct cluster c;
	uint64_t position;

	(void)unused;
	start_alone(&c, new_map);
	overwrite(&c, 3);
	cluster_stop(&c, 0);
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, c.node[0].group->replica.position > 0, 20000);
	position = c.node[0].group->replica.position;
	for (int i = 0; i < 10; i++)
		group_turn(c.node[0].group);
	assert_int_equal(c.node[0].group->replica.position, position);
	assert_int_equal(group_deadline(c.node[0].group), c.now);
	group_tick(c.node[0].group, c.now);
	assert_int_equal(c.node[0].group->replica.position, position + 1);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_tick_continues_a_long_replay),
		cmocka_unit_test(one_command_that_empties_a_state_empties_the_disk),
		cmocka_unit_test(a_member_without_a_disk_cuts_its_log_no_more_often),
		cmocka_unit_test(a_snapshot_for_the_disk_does_not_delay_a_joiner),
		cmocka_unit_test(a_log_that_grew_during_a_snapshot_is_compacted_without_another_write),
		cmocka_unit_test(a_large_state_is_stored_less_often),
		cmocka_unit_test(a_state_that_only_grows_is_stored_at_geometric_intervals),
		cmocka_unit_test(a_snapshot_that_cannot_fit_waits_for_deletions),
		cmocka_unit_test(a_log_of_large_entries_is_replayed_in_steps),
		cmocka_unit_test(defragmentation_finishes_without_another_write),
	};

	return cmocka_run_group_tests_name("group_shrunk", tests, NULL, NULL);
}
