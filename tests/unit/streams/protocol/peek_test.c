/* Peeking consumers acknowledge nothing and never slow the producer (scene.h). */
#include "scene.h"

#include "mesh/access/host_certificate.h"

static const struct consumer_options peeking = {.peeks = true, .name = "logs"};

static struct scene scene_with(size_t keep)
{
	struct scene scene = scene_new(3,
		(struct producer_options){.name = "logs",
			.keep = keep,
			.subscribers_max = 1,
			.max_stall = 20000,
			.linger = 5000});

	return scene;
}

static void peeked_records_stay_unmarked_for_the_next_consumer(void **state)
{
	struct scene scene = scene_with(4096);

	(void)state;
	produce(&scene, 10, 20);
	subscribe_with(&scene, 1, peeking);
	acknowledge(&scene, 1, 10);
	assert_true(scene.first[1] == 0 && scene.next[1] == 10 && producer_subscribers(scene.producer) == 0);
	subscribe(&scene, 2, bytes_of(NULL, 0));
	assert_true(scene.first[2] == 0 && scene.next[2] == 10 && scene.again[2] == 0);
	cut_link(&scene, 1, ERROR_IDLE);
	produce(&scene, 5, 20);
	mesh_sleep(scene.mesh, 1000);
	run(&scene);
	assert_true(scene.first[1] == 10 && scene.next[1] == 15);
	scene_free(&scene);
}

static void a_stalled_peek_gets_a_gap_and_does_not_block(void **state)
{
	struct scene scene = scene_with(0);

	(void)state;
	subscribe_with(&scene, 1, peeking);
	for (int i = 0; i < 40; i++) {
		assert_true(producer_has_room(scene.producer) && producer_behind(scene.producer) == 0);
		produce(&scene, 1, MIB);
	}
	end(&scene);
	assert_true(producer_finishes_at(scene.producer) <= scene.mesh->now + 1000);
	for (int i = 0; i < 10; i++)
		run(&scene);
	assert_true(scene.ended[1] && scene.next[1] == 40);
	assert_in_range(scene.missed[1], 1, 39);
	assert_int_equal(producer_outcome(scene.producer, (struct unwritten){.lost = 0}).verdict, VERDICT_COMPLETE);
	scene_free(&scene);
}

static void read_and_work_include_peek(void **state)
{
	static const char *const permission[] = {"peek:stream/logs", "read:stream/logs", "work:*/*", "write:stream/logs",
		"peek:stream/other"};

	(void)state;
	for (size_t i = 0; i < sizeof permission / sizeof *permission; i++) {
		struct host_certificate certificate = {.permission_count = 1, .permission = {bytes_of_text(permission[i])}};
		struct scene scene = scene_with(4096);

		scene.mesh->node[1].certificate = &certificate;
		produce(&scene, 10, 20);
		subscribe_with(&scene, 1, peeking);
		assert_int_equal(scene.next[1], i < 3 ? 10 : 0);
		scene_free(&scene);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(peeked_records_stay_unmarked_for_the_next_consumer),
		cmocka_unit_test(a_stalled_peek_gets_a_gap_and_does_not_block),
		cmocka_unit_test(read_and_work_include_peek),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
