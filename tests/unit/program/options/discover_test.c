/*
 * discover_test.c - the values of --discover, and the DHT's bootstrap routers. No packet is sent.
 */
#include "program/options/discover.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

static void methods_are_parsed(void **state)
{
	(void)state;
	assert_int_equal(discover_read(NULL), 0);
	assert_int_equal(discover_read("none"), 0);
	assert_int_equal(discover_read("mdns"), DISCOVER_MDNS);
	assert_int_equal(discover_read("dht"), DISCOVER_DHT);
	assert_int_equal(discover_read("dht,mdns"), DISCOVER_MDNS | DISCOVER_DHT);
}

static void routers_are_the_public_ones_unless_others_are_named(void **state)
{
	const char *routers;

	(void)state;
	unsetenv("MOSAIK_DHT_ROUTERS");
	routers = discover_routers();
	assert_non_null(strstr(routers, "router.bittorrent.com:6881"));
	for (const char *at = routers; at; at = strchr(at + 1, ',')) {
		size_t size = strcspn(at + 1, ",");

		assert_non_null(memchr(at + 1, ':', size));
	}
	setenv("MOSAIK_DHT_ROUTERS", "127.0.0.1:1", 1);
	assert_string_equal(discover_routers(), "127.0.0.1:1");
	setenv("MOSAIK_DHT_ROUTERS", "", 1);
	assert_string_equal(discover_routers(), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(methods_are_parsed),
		cmocka_unit_test(routers_are_the_public_ones_unless_others_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
