/*
 * lease_test.c - leased entries, leased jobs, TTLs, and their expiry.
 */
#include "collections/lease.h"

#include "base/rng.h"
#include "replicas.h"

static struct replicas *open_held(enum collection_kind kind)
{
	struct replicas *r = memory_new(sizeof *r);
	enum type type[PARTS] = {[PART_PRIORITY] = TYPE_STR, [PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_STR};
	struct collection_shape shape = {.kind = kind};

	memcpy(shape.type, type, sizeof type);
	replicas_open(r, &shape);
	r->holds = true;
	return r;
}

static void close_held(struct replicas *r)
{
	replicas_check(r);
	replicas_close(r);
	memory_free(r);
}

static struct id who(unsigned n)
{
	struct id id = {{0}};

	id.byte[0] = (uint8_t)(n + 1);
	return id;
}

static enum outcome put_held(struct replicas *r, const char *key, const char *value, unsigned holder)
{
	hold_put(&r->command, &(struct hold_put){T(key), T(value), who(holder), T("here"), false});
	return replicas_do(r);
}

static enum outcome renew(struct replicas *r, const char *key, unsigned holder)
{
	struct id id = who(holder);

	hold_renew(&r->command, T(key), &id);
	return replicas_do(r);
}

static enum outcome end(struct replicas *r, const char *key, unsigned holder)
{
	struct id id = who(holder);

	hold_end(&r->command, T(key), &id);
	return replicas_do(r);
}

static enum outcome release(struct replicas *r, const char *key, unsigned holder, uint64_t renewals)
{
	hold_release(&r->command, T(key), &(struct hold){.holder = who(holder), .renewals = renewals});
	return replicas_do(r);
}

static enum outcome give_back(struct replicas *r, const char *key, unsigned holder, uint32_t rest, bool undone)
{
	struct id id = who(holder);

	hold_back(&r->command, T(key), &id, rest, undone);
	return replicas_do(r);
}

static enum outcome take(struct replicas *r, unsigned holder, bool highest, uint32_t tries_max)
{
	hold_take(&r->command, &(struct hold_take){who(holder), highest, tries_max, T("there")});
	return replicas_do(r);
}

static void push(struct replicas *r, const char *priority, const char *key)
{
	pqueue_push(&r->command, &(struct pqueue_entry){T(priority), T(key), T("v")});
	replicas_do(r);
}

/* Asserts the listing of the state, and of a follower that only applies its changes. */
static void assert_seen(struct replicas *r, const char *want)
{
	struct buffer query = {0}, other = {0};

	if (r->shape.kind == COLLECTION_PQUEUE)
		pqueue_list(&query, &(struct pqueue_list){.descending = false});
	else
		map_list(&query, &(struct map_list){.parts = r->shape.kind == COLLECTION_MAP ? MAP_PAIRS : MAP_KEYS});
	buffer_append(&r->command, buffer_bytes(&query));
	replicas_ask(r);
	assert_list(r, want);
	assert_int_equal(r->follower.ops->query(r->follower.self, buffer_bytes(&query), &other), OK);
	assert_true(bytes_equal(buffer_bytes(&other), buffer_bytes(&r->answer)));
	buffer_fini(&query);
	buffer_fini(&other);
}

/* ---- map and set ---- */

static void an_entry_goes_with_its_holder(void **state)
{
	struct replicas *r = open_held(COLLECTION_MAP);

	(void)state;
	assert_int_equal(put_held(r, "a", "1", 0), OUTCOME_DONE);
	assert_int_equal(put_held(r, "b", "2", 1), OUTCOME_DONE);
	assert_seen(r, "a 1 b 2");
	assert_int_equal(end(r, "a", 1), OUTCOME_NOTHING);
	assert_int_equal(end(r, "a", 0), OUTCOME_DONE);
	assert_int_equal(renew(r, "a", 0), OUTCOME_NOTHING);
	assert_int_equal(renew(r, "b", 1), OUTCOME_DONE);
	assert_int_equal(release(r, "b", 1, 0), OUTCOME_NOTHING);     /* the holder has renewed since */
	assert_seen(r, "b 2");
	replicas_check(r);
	assert_int_equal(release(r, "b", 1, 1), OUTCOME_DONE);
	assert_seen(r, "");
	close_held(r);
}

static void who_changes_an_entry_takes_it_over(void **state)
{
	struct replicas *r = open_held(COLLECTION_MAP);

	(void)state;
	put_held(r, "a", "1", 0);
	map_put(&r->command, T("a"), T("2"));
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_int_equal(end(r, "a", 0), OUTCOME_NOTHING);
	assert_int_equal(release(r, "a", 0, 0), OUTCOME_NOTHING);
	assert_seen(r, "a 2");
	assert_int_equal(put_held(r, "a", "3", 0), OUTCOME_DONE);
	assert_int_equal(put_held(r, "a", "4", 1), OUTCOME_DONE);
	assert_int_equal(end(r, "a", 0), OUTCOME_NOTHING);
	hold_put(&r->command, &(struct hold_put){T("a"), T("5"), who(0), T("here"), .absent = true});
	assert_int_equal(replicas_do(r), OUTCOME_MISMATCH);
	assert_seen(r, "a 4");
	map_clear(&r->command);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_int_equal(renew(r, "a", 1), OUTCOME_NOTHING);
	close_held(r);
}

/* After its last lease has ended, a store has the same hash as one that never had a lease. */
static void nothing_stays_of_a_hold(void **state)
{
	struct replicas *r = open_held(COLLECTION_SET);

	(void)state;
	put_held(r, "a", "", 0);
	assert_seen(r, "a");
	set_add(&r->command, T("b"));
	replicas_do(r);
	replicas_check(r);
	end(r, "a", 0);
	assert_seen(r, "b");
	assert_same_hash(&r->state, &r->follower);
	close_held(r);
}

/* ---- jobs ---- */

static void an_item_is_done_or_comes_back(void **state)
{
	struct replicas *r = open_held(COLLECTION_PQUEUE);

	(void)state;
	push(r, "1", "a");
	push(r, "2", "b");
	assert_int_equal(take(r, 0, false, 0), OUTCOME_DONE);
	assert_bytes(r->result.value[1], "a");
	assert_int_equal(r->result.count, 1);
	assert_int_equal(take(r, 1, false, 0), OUTCOME_DONE);
	assert_int_equal(take(r, 2, false, 0), OUTCOME_NOTHING);
	assert_seen(r, "");
	replicas_check(r);
	assert_int_equal(end(r, "a", 0), OUTCOME_DONE);
	assert_int_equal(give_back(r, "b", 1, 0, false), OUTCOME_DONE);
	assert_seen(r, "2 b v");
	assert_int_equal(take(r, 1, false, 0), OUTCOME_DONE);
	assert_int_equal(r->result.count, 2);
	assert_int_equal(give_back(r, "b", 1, 1000, true), OUTCOME_DONE);
	assert_seen(r, "");        /* in backoff */
	assert_int_equal(end(r, "b", 1), OUTCOME_NOTHING);
	assert_int_equal(release(r, "b", 1, 1), OUTCOME_DONE);
	assert_seen(r, "2 b v");
	assert_int_equal(take(r, 1, false, 0), OUTCOME_DONE);
	assert_int_equal(r->result.count, 2);                         /* one attempt was undone */
	close_held(r);
}

static void after_its_tries_an_item_stays_aside(void **state)
{
	struct replicas *r = open_held(COLLECTION_PQUEUE);

	(void)state;
	push(r, "1", "a");
	assert_int_equal(take(r, 0, false, 2), OUTCOME_DONE);
	assert_int_equal(release(r, "a", 0, 0), OUTCOME_DONE);        /* the lease expired */
	assert_int_equal(take(r, 1, false, 2), OUTCOME_DONE);
	assert_int_equal(give_back(r, "a", 1, 5000, false), OUTCOME_DONE);
	assert_seen(r, "");
	hold_list(&r->command, false, T(""));
	replicas_ask(r);
	assert_list(r, "");
	hold_list(&r->command, true, T(""));
	replicas_ask(r);
	assert_true(r->result.value[0].size > 0);
	replicas_check(r);
	pqueue_set_value(&r->command, T("a"), T("new"));
	assert_int_equal(replicas_do(r), OUTCOME_DONE);               /* a changed job is a new job */
	assert_seen(r, "1 a new");
	assert_int_equal(take(r, 1, false, 2), OUTCOME_DONE);
	assert_int_equal(r->result.count, 1);
	close_held(r);
}

static void the_highest_come_in_the_order_of_their_keys(void **state)
{
	struct replicas *r = open_held(COLLECTION_PQUEUE);

	(void)state;
	for (const char *key = "dacb"; *key != '\0'; key++)
		push(r, *key == 'd' ? "1" : "9", (char[]){*key, '\0'});
	for (const char *key = "abcd"; *key != '\0'; key++) {
		assert_int_equal(take(r, 0, true, 0), OUTCOME_DONE);
		assert_bytes(r->result.value[1], (char[]){*key, '\0'});
	}
	close_held(r);
}

/* ---- random commands against a model ---- */

#define KEYS 6
#define WORKERS 3

struct job {
	bool there;
	unsigned priority, value, tries, tries_max, worker;
	uint64_t renewals;
	enum hold_state state;
};

struct shop_floor {
	struct replicas *r;
	struct rng rng;
	struct job job[KEYS];
	unsigned values;
};

static const char *digit(char text[2], unsigned n)
{
	text[0] = (char)('0' + n % 10);
	text[1] = '\0';
	return text;
}

static void expect_seen(struct shop_floor *floor)
{
	char want[200] = "";

	for (unsigned priority = 0; priority < 3; priority++)
		for (unsigned key = 0; key < KEYS; key++)
			if (floor->job[key].there && floor->job[key].state == HOLD_FREE && floor->job[key].priority == priority)
				snprintf(want + strlen(want), sizeof want - strlen(want), "%s%u %u %u", *want ? " " : "",
					priority, key, floor->job[key].value);
	assert_seen(floor->r, want);
}

/* Returns the job that a worker gets; KEYS: none. */
static unsigned next_of(const struct shop_floor *floor, bool highest)
{
	unsigned best = KEYS;

	for (unsigned key = 0; key < KEYS; key++) {
		const struct job *job = &floor->job[key];

		if (!job->there || job->state != HOLD_FREE)
			continue;
		if (best == KEYS ||
			(highest ? job->priority > floor->job[best].priority : job->priority < floor->job[best].priority))
			best = key;
	}
	return best;
}

static void came_back(struct job *job, bool rests)
{
	job->renewals++;
	job->state = job->tries_max > 0 && job->tries >= job->tries_max ? HOLD_FAILED : rests ? HOLD_RESTING : HOLD_FREE;
}

static void take_any(struct shop_floor *floor, unsigned worker)
{
	bool highest = rng_below(&floor->rng, 2) == 0;
	unsigned tries_max = (unsigned)rng_below(&floor->rng, 4), key = next_of(floor, highest);
	struct job *job = &floor->job[key];

	assert_int_equal(take(floor->r, worker, highest, tries_max), key == KEYS ? OUTCOME_NOTHING : OUTCOME_DONE);
	if (key == KEYS)
		return;
	assert_int_equal(floor->r->result.count, ++job->tries);
	job->state = HOLD_KEPT;
	job->worker = worker;
	job->tries_max = tries_max;
	job->renewals = 0;
}

static void any_step(struct shop_floor *floor)
{
	unsigned key = (unsigned)rng_below(&floor->rng, KEYS), worker = (unsigned)rng_below(&floor->rng, WORKERS);
	struct job *job = &floor->job[key];
	bool has = job->there && job->state == HOLD_KEPT && job->worker == worker, flag = rng_below(&floor->rng, 2) == 0;
	char name[2], other[2], priority[2];
	uint64_t seen = job->renewals - (rng_below(&floor->rng, 4) == 0);

	digit(name, key);
	switch (rng_below(&floor->rng, 12)) {
	case 0:
	case 1:
	case 2:
		*job = (struct job){.there = true,
			.priority = (unsigned)rng_below(&floor->rng, 3),
			.value = ++floor->values % 10,
			.state = HOLD_FREE};
		pqueue_push(&floor->r->command,
			&(struct pqueue_entry){T(digit(priority, job->priority)), T(name), T(digit(other, job->value))});
		assert_int_equal(replicas_do(floor->r), OUTCOME_DONE);
		break;
	case 3:
	case 4:
	case 5:
		take_any(floor, worker);
		break;
	case 6:
		assert_int_equal(end(floor->r, name, worker), has ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->there &= !has;
		break;
	case 7:
		assert_int_equal(give_back(floor->r, name, worker, flag ? 100 : 0, worker == 0),
			has ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->tries -= has && worker == 0;
		if (has)
			came_back(job, flag);
		break;
	case 8:
		assert_int_equal(renew(floor->r, name, worker), has ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->renewals += has;
		break;
	case 9:
	case 10:
		has = job->there && (job->state == HOLD_KEPT || job->state == HOLD_RESTING) && seen == job->renewals;
		assert_int_equal(release(floor->r, name, job->worker, seen), has ? OUTCOME_DONE : OUTCOME_NOTHING);
		if (has)
			came_back(job, false);
		break;
	default:
		pqueue_remove(&floor->r->command, T(name));
		assert_int_equal(replicas_do(floor->r), job->there ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->there = false;
	}
}

static void workers_and_their_jobs_are_as_the_model_says(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct shop_floor floor = {.r = open_held(COLLECTION_PQUEUE)};

		rng_init(&floor.rng, seed);
		for (unsigned step = 0; step < 150; step++) {
			any_step(&floor);
			expect_seen(&floor);
			if (step % 10 == 0)
				replicas_check(floor.r);
		}
		close_held(floor.r);
	}
}

/* ---- the clock ---- */

static msec due_at(const struct replicas *r)
{
	ASSERT(r->state.ops != NULL);
	return r->state.ops->due_at(r->state.self);
}

/* Runs the leader's timer up to `until`. Returns the time of the first expiry, or 0. */
static msec watch_until(struct replicas *r, msec *now, msec until)
{
	while (*now < until) {
		*now = msec_min(msec_max(due_at(r), *now + 1), until);
		if (r->state.ops->due(r->state.self, *now, &r->command)) {
			if (replicas_do(r) == OUTCOME_DONE)
				return *now;
		}
	}
	return 0;
}

static void who_falls_silent_loses_what_it_holds(void **state)
{
	struct replicas *r = open_held(COLLECTION_MAP);
	msec now = 1;

	(void)state;
	assert_int_equal(due_at(r), MSEC_NEVER);
	put_held(r, "a", "1", 0);
	for (unsigned i = 0; i < 10; i++) {
		assert_int_equal(watch_until(r, &now, now + HOLD_RENEW_EVERY), 0);
		assert_int_equal(renew(r, "a", 0), OUTCOME_DONE);
	}
	assert_int_equal(watch_until(r, &now, now + HOLD_SPAN - 1000), 0);
	r->state.ops->idle(r->state.self);             /* a new leader restarts the timeout */
	assert_int_equal(watch_until(r, &now, now + HOLD_SPAN - 1000), 0);
	assert_true(watch_until(r, &now, now + 2000) > 0);
	assert_seen(r, "");
	close_held(r);
}

/* A leader that was paused has not yet seen the renewals that were sent meanwhile. */
static void a_pause_of_the_leader_is_no_silence(void **state)
{
	struct replicas *r = open_held(COLLECTION_MAP);
	msec now = 1;

	(void)state;
	put_held(r, "a", "1", 0);
	assert_int_equal(watch_until(r, &now, 5000), 0);
	now += 60000;
	assert_false(r->state.ops->due(r->state.self, now, &r->command));
	assert_int_equal(watch_until(r, &now, now + HOLD_SPAN - 1000), 0);
	assert_true(watch_until(r, &now, now + 2000) > 0);
	close_held(r);
}

static void an_item_that_rests_comes_back_in_time(void **state)
{
	struct replicas *r = open_held(COLLECTION_PQUEUE);
	msec now = 1;

	(void)state;
	push(r, "1", "a");
	take(r, 0, false, 0);
	assert_int_equal(watch_until(r, &now, now + 5000), 0);
	give_back(r, "a", 0, 2000, false);
	assert_int_equal(watch_until(r, &now, now + 2000), 0);
	assert_true(watch_until(r, &now, now + 1001) > 0);
	assert_seen(r, "1 a v");
	assert_int_equal(watch_until(r, &now, now + 60000), 0);
	close_held(r);
}

/* ---- TTLs ---- */

static void put_for(struct replicas *r, const char *key, uint64_t ttl)
{
	hold_put_for(&r->command, T(key), T("v"), ttl);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
}

static void an_entry_goes_when_its_time_is_over(void **state)
{
	struct replicas *r = open_held(COLLECTION_MAP);
	msec now = 1, over;

	(void)state;
	put_for(r, "a", 5000);
	put_for(r, "b", 200000);
	put_for(r, "c", 5000);
	put_for(r, "d", 1);
	map_put(&r->command, T("c"), T("w"));          /* makes it permanent */
	replicas_do(r);
	over = watch_until(r, &now, 100000);
	assert_in_range(over, 1, 20);
	assert_seen(r, "a v b v c w");
	replicas_check(r);
	over = watch_until(r, &now, 100000);
	assert_in_range(over, 4900, 5200);
	assert_seen(r, "b v c w");
	r->state.ops->idle(r->state.self);             /* an election loses at most a minute of elapsed time */
	for (unsigned i = 0; i < 4 && now < 200000; i++)
		watch_until(r, &now, 200000 + 70000);
	assert_in_range(now, 200000, 270000);
	assert_seen(r, "c w");
	map_remove(&r->command, T("c"));
	replicas_do(r);
	assert_same_hash(&r->state, &r->follower);     /* expired TTLs leave no trace */
	close_held(r);
}

static void what_passed_before_an_entry_came_does_not_count_for_it(void **state)
{
	struct replicas *r = open_held(COLLECTION_MAP);
	msec now = 1;

	(void)state;
	put_for(r, "a", 60000);
	assert_int_equal(watch_until(r, &now, 30000), 0);
	put_for(r, "b", 10000);
	assert_in_range(watch_until(r, &now, 100000), 40000, 40100);
	assert_seen(r, "a v");
	assert_in_range(watch_until(r, &now, 100000), 60000, 60100);
	assert_seen(r, "");
	close_held(r);
}

static void time_stands_still_while_the_leader_does(void **state)
{
	struct replicas *r = open_held(COLLECTION_SET);
	msec now = 1;

	(void)state;
	put_for(r, "a", 90000);
	assert_int_equal(watch_until(r, &now, 100), 0);
	now += 86400000;          /* a day of suspend counts as a minute */
	assert_true(r->state.ops->due(r->state.self, now, &r->command));
	assert_int_equal(replicas_do(r), OUTCOME_NOTHING);
	assert_seen(r, "a");
	close_held(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_entry_goes_with_its_holder),
		cmocka_unit_test(who_changes_an_entry_takes_it_over),
		cmocka_unit_test(nothing_stays_of_a_hold),
		cmocka_unit_test(an_item_is_done_or_comes_back),
		cmocka_unit_test(after_its_tries_an_item_stays_aside),
		cmocka_unit_test(the_highest_come_in_the_order_of_their_keys),
		cmocka_unit_test(workers_and_their_jobs_are_as_the_model_says),
		cmocka_unit_test(who_falls_silent_loses_what_it_holds),
		cmocka_unit_test(a_pause_of_the_leader_is_no_silence),
		cmocka_unit_test(an_item_that_rests_comes_back_in_time),
		cmocka_unit_test(an_entry_goes_when_its_time_is_over),
		cmocka_unit_test(what_passed_before_an_entry_came_does_not_count_for_it),
		cmocka_unit_test(time_stands_still_while_the_leader_does),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
