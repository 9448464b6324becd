/*
 * sources_test.c - who dials from where.
 */
#include "io/udp/sources.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static uint64_t source(const char *text)
{
	struct address address;

	assert_int_equal(address_parse(text, &address), OK);
	return source_of(&address);
}

static void a_source_is_an_address_or_a_network(void **state)
{
	(void)state;
	assert_true(source("192.0.2.1:1") == source("192.0.2.1:2"));
	assert_true(source("192.0.2.1:1") != source("192.0.2.2:1"));
	assert_true(source("[2001:db8::1]:1") == source("[2001:db8::ffff:0:0:1]:1"));
	assert_true(source("[2001:db8::1]:1") != source("[2001:db8:0:1::1]:1"));
	assert_true(source("[::1]:1") != source("127.0.0.1:1"));
}

static void half_open_connections_are_counted(void **state)
{
	struct sources sources = {0};

	(void)state;
	assert_null(sources_largest(&sources));
	sources_enter(&sources, 1);
	sources_enter(&sources, 2);
	sources_enter(&sources, 2);
	assert_int_equal(sources_largest(&sources)->network, 2);
	assert_int_equal(sources_half_open(&sources, 2), 2);
	sources_leave(&sources, 2);
	sources_leave(&sources, 2);
	assert_int_equal(sources_half_open(&sources, 2), 0);
	assert_int_equal(sources_half_open(&sources, 3), 0);
	assert_int_equal(sources_largest(&sources)->network, 1);
	assert_int_equal(sources.count, 1);
	sources_fini(&sources);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_source_is_an_address_or_a_network),
		cmocka_unit_test(half_open_connections_are_counted),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
