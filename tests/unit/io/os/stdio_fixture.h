/*
 * stdio_fixture.h - the event loop and the descriptors of the tests of os/stdio.h.
 */
#ifndef TESTS_UNIT_OS_STDIO_FIXTURE_H
#define TESTS_UNIT_OS_STDIO_FIXTURE_H

#include "io/os/stdio.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/memory.h"

struct ear {
	uv_loop_t loop;
	unsigned ready;
};

static inline void on_ready(void *self)
{
	struct ear *ear = self;

	ear->ready++;
}

static inline int set_up(void **state)
{
	static struct ear ear;

	ear.ready = 0;
	*state = &ear;
	signal(SIGPIPE, SIG_IGN);
	return uv_loop_init(&ear.loop);
}

static inline int tear_down(void **state)
{
	struct ear *ear = *state;

	uv_run(&ear->loop, UV_RUN_DEFAULT);   /* closed handles go */
	return uv_loop_close(&ear->loop);
}

static inline void turn(struct ear *ear)
{
	uv_run(&ear->loop, UV_RUN_NOWAIT);
}

static inline void make_pipe(int end[2])
{
	assert_int_equal(pipe2(end, O_CLOEXEC), 0);
}

static inline void close_both(const int end[2])
{
	close(end[0]);
	close(end[1]);
}

static inline bool is_nonblocking(int fd)
{
	int flags = fcntl(fd, F_GETFL);

	assert_true(flags >= 0);
	return flags & O_NONBLOCK;
}

static inline int temporary_file(const char *content)
{
	char path[] = "/tmp/mosaik-stdio-test.XXXXXX";
	int fd = mkstemp(path);

	assert_true(fd >= 0);
	unlink(path);
	assert_int_equal(write(fd, content, strlen(content)), strlen(content));
	assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
	return fd;
}

static inline void expect_input(struct input *input, const char *expected)
{
	uint8_t room[64];
	size_t size = 0;

	assert_int_equal(input_read(input, room, sizeof room, &size), STDIO_OK);
	assert_int_equal(size, strlen(expected));
	assert_memory_equal(room, expected, size);
}

static inline enum stdio_status read_status(struct input *input)
{
	uint8_t room[64];
	size_t size;

	return input_read(input, room, sizeof room, &size);
}

#define STDIO_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
