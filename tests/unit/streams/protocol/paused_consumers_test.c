/* A consumer may pause for any time, unless another member of its group could process its records. */
#include "scene.h"

#define STALL ((msec)20000)
#define LONG_PAUSE (20 * STALL)
#define LARGE 100000 /* bytes of a record */

static const struct producer_options patient = {
	.max_stall = STALL, .linger = 5000, .is_linger_default = true, .allows_pauses = true};

static struct scene scene_with(size_t consumers, struct producer_options options)
{
	struct scene scene = scene_new(4, options);

	for (size_t n = 1; n <= consumers; n++)
		subscribe(&scene, n, bytes_of(NULL, 0));
	return scene;
}

/* Only consumer n reads and acknowledges. */
static void catch_up(struct scene *scene, size_t n)
{
	struct mesh_node *node = &scene->mesh->node[n];
	struct streams_fact fact;

	for (mesh_run(scene->mesh); streams_next_fact(node->streams, &fact); mesh_run(scene->mesh)) {
		if (fact.kind != CONSUMER_BATCH)
			continue;
		read_batch(scene, n, &fact);
		consumer_taken(node->streams, scene->link[n], scene->next[n], &node->out);
	}
}

static void fill(struct scene *scene)
{
	while (producer_has_room(scene->producer)) {
		produce(scene, 1, LARGE);
		mesh_run(scene->mesh);
	}
}

static void end_unread(struct scene *scene)
{
	producer_end(scene->mesh->node[0].streams, scene->mesh->now, scene->producer, &scene->mesh->node[0].out);
}

struct reactions {
	size_t disconnections, notices;
};

static struct reactions reactions_within(struct scene *scene, msec span)
{
	struct streams_fact fact;
	struct reactions count = {0};

	mesh_run(scene->mesh);
	mesh_sleep(scene->mesh, span);
	while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
		count.disconnections += fact.kind == PRODUCER_UNSUBSCRIBED && fact.reason == ERROR_TOO_SLOW;
		count.notices += fact.kind == PRODUCER_AWAITS_SLOW && id_equal(&fact.peer, &scene->mesh->node[1].id);
		blob_drop(fact.message);
	}
	return count;
}

static size_t disconnections_within(struct scene *scene, msec span)
{
	return reactions_within(scene, span).disconnections;
}

/* Whether a backlog names consumer 1 as the one that the producer waits for. */
static bool is_named(const struct scene *scene)
{
	for (struct group_backlog row = {.crew = NULL}; producer_next_backlog(scene->producer, scene->mesh->now, &row);)
		if (row.delay.kind == DELAY_SLOW_CONSUMER && id_equal(&row.awaited, &scene->mesh->node[1].id))
			return true;
	return false;
}

static void expect_one_notice(struct scene *scene)
{
	struct reactions reactions = reactions_within(scene, LONG_PAUSE);

	assert_int_equal(reactions.disconnections, 0);
	assert_int_equal(reactions.notices, 1);
	assert_true(is_named(scene));
}

static void expect_disconnection_after(struct scene *scene, msec limit)
{
	assert_int_equal(disconnections_within(scene, limit - 1), 0);
	assert_int_equal(disconnections_within(scene, STALL / 4 + 1), 1);
}

static void a_sole_consumer_may_pause_before_and_after_the_end(void **state)
{
	struct scene scene = scene_with(1, patient);

	(void)state;
	fill(&scene);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
	end_unread(&scene);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
	catch_up(&scene, 1);
	assert_int_equal(scene.next[1], scene.written);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
	scene_free(&scene);
}

static void the_input_waits_for_a_slow_consumer_beside_a_fast_one(void **state)
{
	struct producer_options options = patient;

	(void)state;
	for (options.keep = 0; options.keep <= LARGE; options.keep += LARGE) {
		struct scene scene = scene_with(2, options);

		for (int pause = 0; pause < 2; pause++) {
			fill(&scene);
			catch_up(&scene, 2);
			assert_int_equal(reactions_within(&scene, STALL - 1).notices, 0);
			expect_one_notice(&scene);
			assert_false(producer_has_room(scene.producer));
			catch_up(&scene, 1);
			catch_up(&scene, 2);
			assert_int_equal(scene.next[1], scene.written);
			assert_int_equal(reactions_within(&scene, STALL).notices, 0);
			assert_false(is_named(&scene));
		}
		scene_free(&scene);
	}
}

static void a_slow_plain_consumer_is_named_beside_a_group(void **state)
{
	struct scene scene = scene_with(1, patient);

	(void)state;
	start_consumer(&scene, 2, (struct consumer_options){.crew = mesh_id(99), .room = 8});
	mesh_run(scene.mesh);
	fill(&scene);
	end_unread(&scene);
	expect_one_notice(&scene);
	scene_free(&scene);
}

static void a_pause_delays_no_consumer_after_the_end(void **state)
{
	struct scene scene = scene_with(2, patient);

	(void)state;
	fill(&scene);
	end_unread(&scene);
	catch_up(&scene, 2);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
	scene_free(&scene);
}

static void a_pause_is_not_reported_while_the_input_can_continue(void **state)
{
	(void)state;
	for (enum producer_input input = PRODUCER_INPUT_LACKS_SPACE; input <= PRODUCER_INPUT_FAILED; input++) {
		struct scene scene = scene_with(2, patient);

		while (producer_is_drained(scene.producer)) {
			produce(&scene, 1, LARGE);
			catch_up(&scene, 2);
		}
		assert_int_equal(reactions_within(&scene, LONG_PAUSE).notices, 0);
		producer_set_input(scene.producer, input);
		expect_one_notice(&scene);
		scene_free(&scene);
	}
}

static void a_newcomer_displaces_no_plain_consumer(void **state)
{
	struct producer_options options = patient;

	(void)state;
	options.waiting_max = 1;
	for (options.subscribers_max = 1; options.subscribers_max <= 2; options.subscribers_max++) {
		struct scene scene = scene_with(1, options);

		fill(&scene);
		assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
		start_consumer(&scene, 2, (struct consumer_options){.room = 0});
		assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
		scene_free(&scene);
	}
}

static void a_member_may_pause_until_another_one_is_idle_or_in_line(void **state)
{
	const struct consumer_options member = {.room = 8};
	struct producer_options options = patient;

	(void)state;
	options.waiting_max = 1;
	for (options.subscribers_max = 1; options.subscribers_max <= 2; options.subscribers_max++) {
		struct scene scene = scene_with(0, options);

		start_consumer(&scene, 1, member);
		mesh_run(scene.mesh);
		produce(&scene, 1, 10);
		mesh_settle(scene.mesh);
		assert_true(producer_awaits_paused(scene.producer));
		start_consumer(&scene, 2, member);
		mesh_run(scene.mesh);
		assert_false(producer_awaits_paused(scene.producer));
		scene_free(&scene);
	}
}

static void a_given_linger_limits_only_the_final_wait(void **state)
{
	struct producer_options options = patient;

	(void)state;
	options.is_linger_default = false;
	options.linger = 3 * STALL;
	struct scene scene = scene_with(1, options);

	fill(&scene);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
	end_unread(&scene);
	expect_disconnection_after(&scene, options.linger);
	scene_free(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sole_consumer_may_pause_before_and_after_the_end),
		cmocka_unit_test(the_input_waits_for_a_slow_consumer_beside_a_fast_one),
		cmocka_unit_test(a_slow_plain_consumer_is_named_beside_a_group),
		cmocka_unit_test(a_pause_delays_no_consumer_after_the_end),
		cmocka_unit_test(a_pause_is_not_reported_while_the_input_can_continue),
		cmocka_unit_test(a_newcomer_displaces_no_plain_consumer),
		cmocka_unit_test(a_member_may_pause_until_another_one_is_idle_or_in_line),
		cmocka_unit_test(a_given_linger_limits_only_the_final_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
