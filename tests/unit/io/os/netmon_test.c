/*
 * netmon_test.c - changes are still reported after the netlink socket has overrun. Runs in its own network namespace.
 */
#include "io/os/netmon.h"

#include <net/if.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#define FLOOD 4000   /* link messages of over 1 KiB each; the default receive buffer holds 208 KiB */

static void on_change(void *self)
{
	*(bool *)self = true;
}

static void set_mtu(int fd, int mtu)
{
	struct ifreq request = {.ifr_name = "lo", .ifr_mtu = mtu};

	assert_int_equal(ioctl(fd, SIOCSIFMTU, &request), 0);
}

/* Fails if the loop has nothing left to wait for. */
static void await_change(uv_loop_t *loop, bool *has_changed)
{
	*has_changed = false;
	while (!*has_changed && uv_run(loop, UV_RUN_ONCE) != 0)
		;
	assert_true(*has_changed);
}

static void a_change_after_an_overrun_is_reported(void **unused)
{
	struct ifreq up = {.ifr_name = "lo", .ifr_flags = IFF_UP};
	struct netmon *netmon;
	bool has_changed;
	uv_loop_t loop;
	int fd;

	(void)unused;
	if (unshare(CLONE_NEWNET) != 0)
		skip();
	fd = socket(AF_INET, SOCK_DGRAM, 0);
	assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &up), 0);
	assert_int_equal(uv_loop_init(&loop), 0);
	netmon = netmon_open(&loop, on_change, &has_changed);
	assert_non_null(netmon);
	for (int i = 0; i < FLOOD; i++)
		set_mtu(fd, 2000 + i);
	await_change(&loop, &has_changed);
	set_mtu(fd, 1500);
	await_change(&loop, &has_changed);
	netmon_close(netmon);
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&loop), 0);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_change_after_an_overrun_is_reported)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
