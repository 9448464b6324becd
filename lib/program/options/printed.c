/*
 * printed.c - see printed.h.
 */
#include "program/options/printed.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "program/options/options.h"
#include "core/base/text.h"
#include "io/runtime/runtime.h"

#define PAUSE_MAX 1000   /* msec between two calls of on_pause */
#define ENDINGS 3   /* signals that end a program */

/* Lets signals end the process directly: the loop would notice them only after this wait. */
static void await_reader(struct pollfd *reader, int timeout)
{
	static const int number[ENDINGS] = {SIGINT, SIGTERM, SIGHUP};
	struct sigaction before[ENDINGS];

	for (size_t i = 0; i < ENDINGS; i++)
		if (sigaction(number[i], NULL, &before[i]) == 0 && before[i].sa_handler != SIG_IGN)
			signal(number[i], SIG_DFL);
	(void)poll(reader, 1, timeout);
	for (size_t i = 0; i < ENDINGS; i++)
		sigaction(number[i], &before[i], NULL);
}

/* Returns the data as it is written to `fd`, which may be in `room`. */
static struct bytes shown_on(int fd, struct bytes data, struct buffer *room)
{
	if (data.size == 0 || !isatty(fd))
		return data;
	text_escape_append(data, ESCAPE_LINES, room);
	return buffer_bytes(room);
}

static bool write_with_pauses(struct bytes data, bool (*on_pause)(void *self), void *self)
{
	struct pollfd reader = {.fd = STDOUT_FILENO, .events = POLLOUT};
	struct stat about;
	/* If poll reports any room in a pipe, this much fits, so the write itself never blocks. */
	size_t most = fstat(STDOUT_FILENO, &about) == 0 && S_ISREG(about.st_mode) ? SIZE_MAX : PIPE_BUF;
	ssize_t wrote;

	while (data.size > 0) {
		if (poll(&reader, 1, 0) == 0) {
			if (on_pause && !on_pause(self)) {
				errno = ECANCELED;
				return false;
			}
			await_reader(&reader, on_pause ? PAUSE_MAX : -1);
			continue;
		}
		wrote = write(STDOUT_FILENO, data.data, data.size < most ? data.size : most);
		if (wrote > 0)
			data = bytes_of(data.data + wrote, data.size - (size_t)wrote);
		else if (errno != EAGAIN && errno != EINTR)
			return false;
	}
	return true;
}

void printed_put(FILE *file, struct bytes data)
{
	struct buffer room = {0};
	int reason = errno; /* of an earlier write, for printed() */

	data = shown_on(fileno(file), data, &room);
	errno = reason;
	if (data.size > 0)
		fwrite(data.data, 1, data.size, file);
	buffer_fini(&room);
}

bool printed_at_once(struct bytes data)
{
	return printed_with_pauses(data, NULL, NULL);
}

bool printed_with_pauses(struct bytes data, bool (*on_pause)(void *self), void *self)
{
	struct buffer room = {0};
	bool is_written = write_with_pauses(shown_on(STDOUT_FILENO, data, &room), on_pause, self);

	buffer_fini(&room);
	return is_written;
}

int printed_not(int reason)
{
	__fpurge(stdout);   /* what is left would only fail again, and be reported twice */
	clearerr(stdout);
	if (reason == EPIPE)
		return 128 + SIGPIPE;
	report("stdout", NULL, "cannot write to stdout: %s", strerror(reason));
	return EXIT_IO;
}

int printed(int status)
{
	return fflush(stdout) == 0 && !ferror(stdout) ? status : printed_not(errno);
}

int printed_whole(int status)
{
	int reason = status == EXIT_YES ? stdio_sync(STDOUT_FILENO) : 0;

	return reason == 0 ? status : printed_not(reason);
}

int printed_output(struct output *output)
{
	enum stdio_status status = output_flush(output);

	if (status == STDIO_END)
		return 128 + SIGPIPE;
	return status == STDIO_FAILED ? printed_not(errno) : EXIT_YES;
}

int printed_end(int status)
{
	if (status == 128 + SIGPIPE)
		runtime_die_of(SIGPIPE);
	return status;
}

void printed_wake(void *self)
{
	(void)self;
}
