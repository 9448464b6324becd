/* runtime_test.c - requests for a turn, by a program that works between calls of runtime_wait. */
#include "io/runtime/runtime.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <uv.h>

#include "io/keys/key.h"

struct sleep_probe {
	struct runtime *runtime;
	uv_async_t wakeup;
	bool could_sleep;
};

static void turn(void *self, msec now)
{
	(void)self;
	(void)now;
}

static void find_idle_handle(uv_handle_t *handle, void *self)
{
	if (handle->type == UV_IDLE && uv_is_active(handle))
		((struct sleep_probe *)self)->could_sleep = false;
}

/* libuv polls without blocking while an idle handle is active. The wakeup ends the wait in either case. */
static bool wait_can_sleep(struct sleep_probe *probe)
{
	assert_int_equal(uv_async_send(&probe->wakeup), 0);
	runtime_wait(probe->runtime);
	probe->could_sleep = true;
	uv_walk(runtime_loop(probe->runtime), find_idle_handle, probe);
	return probe->could_sleep;
}

static void a_request_outside_a_turn_ends_exactly_one_wait(void **state)
{
	static const struct program program = {.turn = turn};
	struct sleep_probe probe = {0};
	struct keypair keys;
	const struct runtime_options options = {.identity = &keys,
		.bind = "127.0.0.1:0",
		.guest = true,
		.program_name = "runtime_test",
		.program = &program};
	const char *what;

	(void)state;
	key_random(&keys);
	assert_int_equal(runtime_open(&options, &probe.runtime, &what), OK);
	assert_int_equal(uv_async_init(runtime_loop(probe.runtime), &probe.wakeup, NULL), 0);
	(void)wait_can_sleep(&probe);
	runtime_again(probe.runtime);
	assert_false(wait_can_sleep(&probe));
	assert_true(wait_can_sleep(&probe));
	uv_close((uv_handle_t *)&probe.wakeup, NULL);
	runtime_close(probe.runtime);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_request_outside_a_turn_ends_exactly_one_wait)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
