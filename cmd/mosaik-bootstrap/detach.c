/*
 * detach.c - see detach.h.
 *
 * The child writes two lines to a pipe: its address, and the empty line of --ready-fd. Its locks on bytes of the log take
 * the place of a pid file, and cannot be stale.
 */
#include "cmd/mosaik-bootstrap/detach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/text.h"
#include "io/os/directory.h"
#include "io/os/file.h"
#include "program/options/exit.h"
#include "program/options/printed.h"
#include "program/options/state_directory.h"

#define READY_FD 3
#define ANSWER_SIZE 2048
#define SHOWN_MAX (64 << 10) /* bytes of the log */
#define CHANGE_WAIT 30000 /* msec for another daemon to finish its start or stop */
#define CHANGE_POLL 20 /* msec */

enum detach_byte { BYTE_ALIVE, BYTE_SERVING, BYTE_OUTSIDE };

struct detach_log {
	char path[PATH_MAX];
	int fd;
	off_t start; /* of this run's lines */
};

static volatile sig_atomic_t daemon_pid, received_signal;

static void open_log(const struct bootstrap_settings *settings, struct detach_log *log)
{
	char home[STATE_PATH_SIZE];

	if (!settings->data && !state_path(&settings->common.network, NULL, home))
		fail(EXIT_CONFIG, "storage", NULL, "there is no home directory for the log: use --data DIR");
	const char *directory = settings->data ? settings->data : home;
	int error = settings->data ? directory_make_all(directory) : directory_make_in_home(directory);

	if (error == 0)
		error = directory_join(directory, DETACH_LOG_NAME, log->path);
	log->fd = error == 0 ? open(log->path, O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600) : -1;
	if (log->fd < 0)
		fail(EXIT_IO, "storage", NULL, "cannot write '%s/" DETACH_LOG_NAME "': %s", directory,
			strerror(error ? error : errno));
}

/* It fails if another daemon shares the log, or without locks. A later start then meets the lock of the key file. */
static void set_lock(enum detach_byte byte, short type)
{
	(void)fcntl(STDERR_FILENO, F_SETLK, &(struct flock){.l_type = type, .l_start = byte, .l_len = 1});
}

/* Returns 0 if no process that we can see has the lock. */
static pid_t find_holder(const struct detach_log *log, enum detach_byte byte)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};

	return fcntl(log->fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK && lock.l_pid > 0 ? lock.l_pid : 0;
}

/* The first pause lets a daemon notice a signal that was sent just before this command. */
static pid_t find_running(const struct detach_log *log)
{
	pid_t running = 0;

	for (int waited = 0; running == 0 && waited < CHANGE_WAIT && find_holder(log, BYTE_ALIVE) != 0; waited += CHANGE_POLL) {
		(void)poll(NULL, 0, CHANGE_POLL);
		running = find_holder(log, BYTE_SERVING);
	}
	return running;
}

/* A caller that reads our output waits until every copy of its descriptor is closed. */
static void become_daemon(int log, int ready)
{
	int null = open("/dev/null", O_RDONLY | O_CLOEXEC);

	if (null < 0 || setsid() < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(log, STDOUT_FILENO) < 0 ||
		dup2(log, STDERR_FILENO) < 0 || dup2(ready, READY_FD) < 0 || fcntl(READY_FD, F_SETFD, FD_CLOEXEC) != 0)
		fail(EXIT_SYSTEM, "system", NULL, "cannot detach: %s", strerror(errno));
	closefrom(READY_FD + 1);
	set_lock(BYTE_ALIVE, F_WRLCK);
}

static void stop_daemon(int number)
{
	received_signal = number;
	kill(daemon_pid, SIGTERM);
}

/* Returns false if the child has closed the pipe before it was ready. */
static bool read_answer(int fd, char out[ANSWER_SIZE])
{
	for (size_t size = 0; size < ANSWER_SIZE;) {
		ssize_t got = read(fd, out + size, ANSWER_SIZE - size);

		if (got == 0 || (got < 0 && errno != EINTR))
			break;
		size += got > 0 ? (size_t)got : 0;
		if (text_ends_with(bytes_of(out, size), "\n\n")) {
			out[size - 1] = '\0';
			return true;
		}
	}
	return false;
}

/* Copies this run's lines that contain `mark` to stderr. */
static void show_log(const struct detach_log *log, const char *mark)
{
	struct buffer text = {};

	(void)file_read_at(log->fd, (uint64_t)log->start, SHOWN_MAX, &text);
	for (struct bytes rest = buffer_bytes(&text); rest.size > 0;) {
		const struct bytes line = text_take(&rest, "\n");

		if (memmem(line.data, line.size, mark, strlen(mark)))
			fprintf(stderr, "%.*s\n", (int)line.size, (const char *)line.data);
	}
	buffer_fini(&text);
}

/* Whether this run's part of the log ends with a whole line. */
static bool has_whole_line(const struct detach_log *log)
{
	const off_t end = lseek(log->fd, 0, SEEK_END);
	char last = '\0';

	return end > log->start && pread(log->fd, &last, 1, end - 1) == 1 && last == '\n';
}

static _Noreturn void exit_as_daemon(const struct detach_log *log)
{
	int status = 0;

	while (waitpid(daemon_pid, &status, 0) < 0 && errno == EINTR)
		continue;
	show_log(log, "");
	if (received_signal != 0) {
		signal(received_signal, SIG_DFL);
		raise(received_signal);
	}
	if (!WIFEXITED(status) || WEXITSTATUS(status) == EXIT_YES)
		fail(EXIT_SYSTEM, "system", NULL, "a signal ended the daemon before it was ready; its log is '%s'", log->path);
	if (!has_whole_line(log))
		fail(WEXITSTATUS(status), "storage", NULL,
			"the daemon has failed, and could not write the cause to '%s'; check that its disk has room",
			log->path);
	exit(WEXITSTATUS(status));
}

static _Noreturn void exit_ready(const struct common *common)
{
	int status = printed(EXIT_YES);

	if (common->ready_fd != UINT64_MAX && write((int)common->ready_fd, "\n", 1) != 1)
		warn("cannot write to the descriptor of --ready-fd: %s", strerror(errno));
	exit(status);
}

static void require_joined(const struct detach_log *log, pid_t daemon)
{
	if (find_holder(log, BYTE_OUTSIDE) == daemon)
		fail(EXIT_TEMPORARY, "not-joined", NULL,
			"the daemon has not entered the pool yet, and keeps trying; 'mosaik status' and '%s' show why; "
			"if no host has the pool's data, restart it once with --expect 1; to stop it, run: kill %d",
			log->path, (int)daemon);
}

static _Noreturn void await_daemon(const struct common *common, const struct detach_log *log, int ready)
{
	static const int stops[] = {SIGINT, SIGTERM, SIGHUP};
	char address[ANSWER_SIZE];

	for (size_t i = 0; i < sizeof stops / sizeof stops[0]; i++)
		if (signal(stops[i], stop_daemon) == SIG_IGN)
			signal(stops[i], SIG_IGN);
	if (!read_answer(ready, address) || received_signal != 0)
		exit_as_daemon(log);
	show_log(log, ": warning: ");
	require_joined(log, daemon_pid);
	inform("the daemon is ready, and logs to '%s'; to stop it, run: kill %d", log->path, (int)daemon_pid);
	fputs(address, stdout);
	exit_ready(common);
}

void detach_start(struct bootstrap_settings *settings, bool is_bare)
{
	struct detach_log log;
	int ready[2];

	open_log(settings, &log);
	const pid_t running = find_running(&log);

	if (running != 0 && is_bare) {
		require_joined(&log, running);
		inform("the daemon is already running, and logs to '%s'; to stop it, run: kill %d", log.path, (int)running);
		exit_ready(&settings->common);
	}
	log.start = lseek(log.fd, 0, SEEK_END);
	if (pipe2(ready, O_CLOEXEC) != 0 || (daemon_pid = fork()) < 0)
		fail(EXIT_SYSTEM, "system", NULL, "cannot start the daemon's process: %s", strerror(errno));
	if (daemon_pid > 0) {
		close(ready[1]);
		await_daemon(&settings->common, &log, ready[0]);
	}
	become_daemon(log.fd, ready[1]);
	settings->common.ready_fd = READY_FD;
}

void detach_set_serving(const struct bootstrap_settings *settings, bool is_serving)
{
	if (settings->detach)
		set_lock(BYTE_SERVING, is_serving ? F_WRLCK : F_UNLCK);
}

void detach_set_outside(bool is_outside)
{
	set_lock(BYTE_OUTSIDE, is_outside ? F_WRLCK : F_UNLCK);
}

void detach_send_address(const struct bootstrap_settings *settings, const char *address)
{
	if (settings->detach)
		(void)dprintf(READY_FD, "%s\n", address); /* it fails only if the parent was killed */
}
