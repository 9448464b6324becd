/* pool_fit_test.c - the placement of a restored store in a pool that differs from its old one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/pool/pool_fit.h"

struct fit_case {
	uint64_t tagged, untagged, down; /* daemons */
	uint8_t default_replicas;
	uint64_t saved_replicas; /* 0: the default */
	const char *saved_tag;
	uint64_t replicas;
	const char *tag;
};

static struct pool_census census_of(const struct fit_case *pool, const struct store_settings *settings)
{
	struct pool_census census = {.replicas = settings->replicas ? (uint8_t)settings->replicas : pool->default_replicas};

	census.daemons[OBSTACLE_NONE] = pool->tagged;
	census.daemons[settings->tag[0] ? OBSTACLE_TAG : OBSTACLE_NONE] += pool->untagged;
	census.daemons[OBSTACLE_DOWN] = pool->down;
	return census;
}

static void only_a_lasting_lack_of_hosts_lowers_the_placement(void **state)
{
	static const struct fit_case cases[] = {
		{5, 0, 0, 3, 5, "eu", 5, "eu"},
		{4, 1, 0, 3, 5, "eu", 3, "eu"},
		{1, 2, 0, 3, 3, "eu", 1, "eu"},
		{0, 3, 0, 3, 5, "eu", 3, ""},
		{0, 1, 0, 1, 5, "eu", 0, ""},
		{0, 3, 1, 3, 3, "eu", 3, "eu"}, /* the host that is down may have the tag */
		{0, 2, 1, 3, 3, "", 0, ""}, /* no single copy while a host restarts */
		{0, 2, 0, 3, 0, "", 0, ""}, /* nor while one of --expect 3 starts */
		{0, 0, 0, 1, 3, "", 3, ""},
	};

	(void)state;
	for (const struct fit_case *pool = cases; pool < cases + sizeof cases / sizeof *cases; pool++) {
		struct store_settings settings = {0};
		struct pool_census census;
		unsigned steps = 0;

		store_settings_set_text(&settings, SETTING_ON, bytes_of_text(pool->saved_tag));
		if (pool->saved_replicas > 0)
			store_settings_set_number(&settings, SETTING_REPLICAS, pool->saved_replicas);
		do {
			census = census_of(pool, &settings);
			assert_true(++steps <= 4);
		} while (pool_fit_lower(&census, &settings));
		assert_int_equal(settings.replicas, pool->replicas);
		assert_string_equal(settings.tag, pool->tag);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_lasting_lack_of_hosts_lowers_the_placement)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
