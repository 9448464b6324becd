/* A producer that restarts from a persisted log. The test simulates the disk (scene.h). */
#include "scene.h"

#include "core/base/rng.h"
#include "streams/ledger/ledger.h"
#include "streams/protocol/stream_wire.h"

#define START(n) ((uint64_t)(n) << 32 | 77 * (n))

/* The simulated disk. Its records are generated from their offsets by mesh_batch. */
struct disk {
	struct stream_run run[8];
	size_t runs;
	uint64_t first;
	uint64_t bad, bad_count;   /* records that cannot be read */
	struct buffer offsets;
	unsigned requests;
	bool is_spool;
	uint64_t tries_max;
};

static struct producer_options stored = {.max_stall = 20000, .linger = 5000, .keep = 1024};

/* Starts or restarts the producer at node 0. Only the disk survives a restart. */
static void start(struct scene *scene, struct disk *disk)
{
	struct mesh_node *node = &scene->mesh->node[0];
	struct past past = {.first = disk->first,
		.next = scene->written,
		.run = disk->run,
		.is_spool = disk->is_spool,
		.offsets = buffer_bytes(&disk->offsets)};
	struct producer_options options = stored;

	disk->run[disk->runs] = (struct stream_run){START(disk->runs + 1), scene->written};
	past.runs = ++disk->runs;
	options.stream = id_hash(bytes_of_text("logs"));
	options.past = &past;
	options.tries_max = disk->tries_max;
	if (scene->producer != NULL)
		producer_free(node->streams, scene->producer, &node->out);
	scene->producer = producer_new(node->streams, scene->mesh->now, &options);
	assert_true(producer_written(scene->producer) == scene->written);
}

static void answer(struct scene *scene, struct disk *disk, const struct streams_fact *fact)
{
	struct mesh_node *node = &scene->mesh->node[0];
	uint64_t from = fact->sequence - fact->sequence % 10, count = scene->written - from < 10 ? scene->written - from : 10;

	disk->requests++;
	if (fact->kind == PRODUCER_SOUGHT)
		producer_sought(node->streams, scene->mesh->now, fact->link, scene->written - (uint64_t)fact->age / 1000,
			&node->out);
	else if (fact->sequence >= disk->bad && fact->sequence < disk->bad + disk->bad_count)
		producer_supply(node->streams, scene->mesh->now, scene->producer,
			(struct supply){NULL, disk->bad_count, disk->bad, .stamps = NULL}, &node->out);
	else
		producer_supply(node->streams, scene->mesh->now, scene->producer,
			(struct supply){mesh_batch(from, count, 20), count, from, .stamps = NULL}, &node->out);
	streams_ops.check(node->streams);
}

/* Like run(), but also serves disk reads. */
static void run_with(struct scene *scene, struct disk *disk)
{
	struct streams_fact fact;
	bool again = true;

	while (again) {
		again = false;
		mesh_run(scene->mesh);
		while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
			again = true;
			scene->lost += fact.lost;
			if (fact.kind == PRODUCER_WANTED || fact.kind == PRODUCER_SOUGHT)
				answer(scene, disk, &fact);
			blob_drop(fact.message);
		}
	}
	run(scene);
}

static void a_late_consumer_replays_from_disk(void **state)
{
	static const struct {
		struct origin from;
		uint64_t first, missed;
	} row[] = {{{ORIGIN_OLDEST, 0}, 20, 0}, {{ORIGIN_RECORD, 5}, 5, 15 + 7}, {{ORIGIN_RECORD, 123}, 123, 0},
		{{ORIGIN_AGE, 44000}, 956, 0}, {{ORIGIN_NEW, 0}, 1000, 0}, {{ORIGIN_USUAL, 0}, 20, 0}};

	(void)state;
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		struct disk disk = {.first = 20, .bad = 50, .bad_count = 7};
		struct scene scene = {.mesh = mesh_new(2, 7), .written = 1000};

		start(&scene, &disk);
		start_consumer(&scene, 1, (struct consumer_options){.from = row[i].from});
		run_with(&scene, &disk);
		produce(&scene, 5, 20);
		run_with(&scene, &disk);
		assert_true(scene.first[1] == row[i].first && scene.next[1] == 1005);
		assert_true(scene.missed[1] == row[i].missed + (row[i].first == 20 ? 7 : 0));
		assert_true(disk.requests > 0 || row[i].first == 1000);
		end(&scene);
		assert_true(scene.ended[1]);
		scene_free(&scene);
	}
}

static void a_consumer_resumes_across_restarts_and_detects_a_restore(void **state)
{
	struct disk disk = {.runs = 0};
	struct scene scene = {.mesh = mesh_new(2, 7)};
	struct mesh_node *node = &scene.mesh->node[1];
	struct streams_fact fact;

	(void)state;
	start(&scene, &disk);
	start_consumer(&scene, 1, (struct consumer_options){.from = {ORIGIN_USUAL, 0}});
	for (int i = 0; i < 4; i++) {
		produce(&scene, 10, 20);
		run_with(&scene, &disk);
		start(&scene, &disk);
		produce(&scene, 10, 20);   /* before the consumer reconnects */
		run_with(&scene, &disk);
		consumer_producer_renewed(node->streams, scene.mesh->now, scene.consumer[1], &scene.mesh->node[0].id,
			&node->out);
		mesh_sleep(scene.mesh, 3000);
		run_with(&scene, &disk);
		assert_true(scene.next[1] == scene.written && scene.missed[1] == 0);
	}
	/* Restore the disk from a backup of the second run. */
	disk.runs = 2;
	scene.written = 30;
	start(&scene, &disk);
	run_with(&scene, &disk);
	consumer_producer_renewed(node->streams, scene.mesh->now, scene.consumer[1], &scene.mesh->node[0].id, &node->out);
	mesh_sleep(scene.mesh, 3000);
	do
		assert_true(streams_next_fact(node->streams, &fact));
	while (fact.kind != CONSUMER_SUBSCRIBED);
	assert_true(fact.is_older && !fact.resumes);
	scene_free(&scene);
}

/* Acknowledges a random subset of the assigned records. */
static void work(struct scene *scene, struct disk *disk, struct rng *rng, unsigned *done)
{
	struct mesh_node *node = &scene->mesh->node[1];
	struct streams_fact fact;

	for (int i = 0; i < 3; i++) {
		mesh_run(scene->mesh);
		while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
			if (fact.kind == PRODUCER_WANTED)
				answer(scene, disk, &fact);
			blob_drop(fact.message);
		}
		mesh_run(scene->mesh);
		while (streams_next_fact(node->streams, &fact)) {
			for (uint64_t n = fact.sequence; fact.kind == CONSUMER_BATCH && n < fact.sequence + fact.count; n++) {
				assert_int_equal(done[n], 0);
				if (rng_below(rng, 3) == 0)
					continue;
				done[n]++;
				consumer_done(node->streams, fact.link, n, TASK_DONE, &node->out);
			}
			if (fact.kind == CONSUMER_BATCH)
				mesh_consume(scene->mesh, 1, &fact);
		}
	}
	mesh_run(scene->mesh);
}

static void a_group_resumes_with_its_unfinished_records(void **state)
{
	struct disk disk = {.runs = 0};
	struct scene scene = {.mesh = mesh_new(2, 7), .written = 200};
	struct mesh_node *node = &scene.mesh->node[1];
	struct consumer_options crew = {.crew = mesh_id(99), .room = 60};
	unsigned done[200] = {0}, all = 0;
	struct rng rng;

	(void)state;
	rng_init(&rng, 3);
	for (int life = 0; life < 60 && all < 200; life++) {
		disk.runs = disk.runs < 7 ? disk.runs : 6;
		start(&scene, &disk);
		start_consumer(&scene, 1, crew);
		work(&scene, &disk, &rng, done);
		buffer_clear(&disk.offsets);
		producer_encode_offsets(scene.producer, &disk.offsets);
		consumer_free(node->streams, scene.consumer[1], &node->out);
		mesh_run(scene.mesh);
		all = 0;
		for (size_t n = 0; n < 200; n++)
			all += done[n];
	}
	assert_int_equal(all, 200);
	buffer_fini(&disk.offsets);
	scene_free(&scene);
}

/* The disk read completes after the producer has stopped waiting for the group. */
static void an_absent_group_repeats_its_disk_read(void **state)
{
	struct disk disk = {.runs = 0};
	struct scene scene = {.mesh = mesh_new(3, 7), .written = 200};
	struct consumer_options crew = {.crew = mesh_id(99), .room = 60};
	struct streams_fact fact, wanted = {.count = 0};
	unsigned done[300] = {0}, all = 0;
	struct rng rng;

	(void)state;
	rng_init(&rng, 3);
	start(&scene, &disk);
	start_consumer(&scene, 1, crew);
	mesh_run(scene.mesh);
	while (streams_next_fact(scene.mesh->node[0].streams, &fact))
		if (fact.kind == PRODUCER_WANTED)
			wanted = fact;
	assert_true(wanted.kind == PRODUCER_WANTED);
	cut_link(&scene, 1, ERROR_REFUSED);
	produce(&scene, 1, 20);
	mesh_sleep(scene.mesh, 25000);
	assert_int_equal(producer_away(scene.producer), 0);
	answer(&scene, &disk, &wanted);
	consumer_free(scene.mesh->node[1].streams, scene.consumer[1], &scene.mesh->node[1].out);
	start_consumer(&scene, 1, crew);
	for (int i = 0; i < 20; i++)
		work(&scene, &disk, &rng, done);
	for (size_t n = 0; n < 300; n++)
		all += done[n];
	assert_true(all > 50);
	scene_free(&scene);
}

/* A plain consumer left offsets 2 to 19. Other readers finished all 20 records, but acknowledged only some of them. */
static void the_filtered_backlog_of_an_absent_consumer_is_unprocessed_until_it_is_deleted(void **state)
{
	static const struct {
		bool is_spool, stops_early;
		uint64_t acknowledged, lost;
	} row[] = {{true, false, 5, 15}, {true, true, 5, 15}, {true, false, 0, 18}, {true, false, 20, 0}, {false, false, 5, 0}};

	(void)state;
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		struct disk disk = {.is_spool = row[i].is_spool};
		struct scene scene = {.mesh = mesh_new(2, 7), .written = 20};
		struct mesh_node *node = &scene.mesh->node[0];
		struct stream_outcome outcome;
		struct ledger ledger;

		ledger_init(&ledger, 0, 20);
		absent_readers_add(&ledger.absent, 9, NULL, (struct range){2, 20})->is_awaited = true;
		ranges_add(&ledger.finished, 0, 20);
		ranges_add(&ledger.acknowledged, 0, row[i].acknowledged);
		ledger_encode(&ledger, &disk.offsets);
		ledger_fini(&ledger);
		start(&scene, &disk);
		assert_int_equal(producer_deletion_limits(scene.producer, scene.mesh->now, DELETE_BY_AGE).needed, 2);
		if (row[i].stops_early)
			producer_shut_down(node->streams, scene.mesh->now, scene.producer, &node->out);
		mesh_sleep(scene.mesh, 30000);
		producer_retained_from(node->streams, scene.mesh->now, scene.producer, 0, &node->out);
		struct deletion_limits limits = producer_deletion_limits(scene.producer, scene.mesh->now, DELETE_FINISHED);
		assert_true(limits.needed == 20 && limits.wanted == 2);
		outcome = producer_outcome(scene.producer, (struct unwritten){.lost = 0});
		assert_true(outcome.lost == 0 && outcome.unprocessed == row[i].lost);
		drain_producer(&scene);
		producer_retained_from(node->streams, scene.mesh->now, scene.producer, 20, &node->out);
		assert_int_equal(mesh_expect(scene.mesh, 0, PRODUCER_BACKLOG_RELEASED).untaken, 18);
		outcome = producer_outcome(scene.producer, (struct unwritten){.lost = 0});
		assert_int_equal(outcome.unprocessed, 0);
		assert_int_equal(outcome.lost, row[i].lost);
		assert_int_equal(outcome.verdict, row[i].lost > 0 ? VERDICT_INCOMPLETE : VERDICT_COMPLETE);
		buffer_fini(&disk.offsets);
		scene_free(&scene);
	}
}

/* Node 1 is a plain consumer that has acknowledged 10 of 20 records. Node 2 is slower, and is a group or a plain consumer. */
static void a_stop_stores_every_lagging_consumer_not_only_the_slowest(void **state)
{
	(void)state;
	for (int is_group = 0; is_group <= 1; is_group++) {
		struct disk disk = {.is_spool = true};
		struct scene scene = {.mesh = mesh_new(3, 7)};
		struct mesh_node *node = &scene.mesh->node[0];
		struct consumer_options group = {.crew = mesh_id(99), .room = 60}, plain = {.room = 0};
		struct ledger ledger;

		start(&scene, &disk);
		subscribe_with(&scene, 1, plain);
		subscribe_with(&scene, 2, is_group ? group : plain);
		produce(&scene, 20, 20);
		run_with(&scene, &disk);
		acknowledge(&scene, 1, 10);
		producer_shut_down(node->streams, scene.mesh->now, scene.producer, &node->out);
		producer_encode_offsets(scene.producer, &disk.offsets);

		ledger_init(&ledger, 0, 20);
		assert_true(ledger_decode(&ledger, buffer_bytes(&disk.offsets)));
		assert_int_equal(ledger.interrupted, 0);
		assert_int_equal(ledger.absent.count, 2 - is_group);
		assert_int_equal(ledger.absent.reader[1 - is_group].backlog.first, 10);
		ledger_fini(&ledger);
		buffer_fini(&disk.offsets);
		scene_free(&scene);
	}
}

static void a_new_consumer_starts_at_the_end_beside_one_that_answers(void **state)
{
	(void)state;
	for (int is_silent = 0; is_silent <= 1; is_silent++) {
		struct disk disk = {.is_spool = true};
		struct scene scene = {.mesh = mesh_new(3, 7)};

		start(&scene, &disk);
		subscribe(&scene, 1, bytes_of(NULL, 0));
		produce(&scene, 20, 20);
		run_with(&scene, &disk);
		acknowledge(&scene, 1, 5);
		scene.mesh->hold_acks = is_silent;
		subscribe(&scene, 2, bytes_of(NULL, 0));
		mesh_sleep(scene.mesh, is_silent ? 1000 : 10);
		run_with(&scene, &disk);
		assert_int_equal(scene.first[2], is_silent ? 5 : 20);
		assert_int_equal(scene.again[2], is_silent ? 15 : 0);
		assert_true(scene.missed[1] == 0 && scene.mesh->errors == 0);
		scene_free(&scene);
	}
}

/* Only version 0.5 sends SPARE. */
static void a_spool_keeps_what_a_consumer_acknowledges_after_spare(void **state)
{
	(void)state;
	for (int spares = 0; spares <= 1; spares++) {
		struct disk disk = {.is_spool = true};
		struct scene scene = {.mesh = mesh_new(3, 7)};

		start(&scene, &disk);
		scene.mesh->inserted = spares ? stream_wire_spare() : NULL;
		subscribe(&scene, 1, bytes_of(NULL, 0));
		produce(&scene, 20, 20);
		run_with(&scene, &disk);
		acknowledge(&scene, 1, 20);
		subscribe(&scene, 2, bytes_of(NULL, 0));
		mesh_sleep(scene.mesh, 1000);
		run_with(&scene, &disk);
		assert_int_equal(scene.first[2], spares ? 0 : 20);
		assert_true(scene.next[2] == 20 && scene.mesh->errors == 0);
		scene_free(&scene);
	}
}

static void a_stop_counts_expired_records_that_only_memory_has(void **state)
{
	struct disk disk = {.runs = 0};
	struct scene scene = {.mesh = mesh_new(2, 7)};
	struct mesh_node *node = &scene.mesh->node[0];

	(void)state;
	start(&scene, &disk);
	subscribe_with(&scene, 1, (struct consumer_options){.crew = mesh_id(99), .room = 60});
	produce(&scene, 20, 20);
	run_with(&scene, &disk);
	producer_retained_from(node->streams, scene.mesh->now, scene.producer, 15, &node->out);
	assert_int_equal(producer_backlog(scene.producer, scene.mesh->now).records, 20);
	producer_shut_down(node->streams, scene.mesh->now, scene.producer, &node->out);
	assert_int_equal(producer_backlog(scene.producer, scene.mesh->now).records, 5);
	scene_free(&scene);
}

/* ---- failed records ---- */

#define JOBS 20
#define POISON 3

/* A new member of the group works until nothing arrives, and leaves. It fails the offset `bad`. Returns how many it got. */
static uint64_t work_off(struct scene *scene, struct disk *disk, uint64_t bad)
{
	struct mesh_node *node = &scene->mesh->node[1];
	struct streams_fact fact;
	uint64_t received = 0;

	start_consumer(scene, 1, (struct consumer_options){.crew = mesh_id(99), .room = 60});
	for (int i = 0; i < JOBS; i++) {
		mesh_run(scene->mesh);
		while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
			assert_int_not_equal(fact.kind, PRODUCER_GAVE_UP);
			if (fact.kind == PRODUCER_WANTED)
				answer(scene, disk, &fact);
			blob_drop(fact.message);
		}
		while (streams_next_fact(node->streams, &fact)) {
			scene->ended[1] |= fact.kind == CONSUMER_ENDED;
			if (fact.kind != CONSUMER_BATCH)
				continue;
			received += fact.count;
			for (uint64_t n = fact.sequence; n < fact.sequence + fact.count; n++)
				consumer_done(node->streams, fact.link, n, n == bad ? TASK_FAILED : TASK_DONE, &node->out);
			mesh_consume(scene->mesh, 1, &fact);
		}
	}
	consumer_free(node->streams, scene->consumer[1], &node->out);
	run_with(scene, disk);
	return received;
}

static struct scene scene_with_failed_record(struct disk *disk)
{
	struct scene scene = {.mesh = mesh_new(3, 7), .written = JOBS};

	disk->tries_max = 1;
	start(&scene, disk);
	assert_int_equal(work_off(&scene, disk, POISON), JOBS);
	return scene;
}

static void restart(struct scene *scene, struct disk *disk)
{
	buffer_clear(&disk->offsets);
	producer_encode_offsets(scene->producer, &disk->offsets);
	start(scene, disk);
	buffer_fini(&disk->offsets);
}

static struct group_backlog first_group(const struct scene *scene)
{
	struct group_backlog group = {.crew = NULL};

	assert_true(producer_next_backlog(scene->producer, scene->mesh->now, &group));
	return group;
}

static uint64_t needed(const struct scene *scene, enum deletion_rule rule)
{
	return producer_deletion_limits(scene->producer, MSEC_NEVER, rule).needed;
}

static void a_failed_record_is_kept_across_restarts_until_it_is_retried(void **state)
{
	struct disk disk = {.is_spool = true};
	struct scene scene = scene_with_failed_record(&disk);
	const struct id name = mesh_id(99);

	(void)state;
	for (int life = 0; life < 2; life++) {
		struct group_backlog group = first_group(&scene);

		assert_true(group.failed == 1 && group.kept == 1 && group.blocked == 0 && group.records == 0);
		assert_int_equal(needed(&scene, DELETE_FINISHED), POISON);
		assert_int_equal(work_off(&scene, &disk, POISON), 0);
		restart(&scene, &disk);
	}
	assert_int_equal(producer_retry_group(scene.producer, &name), 1);
	assert_int_equal(work_off(&scene, &disk, JOBS), 1);
	assert_int_equal(first_group(&scene).failed, 0);
	assert_int_equal(needed(&scene, DELETE_FINISHED), JOBS);
	scene_free(&scene);
}

static void a_failed_record_lets_the_stream_end_but_not_complete_until_it_is_dismissed(void **state)
{
	struct disk disk = {.is_spool = true};
	struct scene scene = scene_with_failed_record(&disk);
	const struct id name = mesh_id(99);

	(void)state;
	end(&scene);
	assert_int_equal(work_off(&scene, &disk, POISON), 0);
	assert_true(scene.ended[1]);
	restart(&scene, &disk);
	end(&scene);
	struct stream_outcome outcome = producer_outcome(scene.producer, (struct unwritten){.lost = 0});

	assert_true(outcome.verdict == VERDICT_INCOMPLETE && outcome.kept == 1 && outcome.lost + outcome.unprocessed == 0);
	assert_true(producer_finishes_at(scene.producer) <= scene.mesh->now);
	producer_dismiss(scene.producer, &name, 0, 1);
	assert_int_equal(producer_outcome(scene.producer, (struct unwritten){.lost = 0}).verdict, VERDICT_COMPLETE);
	assert_int_equal(needed(&scene, DELETE_FINISHED), JOBS);
	scene_free(&scene);
}

static void retention_does_not_wait_for_a_failed_record(void **state)
{
	struct disk disk = {.is_spool = false};
	struct scene scene = scene_with_failed_record(&disk);
	struct mesh_node *node = &scene.mesh->node[0];

	(void)state;
	assert_int_equal(needed(&scene, DELETE_BY_SIZE), JOBS);
	producer_retained_from(node->streams, scene.mesh->now, scene.producer, POISON, &node->out);
	assert_int_equal(first_group(&scene).kept, 1);
	producer_retained_from(node->streams, scene.mesh->now, scene.producer, POISON + 1, &node->out);
	assert_true(first_group(&scene).failed == 0 && first_group(&scene).lost == 1);
	scene_free(&scene);
}

static void a_spool_needs_the_backlog_of_an_absent_group_that_another_reader_has_acknowledged(void **state)
{
	struct disk disk = {.is_spool = true};
	struct scene scene = {.mesh = mesh_new(3, 7), .written = JOBS};

	(void)state;
	start(&scene, &disk);
	assert_int_equal(work_off(&scene, &disk, JOBS), JOBS);
	mesh_sleep(scene.mesh, 2 * stored.max_stall);
	subscribe(&scene, 2, bytes_of(NULL, 0));
	produce(&scene, JOBS, 20);
	run_with(&scene, &disk);
	acknowledge(&scene, 2, scene.written);
	assert_int_equal(needed(&scene, DELETE_FINISHED), JOBS);
	scene_free(&scene);
}

static void a_spool_refuses_a_new_group_instead_of_deleting_the_backlog_of_an_absent_one(void **state)
{
	struct disk disk = {.is_spool = true};
	struct scene scene = {.mesh = mesh_new(3, 7), .written = JOBS};
	struct ledger ledger;
	size_t groups = 0;

	(void)state;
	ledger_init(&ledger, 0, JOBS);
	for (uint64_t n = 0; n < STREAM_NAMES_MAX + 2; n++) {
		struct account *group = ledger_open_account(&ledger, n == 1 ? JOBS : 0, NULL);

		group->is_group = true;
		bytes_put_be64(group->name.byte, n + 1);
	}
	ledger_encode(&ledger, &disk.offsets);
	start(&scene, &disk);
	mesh_sleep(scene.mesh, 2 * stored.max_stall);
	for (struct group_backlog group = {.crew = NULL}; producer_next_backlog(scene.producer, scene.mesh->now, &group);
		groups++)
		assert_int_equal(group.records, JOBS);
	assert_int_equal(groups, STREAM_NAMES_MAX + 1);
	assert_int_equal(work_off(&scene, &disk, JOBS), 0);
	ledger_fini(&ledger);
	buffer_fini(&disk.offsets);
	scene_free(&scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_late_consumer_replays_from_disk),
		cmocka_unit_test(a_consumer_resumes_across_restarts_and_detects_a_restore),
		cmocka_unit_test(a_group_resumes_with_its_unfinished_records),
		cmocka_unit_test(an_absent_group_repeats_its_disk_read),
		cmocka_unit_test(the_filtered_backlog_of_an_absent_consumer_is_unprocessed_until_it_is_deleted),
		cmocka_unit_test(a_new_consumer_starts_at_the_end_beside_one_that_answers),
		cmocka_unit_test(a_spool_keeps_what_a_consumer_acknowledges_after_spare),
		cmocka_unit_test(a_stop_counts_expired_records_that_only_memory_has),
		cmocka_unit_test(a_stop_stores_every_lagging_consumer_not_only_the_slowest),
		cmocka_unit_test(a_failed_record_is_kept_across_restarts_until_it_is_retried),
		cmocka_unit_test(a_failed_record_lets_the_stream_end_but_not_complete_until_it_is_dismissed),
		cmocka_unit_test(retention_does_not_wait_for_a_failed_record),
		cmocka_unit_test(a_spool_needs_the_backlog_of_an_absent_group_that_another_reader_has_acknowledged),
		cmocka_unit_test(a_spool_refuses_a_new_group_instead_of_deleting_the_backlog_of_an_absent_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
