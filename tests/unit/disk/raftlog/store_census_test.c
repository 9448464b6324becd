/*
 * store_census_test.c - which entries of a data directory concern a store.
 */
#include "store_bench.h"

#include "disk/raftlog/store_census.h"
#include "disk/raftlog/store_directory.h"

static struct store_label label_of(const char *name)
{
	struct store_label label = {0};

	store_label_set(&label, STORE_LABEL_KIND, bytes_of_text("map"));
	store_label_set(&label, STORE_LABEL_NAME, bytes_of_text(name));
	return label;
}

static bool is_clear(const char *directory, struct id group, const char *name)
{
	struct store_census *census = store_census_new(directory);
	const struct store_label label = label_of(name);
	bool result = store_census_is_clear(census, &group, &label);

	store_census_free(census);
	return result;
}

static void only_conflicts_and_copies_concern_a_store(void **state)
{
	const struct id ours = group_id(), other = {{1}};
	const struct store_label label = label_of("a");
	char path[STORE_PATH_MAX], aside[STORE_PATH_MAX], stem[ID_TEXT_SIZE];
	struct bench bench;

	(void)state;
	bench_init(&bench);
	bench_close(&bench);
	assert_int_equal(store_directory_create(bench.directory, &ours, path), 0);
	assert_int_equal(store_label_write(path, &label), 0);
	assert_true(is_clear(bench.directory, ours, "a"));
	assert_true(is_clear(bench.directory, other, "b"));
	assert_false(is_clear(bench.directory, ours, "b"));
	assert_false(is_clear(bench.directory, other, "a"));
	store_directory_stem("damaged", &ours, stem);
	assert_int_equal(store_directory_set_aside(bench.directory, path, stem, aside), 0);
	assert_false(is_clear(bench.directory, ours, "a"));
	assert_true(is_clear(bench.directory, other, "a"));
	assert_true(is_clear(path, ours, "a"));         /* missing */
	assert_false(is_clear("/dev/null", ours, "a")); /* unreadable */
	bench_fini(&bench);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_conflicts_and_copies_concern_a_store)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
