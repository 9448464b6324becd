/* A store is reported as missing only if the answer of the registry proves it. */
#include "stores/pool/pool_lookup.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void only_stores_that_could_be_placed_are_looked_up(void **state)
{
	char name[POOL_NAME_MAX + 2] = "";
	struct pool_request request;

	(void)state;
	assert_false(pool_lookup_by_name("group", "a", &request));
	assert_false(pool_lookup_by_name("locks", "all", &request));
	memset(name, 'a', POOL_NAME_MAX + 1);
	assert_false(pool_lookup_by_name("map", name, &request));
	assert_true(pool_lookup_by_name("pqueue", name + 1, &request));
	assert_string_equal(request.spec.name, name + 1);
	assert_int_equal(request.generation, 0); /* with one, it would describe a destruction */
}

static void few_verdicts_prove_that_a_store_is_missing(void **state)
{
	static struct pool_answer answer = {.records = 1, .record[0].phase = POOL_LIVE};

	(void)state;
	for (answer.verdict = 0; answer.verdict < POOL_VERDICTS; answer.verdict++)
		assert_int_equal(pool_lookup_existence(&answer) == EXISTENCE_NONE, answer.verdict == POOL_NOT_FOUND);
	answer.verdict = POOL_FOUND;
	assert_int_equal(pool_lookup_existence(&answer), EXISTENCE_PLACED);
	answer.record[0].phase = POOL_FOUNDING;
	assert_int_equal(pool_lookup_existence(&answer), EXISTENCE_FOUNDING);
	answer.record[0].phase = POOL_DESTROYING;
	assert_int_equal(pool_lookup_existence(&answer), EXISTENCE_NONE);
	answer.records = 2;
	assert_int_equal(pool_lookup_existence(&answer), EXISTENCE_UNKNOWN);
}

static void the_hosts_are_those_that_may_have_a_copy(void **state)
{
	const struct pool_record record = {.hosts = 3,
		.host = {{.name = "a", .state = POOL_HOST_DELETED}, {.name = "b"}, {.name = "c", .state = POOL_HOST_REMOVED}}};
	char text[POOL_HOSTS_TEXT_SIZE];

	(void)state;
	assert_string_equal(pool_lookup_hosts(&record, text), "b, c");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_stores_that_could_be_placed_are_looked_up),
		cmocka_unit_test(few_verdicts_prove_that_a_store_is_missing),
		cmocka_unit_test(the_hosts_are_those_that_may_have_a_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
