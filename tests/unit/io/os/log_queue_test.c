/*
 * log_queue_test.c - a reader that stops and continues.
 */
#include "io/os/log_queue.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "core/base/check.h"

#define LINE_SIZE 1000
#define LINES 3000 /* more than a pipe and the queue hold */

static void describe(uint64_t dropped, char *out, size_t size)
{
	snprintf(out, size, "dropped %llu\n", (unsigned long long)dropped);
}

/* Closes `done` when it has logged everything. */
_Noreturn static void flood(int log, int done)
{
	char line[LINE_SIZE];

	dup2(log, STDERR_FILENO);
	memset(line, 'x', sizeof line);
	line[sizeof line - 1] = '\n';
	log_queue_start(describe);
	for (int i = 0; i < LINES; i++)
		log_queue_write(bytes_of(line, sizeof line), false);
	line[0] = 'E';
	log_queue_write(bytes_of(line, sizeof line), true);
	close(done);
	log_queue_finish();
	_exit((fcntl(log, F_GETFL) & O_NONBLOCK) != 0);
}

static void every_line_is_written_or_counted_and_the_last_error_arrives(void **state)
{
	unsigned long long written = 0, dropped = 0;
	char line[LINE_SIZE + 1] = "";
	int log[2], done[2], status;
	FILE *reader;
	pid_t child;

	(void)state;
	assert_int_equal(pipe(log), 0);
	assert_int_equal(pipe(done), 0);
	child = fork();
	if (child == 0)
		flood(log[1], done[1]);
	close(log[1]);
	close(done[1]);
	assert_int_equal(read(done[0], line, 1), 0);
	reader = fdopen(log[0], "r");
	ASSERT(reader != NULL);
	while (fgets(line, sizeof line, reader)) {
		written += line[0] == 'x';
		if (line[0] == 'd')
			dropped += strtoull(line + strlen("dropped "), NULL, 10);
	}
	assert_true(dropped > 0);
	assert_int_equal(written + dropped, LINES);
	assert_int_equal(line[0], 'E');
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	fclose(reader);
	close(done[0]);
}

/* A datagram above the size of the send buffer fails, like a write to a full disk. */
static void a_failed_write_is_counted(void **state)
{
	static const char large[1 << 16];
	char line[LINE_SIZE] = "";
	int log[2], status;
	pid_t child;

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, log), 0);
	assert_int_equal(setsockopt(log[1], SOL_SOCKET, SO_SNDBUF, &(int){8192}, sizeof(int)), 0);
	child = fork();
	if (child == 0) {
		dup2(log[1], STDERR_FILENO);
		log_queue_start(describe);
		log_queue_write(bytes_of(large, sizeof large), false);
		log_queue_write(bytes_of_text("next\n"), false);
		log_queue_finish();
		_exit(0);
	}
	close(log[1]);
	assert_true(read(log[0], line, sizeof line - 1) > 0);
	assert_string_equal(line, "dropped 1\n");
	assert_int_equal(waitpid(child, &status, 0), child);
	close(log[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(every_line_is_written_or_counted_and_the_last_error_arrives),
		cmocka_unit_test(a_failed_write_is_counted)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
