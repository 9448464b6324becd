/* runtime_test.c - requests for a turn between calls of runtime_wait, and what a turn measures. */
#include "io/runtime/runtime.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/resource.h>

#include <cmocka.h>
#include <uv.h>

#include "io/keys/key.h"
#include "io/os/memory_left.h"
#include "node/node_memory.h"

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

static struct runtime *open_runtime(void)
{
	static const struct program program = {.turn = turn};
	static struct keypair keys;
	struct runtime *runtime;
	const struct runtime_options options = {.identity = &keys,
		.bind = "127.0.0.1:0",
		.guest = true,
		.program_name = "runtime_test",
		.program = &program};
	const char *what;

	key_random(&keys);
	assert_int_equal(runtime_open(&options, &runtime, &what), OK);
	return runtime;
}

static void a_request_outside_a_turn_ends_exactly_one_wait(void **state)
{
	struct sleep_probe probe = {.runtime = open_runtime()};

	(void)state;
	assert_int_equal(uv_async_init(runtime_loop(probe.runtime), &probe.wakeup, NULL), 0);
	(void)wait_can_sleep(&probe);
	runtime_again(probe.runtime);
	assert_false(wait_can_sleep(&probe));
	assert_true(wait_can_sleep(&probe));
	uv_close((uv_handle_t *)&probe.wakeup, NULL);
	runtime_close(probe.runtime);
}

static void a_resource_limit_that_is_nearly_reached_shrinks_the_pool(void **state)
{
	const char *sanitizers = getenv("SANITIZED");
	const uint64_t ample = UINT64_C(1) << 60;
	struct rlimit usual;

	(void)state;
	if (sanitizers != NULL && *sanitizers != '\0')
		skip();
	struct runtime *runtime = open_runtime();

	runtime_set_memory_limit(runtime, 1024 * (uint64_t)MIB);
	assert_int_equal(getrlimit(RLIMIT_DATA, &usual), 0);
	assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){ample, usual.rlim_max}), 0);
	uint64_t used = ample - memory_left(UINT64_MAX);

	assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){used + 20 * (uint64_t)MIB, usual.rlim_max}), 0);
	runtime_again(runtime);
	runtime_wait(runtime);
	assert_int_equal(setrlimit(RLIMIT_DATA, &usual), 0);
	assert_in_range(memory_account_pool(node_memory_account(runtime_node(runtime))), 8 * MIB, 11 * MIB);
	runtime_close(runtime);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_request_outside_a_turn_ends_exactly_one_wait),
		cmocka_unit_test(a_resource_limit_that_is_nearly_reached_shrinks_the_pool)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
