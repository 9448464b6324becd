/* Lookups in the index of prefixes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "consensus/service/prefix_index.h"

#define MANY 3000

static void add(struct prefix_index *index, struct prefix_entry *entry, const char *prefix)
{
	list_init(&entry->place);
	prefix_index_add(index, entry, bytes_of_text(prefix));
}

/* Returns how many entries a lookup takes, and unlinks them. key: NULL takes all. */
static size_t take(struct prefix_index *index, const char *key)
{
	struct list taken;
	size_t count = 0;

	list_init(&taken);
	if (key != NULL)
		prefix_index_take(index, bytes_of_text(key), &taken);
	else
		prefix_index_take_all(index, &taken);
	for (; !list_is_empty(&taken); count++)
		list_remove(taken.next);
	return count;
}

static void a_key_finds_all_of_its_prefixes_and_nothing_else(void **state)
{
	static const char *const prefix[] = {"a", "ab", "ab", "abc", "abcd", "b", "ac"};
	struct prefix_index index = {.bucket = NULL};
	struct prefix_entry entry[7];

	(void)state;
	assert_int_equal(take(&index, "abc") + take(&index, NULL), 0);
	for (size_t i = 0; i < 7; i++)
		add(&index, &entry[i], prefix[i]);
	assert_int_equal(take(&index, ""), 0);
	assert_int_equal(take(&index, "abc"), 4);
	for (size_t i = 0; i < 7; i++)
		assert_int_equal(list_is_linked(&entry[i].place), i >= 4);
	list_remove(&entry[5].place);
	assert_int_equal(take(&index, NULL), 2);
	prefix_index_fini(&index);
}

static void entries_that_share_a_bucket_stay_apart(void **state)
{
	static struct prefix_entry entry[MANY];
	struct prefix_index index = {.bucket = NULL};
	char text[32];

	(void)state;
	for (int i = 0; i < MANY; i++) {
		snprintf(text, sizeof text, "user/%d/", i);
		add(&index, &entry[i], text);
	}
	for (int i = 0; i < MANY; i++) {
		snprintf(text, sizeof text, "user/%d/name", i);
		assert_int_equal(take(&index, text), 1);
		assert_false(list_is_linked(&entry[i].place));
	}
	prefix_index_fini(&index);
}

static void a_prefix_beyond_the_depth_is_found(void **state)
{
	struct prefix_index index = {.bucket = NULL};
	char text[2 * PREFIX_INDEX_DEPTH] = "";
	struct prefix_entry entry;

	(void)state;
	memset(text, 'x', sizeof text - 1);
	add(&index, &entry, text);
	assert_int_equal(take(&index, text), 1);
	prefix_index_fini(&index);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_finds_all_of_its_prefixes_and_nothing_else),
		cmocka_unit_test(entries_that_share_a_bucket_stay_apart),
		cmocka_unit_test(a_prefix_beyond_the_depth_is_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
