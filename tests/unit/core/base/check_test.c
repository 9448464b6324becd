/*
 * check_test.c - a false ASSERT ends the process with SIGABRT and says where and what; a true one does nothing. What
 * the system refuses ends it with an exit status.
 */
#include "core/base/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* qemu-user would add a line of its own about the signal. abort() still ends the process when this handler returns. */
static void close_stderr(int number)
{
	(void)number;
	close(STDERR_FILENO);
}

static void find_a_bug(void)
{
	signal(SIGABRT, close_stderr);
	check_failed("lib/a.c", 12, "x > 0");
}

static void be_refused(void)
{
	check_refused("open a timer", EMFILE);
}

/* Runs `last` in a child, because there is no way back from it. Returns the wait status. */
static int end_child(void (*last)(void), char *text, size_t size)
{
	int pipe_end[2];
	int status = 0;
	ssize_t n;
	pid_t child;

	assert_int_equal(pipe(pipe_end), 0);
	child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		dup2(pipe_end[1], STDERR_FILENO);
		last();
		_exit(0);
	}
	close(pipe_end[1]);
	n = read(pipe_end[0], text, size - 1);
	assert_true(n >= 0);
	text[n] = '\0';
	close(pipe_end[0]);
	assert_int_equal(waitpid(child, &status, 0), child);
	return status;
}

static void says_where_and_aborts(void **state)
{
	char text[200];
	int status = end_child(find_a_bug, text, sizeof(text));

	(void)state;
	assert_true(WIFSIGNALED(status));
	assert_int_equal(WTERMSIG(status), 6);
	assert_string_equal(text, "lib/a.c:12: assertion failed: x > 0\n");
}

static void a_refusal_is_no_bug(void **state)
{
	char text[200];
	int status = end_child(be_refused, text, sizeof(text));

	(void)state;
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), CHECK_REFUSED);
	assert_string_equal(text, "check_test: error[system]: cannot open a timer: Too many open files\n");
}

static void evaluates_once(void **state)
{
	int count = 0;

	(void)state;
	ASSERT(++count == 1);
	assert_int_equal(count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(says_where_and_aborts),
		cmocka_unit_test(a_refusal_is_no_bug),
		cmocka_unit_test(evaluates_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
