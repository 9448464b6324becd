/*
 * stdio_input_test.c - reading never blocks, whatever kind of descriptor stdin is.
 */
#include "tests/unit/io/os/stdio_fixture.h"

static void an_empty_pipe_is_waited_for(void **state)
{
	struct ear *ear = *state;
	struct input *input;
	int end[2];

	make_pipe(end);
	input = input_open(&ear->loop, end[0], on_ready, ear);
	assert_int_equal(read_status(input), STDIO_AGAIN);
	assert_int_equal(read_status(input), STDIO_AGAIN);   /* asking twice is fine */
	turn(ear);
	assert_int_equal(ear->ready, 0);
	assert_int_equal(write(end[1], "hello", 5), 5);
	turn(ear);
	assert_int_equal(ear->ready, 1);
	turn(ear);
	assert_int_equal(ear->ready, 1);   /* told once, though it was not read */
	expect_input(input, "hello");
	assert_int_equal(read_status(input), STDIO_AGAIN);
	close(end[1]);
	turn(ear);
	assert_int_equal(ear->ready, 2);
	assert_int_equal(read_status(input), STDIO_END);
	input_close(input);
	close(end[0]);
}

static void what_nobody_reads_stops_waking_the_loop(void **state)
{
	struct ear *ear = *state;
	struct input *input;
	int end[2];

	make_pipe(end);
	input = input_open(&ear->loop, end[0], on_ready, ear);
	assert_int_equal(read_status(input), STDIO_AGAIN);
	for (unsigned i = 1; i <= 3; i++) {
		assert_int_equal(write(end[1], "x", 1), 1);
		turn(ear);
		assert_int_equal(ear->ready, i);
		expect_input(input, "x");
		assert_int_equal(read_status(input), STDIO_AGAIN);
	}
	assert_true(uv_loop_alive(&ear->loop));
	assert_int_equal(write(end[1], "y", 1), 1);
	turn(ear);
	turn(ear);
	assert_false(uv_loop_alive(&ear->loop));
	expect_input(input, "y");
	assert_int_equal(read_status(input), STDIO_AGAIN);
	assert_int_equal(write(end[1], "z", 1), 1);
	turn(ear);
	assert_int_equal(ear->ready, 5);
	input_close(input);
	close_both(end);
}

static void no_more_is_read_than_there_is_room(void **state)
{
	struct ear *ear = *state;
	struct input *input;
	uint8_t room[4];
	size_t size = 0;
	int end[2];

	make_pipe(end);
	input = input_open(&ear->loop, end[0], on_ready, ear);
	assert_int_equal(write(end[1], "abcdef", 6), 6);
	assert_int_equal(input_read(input, room, 4, &size), STDIO_OK);
	assert_int_equal(size, 4);
	assert_int_equal(input_read(input, room, 4, &size), STDIO_OK);
	assert_int_equal(size, 2);
	input_close(input);
	close_both(end);
}

static void input_may_be_closed_while_it_waits(void **state)
{
	struct ear *ear = *state;
	struct input *input;
	int end[2];

	make_pipe(end);
	input = input_open(&ear->loop, end[0], on_ready, ear);
	assert_int_equal(read_status(input), STDIO_AGAIN);
	input_close(input);
	assert_int_equal(write(end[1], "x", 1), 1);
	turn(ear);
	assert_int_equal(ear->ready, 0);
	close_both(end);
	input_close(NULL);
}

static void the_end_shows_before_it_is_read(void **state)
{
	struct ear *ear = *state;
	struct input *input;
	int end[2];

	make_pipe(end);
	input = input_open(&ear->loop, end[0], on_ready, ear);
	assert_false(input_is_at_end(input));
	assert_int_equal(write(end[1], "x", 1), 1);
	close(end[1]);
	assert_false(input_is_at_end(input));   /* there is more */
	expect_input(input, "x");
	assert_true(input_is_at_end(input));
	input_close(input);
	close(end[0]);
}

static void the_end_of_a_file_or_socket_shows_before_it_is_read(void **state)
{
	struct ear *ear = *state;
	int end[2], fd = temporary_file("content");
	struct input *file = input_open(&ear->loop, fd, on_ready, ear), *socket;

	assert_false(input_is_at_end(file));
	expect_input(file, "content");
	assert_true(input_is_at_end(file));
	input_close(file);
	close(fd);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, end), 0);
	socket = input_open(&ear->loop, end[0], on_ready, ear);
	assert_false(input_is_at_end(socket));
	assert_int_equal(write(end[1], "x", 1), 1);
	assert_int_equal(shutdown(end[1], SHUT_WR), 0);
	assert_false(input_is_at_end(socket));
	expect_input(socket, "x");
	assert_true(input_is_at_end(socket));
	input_close(socket);
	close_both(end);
}

static void a_regular_file_is_always_ready(void **state)
{
	struct ear *ear = *state;
	int fd = temporary_file("content");
	struct input *input = input_open(&ear->loop, fd, on_ready, ear);

	expect_input(input, "content");
	assert_int_equal(read_status(input), STDIO_END);
	input_close(input);
	close(fd);
}

static void nothing_can_be_read_from_dev_null(void **state)
{
	struct ear *ear = *state;
	int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	struct input *input = input_open(&ear->loop, fd, on_ready, ear);

	assert_int_equal(read_status(input), STDIO_END);
	input_close(input);
	close(fd);
}

static void what_cannot_be_read_has_failed(void **state)
{
	struct ear *ear = *state;
	int fd = open("/", O_RDONLY | O_CLOEXEC);
	struct input *input = input_open(&ear->loop, fd, on_ready, ear);

	assert_int_equal(read_status(input), STDIO_FAILED);
	assert_int_equal(errno, EISDIR);
	input_close(input);
	close(fd);
	input = input_open(&ear->loop, fd, on_ready, ear);   /* as a program whose stdin is closed */
	assert_int_equal(read_status(input), STDIO_FAILED);
	assert_int_equal(errno, EBADF);
	input_close(input);
}

static void the_end_of_a_pipe_is_confirmed_only_after_the_loop_has_run(void **state)
{
	struct ear *ear = *state;
	int end[2];

	make_pipe(end);
	struct input *input = input_open(&ear->loop, end[0], on_ready, ear);
	close(end[1]);
	assert_int_equal(read_status(input), STDIO_END);
	assert_false(input_confirm_end(input));
	assert_false(input_confirm_end(input));
	turn(ear);
	assert_true(input_confirm_end(input));
	input_close(input);
	close(end[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		STDIO_TEST(an_empty_pipe_is_waited_for),
		STDIO_TEST(the_end_of_a_pipe_is_confirmed_only_after_the_loop_has_run),
		STDIO_TEST(what_nobody_reads_stops_waking_the_loop),
		STDIO_TEST(no_more_is_read_than_there_is_room),
		STDIO_TEST(input_may_be_closed_while_it_waits),
		STDIO_TEST(the_end_shows_before_it_is_read),
		STDIO_TEST(the_end_of_a_file_or_socket_shows_before_it_is_read),
		STDIO_TEST(a_regular_file_is_always_ready),
		STDIO_TEST(nothing_can_be_read_from_dev_null),
		STDIO_TEST(what_cannot_be_read_has_failed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
