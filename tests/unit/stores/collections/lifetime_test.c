/*
 * lifetime_test.c - TTLs across elections and under load, writes that keep or set a lifetime, and shared leases in a set.
 */
#include "stores/collections/lease.h"

#include "replicas.h"

#define TICK 10              /* msec; also the duration of a commit */

struct timed_store {
	struct replicas r;
	msec now;
	struct buffer proposed;      /* the leader's commands of the last tick, as a sequence */
	unsigned commits;            /* of the leader's commands */
};

static int open_store(void **state, enum collection_kind kind)
{
	struct timed_store *store = memory_new(sizeof *store);

	replicas_open(&store->r, &(struct collection_shape){.kind = kind, .type = {TYPE_STR, TYPE_STR, TYPE_STR}});
	store->r.holds = true;
	store->now = 1;
	*state = store;
	return 0;
}

static int open_map(void **state)
{
	return open_store(state, COLLECTION_MAP);
}

static int open_set(void **state)
{
	return open_store(state, COLLECTION_SET);
}

static int close_store(void **state)
{
	struct timed_store *store = *state;

	replicas_check(&store->r);
	replicas_close(&store->r);
	buffer_fini(&store->proposed);
	memory_free(store);
	return 0;
}

static void commit(struct timed_store *store)
{
	struct bytes rest = buffer_bytes(&store->proposed), command;

	store->now += TICK;
	for (; sequence_next(&rest, &command); store->commits++) {
		buffer_append(&store->r.command, command);
		replicas_do(&store->r);
	}
	buffer_clear(&store->proposed);
}

static void propose(struct timed_store *store)
{
	const struct state *state = &store->r.state;
	struct buffer command = {0};

	if (store->now < state->ops->due_at(state->self))
		return;
	while (state->ops->due(state->self, store->now, &command)) {
		sequence_put(&store->proposed, buffer_bytes(&command));
		buffer_clear(&command);
	}
	buffer_fini(&command);
}

static void run_for(struct timed_store *store, msec span)
{
	for (msec until = store->now + span; store->now < until; propose(store))
		commit(store);
}

static void elect(struct timed_store *store)
{
	buffer_clear(&store->proposed);
	store->r.state.ops->idle(store->r.state.self);
}

static bool has(struct timed_store *store, const char *key)
{
	map_get(&store->r.command, T(key));
	return replicas_ask(&store->r) == OUTCOME_DONE;
}

/* Asserts that the key expires between these times from now. */
static void assert_expires(struct timed_store *store, const char *key, msec earliest, msec latest)
{
	run_for(store, earliest - TICK);
	assert_true(has(store, key));
	run_for(store, latest - earliest + TICK);
	assert_false(has(store, key));
}

static void put_for(struct timed_store *store, const char *key, uint64_t ttl)
{
	lease_put_ttl(&store->r.command, T(key), T("old"), ttl);
	assert_int_equal(replicas_do(&store->r), OUTCOME_DONE);
}

/* Applies the command that was built in r->command, wrapped in lease_with_lifetime. */
static enum outcome apply_with(struct replicas *r, uint64_t ttl)
{
	struct buffer inner = r->command;

	r->command = (struct buffer){0};
	lease_with_lifetime(&r->command, ttl, buffer_bytes(&inner));
	buffer_fini(&inner);
	return replicas_do(r);
}

static enum outcome swap_with(struct replicas *r, const char *key, const char *from, uint64_t ttl)
{
	map_cas(&r->command, &(struct map_swap){T(key), from != NULL, true, T(from ? from : ""), T("new")});
	return apply_with(r, ttl);
}

/* ---- time ---- */

static void an_election_costs_a_ttl_one_interval_at_most(void **state)
{
	static const struct {
		msec ttl, elected_at, interval;
	} cases[] = {{5000, 3900, 1000}, {20000, 15000, 1000}, {300000, 55000, 27000}, {1200000, 119000, 60000}};
	struct timed_store *store = *state;

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		msec left = cases[i].ttl - cases[i].elected_at;

		put_for(store, "a", (uint64_t)cases[i].ttl);
		run_for(store, cases[i].elected_at);
		elect(store);
		assert_expires(store, "a", left, left + cases[i].interval + cases[i].ttl / 100 + 100);
	}
}

static void a_ttl_ends_although_leaders_change_all_the_time(void **state)
{
	struct timed_store *store = *state;

	put_for(store, "a", 20000);
	while (has(store, "a") && store->now < 60000) {
		run_for(store, 3000);
		elect(store);
	}
	assert_in_range(store->now, 20000, 33001);
}

static void time_is_committed_at_most_once_a_second(void **state)
{
	struct timed_store *store = *state;

	put_for(store, "a", 8000);
	run_for(store, 20000);
	assert_in_range(store->commits, 8, 10);
}

static void a_ttl_ends_while_other_ttls_are_written_without_a_pause(void **state)
{
	struct timed_store *store = *state;

	put_for(store, "a", 10000);
	while (has(store, "a") && store->now < 60000) {
		commit(store);
		put_for(store, "busy", 10000);
		propose(store);
	}
	assert_in_range(store->now, 10000, 11000);
}

/* ---- writes ---- */

static void a_swap_can_keep_the_ttl(void **state)
{
	struct timed_store *store = *state;

	put_for(store, "a", 5000);
	run_for(store, 3000);
	assert_int_equal(swap_with(&store->r, "a", "old", LEASE_KEEP_LIFETIME), OUTCOME_DONE);
	assert_int_equal(swap_with(&store->r, "permanent", NULL, LEASE_KEEP_LIFETIME), OUTCOME_DONE);
	assert_expires(store, "a", 2000, 2200);
	assert_true(has(store, "permanent"));
	assert_same_hash(&store->r.state, &store->r.follower);
}

static void a_swap_can_keep_the_lease(void **state)
{
	struct timed_store *store = *state;
	struct id holder = {{1}};

	lease_put(&store->r.command, &(struct lease_put){.key = T("a"), .value = T("old"), .holder = holder});
	replicas_do(&store->r);
	assert_int_equal(swap_with(&store->r, "a", "old", LEASE_KEEP_LIFETIME), OUTCOME_DONE);
	lease_end(&store->r.command, T("a"), &holder);
	assert_int_equal(replicas_do(&store->r), OUTCOME_DONE);
	assert_false(has(store, "a"));
}

static void a_swap_sets_a_ttl_only_if_it_succeeds(void **state)
{
	struct timed_store *store = *state;

	assert_int_equal(swap_with(&store->r, "a", NULL, 2000), OUTCOME_DONE);
	assert_int_equal(swap_with(&store->r, "a", NULL, 60000), OUTCOME_MISMATCH);
	assert_expires(store, "a", 2000, 2100);
	put_for(store, "a", 1000);
	assert_int_equal(swap_with(&store->r, "a", "old", 4000), OUTCOME_DONE);
	assert_expires(store, "a", 4000, 4200);
}

static void a_transaction_sets_a_ttl_on_the_keys_that_it_puts(void **state)
{
	struct timed_store *store = *state;
	struct buffer steps = {0};

	map_put(&store->r.command, T("checked"), T("v"));
	replicas_do(&store->r);
	map_step_put(&steps, &(struct map_step){MAP_STEP_IS, T("checked"), T("v")});
	map_step_put(&steps, &(struct map_step){MAP_STEP_PUT, T("a"), T("1")});
	map_step_put(&steps, &(struct map_step){MAP_STEP_PUT, T("b"), T("1")});
	map_step_put(&steps, &(struct map_step){MAP_STEP_PUT, T("a"), T("2")});
	map_transaction(&store->r.command, buffer_bytes(&steps));
	assert_int_equal(apply_with(&store->r, 2000), OUTCOME_DONE);
	replicas_check(&store->r);
	assert_expires(store, "a", 2000, 2100);
	assert_false(has(store, "b"));
	assert_true(has(store, "checked"));
	buffer_fini(&steps);
}

static void only_a_well_formed_plain_command_can_be_wrapped(void **state)
{
	struct replicas *r = &((struct timed_store *)*state)->r;

	assert_int_equal(apply_with(r, 1), OUTCOME_MALFORMED);
	lease_put_ttl(&r->command, T("a"), T("v"), 1);
	assert_int_equal(apply_with(r, 1), OUTCOME_MALFORMED);
	map_put(&r->command, T("a"), T("v"));
	r->command.size--;
	assert_int_equal(apply_with(r, 1), OUTCOME_MALFORMED);
	assert_same_hash(&r->state, &r->follower);
}

/* ---- shared leases ---- */

static struct id holder_of(unsigned n)
{
	return id_hash(bytes_of(&n, sizeof n));
}

static enum outcome join(struct replicas *r, unsigned n, bool is_reacquire)
{
	struct id holder = holder_of(n);

	lease_join(&r->command, T("a"), &holder, is_reacquire);
	return replicas_do(r);
}

/* Applies lease_renew or lease_end. */
static enum outcome as_holder(struct replicas *r, void (*encode)(struct buffer *, struct bytes, const struct id *), unsigned n)
{
	struct id holder = holder_of(n);

	encode(&r->command, T("a"), &holder);
	return replicas_do(r);
}

static void an_element_stays_until_its_last_holder_ends(void **state)
{
	struct timed_store *store = *state;

	lease_put(&store->r.command, &(struct lease_put){.key = T("a"), .holder = holder_of(0)});   /* an older client */
	replicas_do(&store->r);
	for (unsigned n = 1; n < 5; n++)
		assert_int_equal(join(&store->r, n, false), OUTCOME_DONE);
	assert_int_equal(join(&store->r, 2, true), OUTCOME_DONE);                                   /* a repeated request */
	for (unsigned i = 0; i < 5; i++) {
		unsigned n = (3 * i + 1) % 5;

		assert_true(has(store, "a"));
		replicas_check(&store->r);
		assert_int_equal(as_holder(&store->r, lease_renew, n), OUTCOME_DONE);
		assert_int_equal(as_holder(&store->r, lease_end, n), OUTCOME_DONE);
		assert_int_equal(as_holder(&store->r, lease_end, n), OUTCOME_NOTHING);
	}
	assert_false(has(store, "a"));
	assert_same_hash(&store->r.state, &store->r.follower);
}

static void each_shared_lease_expires_alone_and_restarts_at_an_election(void **state)
{
	struct timed_store *store = *state;

	for (unsigned n = 0; n < 3; n++)
		join(&store->r, n, false);
	for (unsigned i = 0; i < 5; i++) {
		run_for(store, LEASE_RENEW_EVERY);
		assert_int_equal(as_holder(&store->r, lease_renew, 1), OUTCOME_DONE);
	}
	assert_int_equal(as_holder(&store->r, lease_renew, 0), OUTCOME_NOTHING);
	assert_int_equal(as_holder(&store->r, lease_renew, 2), OUTCOME_NOTHING);
	run_for(store, LEASE_DURATION - 1000);
	elect(store);
	assert_expires(store, "a", LEASE_DURATION, LEASE_DURATION + 500);
}

static void a_plain_add_makes_a_held_element_permanent(void **state)
{
	struct timed_store *store = *state;

	join(&store->r, 0, false);
	join(&store->r, 1, false);
	set_add(&store->r.command, T("a"));
	replicas_do(&store->r);
	assert_int_equal(as_holder(&store->r, lease_renew, 0), OUTCOME_NOTHING);
	assert_int_equal(join(&store->r, 0, true), OUTCOME_MISMATCH);
	assert_same_hash(&store->r.state, &store->r.follower);
}

static void the_holders_of_an_element_are_limited(void **state)
{
	struct timed_store *store = *state;
	struct buffer command = {0}, result = {0};

	/* Without replicas_do, which would hash the growing list after every command. */
	for (unsigned n = 0; n < LEASE_SHARED_MAX; n++) {
		struct id holder = holder_of(n);

		buffer_clear(&command);
		lease_join(&command, T("a"), &holder, false);
		store->r.state.ops->apply(store->r.state.self, NULL, buffer_bytes(&command), &result, NULL);
		store->r.twin.ops->apply(store->r.twin.self, NULL, buffer_bytes(&command), &result, NULL);
	}
	assert_int_equal(join(&store->r, LEASE_SHARED_MAX, false), OUTCOME_FULL);
	assert_int_equal(join(&store->r, 7, false), OUTCOME_DONE);
	buffer_fini(&command);
	buffer_fini(&result);
}

#define MAP_TEST(name) cmocka_unit_test_setup_teardown(name, open_map, close_store)
#define SET_TEST(name) cmocka_unit_test_setup_teardown(name, open_set, close_store)

int main(void)
{
	const struct CMUnitTest tests[] = {
		MAP_TEST(an_election_costs_a_ttl_one_interval_at_most),
		MAP_TEST(a_ttl_ends_although_leaders_change_all_the_time),
		MAP_TEST(time_is_committed_at_most_once_a_second),
		MAP_TEST(a_ttl_ends_while_other_ttls_are_written_without_a_pause),
		MAP_TEST(a_swap_can_keep_the_ttl),
		MAP_TEST(a_swap_can_keep_the_lease),
		MAP_TEST(a_swap_sets_a_ttl_only_if_it_succeeds),
		MAP_TEST(a_transaction_sets_a_ttl_on_the_keys_that_it_puts),
		MAP_TEST(only_a_well_formed_plain_command_can_be_wrapped),
		SET_TEST(an_element_stays_until_its_last_holder_ends),
		SET_TEST(each_shared_lease_expires_alone_and_restarts_at_an_election),
		SET_TEST(a_plain_add_makes_a_held_element_permanent),
		SET_TEST(the_holders_of_an_element_are_limited),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
