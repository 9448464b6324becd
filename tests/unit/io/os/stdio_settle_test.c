/*
 * stdio_settle_test.c - a file has what was written only when its disk says so: what write(2) took may be refused later.
 */
#include "io/os/stdio.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

/* ---- the disk, as far as it can fail here: this takes the place of fsync in libc ---- */

static atomic_int refusal;       /* errno of every sync; 0: it is fine */
static atomic_int synced;

int fsync(int fd)
{
	atomic_fetch_add(&synced, 1);
	if (fcntl(fd, F_GETFD) < 0)
		return -1;
	errno = atomic_load(&refusal);
	return errno == 0 ? 0 : -1;
}

struct bench {
	uv_loop_t loop;
	int fd;
	struct output *output;
	unsigned ready;
};

static void on_ready(void *self)
{
	((struct bench *)self)->ready++;
}

static int set_up(void **state)
{
	static struct bench bench;
	char path[] = "/tmp/mosaik-settle-test.XXXXXX";

	bench = (struct bench){.fd = mkstemp(path)};
	unlink(path);
	atomic_store(&refusal, 0);
	atomic_store(&synced, 0);
	*state = &bench;
	if (bench.fd < 0 || uv_loop_init(&bench.loop) != 0)
		return -1;
	bench.output = output_open(&bench.loop, bench.fd, on_ready, &bench);
	return 0;
}

static int tear_down(void **state)
{
	struct bench *bench = *state;

	output_close(bench->output);
	uv_run(&bench->loop, UV_RUN_DEFAULT);
	close(bench->fd);
	return uv_loop_close(&bench->loop);
}

static void write_text(struct output *output, const char *text)
{
	output_put(output, bytes_of_text(text));
	assert_int_equal(output_flush(output), STDIO_OK);
}

/* Until ready() is called once more. */
static void wait(struct bench *bench)
{
	unsigned before = bench->ready;

	uv_run(&bench->loop, UV_RUN_DEFAULT);
	assert_int_equal(bench->ready, before + 1);
}

static void a_file_is_synced_once_for_all_that_was_written(void **state)
{
	struct bench *bench = *state;

	assert_true(output_is_settled(bench->output));
	assert_int_equal(output_settle(bench->output), STDIO_OK);
	write_text(bench->output, "one");
	write_text(bench->output, "two");
	assert_int_equal(atomic_load(&synced), 0);
	assert_false(output_is_settled(bench->output));
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	wait(bench);
	assert_int_equal(output_settle(bench->output), STDIO_OK);
	assert_int_equal(output_settle(bench->output), STDIO_OK);
	assert_true(output_is_settled(bench->output));
	assert_int_equal(atomic_load(&synced), 1);
}

/* Who asked for "one" hears of it, though the writing goes on; what came later needs another sync. */
static void what_is_written_meanwhile_is_not_settled(void **state)
{
	struct bench *bench = *state;

	write_text(bench->output, "one");
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	write_text(bench->output, "two");
	wait(bench);
	output_put(bench->output, bytes_of_text("three"));
	assert_int_equal(output_settle(bench->output), STDIO_OK);
	assert_false(output_is_settled(bench->output));
	assert_int_equal(output_flush(bench->output), STDIO_OK);
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	wait(bench);
	assert_int_equal(output_settle(bench->output), STDIO_OK);
	assert_int_equal(atomic_load(&synced), 2);
}

static void a_sync_that_fails_has_lost_what_was_written(void **state)
{
	struct bench *bench = *state;

	atomic_store(&refusal, ENOSPC);
	write_text(bench->output, "text");
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	wait(bench);
	atomic_store(&refusal, 0);
	for (int i = 0; i < 2; i++) {   /* the kernel says it once; here it stays true */
		errno = 0;
		assert_int_equal(output_settle(bench->output), STDIO_FAILED);
		assert_int_equal(errno, ENOSPC);
		errno = 0;
		assert_int_equal(output_flush(bench->output), STDIO_FAILED);
		assert_int_equal(errno, ENOSPC);
	}
	assert_false(output_is_settled(bench->output));
}

static void an_output_may_be_closed_while_it_settles(void **state)
{
	struct bench *bench = *state;

	write_text(bench->output, "text");
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	output_close(bench->output);
	bench->output = NULL;
	uv_run(&bench->loop, UV_RUN_DEFAULT);
	assert_int_equal(bench->ready, 0);
	assert_int_equal(atomic_load(&synced), 1);
}

static void no_free_descriptor_is_no_reason_to_skip_it(void **state)
{
	struct bench *bench = *state;
	struct rlimit before;

	write_text(bench->output, "text");
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, before.rlim_max}), 0);
	assert_int_equal(output_settle(bench->output), STDIO_AGAIN);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	wait(bench);
	assert_int_equal(output_settle(bench->output), STDIO_OK);
	assert_int_equal(atomic_load(&synced), 1);
}

static void a_pipe_has_what_it_took(void **state)
{
	struct bench *bench = *state;
	struct output *output;
	int end[2];

	assert_int_equal(pipe2(end, O_CLOEXEC), 0);
	output = output_open(&bench->loop, end[1], on_ready, bench);
	write_text(output, "text");
	assert_true(output_is_settled(output));
	assert_int_equal(output_settle(output), STDIO_OK);
	assert_int_equal(atomic_load(&synced), 0);
	output_close(output);
	close(end[0]);
	close(end[1]);
}

#define SETTLE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		SETTLE_TEST(a_file_is_synced_once_for_all_that_was_written),
		SETTLE_TEST(what_is_written_meanwhile_is_not_settled),
		SETTLE_TEST(a_sync_that_fails_has_lost_what_was_written),
		SETTLE_TEST(an_output_may_be_closed_while_it_settles),
		SETTLE_TEST(no_free_descriptor_is_no_reason_to_skip_it),
		SETTLE_TEST(a_pipe_has_what_it_took),
	};

	return cmocka_run_group_tests_name("stdio settle", tests, NULL, NULL);
}
