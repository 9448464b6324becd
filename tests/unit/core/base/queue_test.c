/* queue_test.c - FIFO order and slot reuse. */
#include "core/base/queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void put(struct queue *queue, uint64_t number)
{
	*(uint64_t *)queue_put(queue, sizeof number) = number;
}

static void the_oldest_comes_first(void **state)
{
	struct queue queue = {0};
	uint64_t number = 7;

	(void)state;
	assert_true(queue_is_empty(&queue));
	assert_false(queue_take(&queue, &number, sizeof number));
	assert_int_equal(number, 7);
	for (uint64_t i = 0; i < 100; i++)
		put(&queue, i);
	for (uint64_t i = 0; i < 100; i++) {
		assert_false(queue_is_empty(&queue));
		assert_int_equal(*(uint64_t *)queue_first(&queue, sizeof number), i);
		assert_true(queue_take(&queue, &number, sizeof number));
		assert_int_equal(number, i);
	}
	assert_true(queue_is_empty(&queue));
	assert_null(queue_first(&queue, sizeof number));
	queue_fini(&queue);
	assert_null(queue.item);
}

/* The capacity stays bounded, whether or not the queue ever becomes empty. */
static void slots_are_reused(void **state)
{
	(void)state;
	for (uint64_t waiting = 0; waiting <= 10; waiting += 10) {
		struct queue queue = {0};
		uint64_t last = 0, taken = 0, number = 0;
		size_t capacity;

		while (last <= waiting)
			put(&queue, ++last);
		capacity = queue.capacity;
		for (unsigned round = 0; round < 10000; round++) {
			assert_true(queue_take(&queue, &number, sizeof number));
			assert_int_equal(number, ++taken);
			put(&queue, ++last);
		}
		assert_true(queue.capacity <= 2 * capacity);
		queue_fini(&queue);
	}
}

static void only_a_large_empty_array_is_trimmed(void **state)
{
	struct queue queue = {0};
	uint64_t number = 0;

	(void)state;
	put(&queue, 1);
	assert_true(queue_take(&queue, &number, sizeof number));
	queue_trim(&queue, sizeof number);
	assert_true(queue.capacity > 0);
	for (uint64_t i = 0; i <= QUEUE_KEPT_MAX / sizeof number; i++)
		put(&queue, i);
	for (uint64_t i = 0; i <= QUEUE_KEPT_MAX / sizeof number; i++) {
		assert_true(queue_take(&queue, &number, sizeof number) && number == i);
		queue_trim(&queue, sizeof number);
	}
	assert_int_equal(queue.capacity, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_oldest_comes_first),
		cmocka_unit_test(slots_are_reused),
		cmocka_unit_test(only_a_large_empty_array_is_trimmed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
