/*
 * lease_test.c - leased entries, leased jobs, TTLs, and their expiry.
 */
#include "stores/collections/lease.h"

#include "core/base/rng.h"
#include "replicas.h"

static struct replicas *open_store(enum collection_kind kind)
{
	struct replicas *r = memory_new(sizeof *r);
	enum type type[PARTS] = {[PART_PRIORITY] = TYPE_STR, [PART_KEY] = TYPE_STR, [PART_VALUE] = TYPE_STR};
	struct collection_shape shape = {.kind = kind};

	memcpy(shape.type, type, sizeof type);
	replicas_open(r, &shape);
	r->holds = true;
	return r;
}

static void close_store(struct replicas *r)
{
	replicas_check(r);
	replicas_close(r);
	memory_free(r);
}

static struct id holder_id(unsigned n)
{
	struct id id = {{0}};

	id.byte[0] = (uint8_t)(n + 1);
	return id;
}

static enum outcome put_leased(struct replicas *r, const char *key, const char *value, unsigned holder)
{
	lease_put(&r->command, &(struct lease_put){T(key), T(value), holder_id(holder), T("here"), false});
	return replicas_do(r);
}

static enum outcome renew(struct replicas *r, const char *key, unsigned holder)
{
	struct id id = holder_id(holder);

	lease_renew(&r->command, T(key), &id);
	return replicas_do(r);
}

static enum outcome end(struct replicas *r, const char *key, unsigned holder)
{
	struct id id = holder_id(holder);

	lease_end(&r->command, T(key), &id);
	return replicas_do(r);
}

static enum outcome release(struct replicas *r, const char *key, unsigned holder, uint64_t renewals)
{
	lease_release(&r->command, T(key), &(struct lease){.holder = holder_id(holder), .renewals = renewals});
	return replicas_do(r);
}

static enum outcome give_back(struct replicas *r, const char *key, unsigned holder, uint32_t delay, bool undone)
{
	struct id id = holder_id(holder);

	lease_requeue(&r->command, T(key), &id, delay, undone);
	return replicas_do(r);
}

static enum outcome take(struct replicas *r, unsigned holder, bool highest, uint32_t tries_max)
{
	lease_take(&r->command, &(struct lease_take){holder_id(holder), highest, tries_max, T("there")});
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

static void an_entry_is_removed_when_its_lease_ends(void **state)
{
	struct replicas *r = open_store(COLLECTION_MAP);

	(void)state;
	assert_int_equal(put_leased(r, "a", "1", 0), OUTCOME_DONE);
	assert_int_equal(put_leased(r, "b", "2", 1), OUTCOME_DONE);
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
	close_store(r);
}

static void changing_an_entry_ends_its_lease(void **state)
{
	struct replicas *r = open_store(COLLECTION_MAP);

	(void)state;
	put_leased(r, "a", "1", 0);
	map_put(&r->command, T("a"), T("2"));
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_int_equal(end(r, "a", 0), OUTCOME_NOTHING);
	assert_int_equal(release(r, "a", 0, 0), OUTCOME_NOTHING);
	assert_seen(r, "a 2");
	assert_int_equal(put_leased(r, "a", "3", 0), OUTCOME_DONE);
	assert_int_equal(put_leased(r, "a", "4", 1), OUTCOME_DONE);
	assert_int_equal(end(r, "a", 0), OUTCOME_NOTHING);
	lease_put(&r->command, &(struct lease_put){T("a"), T("5"), holder_id(0), T("here"), .absent = true});
	assert_int_equal(replicas_do(r), OUTCOME_MISMATCH);
	assert_seen(r, "a 4");
	map_clear(&r->command);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
	assert_int_equal(renew(r, "a", 1), OUTCOME_NOTHING);
	close_store(r);
}

/* After its last lease has ended, a store has the same hash as one that never had a lease. */
static void an_ended_lease_leaves_no_trace(void **state)
{
	struct replicas *r = open_store(COLLECTION_SET);

	(void)state;
	put_leased(r, "a", "", 0);
	assert_seen(r, "a");
	set_add(&r->command, T("b"));
	replicas_do(r);
	replicas_check(r);
	end(r, "a", 0);
	assert_seen(r, "b");
	assert_same_hash(&r->state, &r->follower);
	close_store(r);
}

/* ---- jobs ---- */

static void a_job_is_finished_or_requeued(void **state)
{
	struct replicas *r = open_store(COLLECTION_PQUEUE);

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
	assert_seen(r, "");                     /* in backoff */
	assert_int_equal(end(r, "b", 1), OUTCOME_NOTHING);
	assert_int_equal(release(r, "b", 1, 1), OUTCOME_DONE);
	assert_seen(r, "2 b v");
	assert_int_equal(take(r, 1, false, 0), OUTCOME_DONE);
	assert_int_equal(r->result.count, 2);   /* one attempt was undone */
	close_store(r);
}

static void a_job_fails_after_its_last_attempt(void **state)
{
	struct replicas *r = open_store(COLLECTION_PQUEUE);

	(void)state;
	push(r, "1", "a");
	assert_int_equal(take(r, 0, false, 2), OUTCOME_DONE);
	assert_int_equal(release(r, "a", 0, 0), OUTCOME_DONE);        /* the lease expired */
	assert_int_equal(take(r, 1, false, 2), OUTCOME_DONE);
	assert_int_equal(give_back(r, "a", 1, 5000, false), OUTCOME_DONE);
	assert_seen(r, "");
	lease_list(&r->command, false, T(""));
	replicas_ask(r);
	assert_list(r, "");
	lease_list(&r->command, true, T(""));
	replicas_ask(r);
	assert_true(r->result.value[0].size > 0);
	replicas_check(r);
	pqueue_set_value(&r->command, T("a"), T("new"));
	assert_int_equal(replicas_do(r), OUTCOME_DONE);               /* a changed job is a new job */
	assert_seen(r, "1 a new");
	assert_int_equal(take(r, 1, false, 2), OUTCOME_DONE);
	assert_int_equal(r->result.count, 1);
	close_store(r);
}

static void jobs_of_the_highest_priority_are_taken_in_key_order(void **state)
{
	struct replicas *r = open_store(COLLECTION_PQUEUE);

	(void)state;
	for (const char *key = "dacb"; *key != '\0'; key++)
		push(r, *key == 'd' ? "1" : "9", (char[]){*key, '\0'});
	for (const char *key = "abcd"; *key != '\0'; key++) {
		assert_int_equal(take(r, 0, true, 0), OUTCOME_DONE);
		assert_bytes(r->result.value[1], (char[]){*key, '\0'});
	}
	close_store(r);
}

/* ---- random commands against a model ---- */

#define KEYS 6
#define WORKERS 3

struct job {
	bool there;
	unsigned priority, value, tries, tries_max, worker;
	uint64_t renewals;
	enum lease_state state;
};

struct queue_model {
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

static void expect_seen(struct queue_model *model)
{
	char want[200] = "";

	for (unsigned priority = 0; priority < 3; priority++)
		for (unsigned key = 0; key < KEYS; key++)
			if (model->job[key].there && model->job[key].state == LEASE_QUEUED &&
				model->job[key].priority == priority)
				snprintf(want + strlen(want), sizeof want - strlen(want), "%s%u %u %u", *want ? " " : "",
					priority, key, model->job[key].value);
	assert_seen(model->r, want);
}

/* Returns the job that a worker gets; KEYS: none. */
static unsigned next_of(const struct queue_model *model, bool highest)
{
	unsigned best = KEYS;

	for (unsigned key = 0; key < KEYS; key++) {
		const struct job *job = &model->job[key];

		if (!job->there || job->state != LEASE_QUEUED)
			continue;
		if (best == KEYS ||
			(highest ? job->priority > model->job[best].priority : job->priority < model->job[best].priority))
			best = key;
	}
	return best;
}

static void model_requeue(struct job *job, bool has_delay)
{
	job->renewals++;
	job->state = job->tries_max > 0 && job->tries >= job->tries_max ? LEASE_FAILED
		: has_delay                                             ? LEASE_BACKOFF
									: LEASE_QUEUED;
}

static void take_any(struct queue_model *model, unsigned worker)
{
	bool highest = rng_below(&model->rng, 2) == 0;
	unsigned tries_max = (unsigned)rng_below(&model->rng, 4), key = next_of(model, highest);
	struct job *job = &model->job[key];

	assert_int_equal(take(model->r, worker, highest, tries_max), key == KEYS ? OUTCOME_NOTHING : OUTCOME_DONE);
	if (key == KEYS)
		return;
	assert_int_equal(model->r->result.count, ++job->tries);
	job->state = LEASE_ACTIVE;
	job->worker = worker;
	job->tries_max = tries_max;
	job->renewals = 0;
}

static void any_step(struct queue_model *model)
{
	unsigned key = (unsigned)rng_below(&model->rng, KEYS), worker = (unsigned)rng_below(&model->rng, WORKERS);
	struct job *job = &model->job[key];
	bool has = job->there && job->state == LEASE_ACTIVE && job->worker == worker, flag = rng_below(&model->rng, 2) == 0;
	char name[2], other[2], priority[2];
	uint64_t seen = job->renewals - (rng_below(&model->rng, 4) == 0);

	digit(name, key);
	switch (rng_below(&model->rng, 12)) {
	case 0:
	case 1:
	case 2:
		*job = (struct job){.there = true,
			.priority = (unsigned)rng_below(&model->rng, 3),
			.value = ++model->values % 10,
			.state = LEASE_QUEUED};
		pqueue_push(&model->r->command,
			&(struct pqueue_entry){T(digit(priority, job->priority)), T(name), T(digit(other, job->value))});
		assert_int_equal(replicas_do(model->r), OUTCOME_DONE);
		break;
	case 3:
	case 4:
	case 5:
		take_any(model, worker);
		break;
	case 6:
		assert_int_equal(end(model->r, name, worker), has ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->there &= !has;
		break;
	case 7:
		assert_int_equal(give_back(model->r, name, worker, flag ? 100 : 0, worker == 0),
			has ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->tries -= has && worker == 0;
		if (has)
			model_requeue(job, flag);
		break;
	case 8:
		assert_int_equal(renew(model->r, name, worker), has ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->renewals += has;
		break;
	case 9:
	case 10:
		has = job->there && (job->state == LEASE_ACTIVE || job->state == LEASE_BACKOFF) && seen == job->renewals;
		assert_int_equal(release(model->r, name, job->worker, seen), has ? OUTCOME_DONE : OUTCOME_NOTHING);
		if (has)
			model_requeue(job, false);
		break;
	default:
		pqueue_remove(&model->r->command, T(name));
		assert_int_equal(replicas_do(model->r), job->there ? OUTCOME_DONE : OUTCOME_NOTHING);
		job->there = false;
	}
}

static void random_job_commands_match_the_model(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct queue_model model = {.r = open_store(COLLECTION_PQUEUE)};

		rng_init(&model.rng, seed);
		for (unsigned step = 0; step < 150; step++) {
			any_step(&model);
			expect_seen(&model);
			if (step % 10 == 0)
				replicas_check(model.r);
		}
		close_store(model.r);
	}
}

/* ---- the clock ---- */

static msec due_at(const struct replicas *r)
{
	ASSERT(r->state.ops != NULL);
	return r->state.ops->due_at(r->state.self);
}

/* Runs the leader's timer up to `until`. Returns the time of the first expiry, or 0. */
static msec run_until(struct replicas *r, msec *now, msec until)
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

static void a_lease_expires_without_renewals(void **state)
{
	struct replicas *r = open_store(COLLECTION_MAP);
	msec now = 1;

	(void)state;
	assert_int_equal(due_at(r), MSEC_NEVER);
	put_leased(r, "a", "1", 0);
	for (unsigned i = 0; i < 10; i++) {
		assert_int_equal(run_until(r, &now, now + LEASE_RENEW_EVERY), 0);
		assert_int_equal(renew(r, "a", 0), OUTCOME_DONE);
	}
	assert_int_equal(run_until(r, &now, now + LEASE_DURATION - 1000), 0);
	r->state.ops->idle(r->state.self);             /* a new leader restarts the timeout */
	assert_int_equal(run_until(r, &now, now + LEASE_DURATION - 1000), 0);
	assert_true(run_until(r, &now, now + 2000) > 0);
	assert_seen(r, "");
	close_store(r);
}

/* A leader that was paused has not yet seen the renewals that were sent meanwhile. */
static void a_leader_pause_does_not_expire_leases(void **state)
{
	struct replicas *r = open_store(COLLECTION_MAP);
	msec now = 1;

	(void)state;
	put_leased(r, "a", "1", 0);
	assert_int_equal(run_until(r, &now, 5000), 0);
	now += 60000;
	assert_false(r->state.ops->due(r->state.self, now, &r->command));
	assert_int_equal(run_until(r, &now, now + LEASE_DURATION - 1000), 0);
	assert_true(run_until(r, &now, now + 2000) > 0);
	close_store(r);
}

static void a_job_is_requeued_after_its_backoff(void **state)
{
	struct replicas *r = open_store(COLLECTION_PQUEUE);
	msec now = 1;

	(void)state;
	push(r, "1", "a");
	take(r, 0, false, 0);
	assert_int_equal(run_until(r, &now, now + 5000), 0);
	give_back(r, "a", 0, 2000, false);
	assert_int_equal(run_until(r, &now, now + 2000), 0);
	assert_true(run_until(r, &now, now + 1001) > 0);
	assert_seen(r, "1 a v");
	assert_int_equal(run_until(r, &now, now + 60000), 0);
	close_store(r);
}

/* ---- TTLs ---- */

static void put_for(struct replicas *r, const char *key, uint64_t ttl)
{
	lease_put_ttl(&r->command, T(key), T("v"), ttl);
	assert_int_equal(replicas_do(r), OUTCOME_DONE);
}

static void an_entry_expires_after_its_ttl(void **state)
{
	struct replicas *r = open_store(COLLECTION_MAP);
	msec now = 1, over;

	(void)state;
	put_for(r, "a", 5000);
	put_for(r, "b", 200000);
	put_for(r, "c", 5000);
	put_for(r, "d", 1);
	map_put(&r->command, T("c"), T("w"));          /* makes it permanent */
	replicas_do(r);
	over = run_until(r, &now, 100000);
	assert_in_range(over, 1, 20);
	assert_seen(r, "a v b v c w");
	replicas_check(r);
	over = run_until(r, &now, 100000);
	assert_in_range(over, 4900, 5200);
	assert_seen(r, "b v c w");
	r->state.ops->idle(r->state.self);             /* an election loses at most a minute of elapsed time */
	for (unsigned i = 0; i < 4 && now < 200000; i++)
		run_until(r, &now, 200000 + 70000);
	assert_in_range(now, 200000, 270000);
	assert_seen(r, "c w");
	map_remove(&r->command, T("c"));
	replicas_do(r);
	assert_same_hash(&r->state, &r->follower);     /* expired TTLs leave no trace */
	close_store(r);
}

static void time_before_a_write_does_not_count_toward_its_ttl(void **state)
{
	struct replicas *r = open_store(COLLECTION_MAP);
	msec now = 1;

	(void)state;
	put_for(r, "a", 60000);
	assert_int_equal(run_until(r, &now, 30000), 0);
	put_for(r, "b", 10000);
	assert_in_range(run_until(r, &now, 100000), 40000, 40100);
	assert_seen(r, "a v");
	assert_in_range(run_until(r, &now, 100000), 60000, 60100);
	assert_seen(r, "");
	close_store(r);
}

static void a_leader_pause_counts_as_a_minute_at_most(void **state)
{
	struct replicas *r = open_store(COLLECTION_SET);
	msec now = 1;

	(void)state;
	put_for(r, "a", 90000);
	assert_int_equal(run_until(r, &now, 100), 0);
	now += 86400000;          /* a day of suspend counts as a minute */
	assert_true(r->state.ops->due(r->state.self, now, &r->command));
	assert_int_equal(replicas_do(r), OUTCOME_NOTHING);
	assert_seen(r, "a");
	close_store(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_entry_is_removed_when_its_lease_ends),
		cmocka_unit_test(changing_an_entry_ends_its_lease),
		cmocka_unit_test(an_ended_lease_leaves_no_trace),
		cmocka_unit_test(a_job_is_finished_or_requeued),
		cmocka_unit_test(a_job_fails_after_its_last_attempt),
		cmocka_unit_test(jobs_of_the_highest_priority_are_taken_in_key_order),
		cmocka_unit_test(random_job_commands_match_the_model),
		cmocka_unit_test(a_lease_expires_without_renewals),
		cmocka_unit_test(a_leader_pause_does_not_expire_leases),
		cmocka_unit_test(a_job_is_requeued_after_its_backoff),
		cmocka_unit_test(an_entry_expires_after_its_ttl),
		cmocka_unit_test(time_before_a_write_does_not_count_toward_its_ttl),
		cmocka_unit_test(a_leader_pause_counts_as_a_minute_at_most),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
