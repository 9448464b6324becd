/*
 * lock_state_test.c - one holder, a queue in order, tokens that only grow.
 */
#include "stores/locks/lock_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/rng.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"

struct bench {
	struct state state;
	uint64_t position;
};

static struct lock_standing run(struct bench *bench, const struct lock_command *command);

/* A state that gives locks. */
static void bench_init(struct bench *bench)
{
	*bench = (struct bench){.state = lock_state_new()};
	assert_false(lock_state_is_open(&bench->state));
	run(bench, &(struct lock_command){.verb = LOCK_OPEN});
	assert_true(lock_state_is_open(&bench->state));
}

static void bench_fini(struct bench *bench)
{
	bench->state.ops->free(bench->state.self);
}

static struct id owner(int number)
{
	return id_hash(bytes_of(&number, sizeof number));
}

static struct lock_standing run(struct bench *bench, const struct lock_command *command)
{
	struct state_moment moment = {.position = ++bench->position, .term = 1};
	struct buffer encoded = {0}, result = {0};
	struct lock_standing standing = {0};

	lock_command_encode(command, &encoded);
	bench->state.ops->apply(bench->state.self, &moment, buffer_bytes(&encoded), &result, NULL);
	assert_int_equal(lock_standing_decode(buffer_bytes(&result), &standing), OK);
	buffer_fini(&encoded);
	buffer_fini(&result);
	return standing;
}

static struct lock_standing renew(struct bench *bench, int who, uint64_t token, uint64_t grace)
{
	return run(bench, &(struct lock_command){.verb = LOCK_RENEW, .name = bytes_of_text("a"), .owner = owner(who), .token_min = token,
		.grace = grace});
}

static struct lock_standing verb(struct bench *bench, enum lock_verb verb, int who, uint64_t renewals)
{
	return run(bench, &(struct lock_command){.verb = verb, .name = bytes_of_text("a"), .owner = owner(who),
		.token_min = 100, .grace = 1000 * (uint64_t)who, .renewals = renewals});
}

static void the_leader_releases_an_owner_that_arrives_after_its_release(void **state)
{
	struct bench bench;
	struct buffer due = {0};
	struct lock_command release;
	struct id next = owner(3);

	(void)state;
	bench_init(&bench);
	verb(&bench, LOCK_RELEASE, 1, 1);
	verb(&bench, LOCK_ACQUIRE, 2, 0);
	verb(&bench, LOCK_ACQUIRE, 1, 0);
	verb(&bench, LOCK_ACQUIRE, 3, 0);
	assert_false(bench.state.ops->due(bench.state.self, 1, &due));
	verb(&bench, LOCK_EXPIRE, 2, 0);
	for (int term = 0; term < 2; term++) {
		buffer_clear(&due);
		assert_int_equal(bench.state.ops->due_at(bench.state.self), 0);
		assert_true(bench.state.ops->due(bench.state.self, 1, &due));
		assert_false(bench.state.ops->due(bench.state.self, 1, &due));
		bench.state.ops->idle(bench.state.self);
	}
	assert_int_equal(lock_command_decode(buffer_bytes(&due), &release), OK);
	struct lock_standing standing = run(&bench, &release);
	assert_true(id_equal(&standing.holder, &next));
	assert_int_equal(standing.wait, 2000);   /* the grace of the expired holder */
	assert_false(bench.state.ops->due(bench.state.self, 1, &due));
	buffer_fini(&due);
	bench_fini(&bench);
}

static void a_revoked_holder_leaves_no_wait_of_its_own(void **state)
{
	struct bench bench;
	struct buffer encoded = {0};
	struct id second = owner(2);

	(void)state;
	bench_init(&bench);
	uint64_t token = verb(&bench, LOCK_TRY, 5, 0).token;
	struct lock_standing standing = verb(&bench, LOCK_REVOKE, 5, 0);

	assert_false(standing.held);
	assert_int_equal(standing.wait, 0);
	assert_false(renew(&bench, 5, token, 0).held);

	for (int who = 1; who <= 3; who++)
		token = verb(&bench, LOCK_ACQUIRE, who, 0).token;
	assert_true(verb(&bench, LOCK_REVOKE, 2, 0).queued); /* a waiter keeps its place */
	renew(&bench, 1, token, 0);
	assert_true(verb(&bench, LOCK_REVOKE, 1, 0).queued); /* the renewal came first, so its command may run */
	standing = verb(&bench, LOCK_EXPIRE, 1, 1);
	assert_true(id_equal(&standing.holder, &second));
	standing = verb(&bench, LOCK_REVOKE, 2, 0);
	assert_false(standing.queued);
	assert_true(standing.held);
	assert_int_equal(standing.wait, 1000); /* the grace of the expired holder */

	lock_command_encode(&(struct lock_command){.verb = LOCK_REVOKE}, &encoded);
	assert_int_equal(bench.state.ops->needs(bench.state.self, buffer_bytes(&encoded)), SKILL_V0_6);
	buffer_fini(&encoded);
	bench_fini(&bench);
}

static void the_first_holds_and_the_others_queue(void **state)
{
	struct bench bench;
	struct lock_standing standing;
	struct id first = owner(1), second = owner(2);

	(void)state;
	bench_init(&bench);
	standing = verb(&bench, LOCK_ACQUIRE, 1, 0);
	assert_true(standing.held && standing.queued && standing.ahead == 0);
	assert_int_equal(standing.token, 100);
	standing = verb(&bench, LOCK_ACQUIRE, 2, 0);
	assert_true(id_equal(&standing.holder, &first));
	assert_int_equal(standing.ahead, 1);
	verb(&bench, LOCK_ACQUIRE, 3, 0);
	standing = verb(&bench, LOCK_ACQUIRE, 2, 0);   /* again: keeps its place */
	assert_int_equal(standing.ahead, 1);
	verb(&bench, LOCK_RELEASE, 1, 0);
	standing = verb(&bench, LOCK_RENEW, 2, 0);
	assert_true(id_equal(&standing.holder, &second));
	assert_int_equal(standing.token, 101);
	assert_int_equal(standing.renewals, 1);
	assert_int_equal(standing.wait, 0);
	bench_fini(&bench);
}

static void a_try_never_queues(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	assert_int_equal(verb(&bench, LOCK_TRY, 1, 0).ahead, 0);
	assert_false(verb(&bench, LOCK_TRY, 2, 0).queued);
	verb(&bench, LOCK_RELEASE, 1, 0);
	assert_false(verb(&bench, LOCK_RELEASE, 1, 0).held);
	assert_true(verb(&bench, LOCK_TRY, 2, 0).queued);
	bench_fini(&bench);
}

static void a_holder_who_renewed_is_not_expired(void **state)
{
	struct bench bench;
	struct lock_standing standing;

	(void)state;
	bench_init(&bench);
	verb(&bench, LOCK_ACQUIRE, 1, 0);
	verb(&bench, LOCK_RENEW, 1, 0);
	standing = verb(&bench, LOCK_EXPIRE, 1, 0);   /* somebody who has not seen the renewal */
	assert_true(standing.queued);
	standing = verb(&bench, LOCK_EXPIRE, 1, 1);
	assert_false(standing.held);
	standing = verb(&bench, LOCK_ACQUIRE, 2, 0);
	assert_int_equal(standing.wait, 1000);        /* of the one that was expired; also long after */
	assert_int_equal(standing.token, 101);
	verb(&bench, LOCK_RELEASE, 2, 1);             /* gave up before it ran anything */
	assert_int_equal(verb(&bench, LOCK_ACQUIRE, 3, 0).wait, 1000);
	verb(&bench, LOCK_RELEASE, 3, 0);
	assert_int_equal(verb(&bench, LOCK_ACQUIRE, 4, 0).wait, 0);
	bench_fini(&bench);
}

/* The keepers lost their disks, and began anew, while commands run. */
static void a_new_history_takes_running_holders_back_first(void **state)
{
	struct bench bench = {.state = lock_state_new()};
	struct lock_standing standing;
	struct id first = owner(1);

	(void)state;
	standing = verb(&bench, LOCK_ACQUIRE, 2, 0);
	assert_false(standing.is_open || standing.queued || standing.held);
	assert_false(verb(&bench, LOCK_TRY, 2, 0).queued);
	standing = renew(&bench, 1, 5000, 0);
	assert_true(standing.held && id_equal(&standing.holder, &first));
	assert_int_equal(standing.token, 5000);
	run(&bench, &(struct lock_command){.verb = LOCK_OPEN});
	assert_int_equal(verb(&bench, LOCK_ACQUIRE, 2, 0).ahead, 1);
	assert_false(renew(&bench, 3, 6000, 0).queued);           /* too late: somebody has it */
	assert_int_equal(verb(&bench, LOCK_RELEASE, 1, 0).token, 5001);
	bench_fini(&bench);
}

static void who_was_expired_takes_the_lock_back_if_nobody_had_it_since(void **state)
{
	struct bench bench;
	uint64_t token;

	(void)state;
	bench_init(&bench);
	token = verb(&bench, LOCK_ACQUIRE, 1, 0).token;
	assert_int_equal(verb(&bench, LOCK_EXPIRE, 1, 0).wait, 1000);
	assert_int_equal(renew(&bench, 1, token, 1000).wait, 1000);   /* if it has run nothing yet, it may have to wait itself */
	assert_true(renew(&bench, 1, token, 1000).held);
	verb(&bench, LOCK_RELEASE, 1, 0);
	assert_false(renew(&bench, 1, token, 1000).held);         /* a renewal that was under way when it gave the lock back */
	assert_int_equal(verb(&bench, LOCK_ACQUIRE, 2, 0).wait, 0);
	verb(&bench, LOCK_EXPIRE, 2, 0);
	assert_false(renew(&bench, 1, token, 1000).held);
	bench_fini(&bench);
}

/* What sudo runs cannot be ended: whoever comes next waits until somebody says that it is over. */
static void a_renewal_raises_the_grace(void **state)
{
	struct bench bench;
	uint64_t token;

	(void)state;
	bench_init(&bench);
	token = verb(&bench, LOCK_ACQUIRE, 1, 0).token;
	renew(&bench, 1, token, INT64_MAX);
	renew(&bench, 1, token, 5);
	verb(&bench, LOCK_ACQUIRE, 2, 0);
	assert_int_equal(verb(&bench, LOCK_EXPIRE, 1, 2).wait, INT64_MAX);
	assert_int_equal(verb(&bench, LOCK_FREE, 0, 0).wait, 0);
	bench_fini(&bench);
}

static void what_is_held_is_listed(void **state)
{
	struct bench bench;
	struct lock_holding holding;
	struct id first = owner(1);
	size_t at;

	(void)state;
	bench_init(&bench);
	assert_int_equal(lock_state_held(&bench.state, 0, &holding), 0);
	verb(&bench, LOCK_ACQUIRE, 1, 0);
	renew(&bench, 1, 0, 0);
	run(&bench, &(struct lock_command){.verb = LOCK_TRY, .name = bytes_of_text("b"), .owner = owner(2)});
	run(&bench, &(struct lock_command){.verb = LOCK_RELEASE, .name = bytes_of_text("b"), .owner = owner(2)});
	at = lock_state_held(&bench.state, 0, &holding);
	assert_int_equal(at, 1);
	assert_true(bytes_equal(holding.name, bytes_of_text("a")) && id_equal(&holding.holder, &first) && holding.renewals == 1);
	assert_int_equal(lock_state_held(&bench.state, at, &holding), 0);
	bench_fini(&bench);
}

static struct lock_standing numbered(struct bench *bench, enum lock_verb verb, int lock, uint64_t token_min)
{
	return run(bench, &(struct lock_command){.verb = verb, .name = bytes_of(&lock, sizeof lock), .owner = owner(1),
		.token_min = token_min, .grace = 1000});
}

/* Copies the state by a snapshot; returns the number of its items. */
static uint64_t copy_to(struct bench *bench, struct bench *other)
{
	struct buffer items = {0};
	struct bytes rest;
	uint64_t cursor = 0;
	void *frozen = bench->state.ops->freeze(bench->state.self);
	struct id first, second;

	while (bench->state.ops->items(frozen, &cursor, 100, &items))
		continue;
	bench->state.ops->thaw(frozen);
	rest = buffer_bytes(&items);
	while (rest.size > 0) {
		size_t size, head = cbor_bytes_head_read(rest, &size);

		assert_int_equal(other->state.ops->restore(other->state.self, bytes_of(rest.data + head, size)), OK);
		rest = bytes_of(rest.data + head + size, rest.size - head - size);
	}
	buffer_fini(&items);
	first = bench->state.ops->hash(bench->state.self);
	second = other->state.ops->hash(other->state.self);
	assert_true(id_equal(&first, &second));
	return cursor;
}

/* More names than a group can have locks, one after the other. */
static void free_locks_make_room_and_tokens_go_on(void **state)
{
	struct bench bench, other;
	struct lock_standing standing;

	(void)state;
	bench_init(&bench);
	bench_init(&other);
	for (int i = 0; i < LOCK_QUEUE_MAX + 10; i++) {
		assert_true(numbered(&bench, LOCK_ACQUIRE, i, 5000 + (uint64_t)i).held);
		numbered(&bench, LOCK_RELEASE, i, 0);
	}
	copy_to(&bench, &other);
	standing = numbered(&other, LOCK_ACQUIRE, 0, 1);       /* forgotten meanwhile, and its owner's clock was set back */
	assert_true(standing.held);
	assert_true(standing.token > 5000);
	assert_int_equal(numbered(&other, LOCK_ACQUIRE, LOCK_QUEUE_MAX + 9, 1).token, 5000 + LOCK_QUEUE_MAX + 11);
	bench_fini(&bench);
	bench_fini(&other);
}

static void locks_in_use_are_not_forgotten(void **state)
{
	struct bench bench;
	struct lock_standing standing;

	(void)state;
	bench_init(&bench);
	for (int i = 0; i < LOCK_QUEUE_MAX; i++)
		numbered(&bench, LOCK_ACQUIRE, i, 0);
	standing = numbered(&bench, LOCK_ACQUIRE, LOCK_QUEUE_MAX, 0);
	assert_false(standing.queued || standing.held);
	numbered(&bench, LOCK_EXPIRE, 7, 0);                   /* its work may go on for a while */
	assert_false(numbered(&bench, LOCK_ACQUIRE, LOCK_QUEUE_MAX, 0).queued);
	assert_int_equal(numbered(&bench, LOCK_ACQUIRE, 7, 0).wait, 1000);
	numbered(&bench, LOCK_RELEASE, 8, 0);
	assert_true(numbered(&bench, LOCK_ACQUIRE, LOCK_QUEUE_MAX, 0).held);
	bench_fini(&bench);
}

static void a_snapshot_restores_every_lock(void **state)
{
	struct bench bench, other;
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	bench_init(&bench);
	bench_init(&other);
	for (int i = 0; i < 2000; i++) {
		uint8_t name = (uint8_t)('a' + rng_below(&rng, 20));

		run(&bench, &(struct lock_command){.verb = (enum lock_verb)rng_below(&rng, LOCK_FREE + 1), .name = {&name, 1},
			.owner = owner((int)rng_below(&rng, 8)), .renewals = rng_below(&rng, 3)});
	}
	run(&bench, &(struct lock_command){.verb = LOCK_RENEW, .name = bytes_of_text("z"), .owner = owner(1), .span = 60000});
	assert_int_equal(copy_to(&bench, &other), 22);
	bench_fini(&bench);
	bench_fini(&other);
}

static void nonsense_changes_nothing(void **state)
{
	struct bench bench;
	struct buffer result = {0};
	struct id before, after;

	(void)state;
	bench_init(&bench);
	verb(&bench, LOCK_ACQUIRE, 1, 0);
	before = bench.state.ops->hash(bench.state.self);
	bench.state.ops->apply(bench.state.self, &(struct state_moment){2, 1}, bytes_of_text("\xff nonsense"), &result, NULL);
	assert_int_equal(result.size, 0);
	assert_int_equal(bench.state.ops->query(bench.state.self, bytes_of_text("?"), &result), ERROR_MALFORMED);
	assert_int_equal(bench.state.ops->restore(bench.state.self, bytes_of_text("?")), ERROR_MALFORMED);
	after = bench.state.ops->hash(bench.state.self);
	assert_true(id_equal(&before, &after));
	bench_fini(&bench);
}

static void a_pause_grants_nothing_but_holders_take_their_locks_back(void **state)
{
	struct bench bench;
	struct lock_standing standing;
	uint64_t first;

	(void)state;
	bench_init(&bench);
	verb(&bench, LOCK_ACQUIRE, 1, 0);
	verb(&bench, LOCK_ACQUIRE, 2, 0);
	run(&bench, &(struct lock_command){.verb = LOCK_PAUSE, .token_min = 500, .grace = 7000});
	first = bench.position;
	standing = verb(&bench, LOCK_ACQUIRE, 2, 0);
	assert_true(!standing.is_open && !standing.held && standing.wait > 17000);
	assert_true(renew(&bench, 3, 400, 0).held);
	assert_false(verb(&bench, LOCK_RELEASE, 3, 0).held);
	run(&bench, &(struct lock_command){.verb = LOCK_PAUSE});
	assert_int_equal(lock_state_pause(&bench.state).grace, 7000);
	assert_false(run(&bench, &(struct lock_command){.verb = LOCK_OPEN}).is_open);
	assert_false(run(&bench, &(struct lock_command){.verb = LOCK_RESUME, .renewals = first}).is_open);
	run(&bench, &(struct lock_command){.verb = LOCK_RESUME, .renewals = lock_state_pause(&bench.state).number});
	standing = verb(&bench, LOCK_ACQUIRE, 2, 0);
	assert_true(standing.held && standing.token > 500 && standing.wait == 0);
	bench_fini(&bench);
}

/* Applies what the leader would propose at this time. Returns the wait of lock "a". */
static uint64_t wait_at(struct bench *bench, msec now)
{
	struct buffer due = {0};
	struct lock_command command;

	if (bench->state.ops->due_at(bench->state.self) <= now && bench->state.ops->due(bench->state.self, now, &due)) {
		assert_int_equal(lock_command_decode(buffer_bytes(&due), &command), OK);
		run(bench, &command);
	}
	buffer_fini(&due);
	return verb(bench, LOCK_RELEASE, 99, 1).wait;
}

static void the_leader_clears_a_wait_that_has_passed(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	verb(&bench, LOCK_ACQUIRE, 30, 0);
	verb(&bench, LOCK_EXPIRE, 30, 0);
	assert_int_equal(wait_at(&bench, 1000), 30000);
	verb(&bench, LOCK_TRY, 1, 0);
	verb(&bench, LOCK_EXPIRE, 1, 0);         /* another expiry starts the wait again, */
	assert_int_equal(wait_at(&bench, 32000), 30000);
	verb(&bench, LOCK_TRY, 2, 0);
	verb(&bench, LOCK_RELEASE, 2, 1);        /* but a client that gives up does not */
	assert_int_equal(wait_at(&bench, 62000), 30000);
	assert_int_equal(wait_at(&bench, 63000), 0);
	verb(&bench, LOCK_ACQUIRE, 3, 0);
	renew(&bench, 3, 0, (uint64_t)MSEC_NEVER);
	verb(&bench, LOCK_EXPIRE, 3, 1);
	assert_int_equal(bench.state.ops->due_at(bench.state.self), MSEC_NEVER);
	bench_fini(&bench);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_first_holds_and_the_others_queue),
		cmocka_unit_test(the_leader_releases_an_owner_that_arrives_after_its_release),
		cmocka_unit_test(a_revoked_holder_leaves_no_wait_of_its_own),
		cmocka_unit_test(a_try_never_queues),
		cmocka_unit_test(a_holder_who_renewed_is_not_expired),
		cmocka_unit_test(a_new_history_takes_running_holders_back_first),
		cmocka_unit_test(who_was_expired_takes_the_lock_back_if_nobody_had_it_since),
		cmocka_unit_test(a_renewal_raises_the_grace),
		cmocka_unit_test(what_is_held_is_listed),
		cmocka_unit_test(free_locks_make_room_and_tokens_go_on),
		cmocka_unit_test(locks_in_use_are_not_forgotten),
		cmocka_unit_test(a_snapshot_restores_every_lock),
		cmocka_unit_test(nonsense_changes_nothing),
		cmocka_unit_test(a_pause_grants_nothing_but_holders_take_their_locks_back),
		cmocka_unit_test(the_leader_clears_a_wait_that_has_passed),
	};

	return cmocka_run_group_tests_name("lock_state", tests, NULL, NULL);
}
