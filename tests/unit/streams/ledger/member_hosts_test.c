/* The stored hosts of members, and their list in a message. */
#include "streams/ledger/member_hosts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/text.h"

static void hosts_are_found_by_key_and_stay_within_their_limit(void **state)
{
	struct buffer hosts = {0};

	(void)state;
	member_hosts_put(&hosts, 1, bytes_of_text("a\nb"));
	for (uint64_t key = 2; key < 1000; key++)
		member_hosts_put(&hosts, key, bytes_of_text(key == 7 ? "web7" : "other"));
	assert_true(member_hosts_are_valid(buffer_bytes(&hosts)));
	assert_false(member_hosts_are_valid(bytes_of(hosts.data, hosts.size - 1)));
	assert_true(text_is(member_hosts_find(buffer_bytes(&hosts), 7), "web7"));
	assert_int_equal(member_hosts_find(buffer_bytes(&hosts), 1).size, 0);
	assert_int_equal(member_hosts_find(buffer_bytes(&hosts), 999).size, 0);
	buffer_fini(&hosts);
}

static void a_list_names_each_host_once_and_shows_that_it_is_cut(void **state)
{
	char list[HOST_LIST_SIZE] = "", name[16];

	(void)state;
	for (unsigned i = 0; i < 200; i++) {
		(void)snprintf(name, sizeof name, "web%u", i < 4 ? i % 2 : i);
		host_list_add(list, bytes_of_text(name));
	}
	assert_true(text_starts_with(bytes_of_text(list), "web0, web1, web4, "));
	assert_string_equal(strstr(list, ", ..."), ", ...");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(hosts_are_found_by_key_and_stay_within_their_limit),
		cmocka_unit_test(a_list_names_each_host_once_and_shows_that_it_is_cut)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
