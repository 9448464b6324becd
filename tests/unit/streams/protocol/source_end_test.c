/* The path fails between END and the producer's confirmation of END_ACK (scene.h). */
#include "scene.h"

#include "streams/protocol/outcome.h"

/* Node 1 has read five records and END, and has acknowledged nothing. */
static struct scene ended_scene(struct consumer_options options)
{
	struct scene scene = scene_new(2, defaults);

	subscribe_with(&scene, 1, options);
	produce(&scene, 5, 20);
	end(&scene);
	assert_true(scene.ended[1]);
	return scene;
}

/* END_ACK is sent, but not delivered yet. */
static void acknowledge_end(struct scene *scene)
{
	consumer_acknowledge(scene->mesh->node[1].streams, scene->link[1], &scene->mesh->node[1].out);
	mesh_settle(scene->mesh);
}

static void assert_confirmed(struct scene *scene)
{
	mesh_sleep(scene->mesh, 2000);
	mesh_expect_none(scene->mesh, 1);
	drain_producer(scene);
	assert_int_equal(consumer_unconfirmed(scene->consumer[1]), 0);
	assert_int_equal(producer_away(scene->producer), 0);
	assert_int_equal(producer_subscribers(scene->producer), 0);
	assert_int_equal(mesh_wires(scene->mesh), 0);
	assert_int_equal(scene->lost, 0);
	assert_int_equal(producer_outcome(scene->producer, (struct unwritten){0}).verdict, VERDICT_COMPLETE);
	assert_int_equal(streams_ops.deadline(scene->mesh->node[1].streams), MSEC_NEVER);
}

static void a_lost_end_ack_is_repeated(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){0});

	(void)state;
	acknowledge_end(&scene);
	cut_link(&scene, 1, ERROR_IDLE);
	assert_int_equal(consumer_unconfirmed(scene.consumer[1]), 1);
	assert_confirmed(&scene);
	scene_free(&scene);
}

static void a_consumer_with_a_limit_repeats_it_too(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){.to = {LIMIT_OFFSET, 5}});

	(void)state;
	acknowledge_end(&scene);
	cut_link(&scene, 1, ERROR_IDLE);
	assert_confirmed(&scene);
	scene_free(&scene);
}

static void a_slow_reader_keeps_the_producer_waiting_on_the_new_link(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){0});

	(void)state;
	cut_link(&scene, 1, ERROR_IDLE);
	for (uint64_t next = 1; next <= 3; next++) {
		mesh_sleep(scene.mesh, defaults.linger - 1000);
		assert_int_equal(producer_subscribers(scene.producer), 1);
		assert_false(producer_is_acknowledged(scene.producer));
		acknowledge(&scene, 1, next);
	}
	acknowledge_end(&scene);
	assert_confirmed(&scene);
	scene_free(&scene);
}

static void a_stopped_consumer_repeats_it_after_failed_dials_and_a_suspicion(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){0});
	struct mesh_node *node = &scene.mesh->node[1], *producer = &scene.mesh->node[0];

	(void)state;
	acknowledge_end(&scene);
	consumer_stop(node->streams, scene.consumer[1], &node->out);
	producer->down = true;
	cut_link(&scene, 1, ERROR_IDLE);
	mesh_sleep(scene.mesh, 1000);
	consumer_producer_doubted(node->streams, scene.mesh->now, scene.consumer[1], &producer->id, &node->out);
	assert_int_equal(consumer_unconfirmed(scene.consumer[1]), 1);
	producer->down = false;
	consumer_producer_found(node->streams, scene.mesh->now, scene.consumer[1], &producer->id, &node->out);
	assert_confirmed(&scene);

	consumer_producer_renewed(node->streams, scene.mesh->now, scene.consumer[1], &producer->id, &node->out);
	mesh_run(scene.mesh);
	assert_int_equal(mesh_wires(scene.mesh), 0);
	scene_free(&scene);
}

static void a_repetition_is_harmless_if_only_the_confirmation_was_lost(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){0});
	size_t wire = mesh_wire_of(scene.mesh, 1);

	(void)state;
	acknowledge_end(&scene);
	assert_true(mesh_deliver(scene.mesh, wire, 1));
	assert_int_equal(producer_subscribers(scene.producer), 0);
	mesh_cut(scene.mesh, wire, ERROR_IDLE, ERROR_IDLE);
	assert_confirmed(&scene);
	scene_free(&scene);
}

static void a_producer_that_has_exited_is_not_dialled_again(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){0});

	(void)state;
	acknowledge_end(&scene);
	mesh_cut(scene.mesh, mesh_wire_of(scene.mesh, 1), ERROR_REFUSED, ERROR_IDLE);
	assert_int_equal(consumer_unconfirmed(scene.consumer[1]), 0);
	assert_int_equal(streams_ops.deadline(scene.mesh->node[1].streams), MSEC_NEVER);
	scene_free(&scene);
}

static void the_records_of_a_restarted_producer_are_read_and_not_acknowledged(void **state)
{
	struct scene scene = ended_scene((struct consumer_options){0});
	struct mesh_node *node = &scene.mesh->node[0];
	struct producer_options options = defaults;

	(void)state;
	acknowledge_end(&scene);
	cut_link(&scene, 1, ERROR_IDLE);
	streams_free(node->streams);
	node->streams = mesh_new_streams(scene.mesh, 0, 99);
	options.stream = id_hash(bytes_of_text("logs"));
	scene.producer = producer_new(node->streams, scene.mesh->now, &options);
	scene.written = 0;
	scene.ended[1] = false;
	mesh_sleep(scene.mesh, 1000);
	produce(&scene, 3, 20);
	end(&scene);
	assert_true(!scene.resumed[1] && scene.next[1] == 3 && scene.ended[1]);
	assert_false(producer_is_acknowledged(scene.producer));
	acknowledge_end(&scene);
	assert_confirmed(&scene);
	scene_free(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lost_end_ack_is_repeated),
		cmocka_unit_test(a_consumer_with_a_limit_repeats_it_too),
		cmocka_unit_test(a_slow_reader_keeps_the_producer_waiting_on_the_new_link),
		cmocka_unit_test(a_stopped_consumer_repeats_it_after_failed_dials_and_a_suspicion),
		cmocka_unit_test(a_repetition_is_harmless_if_only_the_confirmation_was_lost),
		cmocka_unit_test(a_producer_that_has_exited_is_not_dialled_again),
		cmocka_unit_test(the_records_of_a_restarted_producer_are_read_and_not_acknowledged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
