/*
 * lock_command_test.c - which lock commands need the permission of a lock server.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stores/locks/lock_list.h"
#include "stores/locks/lock_state.h"

static void only_servers_expire_open_pause_and_resume(void **state)
{
	struct buffer encoded = {0};
	struct id id = {{1}};

	(void)state;
	for (enum lock_verb verb = LOCK_ACQUIRE; verb <= LOCK_REVOKE; verb++) {
		buffer_clear(&encoded);
		lock_command_encode(&(struct lock_command){.verb = verb, .name = bytes_of_text("a"), .owner = id}, &encoded);
		assert_int_equal(lock_command_is_of_server(buffer_bytes(&encoded)),
			verb == LOCK_EXPIRE || verb == LOCK_OPEN || verb >= LOCK_PAUSE);
	}
	buffer_clear(&encoded);
	lock_list_encode_label(&id, &id, "a", &encoded);
	assert_false(lock_command_is_of_server(buffer_bytes(&encoded)));
	buffer_fini(&encoded);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_servers_expire_open_pause_and_resume)};

	return cmocka_run_group_tests_name("lock commands", tests, NULL, NULL);
}
