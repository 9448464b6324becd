/* Consumer groups (mesh.h): each record is processed by one member, even if other members fail. */
#include "mesh.h"

#include "core/base/rng.h"
#include "streams/records/criteria.h"

static const struct producer_options defaults = {.max_stall = 20000, .linger = 5000, .tries_max = 3};

#define RECORDS 4000

/* A producer at node 0 and workers at the others; every worker may hold `room` records. */
struct scene {
	struct mesh *mesh;
	struct producer *producer;
	struct consumer *worker[MESH_NODES];
	link_id link[MESH_NODES];
	uint64_t holds[MESH_NODES][64];
	link_id delivered_by[MESH_NODES][64]; /* for each of `holds` */
	size_t held[MESH_NODES];
	bool connected[MESH_NODES], ended[MESH_NODES];
	unsigned given[RECORDS], done[RECORDS];
	unsigned marked[RECORDS];
	uint64_t written, gave_up, lost;
	struct bytes criteria;
};

static struct scene *scene_new(size_t nodes, struct producer_options options)
{
	struct scene *scene = memory_new(sizeof *scene);

	scene->mesh = mesh_new(nodes, 7);
	options.stream = id_hash(bytes_of_text("jobs"));
	scene->producer = producer_new(scene->mesh->node[0].streams, scene->mesh->now, &options);
	return scene;
}

static void scene_free(struct scene *scene)
{
	mesh_free(scene->mesh);
	memory_free(scene);
}

static void on_batch(struct scene *scene, size_t n, const struct streams_fact *fact)
{
	mesh_check_content(fact);
	for (uint64_t i = 0; i < fact->count; i++) {
		uint64_t number = fact->sequence + i;

		assert_true(scene->held[n] < 64 && number < RECORDS);
		scene->delivered_by[n][scene->held[n]] = fact->link;
		scene->holds[n][scene->held[n]++] = number;
		scene->given[number]++;
		scene->marked[number] += fact->again > number;
	}
	mesh_consume(scene->mesh, n, fact);
}

static void on_fact(struct scene *scene, size_t n, const struct streams_fact *fact)
{
	if (fact->kind == CONSUMER_SUBSCRIBED || fact->kind == CONSUMER_LOST)
		scene->connected[n] = fact->kind == CONSUMER_SUBSCRIBED;
	if (fact->kind == CONSUMER_SUBSCRIBED)
		scene->link[n] = fact->link;
	else if (fact->kind == CONSUMER_BATCH)
		on_batch(scene, n, fact);
	else if (fact->kind == CONSUMER_ENDED) {
		assert_true(fact->verified && scene->held[n] == 0);
		scene->ended[n] = true;
		consumer_acknowledge(scene->mesh->node[n].streams, fact->link, &scene->mesh->node[n].out);
	}
}

static void run(struct scene *scene)
{
	struct streams_fact fact;

	mesh_run(scene->mesh);
	for (size_t n = 1; n < scene->mesh->nodes; n++)
		while (streams_next_fact(scene->mesh->node[n].streams, &fact))
			on_fact(scene, n, &fact);
	mesh_run(scene->mesh);
	while (streams_next_fact(scene->mesh->node[0].streams, &fact)) {
		scene->gave_up += fact.kind == PRODUCER_GAVE_UP;
		scene->lost += fact.kind == PRODUCER_LOST ? fact.lost : 0;
		blob_drop(fact.message);
	}
}

static void subscribe(struct scene *scene, size_t n, uint64_t room)
{
	struct mesh_node *node = &scene->mesh->node[n];

	scene->held[n] = 0;
	scene->ended[n] = false;
	scene->worker[n] = consumer_new(node->streams, scene->mesh->now,
		&(struct consumer_options){.stream = id_hash(bytes_of_text("jobs")),
			.record_max = RECORD_MAX,
			.crew = id_hash(bytes_of_text("crew")),
			.runs_commands = true,
			.criteria = scene->criteria,
			.room = room});
	consumer_producer_found(node->streams, scene->mesh->now, scene->worker[n], &scene->mesh->node[0].id, &node->out);
	run(scene);
}

static void produce(struct scene *scene, uint64_t count)
{
	producer_write(scene->mesh->node[0].streams, scene->mesh->now, scene->producer,
		(struct batch){mesh_batch(scene->written, count, 20), count}, &scene->mesh->node[0].out);
	scene->written += count;
	run(scene);
}

/* Reports the outcome of the i-th record that the worker holds. */
static void report(struct scene *scene, size_t n, size_t i, enum task_outcome outcome)
{
	struct mesh_node *node = &scene->mesh->node[n];
	uint64_t number = scene->holds[n][i];
	link_id link = scene->delivered_by[n][i];

	assert_true(i < scene->held[n]);
	scene->holds[n][i] = scene->holds[n][--scene->held[n]];
	scene->delivered_by[n][i] = scene->delivered_by[n][scene->held[n]];
	scene->done[number] += outcome == TASK_DONE;
	consumer_done(node->streams, link, number, outcome, &node->out);
	run(scene);
}

/* reason ERROR_REFUSED: the process is dead. */
static void cut_link(struct scene *scene, size_t n, enum error reason)
{
	struct mesh_node *node = &scene->mesh->node[n];

	if (reason == ERROR_REFUSED) {
		consumer_free(node->streams, scene->worker[n], &node->out);
		outbox_fini(&node->out);
		scene->worker[n] = NULL;
		scene->held[n] = 0;
	}
	mesh_cut(scene->mesh, mesh_wire_of(scene->mesh, n), ERROR_IDLE, reason);
	run(scene);
}

static void end(struct scene *scene)
{
	producer_end(scene->mesh->node[0].streams, scene->mesh->now, scene->producer, &scene->mesh->node[0].out);
	run(scene);
}

static void three_members_process_each_job_once(void **state)
{
	struct scene *scene = scene_new(4, defaults);

	(void)state;
	for (size_t n = 1; n <= 3; n++)
		subscribe(scene, n, 1);
	produce(scene, 9);
	end(scene);
	/* The first worker stalls on its record, and the others process the rest. */
	assert_true(scene->held[1] == 1 && scene->held[2] == 1 && scene->held[3] == 1);
	for (int i = 0; i < 4; i++)
		for (size_t n = 2; n <= 3; n++)
			report(scene, n, 0, TASK_DONE);
	assert_true(scene->held[1] == 1 && scene->held[2] == 0 && !scene->ended[2]);
	report(scene, 1, 0, TASK_DONE);
	for (uint64_t i = 0; i < 9; i++)
		assert_true(scene->done[i] == 1 && scene->given[i] == 1 && scene->marked[i] == 0);
	assert_true(scene->ended[1] && scene->ended[2] && scene->ended[3]);
	assert_int_equal(producer_away(scene->producer), 0);
	scene_free(scene);
}

static void records_of_a_crashed_member_are_redelivered_marked(void **state)
{
	struct scene *scene = scene_new(3, defaults);

	(void)state;
	subscribe(scene, 1, 2);
	produce(scene, 5);
	report(scene, 1, 0, TASK_DONE);
	cut_link(scene, 1, ERROR_REFUSED);
	assert_int_equal(producer_away(scene->producer), 1);
	subscribe(scene, 2, 10);
	mesh_sleep(scene->mesh, 1100); /* backoff: the record may have crashed the worker */
	run(scene);
	assert_int_equal(scene->held[2], 2); /* the suspects wait until it is idle */
	report(scene, 2, 0, TASK_DONE);
	for (uint64_t suspect = 1; suspect <= 2; suspect++) {
		report(scene, 2, 0, TASK_DONE);
		assert_true(scene->held[2] == 1 && scene->holds[2][0] == suspect);
	}
	assert_true(scene->given[0] == 1 && scene->given[1] == 2 && scene->marked[1] == 1 && scene->marked[4] == 0);
	scene_free(scene);
}

static void a_crash_costs_an_attempt_only_if_the_record_has_arrived(void **state)
{
	struct producer_options options = defaults;

	(void)state;
	options.tries_max = 1;
	for (int has_arrived = 0; has_arrived <= 1; has_arrived++) {
		struct scene *scene = scene_new(2, options);

		subscribe(scene, 1, 1);
		scene->mesh->hold_acks = !has_arrived;
		produce(scene, 1);
		cut_link(scene, 1, ERROR_REFUSED);
		assert_int_equal(scene->gave_up, has_arrived);
		scene_free(scene);
	}
}

static void only_one_member_drains_for_a_suspect(void **state)
{
	struct scene *scene = scene_new(4, defaults);

	(void)state;
	for (size_t n = 1; n <= 3; n++)
		subscribe(scene, n, 2);
	produce(scene, 20);
	cut_link(scene, 1, ERROR_REFUSED);
	mesh_sleep(scene->mesh, 1100);
	report(scene, 2, 0, TASK_DONE);
	report(scene, 3, 0, TASK_DONE);
	assert_int_equal(scene->held[2] + scene->held[3], 3);
	scene_free(scene);
}

static void a_failing_record_backs_off_and_is_dead_lettered(void **state)
{
	struct scene *scene = scene_new(2, defaults);

	(void)state;
	subscribe(scene, 1, 1);
	produce(scene, 2);
	report(scene, 1, 0, TASK_FAILED);
	assert_int_equal(scene->holds[1][0], 1); /* the next record is delivered during the backoff */
	report(scene, 1, 0, TASK_DONE);
	assert_int_equal(scene->held[1], 0);
	for (unsigned tries = 1; tries < 3; tries++) {
		mesh_sleep(scene->mesh, 900u << (tries - 1));
		run(scene);
		assert_int_equal(scene->held[1], 0);
		mesh_sleep(scene->mesh, 200u << (tries - 1));
		run(scene);
		assert_true(scene->held[1] == 1 && scene->given[0] == tries + 1 && scene->gave_up == 0);
		report(scene, 1, 0, TASK_FAILED);
	}
	assert_int_equal(scene->gave_up, 1);
	end(scene);
	assert_true(scene->ended[1]);
	scene_free(scene);
}

static void a_failing_member_probes_with_retries_but_leaves_last_attempts_to_a_busy_one(void **state)
{
	struct scene *scene = scene_new(3, defaults);

	(void)state;
	subscribe(scene, 1, 1);
	produce(scene, 1);
	subscribe(scene, 2, 3);
	produce(scene, 3);
	for (int i = 0; i < 3; i++)
		report(scene, 2, 0, TASK_FAILED);
	for (int probes = 0; probes <= 3; probes++) {
		mesh_sleep(scene->mesh, 29000);
		run(scene);
		assert_int_equal(scene->held[2], 0);
		mesh_sleep(scene->mesh, 2000);
		run(scene);
		assert_int_equal(scene->held[2], probes < 3);
		if (probes < 3)
			report(scene, 2, 0, TASK_FAILED);
	}
	assert_int_equal(scene->gave_up, 0);
	scene_free(scene);
}

static void an_unstarted_record_is_reassigned_immediately(void **state)
{
	struct scene *scene = scene_new(3, defaults);
	struct mesh_node *node = &scene->mesh->node[1];

	(void)state;
	subscribe(scene, 1, 1);
	subscribe(scene, 2, 1);
	produce(scene, 2);
	report(scene, 2, 0, TASK_DONE);
	report(scene, 1, 0, TASK_NOT_STARTED);
	assert_true(scene->held[1] == 0 && scene->held[2] == 1 && scene->marked[0] == 0);
	produce(scene, 1);
	assert_int_equal(scene->held[1], 0); /* it counts as busy until it sends ASK */
	consumer_ask(node->streams, scene->link[1], &node->out);
	run(scene);
	assert_int_equal(scene->held[1], 1);
	scene_free(scene);
}

/* A sole member that processes in order acknowledges with a count of its assigned records. */
static void a_group_keeps_its_offset(void **state)
{
	struct scene *scene = scene_new(3, defaults);
	struct mesh_node *node = &scene->mesh->node[1];

	(void)state;
	subscribe(scene, 1, 50);
	produce(scene, 20);
	consumer_part(node->streams, scene->link[1], &(struct parting){.next = 7, .content = true}, &node->out);
	consumer_free(node->streams, scene->worker[1], &node->out);
	run(scene);
	mesh_sleep(scene->mesh, 3600000); /* nothing is written and no other consumer reads, so nothing is lost */
	subscribe(scene, 2, 50);
	assert_true(scene->held[2] == 13 && scene->holds[2][0] == 7 && scene->lost == 0);
	cut_link(scene, 2, ERROR_REFUSED);
	end(scene);
	mesh_sleep(scene->mesh, 6000);
	run(scene);
	assert_true(scene->lost == 13 && producer_away(scene->producer) == 0);
	scene_free(scene);
}

/* The number in PARTED is a count. A member that joined at offset 20 and acknowledged 3 records returns the other 7. */
static void a_late_member_returns_its_unacknowledged_records(void **state)
{
	struct scene *scene = scene_new(4, defaults);
	struct mesh_node *node = &scene->mesh->node[2];

	(void)state;
	subscribe(scene, 1, 20);
	produce(scene, 20);
	subscribe(scene, 2, 50);
	produce(scene, 10);
	assert_int_equal(scene->held[2], 10);
	consumer_part(node->streams, scene->link[2], &(struct parting){.next = 3, .content = true}, &node->out);
	consumer_free(node->streams, scene->worker[2], &node->out);
	run(scene);
	subscribe(scene, 3, 50);
	assert_true(scene->held[3] == 7 && scene->holds[3][0] == 23);
	scene_free(scene);
}

static void a_member_with_another_filter_is_refused_by_an_empty_group(void **state)
{
	const struct criterion wanted = {CRITERION_NOT_EQUAL, bytes_of_text("s"), bytes_of_text("500")};
	const struct criterion mistyped = {CRITERION_FIELD, bytes_of_text("s!"), bytes_of_text("500")};
	struct scene *scene = scene_new(5, defaults);
	struct buffer first = {0}, second = {0};

	(void)state;
	assert_int_equal(criteria_encode(&wanted, 1, &first), OK);
	assert_int_equal(criteria_encode(&mistyped, 1, &second), OK);
	scene->criteria = buffer_bytes(&first);
	subscribe(scene, 1, 1);
	produce(scene, 5);
	assert_int_equal(scene->held[1], 1);
	cut_link(scene, 1, ERROR_REFUSED);
	scene->criteria = buffer_bytes(&second);
	subscribe(scene, 2, 1);
	scene->criteria = bytes_of(NULL, 0);
	subscribe(scene, 3, 1);
	assert_int_equal(producer_subscribers(scene->producer), 0);
	assert_int_equal(producer_backlog(scene->producer, scene->mesh->now).records, 5);
	scene->criteria = buffer_bytes(&first);
	subscribe(scene, 4, 1);
	assert_int_equal(producer_subscribers(scene->producer), 1);
	scene_free(scene);
	buffer_fini(&first);
	buffer_fini(&second);
}

static void a_replaced_connection_uses_up_no_retry(void **state)
{
	static const enum error reasons[] = {ERROR_STALE, ERROR_IDLE};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct scene *scene = scene_new(2,
			(struct producer_options){.max_stall = 20000, .linger = 5000, .tries_max = 1});
		bool is_replaced = reasons[i] == ERROR_STALE;

		subscribe(scene, 1, 1);
		produce(scene, 1);
		cut_link(scene, 1, reasons[i]);
		mesh_sleep(scene->mesh, 500);
		run(scene);
		assert_int_equal(scene->gave_up, !is_replaced);
		assert_int_equal(scene->given[0], 1); /* the member still runs it */
		assert_int_equal(consumer_is_assigned(scene->mesh->node[1].streams, scene->delivered_by[1][0], 0), is_replaced);
		scene_free(scene);
	}
}

/* Seeded: workers join, crash, disconnect, fail and return records. Every record is processed, and every repeat is marked. */
static void every_record_is_done(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 60; seed++) {
		struct scene *scene = scene_new(5, (struct producer_options){.max_stall = 20000, .linger = 60000});
		struct rng rng;

		rng_init(&rng, seed);
		for (int step = 0; step < 600; step++) {
			size_t n = 1 + rng_below(&rng, 4);
			uint64_t what = rng_below(&rng, 100);

			if (scene->worker[n] == NULL)
				subscribe(scene, n, 1 + rng_below(&rng, 8));
			else if (what < 60 && scene->held[n] > 0)
				report(scene, n, rng_below(&rng, scene->held[n]),
					what < 50           ? TASK_DONE
						: what < 55 ? TASK_FAILED
							    : TASK_NOT_STARTED);
			else if (what < 62 && scene->connected[n] && scene->held[n] > 0)
				cut_link(scene, n, ERROR_REFUSED);
			else if (what < 64 && scene->connected[n] && scene->held[n] > 0)
				cut_link(scene, n, ERROR_IDLE);
			else if (what < 70)
				mesh_sleep(scene->mesh, (msec)rng_below(&rng, 3000));
			else if (scene->written < 1000 && producer_has_room(scene->producer))
				produce(scene, 1 + rng_below(&rng, 5));
			consumer_ask(scene->mesh->node[n].streams, scene->link[n], &scene->mesh->node[n].out);
			run(scene);
		}
		end(scene);
		for (int i = 0; i < 5000 && (producer_subscribers(scene->producer) > 0 || producer_away(scene->producer) > 0);
			i++) {
			for (size_t n = 1; n <= 4; n++) {
				if (scene->worker[n] == NULL)
					subscribe(scene, n, 4);
				while (scene->held[n] > 0)
					report(scene, n, 0, TASK_DONE);
			}
			mesh_sleep(scene->mesh, 500);
			run(scene);
		}
		assert_int_equal(scene->lost + scene->gave_up, 0);
		for (uint64_t i = 0; i < scene->written; i++)
			assert_true(scene->done[i] >= 1 && scene->marked[i] >= scene->done[i] - 1);
		scene_free(scene);
	}
}

static struct scene *scene_with_command(void)
{
	struct scene *scene = scene_new(2, (struct producer_options){.max_stall = 20000, .linger = MSEC_NEVER});

	subscribe(scene, 1, 1);
	return scene;
}

static struct group_delay delay_after(struct scene *scene, msec span)
{
	struct group_backlog backlog = {.crew = NULL};

	mesh_sleep(scene->mesh, span);
	run(scene);
	assert_true(producer_next_backlog(scene->producer, scene->mesh->now, &backlog));
	return backlog.delay;
}

static void a_hung_member_is_a_delay_but_idle_time_is_not(void **state)
{
	struct scene *scene = scene_with_command();

	(void)state;
	assert_int_equal(delay_after(scene, GROUP_DELAY_AFTER).kind, DELAY_NONE);
	produce(scene, 3);
	assert_int_equal(delay_after(scene, 1000).kind, DELAY_NONE);
	report(scene, 1, 0, TASK_DONE);
	run(scene);
	assert_int_equal(delay_after(scene, GROUP_DELAY_AFTER - 1).kind, DELAY_NONE);
	produce(scene, 1);
	struct group_delay delay = delay_after(scene, 1);

	assert_true(delay.kind == DELAY_NO_PROGRESS && delay.offset == 1 && delay.amount == 300);
	cut_link(scene, 1, ERROR_REFUSED);
	assert_int_equal(delay_after(scene, 1).kind, DELAY_NONE);
	subscribe(scene, 1, 1);
	assert_int_equal(delay_after(scene, 5000).kind, DELAY_NONE);
	scene_free(scene);
}

static void long_commands_are_no_delay(void **state)
{
	const msec hour = 3600000;
	struct scene *scene = scene_with_command();

	(void)state;
	produce(scene, 1);
	assert_int_equal(delay_after(scene, hour).kind, DELAY_NONE);
	report(scene, 1, 0, TASK_DONE);
	produce(scene, 2);
	assert_int_equal(delay_after(scene, 2 * hour - 1).kind, DELAY_NONE);
	assert_int_equal(delay_after(scene, 1).kind, DELAY_NO_PROGRESS);
	scene_free(scene);
}

static void endless_retries_are_a_delay_and_at_most_a_minute_apart(void **state)
{
	struct scene *scene = scene_with_command();

	(void)state;
	produce(scene, 1);
	for (int attempts = 1; attempts < 100; attempts++) {
		report(scene, 1, 0, TASK_FAILED);
		assert_int_equal(delay_after(scene, 60000).kind, attempts < GROUP_DELAY_ATTEMPTS ? DELAY_NONE : DELAY_RETRYING);
	}
	report(scene, 1, 0, TASK_DONE);
	assert_int_equal(delay_after(scene, 1).kind, DELAY_NONE);
	scene_free(scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_hung_member_is_a_delay_but_idle_time_is_not),
		cmocka_unit_test(long_commands_are_no_delay),
		cmocka_unit_test(endless_retries_are_a_delay_and_at_most_a_minute_apart),
		cmocka_unit_test(three_members_process_each_job_once),
		cmocka_unit_test(records_of_a_crashed_member_are_redelivered_marked),
		cmocka_unit_test(a_crash_costs_an_attempt_only_if_the_record_has_arrived),
		cmocka_unit_test(only_one_member_drains_for_a_suspect),
		cmocka_unit_test(a_failing_record_backs_off_and_is_dead_lettered),
		cmocka_unit_test(a_failing_member_probes_with_retries_but_leaves_last_attempts_to_a_busy_one),
		cmocka_unit_test(an_unstarted_record_is_reassigned_immediately),
		cmocka_unit_test(a_group_keeps_its_offset),
		cmocka_unit_test(a_late_member_returns_its_unacknowledged_records),
		cmocka_unit_test(a_member_with_another_filter_is_refused_by_an_empty_group),
		cmocka_unit_test(a_replaced_connection_uses_up_no_retry),
		cmocka_unit_test(every_record_is_done),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
