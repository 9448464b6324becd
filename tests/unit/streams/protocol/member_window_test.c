/* How many records a producer gives to group members that run no commands (mesh.h). */
#include "mesh.h"

#include "core/base/minmax.h"
#include "core/wire/skill.h"
#include "streams/ledger/ledger.h"
#include "streams/ledger/member_credit.h"

#define MEMBERS_MAX 24
#define ROUND_TRIP 100 /* msec */

struct member {
	size_t node;
	struct consumer *consumer;
	link_id link;
	uint64_t received, acknowledged;
};

struct scene {
	struct mesh *mesh;
	struct producer *producer;
	struct member member[MEMBERS_MAX];
	size_t members;
};

static void take_facts(struct scene *scene, size_t node, bool *has_facts)
{
	struct streams_fact fact;

	while (streams_next_fact(scene->mesh->node[node].streams, &fact)) {
		for (struct member *member = scene->member; member < scene->member + scene->members; member++) {
			if (fact.kind != CONSUMER_BATCH || fact.consumer != member->consumer)
				continue;
			member->link = fact.link;
			member->received += fact.count;
			mesh_consume(scene->mesh, node, &fact);
		}
		*has_facts = true;
	}
}

static void run(struct scene *scene)
{
	for (bool has_facts = true; has_facts;) {
		has_facts = false;
		mesh_run(scene->mesh);
		for (size_t node = 0; node < MESH_NODES; node++)
			take_facts(scene, node, &has_facts);
	}
	assert_int_equal(scene->mesh->errors, 0);
}

/* The producer retains `count` records of `size` bytes. */
static struct scene scene_new(uint64_t count, size_t size)
{
	struct scene scene = {.mesh = mesh_new(MESH_NODES, 7)};
	struct mesh_node *node = scene.mesh->node;
	uint64_t batch = u64_max(1, 64 * KIB / size);

	scene.producer = producer_new(node->streams, scene.mesh->now,
		&(struct producer_options){.stream = mesh_id(98), .max_stall = MSEC_NEVER, .linger = 5000, .keep = 32 * MIB});
	for (uint64_t first = 0; first < count; first += batch)
		producer_write(node->streams, scene.mesh->now, scene.producer,
			(struct batch){mesh_batch(first, batch, size), batch}, &node->out);
	return scene;
}

static struct member *join(struct scene *scene, unsigned group, uint64_t room, uint64_t room_max)
{
	struct member *member = &scene->member[scene->members];
	struct mesh *mesh = scene->mesh;

	member->node = 1 + scene->members++ % (MESH_NODES - 1);
	member->consumer = consumer_new(mesh->node[member->node].streams, mesh->now,
		&(struct consumer_options){.stream = mesh_id(98),
			.record_max = RECORD_MAX,
			.crew = mesh_id(group),
			.from.kind = ORIGIN_OLDEST,
			.room = room,
			.room_max = room_max});
	consumer_producer_found(mesh->node[member->node].streams, mesh->now, member->consumer, &mesh->node[0].id,
		&mesh->node[member->node].out);
	run(scene);
	return member;
}

/* Acknowledges everything after the delay. Returns the number of records that the member then holds. */
static uint64_t acknowledge(struct scene *scene, struct member *member, msec delay)
{
	struct mesh_node *node = &scene->mesh->node[member->node];

	mesh_sleep(scene->mesh, delay);
	member->acknowledged = member->received;
	consumer_taken(node->streams, member->link, member->acknowledged, &node->out);
	run(scene);
	return member->received - member->acknowledged;
}

static void the_window_doubles_up_to_its_maximum_and_halves_when_records_queue(void **state)
{
	struct scene scene = scene_new(4000, 8);
	struct member *member = join(&scene, 1, 10, 70);

	(void)state;
	assert_int_equal(member->received, 10);
	assert_int_equal(acknowledge(&scene, member, ROUND_TRIP), 20);
	assert_int_equal(acknowledge(&scene, member, 2 * ROUND_TRIP - 1), 40);
	assert_int_equal(acknowledge(&scene, member, ROUND_TRIP), 70);
	assert_int_equal(acknowledge(&scene, member, ROUND_TRIP), 70);
	assert_int_equal(acknowledge(&scene, member, (msec)2 * ROUND_TRIP), 35);
	assert_int_equal(acknowledge(&scene, member, (msec)2 * ROUND_TRIP), 17);
	assert_int_equal(acknowledge(&scene, member, (msec)2 * ROUND_TRIP), 10);
	mesh_free(scene.mesh);
}

static void the_window_is_fixed_unless_the_member_allows_growth(void **state)
{
	struct scene scene = scene_new(4000, 8);

	(void)state;
	assert_int_equal(acknowledge(&scene, join(&scene, 1, 10, 0), ROUND_TRIP), 10);
	mesh_free(scene.mesh);
}

static void a_member_that_is_slow_from_the_start_keeps_its_window(void **state)
{
	struct scene scene = scene_new(4000, 8);

	(void)state;
	assert_int_equal(acknowledge(&scene, join(&scene, 1, 10, 70), MEMBER_CREDIT_DELAY_MAX), 10);
	mesh_free(scene.mesh);
}

static void an_unused_window_does_not_grow(void **state)
{
	struct member_credit credit = member_credit_new(10, 70);

	(void)state;
	member_credit_update(&credit, &(struct credit_sample){.acknowledged = 5, .in_flight = 5, .delay = ROUND_TRIP});
	assert_int_equal(credit.window, 10);
	member_credit_update(&credit, &(struct credit_sample){.acknowledged = 5, .in_flight = 6, .delay = ROUND_TRIP});
	assert_int_equal(credit.window, 15);
}

static void a_stalled_member_with_a_grown_window_does_not_block_its_group(void **state)
{
	struct scene scene = scene_new((uint64_t)2 * LEDGER_OPEN_MAX, 8);
	struct member *stalled = join(&scene, 1, LEDGER_OPEN_MAX / 2, LEDGER_OPEN_MAX);

	(void)state;
	assert_int_equal(acknowledge(&scene, stalled, ROUND_TRIP), LEDGER_OPEN_MAX - 1024);
	struct member *second = join(&scene, 1, 4096, LEDGER_OPEN_MAX);

	assert_int_equal(second->received, 1024);
	assert_int_equal(acknowledge(&scene, second, ROUND_TRIP), 1024);
	mesh_free(scene.mesh);
}

static void stalled_groups_share_one_budget_and_starve_no_other_group(void **state)
{
	const uint64_t size = 64 * KIB, count = 160;
	struct scene scene = scene_new(count, size);
	struct member *last = NULL;
	uint64_t total = 0;

	(void)state;
	for (unsigned group = 0; group < MEMBERS_MAX; group++) {
		last = join(&scene, group, 4096, 0);
		total += last->received;
	}
	assert_int_equal(scene.member[0].received * size, 8 * MIB);
	assert_in_range(total * size, 24 * MIB, 64 * MIB); /* 192 MiB without a budget */
	assert_in_range(last->received * size, size, MIB);
	for (uint64_t round = 0; round < count && last->received < count; round++)
		assert_true(acknowledge(&scene, last, 1) > 0);
	assert_int_equal(last->received, count);
	mesh_free(scene.mesh);
}

static void the_byte_limit_grows_with_the_link(void **state)
{
	const uint64_t size = 64 * KIB;
	struct scene scene = scene_new(400, size);
	struct member *member = join(&scene, 1, 4096, 0);

	(void)state;
	streams_set_growth(scene.mesh->node[0].streams, scene.mesh->wire[0].end[1].id, 4 * MIB);
	assert_int_equal(acknowledge(&scene, member, ROUND_TRIP) * size, 12 * MIB);
	mesh_free(scene.mesh);
}

static void a_member_gets_a_record_that_exceeds_its_share(void **state)
{
	struct scene scene = scene_new(3, 4 * MIB);
	struct member *last = NULL;

	(void)state;
	for (unsigned group = 0; group < 6; group++)
		last = join(&scene, group, 4096, 0);
	assert_int_equal(last->received, 1);
	assert_int_equal(acknowledge(&scene, last, 1), 1);
	mesh_free(scene.mesh);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_window_doubles_up_to_its_maximum_and_halves_when_records_queue),
		cmocka_unit_test(the_window_is_fixed_unless_the_member_allows_growth),
		cmocka_unit_test(a_member_that_is_slow_from_the_start_keeps_its_window),
		cmocka_unit_test(an_unused_window_does_not_grow),
		cmocka_unit_test(a_stalled_member_with_a_grown_window_does_not_block_its_group),
		cmocka_unit_test(stalled_groups_share_one_budget_and_starve_no_other_group),
		cmocka_unit_test(the_byte_limit_grows_with_the_link),
		cmocka_unit_test(a_member_gets_a_record_that_exceeds_its_share),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
