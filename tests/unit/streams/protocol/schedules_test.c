/*
 * A thousand random schedules of two producers and two consumers: links are cut, peers do not answer, the catalog
 * forgets and finds again, readers stop and go on, acknowledgements come late. In each of them, for every pair:
 * records come in order, none twice, none missing without a gap that says so; what is under way is bounded; and once
 * the faults stop, everybody gets to the end and it verifies.
 *
 * One schedule in five moves records large enough to fill links. A failing schedule prints its seed; SCHEDULE_FIRST set
 * to it and SCHEDULES to 1 repeat it alone.
 */
#include "mesh.h"

#include "core/base/rng.h"

#define SCHEDULE_FIRST 1
#define SCHEDULES 1000
#define STEPS 250
#define RECORD_SIZE_MAX 400000
#define PRODUCERS 2                      /* nodes 0 and 1 */
#define NODES 4                          /* 2 and 3 consume */
#define HELD_MAX 64

/* What a consumer knows of one producer. */
struct pair {
	bool known;
	bool running;
	bool ended;
	uint64_t next;
	uint64_t gap_due;                    /* SUBSCRIBED went beyond next: GAP must say so */
	uint64_t received;                   /* in this subscription */
	uint64_t total;
	uint64_t missed;
	uint64_t began;                      /* the first sequence ever told */
};

struct world {
	struct mesh *mesh;
	struct rng rng;
	bool heavy;
	struct producer *producer[PRODUCERS];
	uint64_t written[PRODUCERS];
	size_t subscribed[PRODUCERS];        /* as the facts say */
	bool room[PRODUCERS];
	bool ended[PRODUCERS];
	struct consumer *consumer[NODES];
	bool asleep[NODES];
	bool listed[NODES][PRODUCERS];
	struct pair pair[NODES][PRODUCERS];
	struct streams_fact held[NODES][HELD_MAX];   /* read, not credited */
	size_t held_count[NODES];
	unsigned cuts, gaps, batches, choked;
};

static bool chance(struct world *world, unsigned percent)
{
	return rng_below(&world->rng, 100) < percent;
}

static struct mesh_node *node_at(struct world *world, size_t n)
{
	return &world->mesh->node[n];
}

static struct pair *pair_of(struct world *world, size_t n, const struct id *peer)
{
	for (size_t i = 0; i < PRODUCERS; i++) {
		if (id_equal(&node_at(world, i)->id, peer))
			return &world->pair[n][i];
	}
	fail_msg("a fact about a stranger");
	return NULL;
}

/* ---- the model: what each fact must say ---- */

static void on_subscribed(struct pair *pair, const struct streams_fact *fact)
{
	assert_false(pair->running || pair->ended || pair->gap_due > 0);
	pair->running = true;
	pair->received = 0;
	if (pair->known) {
		assert_true(fact->sequence >= pair->next);   /* nothing twice */
		pair->gap_due = fact->sequence - pair->next;
	} else {
		pair->known = true;
		pair->next = pair->began = fact->sequence;
	}
}

static void on_batch(struct world *world, size_t n, struct pair *pair, const struct streams_fact *fact)
{
	assert_true(pair->running && pair->gap_due == 0);
	assert_true(fact->sequence == pair->next);
	mesh_check_content(fact);
	pair->next += fact->count;
	pair->received += fact->count;
	pair->total += fact->count;
	world->batches++;
	assert_true(world->held_count[n] < HELD_MAX);
	world->held[n][world->held_count[n]++] = *fact;
}

static void on_consumer_fact(struct world *world, size_t n, const struct streams_fact *fact)
{
	struct pair *pair = pair_of(world, n, &fact->peer);

	assert_ptr_equal(fact->consumer, world->consumer[n]);
	if (fact->kind == CONSUMER_SUBSCRIBED) {
		on_subscribed(pair, fact);
	} else if (fact->kind == CONSUMER_GAP) {
		assert_true(fact->sequence == pair->next && fact->count == pair->gap_due && fact->count > 0);
		pair->next += fact->count;
		pair->missed += fact->count;
		pair->gap_due = 0;
		world->gaps++;
	} else if (fact->kind == CONSUMER_BATCH) {
		on_batch(world, n, pair, fact);
	} else if (fact->kind == CONSUMER_ENDED) {
		assert_true(pair->running && pair->gap_due == 0);
		assert_true(fact->verified && fact->count == pair->received);
		pair->running = false;
		pair->ended = true;
		consumer_acknowledge(node_at(world, n)->streams, fact->link, &node_at(world, n)->out);
	} else {
		assert_int_equal(fact->kind, CONSUMER_LOST);
		assert_true(fact->retry_failed != pair->running && !pair->ended);
		pair->running = false;
	}
}

static void on_producer_fact(struct world *world, size_t n, const struct streams_fact *fact)
{
	assert_ptr_equal(fact->producer, world->producer[n]);
	if (fact->kind == PRODUCER_SUBSCRIBED) {
		world->subscribed[n]++;
	} else if (fact->kind == PRODUCER_UNSUBSCRIBED) {
		assert_true(world->subscribed[n] > 0);
		assert_true(!fact->acknowledged || (fact->verified && world->ended[n]));
		world->subscribed[n]--;
	} else if (fact->kind == PRODUCER_LOST) {
		assert_true(fact->lost > 0 && fact->lost <= producer_written(fact->producer));
	} else if (fact->kind != PRODUCER_FORGOT) {
		assert_int_equal(fact->kind, PRODUCER_ROOM);
		world->room[n] = true;
	}
}

static void take_producer_facts(struct world *world, size_t n)
{
	struct streams_fact fact;

	while (streams_next_fact(node_at(world, n)->streams, &fact))
		on_producer_fact(world, n, &fact);
	assert_int_equal(world->subscribed[n], producer_subscribers(world->producer[n]));
	/* A consumer that resumes can take the room away without a write. Only its return is announced. */
	assert_true(world->room[n] || !producer_has_room(world->producer[n]));
	world->room[n] = producer_has_room(world->producer[n]);
}

static void take_consumer_facts(struct world *world, size_t n, unsigned most)
{
	struct streams_fact fact;

	while (most-- > 0 && world->held_count[n] < HELD_MAX && streams_next_fact(node_at(world, n)->streams, &fact))
		on_consumer_fact(world, n, &fact);
}

/* Credits the oldest `count` of what the reader holds. */
static void credit(struct world *world, size_t n, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct streams_fact *fact = &world->held[n][i];

		consumer_taken(node_at(world, n)->streams, fact->link, fact->sequence + fact->count, &node_at(world, n)->out);
		mesh_consume(world->mesh, n, fact);
	}
	world->held_count[n] -= count;
	memmove(world->held[n], world->held[n] + count, world->held_count[n] * sizeof(world->held[n][0]));
}

/* ---- what can happen ---- */

static void act_write(struct world *world)
{
	size_t n = (size_t)rng_below(&world->rng, PRODUCERS);
	uint64_t count = 1 + rng_below(&world->rng, 4);
	size_t size = (size_t)rng_below(&world->rng, world->heavy && chance(world, 25) ? RECORD_SIZE_MAX : 40);

	if (!producer_has_room(world->producer[n])) {
		world->choked++;
		return;
	}
	producer_write(node_at(world, n)->streams, world->mesh->now, world->producer[n],
		(struct batch){mesh_batch(world->written[n], count, size), count}, &node_at(world, n)->out);
	world->written[n] += count;
	world->room[n] = producer_has_room(world->producer[n]);
}

static void act_read(struct world *world)
{
	size_t n = PRODUCERS + (size_t)rng_below(&world->rng, NODES - PRODUCERS);

	if (chance(world, 5))
		world->asleep[n] = !world->asleep[n];
	if (world->asleep[n])
		return;
	take_consumer_facts(world, n, 1 + (unsigned)rng_below(&world->rng, 8));
	credit(world, n, (size_t)rng_below(&world->rng, world->held_count[n] + 1));
}

static void act_fault(struct world *world)
{
	size_t w = (size_t)rng_below(&world->rng, MESH_WIRES);
	size_t n = (size_t)rng_below(&world->rng, PRODUCERS);

	if (chance(world, 20)) {
		node_at(world, n)->down = !node_at(world, n)->down;
	} else if (world->mesh->wire[w].used) {
		mesh_cut(world->mesh, w, ERROR_IDLE, chance(world, 50) ? ERROR_IDLE : ERROR_CANCELLED);
		world->cuts++;
	}
}

static void list_or_not(struct world *world, size_t n, size_t at, bool listed)
{
	struct mesh_node *node = node_at(world, n);
	const struct id *peer = &node_at(world, at)->id;

	world->listed[n][at] = listed;
	if (listed)
		consumer_producer_found(node->streams, world->mesh->now, world->consumer[n], peer, &node->out);
	else
		consumer_producer_gone(node->streams, world->mesh->now, world->consumer[n], peer, &node->out);
}

static void act_catalog(struct world *world)
{
	size_t n = PRODUCERS + (size_t)rng_below(&world->rng, NODES - PRODUCERS);
	size_t at = (size_t)rng_below(&world->rng, PRODUCERS);

	if (!world->pair[n][at].ended)   /* an ended one that is listed anew is a new subscription: not this test */
		list_or_not(world, n, at, !world->listed[n][at] || chance(world, 70));
}

static void act_network(struct world *world)
{
	size_t from = (size_t)rng_below(&world->rng, MESH_WIRES);

	for (size_t i = 0; i < MESH_WIRES; i++) {
		size_t w = (from + i) % MESH_WIRES, e = (size_t)rng_below(&world->rng, 2);

		if (!world->mesh->wire[w].used || !chance(world, 60))
			continue;
		if (!mesh_open(world->mesh, w) && !mesh_deliver(world->mesh, w, e))
			mesh_acknowledge(world->mesh, w, e);
	}
}

static void act_time(struct world *world)
{
	world->mesh->now += (msec)rng_below(&world->rng, chance(world, 90) ? 200 : 5000);
	for (size_t n = 0; n < NODES; n++) {
		streams_ops.tick(node_at(world, n)->streams, world->mesh->now, &node_at(world, n)->out);
		streams_ops.check(node_at(world, n)->streams);
	}
}

static void step(struct world *world)
{
	uint64_t die = rng_below(&world->rng, 100);

	if (die < 30)
		act_write(world);
	else if (die < 55)
		act_read(world);
	else if (die < 58)
		act_fault(world);
	else if (die < 60)
		act_catalog(world);
	else if (die < 70)
		act_time(world);
	else
		act_network(world);
	mesh_settle(world->mesh);
}

static void check_bounds(struct world *world)
{
	struct subscription_stats stats;

	for (size_t n = 0; n < PRODUCERS; n++) {
		take_producer_facts(world, n);
		for (size_t i = 0; producer_subscription(world->producer[n], i, &stats); i++)
			assert_true(stats.outstanding < LINK_OUTSTANDING_MAX + 4 * (RECORD_SIZE_MAX + 5) + 100);
	}
}

/* The faults stop and the producers end: everybody arrives within the longest back-off. */
static void settle_down(struct world *world)
{
	struct mesh *mesh = world->mesh;

	mesh->hold_acks = false;
	for (size_t w = 0; w < MESH_WIRES; w++) {
		mesh_acknowledge(mesh, w, 0);
		mesh_acknowledge(mesh, w, 1);
	}
	for (size_t n = 0; n < PRODUCERS; n++) {
		node_at(world, n)->down = false;
		producer_end(node_at(world, n)->streams, mesh->now, world->producer[n], &node_at(world, n)->out);
		world->ended[n] = true;
		for (size_t c = PRODUCERS; c < NODES; c++) {
			if (!world->listed[c][n])
				list_or_not(world, c, n, true);
		}
	}
	for (unsigned i = 0; i < 90; i++) {
		mesh_run(mesh);
		for (size_t n = PRODUCERS; n < NODES; n++) {
			do {
				credit(world, n, world->held_count[n]);
				take_consumer_facts(world, n, HELD_MAX);
			} while (world->held_count[n] > 0);
		}
		check_bounds(world);
		mesh_sleep(mesh, 1000);
	}
}

static void check_end(struct world *world)
{
	for (size_t n = 0; n < PRODUCERS; n++) {
		assert_int_equal(producer_subscribers(world->producer[n]), 0);
		for (size_t c = PRODUCERS; c < NODES; c++) {
			struct pair *pair = &world->pair[c][n];

			assert_true(pair->ended);
			assert_true(pair->began + pair->total + pair->missed == world->written[n]);
		}
	}
	assert_int_equal(mesh_wires(world->mesh), 0);
	assert_int_equal(world->mesh->errors, 0);
}

static void world_init(struct world *world, uint64_t number)
{
	struct id stream = id_hash(bytes_of_text("logs"));

	memset(world, 0, sizeof(*world));
	rng_init(&world->rng, number);
	world->heavy = number % 5 == 0;
	world->mesh = mesh_new(NODES, number);
	world->mesh->hold_acks = true;
	for (size_t n = 0; n < PRODUCERS; n++) {
		world->producer[n] = producer_new(node_at(world, n)->streams, world->mesh->now,
			&(struct producer_options){.stream = stream, .max_stall = 20000, .linger = 60000});
		world->room[n] = true;
	}
	for (size_t n = PRODUCERS; n < NODES; n++) {
		world->consumer[n] = consumer_new(node_at(world, n)->streams, world->mesh->now,
			&(struct consumer_options){.stream = stream, .record_max = RECORD_MAX});
		for (size_t at = 0; at < PRODUCERS; at++)
			list_or_not(world, n, at, true);
	}
}

static uint64_t seed;

static void every_schedule_keeps_the_promise(void **state)
{
	static struct world world;
	unsigned cuts = 0, gaps = 0, batches = 0, choked = 0;

	(void)state;
	for (seed = SCHEDULE_FIRST; seed < SCHEDULE_FIRST + SCHEDULES; seed++) {
		world_init(&world, seed);
		for (unsigned i = 0; i < STEPS; i++) {
			step(&world);
			check_bounds(&world);
		}
		settle_down(&world);
		check_end(&world);
		mesh_free(world.mesh);
		cuts += world.cuts;
		gaps += world.gaps;
		batches += world.batches;
		choked += world.choked;
	}
	/* The schedules did exercise what they are about. */
	assert_true(cuts > SCHEDULES / 2 && gaps > SCHEDULES / 10 && batches > 20 * SCHEDULES && choked > SCHEDULES / 4);
}

static int tell_seed(void **state)
{
	(void)state;
	if (seed < SCHEDULE_FIRST + SCHEDULES)
		print_error("the schedule that failed has the seed %ju\n", (uintmax_t)seed);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(every_schedule_keeps_the_promise, tell_seed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
