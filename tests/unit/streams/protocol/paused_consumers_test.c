/* A consumer that pauses is disconnected only while it delays another one. */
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

static size_t disconnections_within(struct scene *scene, msec span)
{
	struct streams_fact fact;
	size_t count = 0;

	mesh_run(scene->mesh);
	mesh_sleep(scene->mesh, span);
	while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
		count += fact.kind == PRODUCER_UNSUBSCRIBED && fact.reason == ERROR_TOO_SLOW;
		blob_drop(fact.message);
	}
	return count;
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

static void the_limit_starts_when_another_consumer_is_delayed(void **state)
{
	struct scene scene = scene_with(2, patient);

	(void)state;
	fill(&scene);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE + STALL / 5), 0);
	catch_up(&scene, 2);
	expect_disconnection_after(&scene, STALL);
	assert_true(producer_has_room(scene.producer));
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

static void a_pause_delays_no_consumer_while_the_input_can_continue(void **state)
{
	(void)state;
	for (enum producer_input input = PRODUCER_INPUT_LACKS_SPACE; input <= PRODUCER_INPUT_FAILED; input++) {
		struct scene scene = scene_with(2, patient);

		while (producer_is_drained(scene.producer)) {
			produce(&scene, 1, LARGE);
			catch_up(&scene, 2);
		}
		assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
		producer_set_input(scene.producer, input);
		expect_disconnection_after(&scene, STALL);
		scene_free(&scene);
	}
}

static void a_newcomer_is_delayed_whether_admitted_or_not(void **state)
{
	struct producer_options options = patient;

	(void)state;
	options.waiting_max = 1;
	for (options.subscribers_max = 1; options.subscribers_max <= 2; options.subscribers_max++) {
		struct scene scene = scene_with(1, options);

		fill(&scene);
		assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
		start_consumer(&scene, 2, (struct consumer_options){.room = 0});
		expect_disconnection_after(&scene, STALL);
		scene_free(&scene);
	}
}

static void subscribe_to(struct mesh *mesh, size_t n, struct id stream)
{
	struct mesh_node *node = &mesh->node[n];
	struct consumer *consumer = consumer_new(node->streams, mesh->now,
		&(struct consumer_options){.stream = stream, .record_max = RECORD_MAX});

	consumer_producer_found(node->streams, mesh->now, consumer, &mesh->node[0].id, &node->out);
}

static void another_process_is_delayed_on_another_stream(void **state)
{
	struct scene scene = scene_with(1, patient);
	struct producer_options other = patient;

	(void)state;
	other.stream = mesh_id(99);
	(void)producer_new(scene.mesh->node[0].streams, scene.mesh->now, &other);
	subscribe_to(scene.mesh, 1, other.stream);
	fill(&scene);
	assert_int_equal(disconnections_within(&scene, LONG_PAUSE), 0);
	subscribe_to(scene.mesh, 2, other.stream);
	expect_disconnection_after(&scene, STALL);
	scene_free(&scene);
}

static void a_member_may_pause_until_another_one_is_idle(void **state)
{
	const struct consumer_options member = {.room = 8};
	struct scene scene = scene_with(0, patient);

	(void)state;
	start_consumer(&scene, 1, member);
	mesh_run(scene.mesh);
	produce(&scene, 1, 10);
	end_unread(&scene);
	mesh_settle(scene.mesh);
	assert_true(producer_awaits_paused(scene.producer));
	start_consumer(&scene, 2, member);
	mesh_run(scene.mesh);
	assert_false(producer_awaits_paused(scene.producer));
	scene_free(&scene);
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
		cmocka_unit_test(the_limit_starts_when_another_consumer_is_delayed),
		cmocka_unit_test(a_pause_delays_no_consumer_after_the_end),
		cmocka_unit_test(a_pause_delays_no_consumer_while_the_input_can_continue),
		cmocka_unit_test(a_newcomer_is_delayed_whether_admitted_or_not),
		cmocka_unit_test(another_process_is_delayed_on_another_stream),
		cmocka_unit_test(a_member_may_pause_until_another_one_is_idle),
		cmocka_unit_test(a_given_linger_limits_only_the_final_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
