/*
 * child.h - a command that a program runs for its user: it has its own process group, the loop notices its end, and
 * no zombie is left.
 *
 * A program that wraps a command is responsible for its signals and its death. child_signal passes signals on to the
 * command's group. If the program dies without a chance to do that, the kernel sends SIGTERM to the command. If the
 * command shares our terminal, Ctrl-Z stops both (terminal.h).
 */
#ifndef RUNTIME_CHILD_H
#define RUNTIME_CHILD_H

#include <stdbool.h>
#include <sys/types.h>

#include "core/base/bytes.h"
#include "core/base/error.h"

struct uv_loop_s;   /* libuv; from runtime_loop */
struct child;

struct child_options {
	char *const *argv;            /* looked up in PATH from argv[0]; ends with NULL */
	const struct bytes *input;    /* for its stdin; NULL: it has our stdin, and the terminal if we have it */
	int *output;                  /* with input; NULL: our stdout. Filled in: a file in memory that has its stdout; the caller's */
	int *pipes;                   /* [2]; NULL: none. Filled in: write end to its stdin, read end of its stdout; the caller's */
	                              /* With input, only stdout is a pipe, and pipes[0] is -1. */
	bool merges_stderr;           /* its stderr goes where its stdout goes */
	char *const *environment;     /* NULL: ours. Otherwise it also inherits no file descriptor above stderr */
};

/*
 * From now on, a command inherits only the descriptors that are inheritable now, which are those of our caller, without
 * `except` (-1: none). Call it before a library opens files: LMDB omits O_CLOEXEC, and runs in other threads.
 */
void child_limit_descriptors(int except);

/*
 * Starts the command. When it ends, the loop wakes and a turn follows. ERROR_SYSTEM: nothing runs, and errno has the cause
 * (ENOENT: no such program; EACCES, ENOEXEC: it cannot be run).
 */
MUST_CHECK enum error child_start(struct uv_loop_s *loop, const struct child_options *options, struct child **out);
bool child_has_ended(const struct child *child, int *status);   /* *status: 0 to 255, or 128 + the signal that killed it */
/* Of a command's stdin. ALL includes an empty input, and one that was read through /dev/stdin. */
enum child_reading { CHILD_READ_ALL, CHILD_READ_PART, CHILD_READ_NOTHING };
enum child_reading child_reading_of(const struct child *child);
void child_signal(struct child *child, int signal_number);      /* to its whole group; does nothing once it has ended */
void child_signal_group(struct child *child, int signal_number); /* also after its end, for the processes that it has left */
/*
 * Sends SIGTERM to the command's group, then SIGKILL if the command is still there after `within` msec. Blocks until
 * it has ended.
 */
void child_stop(struct child *child, int within);
/* Only after the command has ended. The loop must run once more. NULL is fine. */
void child_free(struct child *child);

/* Writes our variables with these names, such as "PATH=", to `out`, which has room for `count`. They are borrowed from environ. */
void child_inherit(const char *const *names, size_t count, char **out);
int child_input_open(const struct bytes *input);   /* a file for a command's stdin; the caller closes it. -1: see errno */
enum child_reading child_input_reading(int fd);
/* Takes note of the end of the command with this id. False: no command of ours has it. */
bool child_collect(pid_t pid);

#endif
