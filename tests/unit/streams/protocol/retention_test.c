/* Retention in memory: late consumers replay records, and each consumer reads at its own pace (scene.h). */
#include "scene.h"

#include "streams/protocol/streams_internal.h"

static const struct producer_options retaining = {.max_stall = 20000, .linger = 5000, .keep = 1024 * 1024};

static struct consumer_options from(enum origin_kind kind, uint64_t value)
{
	return (struct consumer_options){.from = {kind, value}};
}

static void a_late_consumer_starts_at_the_requested_offset(void **state)
{
	static const struct {
		struct origin from;
		uint64_t next, missed;
	} row[] = {
		{{ORIGIN_OLDEST, 0}, 0, 0},
		{{ORIGIN_NEW, 0}, 30, 0},
		{{ORIGIN_RECORD, 17}, 17, 0},
		{{ORIGIN_RECORD, 99}, 30, 0},
		{{ORIGIN_LAST, 4}, 26, 0},
		{{ORIGIN_LAST, 1000}, 0, 0},
		{{ORIGIN_AGE, 1000000}, 0, 0},
		{{ORIGIN_AGE, 7000}, 10, 0},
		{{ORIGIN_AGE, 1000}, 20, 0},
		{{ORIGIN_USUAL, 0}, 10, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		struct scene scene = scene_new(3, retaining);

		produce(&scene, 10, 20);
		subscribe(&scene, 1, bytes_of(NULL, 0));   /* reads the first ten records and leaves */
		acknowledge(&scene, 1, 10);
		consumer_free(scene.mesh->node[1].streams, scene.consumer[1], &scene.mesh->node[1].out);
		run(&scene);
		mesh_sleep(scene.mesh, 5000);
		produce(&scene, 10, 20);
		mesh_sleep(scene.mesh, 5000);
		produce(&scene, 10, 20);
		assert_true(producer_backlog(scene.producer, scene.mesh->now).records == 20);
		subscribe_with(&scene, 2, from(row[i].from.kind, row[i].from.value));
		assert_true(scene.first[2] == row[i].next && scene.next[2] == 30 && scene.missed[2] == row[i].missed);
		end(&scene);
		assert_true(scene.ended[2]);
		scene_free(&scene);
	}
}

static void a_start_by_age_misses_only_the_dropped_records_of_that_age(void **state)
{
	(void)state;
	for (uint64_t age = 7000; age <= 70000; age *= 10) {
		struct scene scene = scene_new(3, retaining);

		subscribe(&scene, 1, bytes_of(NULL, 0));
		for (int i = 0; i < 4; i++) {
			mesh_sleep(scene.mesh, 5000);
			produce(&scene, 1, 400 * 1024);
			run(&scene);
			acknowledge(&scene, 1, scene.written);
		}
		subscribe_with(&scene, 2, from(ORIGIN_AGE, age));
		assert_true(producer_first(scene.producer) > 0 && scene.next[2] == 4);
		assert_int_equal(scene.missed[2] > 0, age > 7000);
		scene_free(&scene);
	}
}

/* Two consumers start at the end and leave. The older records stay in the backlog for a later consumer. */
static void unread_records_stay_in_the_backlog(void **state)
{
	struct scene scene = scene_new(4, retaining);

	(void)state;
	produce(&scene, 10, 20);
	subscribe_with(&scene, 1, from(ORIGIN_NEW, 0));
	produce(&scene, 5, 20);
	subscribe_with(&scene, 2, from(ORIGIN_NEW, 0));
	for (size_t n = 1; n <= 2; n++) {
		consumer_free(scene.mesh->node[n].streams, scene.consumer[n], &scene.mesh->node[n].out);
		run(&scene);
		assert_true(producer_backlog(scene.producer, scene.mesh->now).records >= 10);
	}
	subscribe_with(&scene, 3, from(ORIGIN_USUAL, 0));
	assert_true(scene.first[3] == 0 && scene.next[3] == 15);
	scene_free(&scene);
}

/* With SLOW_BLOCK, writing stops only when the slow consumer's backlog fills the window. */
static void a_slow_consumer_blocks_only_when_the_window_is_full(void **state)
{
	struct producer_options options = retaining;
	struct scene scene;
	uint64_t large = 1024 * 1024;

	(void)state;
	options.max_stall = MSEC_NEVER;
	scene = scene_new(3, options);
	subscribe(&scene, 1, bytes_of(NULL, 0));
	subscribe(&scene, 2, bytes_of(NULL, 0));
	for (int i = 0; i < 100 && producer_has_room(scene.producer); i++) {
		produce(&scene, 1, large);
		for (int n = 0; n < 3; n++) {   /* only node 2 reads */
			struct streams_fact fact;

			mesh_run(scene.mesh);
			while (streams_next_fact(scene.mesh->node[2].streams, &fact))
				if (fact.kind == CONSUMER_BATCH)
					read_batch(&scene, 2, &fact);
		}
		assert_true(scene.next[2] == scene.written);
		consumer_taken(scene.mesh->node[2].streams, scene.link[2], scene.written, &scene.mesh->node[2].out);
	}
	mesh_run(scene.mesh);
	assert_true(scene.written * large >= STREAM_BACKLOG_BYTES_MAX &&
		scene.written * large < STREAM_BACKLOG_BYTES_MAX + 3 * large);
	for (int i = 0; i < 50 && scene.next[1] < scene.written; i++)
		run(&scene);
	assert_true(scene.next[1] == scene.written && scene.missed[1] == 0);
	acknowledge(&scene, 1, scene.written);
	assert_true(producer_has_room(scene.producer));
	end(&scene);
	assert_true(scene.ended[1] && scene.ended[2]);
	scene_free(&scene);
}

static void other_policies_drop_the_oldest_records_and_report_a_gap(void **state)
{
	(void)state;
	for (int disconnects = 0; disconnects <= 1; disconnects++) {
		struct producer_options options = retaining;
		struct scene scene;

		options.on_slow = disconnects ? SLOW_DISCONNECT : SLOW_DROP;
		scene = scene_new(2, options);
		subscribe(&scene, 1, bytes_of(NULL, 0));
		for (int i = 0; i < 60; i++) {
			assert_true(producer_has_room(scene.producer));
			produce(&scene, 1, 1024 * 1024);
			mesh_run(scene.mesh);
		}
		for (int i = 0; i < 60; i++)
			run(&scene);
		mesh_sleep(scene.mesh, 1000);
		for (int i = 0; i < 60; i++)
			run(&scene);
		assert_true(scene.next[1] == 60 && scene.missed[1] > 10 && scene.missed[1] < (disconnects ? 60 : 30));
		assert_true(scene.resumed[1] == disconnects);
		scene_free(&scene);
	}
}

static uint64_t work(struct scene *scene, size_t n)
{
	struct streams_fact fact;
	uint64_t done = 0;

	mesh_run(scene->mesh);
	while (streams_next_fact(scene->mesh->node[n].streams, &fact)) {
		if (fact.kind == CONSUMER_SUBSCRIBED)
			scene->link[n] = fact.link;
		if (fact.kind == CONSUMER_GAP)
			scene->missed[n] += fact.count;
		if (fact.kind != CONSUMER_BATCH)
			continue;
		for (uint64_t i = 0; i < fact.count; i++)
			consumer_done(scene->mesh->node[n].streams, fact.link, fact.sequence + i, TASK_DONE,
				&scene->mesh->node[n].out);
		done += fact.count;
		mesh_consume(scene->mesh, n, &fact);
		mesh_run(scene->mesh);
	}
	drain_producer(scene);
	return done;
}

static void consumer_lag_is_reported(void **state)
{
	struct scene scene = scene_new(3, retaining);
	size_t large = 1024 * 1024, sent = LINK_OUTSTANDING_MAX / large;

	(void)state;
	subscribe(&scene, 1, bytes_of(NULL, 0));
	produce(&scene, 1, large);
	run(&scene);
	acknowledge(&scene, 1, 1);
	for (size_t i = 0; i < sent + 3; i++) {
		assert_true(producer_behind(scene.producer) / large == (i < sent ? 0 : i - sent));
		produce(&scene, 1, large);
	}
	for (int i = 0; i < 5; i++)
		run(&scene);
	assert_true(producer_behind(scene.producer) == 0 && scene.next[1] == scene.written);
	scene_free(&scene);
}

/* The member's link is always full. It must still get its assigned records, and nothing else. */
static void a_worker_with_large_records_gets_its_own(void **state)
{
	struct consumer_options crew = {.crew = mesh_id(99), .room = 100};
	struct scene scene = scene_new(2, retaining);
	uint64_t done = 0;

	(void)state;
	start_consumer(&scene, 1, crew);
	assert_true(work(&scene, 1) == 0);
	for (int i = 0; i < 24; i++)
		produce(&scene, 1, 1024 * 1024);
	for (int i = 0; i < 24; i++)
		done += work(&scene, 1);
	assert_true(done == 24 && scene.missed[1] == 0);
	end(&scene);
	assert_true(scene.ended[1]);
	scene_free(&scene);
}

/* The gap is reported while the member's link is full of assigned records. */
static void a_slow_member_is_notified_of_expired_records(void **state)
{
	struct producer_options options = retaining;
	struct consumer_options crew = {.crew = mesh_id(99), .room = 12};
	struct scene scene;
	uint64_t done = 0;

	(void)state;
	options.on_slow = SLOW_DROP;
	scene = scene_new(2, options);
	start_consumer(&scene, 1, crew);
	assert_true(work(&scene, 1) == 0);
	for (int round = 0; round < 3; round++) {
		for (int i = 0; i < 60; i++)
			produce(&scene, 1, 1024 * 1024);
		for (int i = 0; i < 10; i++) {
			done += work(&scene, 1);
			streams_ops.check(scene.mesh->node[0].streams);
		}
	}
	for (int i = 0; i < 60; i++)
		done += work(&scene, 1);
	assert_true(scene.missed[1] > 0 && done + scene.missed[1] == scene.written);
	scene_free(&scene);
}

/* The offset survives any time without members. Records that were not retained are reported as a gap. */
static void an_absent_group_keeps_its_offset(void **state)
{
	static const size_t keep[] = {0, 1024 * 1024};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct producer_options options = retaining;
		struct consumer_options crew = {.crew = mesh_id(99), .room = 100};
		struct scene scene;

		options.keep = keep[i];
		scene = scene_new(4, options);
		subscribe(&scene, 3, bytes_of(NULL, 0));   /* keeps the stream moving while the group is away */
		crew.stream = id_hash(bytes_of_text("logs"));
		crew.record_max = RECORD_MAX;
		for (size_t n = 1; n <= 2; n++) {
			struct mesh_node *node = &scene.mesh->node[n];

			scene.consumer[n] = consumer_new(node->streams, scene.mesh->now, &crew);
			consumer_producer_found(node->streams, scene.mesh->now, scene.consumer[n], &scene.mesh->node[0].id,
				&node->out);
			mesh_run(scene.mesh);
			produce(&scene, 10, 20);
			assert_true(work(&scene, n) == (n == 1 || keep[i] == 0 ? 10 : 30));
			assert_true(scene.missed[n] == (n == 1 || keep[i] > 0 ? 0 : 20));
			if (n == 2)
				break;
			cut_link(&scene, n, ERROR_REFUSED);
			mesh_sleep(scene.mesh, 25000);
			assert_int_equal(producer_away(scene.producer), 0);
			produce(&scene, 20, 20);
			run(&scene);
		}
		scene_free(&scene);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_late_consumer_starts_at_the_requested_offset),
		cmocka_unit_test(a_start_by_age_misses_only_the_dropped_records_of_that_age),
		cmocka_unit_test(unread_records_stay_in_the_backlog),
		cmocka_unit_test(a_slow_consumer_blocks_only_when_the_window_is_full),
		cmocka_unit_test(other_policies_drop_the_oldest_records_and_report_a_gap),
		cmocka_unit_test(consumer_lag_is_reported),
		cmocka_unit_test(a_worker_with_large_records_gets_its_own),
		cmocka_unit_test(a_slow_member_is_notified_of_expired_records),
		cmocka_unit_test(an_absent_group_keeps_its_offset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
