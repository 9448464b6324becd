/*
 * history_test.c - the events of a history keep their bytes, and share few allocations.
 */
#include "consensus/service/history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define EVENTS 100000
#define OWNERS_MAX 200

static struct blob *content_of(uint64_t number)
{
	size_t size = number % 1000 == 0 ? 20000 : 1 + number % 300;
	struct blob *content = blob_new(0, size);

	memset(content->data, (uint8_t)number, size);
	content->end = size;
	return content;
}

static void a_full_history_has_its_bytes_in_few_allocations(void **state)
{
	struct history history = {0};
	size_t owners = 0;

	(void)state;
	for (uint64_t n = 0; n < EVENTS; n++) {
		struct blob *content = content_of(n);

		history_add(&history, &(struct history_event){.position = n, .bytes = blob_bytes(content), .owner = content});
		blob_drop(content);
	}
	assert_in_range(history.first, 1, EVENTS - 100 * OWNERS_MAX);
	for (uint64_t n = history.first; n < history.next; n++) {
		struct blob *content = content_of(n);

		assert_true(bytes_equal(history_at(&history, n)->bytes, blob_bytes(content)));
		owners += n == history.first || history_at(&history, n)->owner != history_at(&history, n - 1)->owner;
		blob_drop(content);
	}
	assert_in_range(owners, 1, OWNERS_MAX);
	history_fini(&history);
}

static void a_shrunk_history_releases_its_ring_and_even_its_last_event(void **state)
{
	struct history history = {0};

	(void)state;
	for (uint64_t n = 1; n <= EVENTS; n++) {
		struct blob *content = content_of(n);

		history_add(&history, &(struct history_event){.position = n, .bytes = blob_bytes(content), .owner = content});
		blob_drop(content);
	}
	history_shrink(&history, 32768);
	assert_in_range(blob_live_bytes(), 20000, 49152);
	assert_in_range(history.capacity, 1, 256);
	assert_int_equal(history_at(&history, history.first)->position, history.floor + 1);
	assert_int_equal(history_at(&history, history.first)->bytes.data[0], (uint8_t)(history.floor + 1));
	history_shrink(&history, 1000);
	assert_int_equal(history.floor, EVENTS);
	assert_int_equal(blob_live_bytes(), 0);
	history_fini(&history);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_history_has_its_bytes_in_few_allocations),
		cmocka_unit_test(a_shrunk_history_releases_its_ring_and_even_its_last_event),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
