/*
 * child.c - see child.h.
 *
 *     parent   blocks signals, forks, unblocks, reads the pipe: EOF = exec succeeded, a number = errno of what failed
 *     child    group, terminal, stdin, default signals, exec; the pipe closes itself on success (O_CLOEXEC)
 *
 * Signals stay blocked across the fork: until exec the child has libuv's handlers, which would write into a pipe of
 * the parent's loop. It has our memory as well, as vfork(2) copies nothing and lets us wait until exec: a copy costs more than the
 * rest of a short command, the more the larger we are. So up to there it changes nothing but itself.
 */
#include "io/os/child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/core_dump.h"
#include "io/os/terminal.h"
#include "io/os/handle_owner.h"

#define STOP_STEP 5    /* msec between looks */
#define CALLERS_FD_MAX 256   /* shells and service managers pass lower numbers */

struct child {
	uv_signal_t watcher;
	struct child *next;    /* in `running` */
	pid_t pid;
	int input;             /* from child_input_open; -1: none */
	int status;
	bool has_ended;
	bool shares_terminal;  /* its stdin is our terminal: it is in the foreground whenever we would be */
};

static struct child *running;   /* a process has one set of children */
static fd_set callers;          /* see child_limit_descriptors; empty until then */

/* What replaces our stdin and stdout for the command; -1: it keeps ours. */
struct ends {
	int input;
	int output;
};

void child_signal(struct child *child, int signal_number)
{
	if (!child->has_ended)
		(void)kill(-child->pid, signal_number);
}

void child_signal_group(struct child *child, int signal_number)
{
	(void)kill(-child->pid, signal_number);
}

static void forget(const struct child *child)
{
	struct child **at = &running;

	while (*at != child)
		at = &(*at)->next;
	*at = child->next;
}

static void reap(struct child *child, int options)
{
	int status;

	while (!child->has_ended && waitpid(child->pid, &status, options) == child->pid) {
		if (WIFSTOPPED(status)) {
			if (terminal_command_stopped(child->pid, WSTOPSIG(status)))
				child_signal(child, SIGCONT);
			continue;
		}
		child->has_ended = true;
		forget(child);
		child->status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
		if (child->shares_terminal)
			terminal_return(child->pid, getpgrp());
	}
}

static void on_sigchld(uv_signal_t *watcher, int number)
{
	struct child *child = watcher->data;

	(void)number;
	reap(child, WNOHANG | (child->shares_terminal ? WUNTRACED : 0));
}

bool child_collect(pid_t pid)
{
	struct child *child = running;

	while (child && child->pid != pid)
		child = child->next;
	if (child)
		reap(child, WNOHANG);
	return child != NULL;
}

/* A file in memory rather than a pipe: if the command never reads its input, nobody blocks. */
int child_input_open(const struct bytes *input)
{
	int fd = memfd_create("input", MFD_CLOEXEC);

	if (fd >= 0 && (write(fd, input->data, input->size) != (ssize_t)input->size || lseek(fd, 0, SEEK_SET) != 0)) {
		close(fd);
		return -1;
	}
	if (input->size > 0)
		(void)futimens(fd, (struct timespec[]){{0}, {.tv_nsec = UTIME_OMIT}});
	return fd;
}

/* A reader of /dev/stdin has its own offset, but it changes the access time. */
enum child_reading child_input_reading(int fd)
{
	off_t offset = lseek(fd, 0, SEEK_CUR);
	struct stat info;

	if (fstat(fd, &info) != 0)
		return CHILD_READ_ALL;
	if (offset == 0 && info.st_atime == 0)
		return CHILD_READ_NOTHING;
	return offset > 0 && offset < info.st_size ? CHILD_READ_PART : CHILD_READ_ALL;
}

/* CLOSE_RANGE_CLOEXEC needs Linux 5.11. On older kernels, the descriptors that shells and service managers pass are covered. */
static void close_others_on_exec(void)
{
	if (close_range(STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC) != 0)
		for (int fd = STDERR_FILENO + 1; fd < FD_SETSIZE; fd++)
			(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

void child_limit_descriptors(int except)
{
	FD_ZERO(&callers);
	FD_SET(STDERR_FILENO, &callers);
	for (int fd = STDERR_FILENO + 1; fd < CALLERS_FD_MAX; fd++)
		if (fd != except && fcntl(fd, F_GETFD) == 0)
			FD_SET(fd, &callers);
}

static void pass_only_callers_descriptors(void)
{
	close_others_on_exec();
	for (int fd = STDERR_FILENO + 1; fd < CALLERS_FD_MAX; fd++)
		if (FD_ISSET(fd, &callers))
			(void)fcntl(fd, F_SETFD, 0);
}

_Noreturn static void become(const struct child_options *options, pid_t parent, struct ends ends, int failure)
{
	static const int number[] = {SIGINT, SIGTERM, SIGUSR1, SIGPIPE, SIGXFSZ, SIGCHLD, SIGHUP};
	bool takes_terminal = ends.input < 0 && terminal_is_ours();   /* asked before we leave the group that has it */
	sigset_t none;
	int saved;

	setpgid(0, 0);
	if (takes_terminal)
		terminal_give(getpid());
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		signal(number[i], SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	core_dump_restore();
	unsetenv("NOTIFY_SOCKET"); /* only the main process of a service may notify its manager */
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (getppid() != parent)
		_exit(128 + SIGTERM);   /* the parent died before we asked for its death signal */
	if (options->environment)
		close_others_on_exec();
	else if (FD_ISSET(STDERR_FILENO, &callers))
		pass_only_callers_descriptors();
	if ((ends.input < 0 || dup2(ends.input, STDIN_FILENO) >= 0) && (ends.output < 0 || dup2(ends.output, STDOUT_FILENO) >= 0) &&
		(!options->merges_stderr || dup2(STDOUT_FILENO, STDERR_FILENO) >= 0))
		execvpe(options->argv[0], options->argv, options->environment ? options->environment : environ);
	saved = errno;
	(void)!write(failure, &saved, sizeof saved);
	_exit(127);
}

/* Returns the errno of what failed in the child before its exec; 0: the command runs. */
static int failure_of(int from)
{
	int failure = 0;
	ssize_t size;

	do
		size = read(from, &failure, sizeof failure);
	while (size < 0 && errno == EINTR);
	return size == (ssize_t)sizeof failure ? failure : 0;
}

static pid_t spawn(const struct child_options *options, struct ends ends)
{
	sigset_t all, before;
	pid_t parent = getpid(), pid;
	int failure[2], error;

	if (pipe2(failure, O_CLOEXEC) != 0)
		return -1;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	pid = vfork();
	if (pid == 0)
		become(options, parent, ends, failure[1]);
	error = errno;
	sigprocmask(SIG_SETMASK, &before, NULL);
	close(failure[1]);
	if (pid > 0)
		error = failure_of(failure[0]);
	close(failure[0]);
	if (pid > 0 && error != 0) {
		(void)waitpid(pid, NULL, 0);
		pid = -1;
	}
	errno = error;
	return pid;
}

static void close_end(int fd)
{
	if (fd >= 0)
		close(fd);
}

/* Both ends are files in memory: nobody waits for anybody. */
static bool open_answer(const struct child_options *options, struct ends *ends)
{
	int own;

	ends->input = child_input_open(options->input);
	ends->output = memfd_create("output", MFD_CLOEXEC);
	own = ends->output >= 0 ? fcntl(ends->output, F_DUPFD_CLOEXEC, 0) : -1;
	if (ends->input < 0 || own < 0) {
		close_end(ends->input);
		close_end(ends->output);
		return false;
	}
	*options->output = own;
	return true;
}

/* Opens the command's ends, and ours in options->pipes. On false, errno says why. */
static bool open_ends(const struct child_options *options, struct ends *ends)
{
	int in[2] = {-1, -1}, out[2];

	*ends = (struct ends){-1, -1};
	if (options->input && options->output)
		return open_answer(options, ends);
	if (options->input && !options->pipes)
		return (ends->input = child_input_open(options->input)) >= 0;
	if (!options->pipes)
		return true;
	if (options->input ? (in[0] = child_input_open(options->input)) < 0 : pipe2(in, O_CLOEXEC) != 0)
		return false;
	if (pipe2(out, O_CLOEXEC) != 0) {
		close(in[0]);
		close_end(in[1]);
		return false;
	}
	*ends = (struct ends){in[0], out[1]};
	options->pipes[0] = in[1];
	options->pipes[1] = out[0];
	return true;
}

enum error child_start(struct uv_loop_s *loop, const struct child_options *options, struct child **out)
{
	struct child *child;
	struct ends ends;
	bool shares_terminal = !options->input && !options->pipes && isatty(STDIN_FILENO);
	bool was_in_front = shares_terminal && terminal_is_ours();

	ASSERT(options->argv[0]);
	if (!open_ends(options, &ends))
		return ERROR_SYSTEM;
	child = memory_new(sizeof *child);
	child->watcher.data = child;
	child->shares_terminal = shares_terminal;
	uv_signal_init(loop, &child->watcher);
	uv_signal_start(&child->watcher, on_sigchld, SIGCHLD);   /* before the fork, because the command may end at once */
	child->pid = spawn(options, ends);
	child->input = options->input && child->pid > 0 ? ends.input : -1;
	close_end(child->input < 0 ? ends.input : -1);
	close_end(ends.output);
	if (child->pid < 0) {
		int saved = errno;

		if (options->output)
			close(*options->output);
		if (options->pipes) {
			close_end(options->pipes[0]);
			close(options->pipes[1]);
		}
		if (was_in_front)
			terminal_give(getpgrp());
		uv_close((uv_handle_t *)&child->watcher, handle_owner_free);
		errno = saved;
		return ERROR_SYSTEM;
	}
	child->next = running;
	running = child;
	*out = child;
	return OK;
}

void child_inherit(const char *const *names, size_t count, char **out)
{
	for (size_t i = 0; i < count; i++) {
		for (char **entry = environ; entry && *entry; entry++) {
			if (strncmp(*entry, names[i], strlen(names[i])) == 0) {
				*out++ = *entry;
				break;
			}
		}
	}
}

bool child_has_ended(const struct child *child, int *status)
{
	if (child->has_ended)
		*status = child->status;
	return child->has_ended;
}

enum child_reading child_reading_of(const struct child *child)
{
	return child->input >= 0 ? child_input_reading(child->input) : CHILD_READ_ALL;
}

void child_stop(struct child *child, int within)
{
	child_signal(child, SIGCONT);   /* a stopped member of the group would otherwise outlive the command */
	child_signal(child, SIGTERM);
	for (int waited = 0; !child->has_ended && waited < within; waited += STOP_STEP) {
		(void)poll(NULL, 0, STOP_STEP);
		reap(child, WNOHANG);
	}
	child_signal(child, SIGKILL);
	while (!child->has_ended)
		reap(child, 0);
}

void child_free(struct child *child)
{
	if (!child)
		return;
	ASSERT(child->has_ended);
	close_end(child->input);
	uv_close((uv_handle_t *)&child->watcher, handle_owner_free);
}
