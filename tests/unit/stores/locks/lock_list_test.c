/*
 * lock_list_test.c - the listing of held locks, and the names that it adds to them.
 */
#include "stores/locks/lock_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Frees the command. */
static void apply(const struct state *locks, struct buffer *command)
{
	struct buffer result = {0};

	locks->ops->apply(locks->self, &(struct state_moment){.position = 1, .term = 1}, buffer_bytes(command), &result, NULL);
	buffer_fini(command);
	buffer_fini(&result);
}

static void run(const struct state *locks, enum lock_verb verb, const struct id *lock, const struct id *owner)
{
	struct buffer command = {0};

	lock_command_encode(&(struct lock_command){verb, bytes_of(lock->byte, ID_SIZE), *owner, .token_min = 7}, &command);
	apply(locks, &command);
}

static void copy_note(void *self, const struct lock_listed *lock)
{
	buffer_append(self, lock->certified);
}

static void assert_note(const struct state *locks, bool has_notes, const char *expected)
{
	struct buffer query = {0}, answer = {0}, note = {0};

	lock_list_encode_query(has_notes, &query);
	assert_int_equal(locks->ops->query(locks->self, buffer_bytes(&query), &answer), OK);
	assert_int_equal(lock_list_decode(buffer_bytes(&answer), copy_note, &note), OK);
	assert_true(bytes_equal(buffer_bytes(&note), bytes_of_text(expected)));
	buffer_fini(&query);
	buffer_fini(&answer);
	buffer_fini(&note);
}

static void check_lock(void *self, const struct lock_listed *lock)
{
	++*(int *)self;
	assert_true(bytes_equal(lock->label, bytes_of_text("deploy/web")));
	assert_true(bytes_equal(lock_list_host(&lock->holder), bytes_of_text("1234567890123")));
	assert_int_equal(lock->token, 7);
	assert_int_equal(lock->waiters, 1);
}

static void a_note_follows_its_owner_and_is_not_part_of_the_content(void **state)
{
	struct state locks = lock_state_new();
	struct id lock = {{1}}, holder = {{3}}, waiter = {{4}}, before, after;
	struct buffer command = {0}, note = {0};

	(void)state;
	run(&locks, LOCK_OPEN, &lock, &holder);
	run(&locks, LOCK_ACQUIRE, &lock, &holder);
	run(&locks, LOCK_ACQUIRE, &lock, &waiter);
	before = locks.ops->hash(locks.self);
	lock_command_encode(&(struct lock_command){.verb = LOCK_ACQUIRE, .name = bytes_of(lock.byte, ID_SIZE), .owner = waiter},
		&command);
	lock_list_encode_note(&locks, buffer_bytes(&command), "web1", &note);
	assert_true(lock_command_is_of_server(buffer_bytes(&note)));
	apply(&locks, &note);
	after = locks.ops->hash(locks.self);
	assert_true(id_equal(&before, &after));
	assert_note(&locks, true, "");
	run(&locks, LOCK_RELEASE, &lock, &holder);
	assert_note(&locks, true, "web1");
	assert_note(&locks, false, "");
	buffer_fini(&command);
	locks.ops->free(locks.self);
}

static void a_renewal_adds_a_note_only_if_it_is_missing_or_due(void **state)
{
	struct state locks = lock_state_new();
	struct id lock = {{1}}, holder = {{3}};
	struct buffer command = {0};

	(void)state;
	run(&locks, LOCK_OPEN, &lock, &holder);
	run(&locks, LOCK_ACQUIRE, &lock, &holder);
	lock_command_encode(&(struct lock_command){.verb = LOCK_RENEW, .name = bytes_of(lock.byte, ID_SIZE), .owner = holder},
		&command);
	for (int renewal = 1; renewal < 2 * LOCK_NOTE_REPEAT; renewal++) {
		struct buffer note = {0};

		lock_list_encode_note(&locks, buffer_bytes(&command), "web1", &note);
		assert_int_equal(note.size > 0, renewal == 1 || renewal == LOCK_NOTE_REPEAT);
		run(&locks, LOCK_RENEW, &lock, &holder);
		if (note.size > 0)
			apply(&locks, &note);
		assert_note(&locks, true, "web1");
	}
	buffer_fini(&command);
	locks.ops->free(locks.self);
}

static void a_label_is_listed_but_is_not_part_of_the_content(void **state)
{
	struct state locks = lock_state_new();
	struct id lock = {{1}}, released = {{2}}, holder = {{3}}, waiter = {{4}}, before, after;
	struct buffer message = {0}, answer = {0};
	int count = 0;

	(void)state;
	lock_list_mark_owner(&holder, "1234567890123\xc3\xa4.example.org");
	assert_int_equal(lock_list_host(&waiter).size, 0);
	run(&locks, LOCK_OPEN, &lock, &holder);
	run(&locks, LOCK_ACQUIRE, &lock, &holder);
	run(&locks, LOCK_ACQUIRE, &lock, &waiter);
	run(&locks, LOCK_ACQUIRE, &released, &waiter);
	run(&locks, LOCK_RELEASE, &released, &waiter);
	before = locks.ops->hash(locks.self);
	lock_list_encode_label(&lock, &holder, "deploy/web", &message);
	apply(&locks, &message);
	after = locks.ops->hash(locks.self);
	assert_true(id_equal(&before, &after));
	lock_list_encode_query(false, &message);
	assert_int_equal(locks.ops->query(locks.self, buffer_bytes(&message), &answer), OK);
	assert_int_equal(lock_list_decode(bytes_of(answer.data, answer.size - 1), check_lock, &count), ERROR_MALFORMED);
	assert_int_equal(lock_list_decode(buffer_bytes(&answer), check_lock, &count), OK);
	assert_int_equal(count, 1);
	buffer_fini(&message);
	buffer_fini(&answer);
	locks.ops->free(locks.self);
}

#define ZEROS_15 "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define LOCK_ID "\x01" ZEROS_15 ZEROS_15 "\0"
#define OWNER "\xd7\x48web1\0\0\0\0\0\0\0\0\0\0" ZEROS_15 "\x09"

/* Frees the buffer. */
static void assert_encoded(struct buffer *encoded, const char *expected, size_t size)
{
	assert_int_equal(encoded->size, size);
	assert_memory_equal(encoded->data, expected, size);
	buffer_fini(encoded);
}

/* Other versions rely on these bytes: never change them. */
static void the_encodings_stay(void **state)
{
	static const char query[] = "\x82\xf4\xf5";
	static const char label[] = "\x86\x03\x58\x23" LOCK_ID "x/y\x58\x20" OWNER "\0\0\0";
	static const char item[] = "\x85\x58\x20" LOCK_ID "\x43x/y\x58\x20" OWNER "\x07\x02";
	struct id lock = {{1}}, owner = {{[ID_SIZE - 1] = 9}};
	struct buffer encoded = {0};

	(void)state;
	lock_list_mark_owner(&owner, "web1");
	lock_list_encode_query(false, &encoded);
	assert_encoded(&encoded, query, sizeof query - 1);
	lock_list_encode_label(&lock, &owner, "x/y", &encoded);
	assert_encoded(&encoded, label, sizeof label - 1);
	lock_list_put(&(struct lock_listed){bytes_of(lock.byte, ID_SIZE), bytes_of_text("x/y"), owner, 7, 2, {0}, 0}, &encoded);
	assert_encoded(&encoded, item, sizeof item - 1);
}

static void copy_listed(void *self, const struct lock_listed *lock)
{
	*(struct lock_listed *)self = (struct lock_listed){.holder = lock->holder, .age = lock->age};
}

/* grace: msec; 0: no lock is in a grace period. */
static void assert_grace(const struct state *locks, const struct id *expired, uint64_t grace)
{
	struct lock_listed listed = {.holder = *expired};
	struct buffer answer = {0};

	assert_int_equal(locks->ops->query(locks->self, bytes_of("\x81\x00", 2), &answer), OK);
	assert_int_equal(lock_list_decode(buffer_bytes(&answer), copy_listed, &listed), OK);
	assert_int_equal(listed.age, grace);
	assert_true(id_equal(&listed.holder, expired));
	assert_int_equal(lock_state_grace(locks), grace > 0 ? LOCK_GRACE_FINITE : LOCK_GRACE_NONE);
	buffer_fini(&answer);
}

static void a_grace_period_is_listed_only_while_it_delays_commands(void **state)
{
	struct state locks = lock_state_new();
	struct id lock = {{1}}, holder = {{3}}, waiter = {{4}};
	struct buffer command = {0};

	(void)state;
	locks.ops->set_time(locks.self, 1000);
	run(&locks, LOCK_OPEN, &lock, &holder);
	lock_command_encode(&(struct lock_command){LOCK_ACQUIRE, bytes_of(lock.byte, ID_SIZE), holder, .grace = 5000},
		&command);
	apply(&locks, &command);
	assert_grace(&locks, &holder, 0);
	run(&locks, LOCK_EXPIRE, &lock, &holder);
	assert_grace(&locks, &holder, 5000);
	run(&locks, LOCK_RENEW, &lock, &holder);
	assert_grace(&locks, &holder, 0);
	run(&locks, LOCK_ACQUIRE, &lock, &waiter);
	lock_command_encode(&(struct lock_command){LOCK_EXPIRE, bytes_of(lock.byte, ID_SIZE), holder, .renewals = 1}, &command);
	apply(&locks, &command);
	locks.ops->set_time(locks.self, 5999);
	assert_grace(&locks, &holder, 5000);
	locks.ops->set_time(locks.self, 6000);
	assert_grace(&locks, &holder, 0);
	locks.ops->free(locks.self);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_note_follows_its_owner_and_is_not_part_of_the_content),
		cmocka_unit_test(a_renewal_adds_a_note_only_if_it_is_missing_or_due),
		cmocka_unit_test(a_label_is_listed_but_is_not_part_of_the_content),
		cmocka_unit_test(a_grace_period_is_listed_only_while_it_delays_commands), cmocka_unit_test(the_encodings_stay)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
