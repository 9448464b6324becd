/*
 * sd_notify_test.c - the notifications that a service manager receives.
 */
#include "program/session/sd_notify.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "core/base/check.h"

/* Binds a mock service manager to the path; a leading '@' makes the socket abstract. */
static int listen_at(const char *path)
{
	struct sockaddr_un own = {.sun_family = AF_UNIX};
	size_t size = strlen(path);
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	ASSERT(fd >= 0 && size < sizeof own.sun_path);
	memcpy(own.sun_path, path, size);
	if (path[0] == '@')
		own.sun_path[0] = '\0';
	assert_int_equal(bind(fd, (const struct sockaddr *)&own, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)),
		0);
	assert_int_equal(setenv("NOTIFY_SOCKET", path, 1), 0);
	return fd;
}

static void the_service_manager_receives_notifications(void **unused)
{
	char path[64], received[32] = "";

	(void)unused;
	for (int i = 0; i < 2; i++) {
		int fd;

		snprintf(path, sizeof path, i == 0 ? "@mosaik-test-%ld" : "/tmp/mosaik-test-%ld", (long)getpid());
		fd = listen_at(path);
		sd_notify_send("READY=1");
		assert_int_equal(recv(fd, received, sizeof received, MSG_DONTWAIT), 7);
		assert_string_equal(received, "READY=1");
		close(fd);
		sd_notify_send("STOPPING=1");          /* the socket is closed */
	}
	(void)unlink(path);
}

static void without_a_manager_nothing_happens(void **unused)
{
	static const char *const wrong[] = {"", "/", "relative", "vsock:2:1"};

	(void)unused;
	assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0);
	sd_notify_send("READY=1");
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		assert_int_equal(setenv("NOTIFY_SOCKET", wrong[i], 1), 0);
		sd_notify_send("READY=1");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_service_manager_receives_notifications),
		cmocka_unit_test(without_a_manager_nothing_happens),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
