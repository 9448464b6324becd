/*
 * guardian.c - see guardian.h.
 */
#include "program/lease/guardian.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "program/lease/guardian_job.h"
#include "program/stdio/command.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "io/os/core_dump.h"
#include "io/os/descendants.h"
#include "io/os/terminal.h"

#define DEAD_WITHIN 10000   /* msec after SIGKILL; any process still in the group by then is an unreaped zombie */
#define KILL_INTERVAL 50    /* msec between checks for processes whose exit or setsid(2) sends us no SIGCHLD */
#define OWN_FD_MAX 1024     /* the descriptors that this program opens have low numbers */
#define LEFTOVERS_TEXT \
	"its remaining processes had to be stopped, so their output may be incomplete; " \
	"wait for them in the command, or start them with setsid(1)"

/* The processes that remain after the command has exited under its lease. */
enum leftover_state {
	LEFTOVERS_NONE,
	LEFTOVERS_LINGER, /* they may still end by themselves */
	LEFTOVERS_AWAIT_VERDICT, /* the command's success was reported, and the caller spares or ends them */
	LEFTOVERS_STOPPED
};

struct guard {
	const struct guardian_options *options;
	pid_t command;
	pid_t caller_group;
	msec lease_until;
	msec kill_at;          /* when to send SIGKILL; MSEC_NEVER: not scheduled */
	msec killed_at;        /* 0: it was not killed */
	bool lease_was_over;
	bool has_ended;        /* the command has exited; other processes of its group may remain */
	enum leftover_state leftovers;
	msec linger_until;     /* for LEFTOVERS_LINGER */
	int stop_signal;       /* the last signal of the caller that asked the command to end; 0: none */
	bool is_spared;
	bool cannot_end;       /* the command runs as another user */
	bool has_warned;       /* that error was printed */
	bool shares_terminal;
	int status;            /* of the command, once it has ended */
	int orders;            /* -1: the caller has closed the pipe */
	int reports;
	int output;            /* the read end of the command's stdout, until no process has the other end; otherwise -1 */
	int children;          /* a signalfd */
	int timer;
	int kill_switch[2];    /* a pipe; see arm_kill_switch */
};

msec guardian_clock(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (msec)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void send_report(const struct guard *guard, const struct guardian_report *report)
{
	(void)!write(guard->reports, report, sizeof *report);
}

/*
 * Makes the kernel kill the group when the guardian dies, even if the caller dies with it. Only the guardian keeps this pipe
 * open. When either end is closed, the other end signals its owner; see O_ASYNC in fcntl(2). Group 0 disarms the switch.
 */
static void arm_kill_switch(const struct guard *guard, pid_t group)
{
	for (size_t i = 0; i < 2; i++) {
		(void)fcntl(guard->kill_switch[i], F_SETSIG, SIGKILL);
		(void)fcntl(guard->kill_switch[i], F_SETOWN, -group);
		(void)fcntl(guard->kill_switch[i], F_SETFL, group != 0 ? O_ASYNC : 0);
	}
}

_Noreturn static void exec_command(const struct guard *guard, pid_t guardian, bool is_foreground)
{
	const struct guardian_options *options = guard->options;
	sigset_t none;
	int status;

	setpgid(0, 0);
	send_report(guard, &(struct guardian_report){.event = GUARDIAN_STARTED, .detail = getpid()});
	if (is_foreground)
		terminal_give(getpid());
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != guardian)
		_exit(EXIT_WRAPPER);                                 /* the guardian died before the death signal was set */
	if (options->host_lock && options->host_lock->file >= 0)
		(void)fcntl(options->host_lock->file, F_SETFD, 0);   /* keeps the lock held if the command outlives us */
	if (options->token)
		setenv("MOSAIK_LOCK_TOKEN", options->token, 1);
	unsetenv("NOTIFY_SOCKET");
	core_dump_restore();
	execvp(options->argv[0], options->argv);
	status = command_failed(options->argv[0]);
	send_report(guard, &(struct guardian_report){.event = GUARDIAN_EXEC_FAILED});
	_exit(status);
}

/*
 * A copy of our memory costs more than a short command, so a job's process borrows it until exec, as in os/child.c. Other
 * commands may be stopped on the terminal before their exec, which must not block the guardian.
 */
static pid_t spawn_command(const struct guard *guard, bool is_foreground)
{
	const pid_t guardian = getpid();
	pid_t pid;

	if (guard->options->input)
		pid = vfork(); /* NOLINT(*.insecureAPI.vfork,bugprone-unsafe-functions,cert-msc*) */
	else
		pid = fork();
	if (pid == 0)
		exec_command(guard, guardian, is_foreground); /* NOLINT(clang-analyzer-unix.Vfork) */
	return pid;
}

/* A command under sudo runs as another user and cannot be signalled. Report that early, before the lock is released. */
static bool group_exists(struct guard *guard)
{
	if (kill(-guard->command, 0) == 0)
		return true;
	if (errno != EPERM)
		return false;
	if (!guard->cannot_end)
		send_report(guard, &(struct guardian_report){.event = GUARDIAN_CANNOT_END});
	guard->cannot_end = true;
	return true;
}

/* Signals the command's process group. */
static void send_signal(struct guard *guard, int number)
{
	if (kill(-guard->command, number) == 0 || !group_exists(guard) || !guard->cannot_end || guard->has_warned)
		return;
	guard->has_warned = true;
	report("not-ended", NULL, "cannot stop '%s', because it runs as another user: %s", guard->options->argv[0],
		guard->options->host_lock ? "the lock stays held until it exits"
					  : "it may still run when its lease has expired");
}

/* A lock's command may leave descendants outside its group only if it exits under its lease, and not because of a signal. */
static size_t signal_escaped(const struct guard *guard, int number)
{
	bool was_interrupted = guard->lease_was_over || guard->stop_signal != 0 || (guard->has_ended && guard->status > 128);

	return was_interrupted || guard->options->may_spare || guard->options->pipes
		? descendants_signal(guard->command, number)
		: 0;
}

static void end_group(struct guard *guard, msec now)
{
	msec grace = guard->options->grace;
	msec from = guard->options->has_strict_grace ? msec_min(now, guard->lease_until) : now;

	guard->kill_at = grace == MSEC_NEVER ? MSEC_NEVER : from + grace;
	send_signal(guard, SIGTERM);
	(void)signal_escaped(guard, SIGTERM);
	(void)kill(-guard->command, SIGCONT);
	(void)signal_escaped(guard, SIGCONT);
}

/* Returns whether the group has been sent SIGTERM. */
static bool is_ending(const struct guard *guard)
{
	return guard->lease_was_over || guard->leftovers == LEFTOVERS_STOPPED;
}

static bool awaits_output(const struct guard *guard)
{
	return guard->has_ended && guard->status == 0 && guard->output >= 0;
}

static void expire_lease(struct guard *guard, msec now)
{
	if (is_ending(guard))
		return;
	if (awaits_output(guard) || (guard->leftovers == LEFTOVERS_LINGER && guard->status == 0))
		guard->status = 128 + SIGTERM;
	guard->lease_was_over = true;
	end_group(guard, now);
}

static void kill_group(struct guard *guard, msec now)
{
	guard->killed_at = now;
	guard->kill_at = MSEC_NEVER;
	send_signal(guard, SIGKILL);
}

/* They may have been writing the command's output, so its success no longer counts. */
static void stop_leftovers(struct guard *guard, msec now)
{
	const char *name = guard->options->argv[0];

	guard->leftovers = LEFTOVERS_STOPPED;
	end_group(guard, now);
	if (guard->status == 0) {
		guard->status = EXIT_WRAPPER;
		report("command", NULL, "'%s' has exited, but " LEFTOVERS_TEXT, name);
	} else if (guard->options->host_lock) {
		warn("'%s' has failed, and " LEFTOVERS_TEXT, name);
	}
}

static bool is_lingering(const struct guard *guard)
{
	return guard->leftovers == LEFTOVERS_LINGER && !guard->lease_was_over;
}

static void read_order(struct guard *guard, msec now)
{
	struct guardian_order order;
	ssize_t size = read(guard->orders, &order, sizeof order);

	if (size < 0 && (errno == EINTR || errno == EAGAIN))
		return;
	if (size != (ssize_t)sizeof order) {
		guard->orders = -1; /* the caller has died, or has dismissed the guardian */
		expire_lease(guard, now);
		return;
	}
	if (order.lease_until != 0 && now < guard->lease_until)
		guard->lease_until = order.lease_until; /* a late renewal does not revive the lease */
	const bool stops = order.signal == SIGTERM || order.signal == SIGINT || order.signal == SIGHUP;

	if (stops)
		guard->stop_signal = order.signal;
	if ((stops || order.signal == SIGKILL) && awaits_output(guard))
		guard->status = 128 + order.signal;
	if (group_exists(guard) && stops && is_lingering(guard))
		stop_leftovers(guard, now);
	else if (order.signal != 0)
		send_signal(guard, order.signal);
	guard->is_spared |= order.spares && !is_ending(guard);
}

/* Reports the stop, so that the shell's job control sees it. The lease keeps running, and expires unless it is renewed. */
static void command_stopped(const struct guard *guard, int signal_number)
{
	if (!guard->lease_was_over)
		send_report(guard, &(struct guardian_report){.event = GUARDIAN_STOPPED, .detail = signal_number});
}

/* A script that traps the signal can exit with 0 before its job is done, so a job that received it has not succeeded. */
static int status_of(const struct guard *guard, int status)
{
	const int stop_signal = guard->lease_was_over ? SIGTERM : guard->stop_signal;

	if (WIFSIGNALED(status))
		return 128 + WTERMSIG(status);
	return WEXITSTATUS(status) == 0 && guard->options->input && stop_signal != 0 ? 128 + stop_signal : WEXITSTATUS(status);
}

/* Reaps the command and its orphaned descendants; see PR_SET_CHILD_SUBREAPER. */
static void reap(struct guard *guard)
{
	struct signalfd_siginfo info;
	int status;
	pid_t pid;

	(void)!read(guard->children, &info, sizeof info);
	while ((pid = waitpid(-1, &status, WNOHANG | (guard->shares_terminal ? WUNTRACED : 0))) > 0) {
		if (pid == guard->command && WIFSTOPPED(status)) {
			command_stopped(guard, WSTOPSIG(status));
		} else if (pid == guard->command) {
			guard->has_ended = true;
			guard->status = status_of(guard, status);
		}
	}
}

/* An unreaped zombie still counts as a member of the group, so the wait ends DEAD_WITHIN after SIGKILL. */
static bool must_await_group(struct guard *guard, msec now)
{
	if (!group_exists(guard) && signal_escaped(guard, 0) == 0)
		return false;
	return guard->cannot_end || guard->killed_at == 0 || now < guard->killed_at + DEAD_WITHIN;
}

static msec next_step(const struct guard *guard, msec now)
{
	if (guard->killed_at != 0)
		return now < guard->killed_at + DEAD_WITHIN ? now + KILL_INTERVAL : MSEC_NEVER;
	if (is_lingering(guard))
		return msec_min(now + KILL_INTERVAL, guard->lease_until);
	return is_ending(guard) ? guard->kill_at : guard->lease_until;
}

static void close_output(struct guard *guard)
{
	if (guard->output >= 0)
		close(guard->output);
	guard->output = -1;
}

/* Uses a timerfd because, unlike the timeout of poll(2), it advances while the host is suspended. */
static void wait_for_events(struct guard *guard, msec due)
{
	struct pollfd wait[4] = {{.fd = guard->orders, .events = POLLIN}, {.fd = guard->children, .events = POLLIN},
		{.fd = guard->timer, .events = POLLIN}, {.fd = guard->output}};
	struct itimerspec at = {.it_value = {0}};

	if (due != MSEC_NEVER)
		at.it_value = (struct timespec){due / 1000, due % 1000 * 1000000 + 1};
	(void)timerfd_settime(guard->timer, TFD_TIMER_ABSTIME, &at, NULL);
	(void)poll(wait, 4, -1);
	if (wait[3].revents != 0)
		close_output(guard);
	if (wait[1].revents != 0) /* first, so that a signal does not count for a command that has already exited */
		reap(guard);
	if (wait[0].revents != 0)
		read_order(guard, guardian_clock());
}

/* The command has exited under its lease, but its group is not empty. A failed job is retried, so its output is not awaited. */
static void handle_leftovers(struct guard *guard, msec now)
{
	const struct guardian_options *options = guard->options;
	const bool has_failed_job = guard->status != 0 && (options->input || options->pipes);

	if (options->may_spare && guard->status == 0) {
		guard->leftovers = LEFTOVERS_AWAIT_VERDICT;
		send_report(guard,
			&(struct guardian_report){.event = GUARDIAN_ENDED,
				.end.reading = guard->options->input ? child_input_reading(STDIN_FILENO) : CHILD_READ_ALL});
	} else if (has_failed_job || guard->status > 128) {
		stop_leftovers(guard, now);
	} else {
		guard->leftovers = LEFTOVERS_LINGER;
		guard->linger_until = msec_after(now, options->grace);
		if (guard->shares_terminal) /* Ctrl-C must reach the caller, or it would kill them unnoticed */
			terminal_return(guard->command, guard->caller_group);
	}
}

/* Returns when the command's group is empty or spared. */
static void guard_command(struct guard *guard)
{
	msec now = guardian_clock();

	while (!guard->has_ended || awaits_output(guard) || (!guard->is_spared && must_await_group(guard, now))) {
		if (guard->has_ended && !awaits_output(guard) && !is_ending(guard) && guard->leftovers == LEFTOVERS_NONE) {
			handle_leftovers(guard, now);
		} else if (is_lingering(guard) && now >= guard->linger_until) {
			stop_leftovers(guard, now);
		} else if (now >= guard->kill_at) {
			kill_group(guard, now);
		} else if (now >= guard->lease_until && !is_ending(guard)) {
			expire_lease(guard, now);
		} else {
			if (guard->killed_at != 0)
				(void)signal_escaped(guard, SIGKILL);
			wait_for_events(guard, next_step(guard, now));
		}
		now = guardian_clock();
	}
}

/* Closes the caller's descriptors, so that its port and data directory are free once it dies. Inheritable ones stay open. */
static void close_own_fds(const struct guard *guard)
{
	const struct local_lock *host_lock = guard->options->host_lock;
	struct pollfd probe[OWN_FD_MAX];

	for (int fd = 0; fd < OWN_FD_MAX; fd++)
		probe[fd] = (struct pollfd){.fd = fd};
	(void)poll(probe, OWN_FD_MAX, 0); /* finds the unused numbers in one call; if it fails, each is tried */
	for (int fd = STDERR_FILENO + 1; fd < OWN_FD_MAX; fd++) {
		int flags = probe[fd].revents & POLLNVAL ? -1 : fcntl(fd, F_GETFD);
		bool is_needed = fd == guard->orders || fd == guard->reports || fd == guard->output ||
			(host_lock && local_lock_owns_fd(host_lock, fd));

		if (!is_needed && flags >= 0 && (flags & FD_CLOEXEC))
			close(fd);
	}
}

static int watch_children(void)
{
	sigset_t all, children;

	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	for (int number = 1; number < NSIG; number++) /* for the commands; the guardian blocks them all */
		signal(number, SIG_DFL);
	sigemptyset(&children);
	sigaddset(&children, SIGCHLD);
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	return signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Sets up the descriptors of the guardian and of its first command. */
static bool open_guard(struct guard *guard)
{
	const struct guardian_options *options = guard->options;
	bool has_input = !options->input || dup2(child_input_open(options->input), STDIN_FILENO) >= 0;

	if (options->pipes)
		has_input = dup2(options->pipes[0], STDIN_FILENO) >= 0 && dup2(options->pipes[1], STDOUT_FILENO) >= 0;
	if (!has_input || (options->errors && dup2(*options->errors, STDERR_FILENO) < 0) ||
		(options->output && (dup2(options->output[1], STDOUT_FILENO) < 0 || close(options->output[1]) != 0)))
		return false;
	close_own_fds(guard);
	guard->children = watch_children();
	guard->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	return guard->children >= 0 && guard->timer >= 0 && pipe2(guard->kill_switch, O_CLOEXEC) == 0;
}

/* Returns false if the command was not started; *end then has the reason. */
static bool start_command(struct guard *guard, bool is_ready, bool is_foreground, struct guardian_end *end)
{
	const struct guardian_options *options = guard->options;

	*end = (struct guardian_end){.status = EXIT_WRAPPER, .was_not_started = true};
	end->lease_was_over = guardian_clock() >= guard->lease_until;
	if (end->lease_was_over)
		return false;
	guard->command = is_ready ? spawn_command(guard, is_foreground) : -1;
	if (guard->command < 0) {
		(void)command_failed(options->argv[0]);
		return false;
	}
	setpgid(guard->command, guard->command); /* the command may not have done so yet, and signals need the group */
	arm_kill_switch(guard, guard->command);
	if (options->pipes) /* so that the caller notices when the command closes them */
		close(STDIN_FILENO);
	if (options->pipes || guard->output >= 0 || options->is_reusable)
		close(STDOUT_FILENO);
	return true;
}

/* The guardian is a subreaper, so without a child it has no descendant that a later job could be blamed for. */
static bool can_be_reused(const struct guard *guard)
{
	return guard->options->is_reusable && !guard->lease_was_over && guard->leftovers == LEFTOVERS_NONE &&
		waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD;
}

static struct guardian_report run_command(struct guard *guard, bool is_ready, bool is_foreground)
{
	struct guardian_report report = {.event = GUARDIAN_ENDED};

	if (!start_command(guard, is_ready, is_foreground, &report.end))
		return report;
	guard_command(guard);
	arm_kill_switch(guard, 0);
	close_output(guard);
	report.end = (struct guardian_end){.status = guard->status,
		.lease_was_over = guard->lease_was_over,
		.reading = guard->options->input ? child_input_reading(STDIN_FILENO) : CHILD_READ_ALL};
	report.is_idle = can_be_reused(guard);
	return report;
}

/* Waits for the next job, and resets the guard for it. Exits if there is none. */
static void await_job(struct guard *guard, struct guardian_options *options, struct guardian_job *job)
{
	if (!guardian_job_receive(guard->orders, job))
		_exit(0);
	options->argv = job->strings;
	options->may_spare = job->may_spare;
	*guard = (struct guard){.options = options,
		.lease_until = job->lease_until,
		.kill_at = MSEC_NEVER,
		.orders = guard->orders,
		.reports = guard->reports,
		.output = job->output,
		.children = guard->children,
		.timer = guard->timer,
		.kill_switch = {guard->kill_switch[0], guard->kill_switch[1]}};
}

_Noreturn static void guardian_main(struct guardian_options *options, int orders, int reports)
{
	struct guard guard = {.options = options,
		.lease_until = options->lease_until,
		.caller_group = getpgrp(),
		.kill_at = MSEC_NEVER,
		.shares_terminal = !options->input && !options->pipes && isatty(STDIN_FILENO),
		.orders = orders,
		.reports = reports,
		.output = options->output ? options->output[0] : -1};
	bool is_foreground = guard.shares_terminal && terminal_is_ours();
	struct guardian_job job = {};

	setpgid(0, 0);
	prctl(PR_SET_NAME, "mosaik-guardian"); /* killing the caller by name must not kill the guardian */
	struct guardian_report report = run_command(&guard, open_guard(&guard), is_foreground);

	while (report.is_idle) {
		send_report(&guard, &report);
		await_job(&guard, options, &job);
		report = run_command(&guard, true, false);
	}
	if (options->host_lock)
		local_lock_release(options->host_lock);
	if (guard.shares_terminal && guard.command > 0)
		terminal_return(guard.command, guard.caller_group);
	if (guard.leftovers != LEFTOVERS_AWAIT_VERDICT)
		send_report(&guard, &report);
	_exit(0);
}

enum error guardian_start(const struct guardian_options *options, struct guardian *out)
{
	int orders[2], reports[2];
	sigset_t all, before;
	pid_t pid;

	if ((options->is_reusable ? socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, orders) : pipe2(orders, O_CLOEXEC)) !=
		0)
		return ERROR_SYSTEM;
	if (pipe2(reports, O_CLOEXEC) != 0) {
		close(orders[0]);
		close(orders[1]);
		return ERROR_SYSTEM;
	}
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before); /* the loop's handlers would write to pipes that both processes share */
	pid = fork();
	if (pid == 0) {
		struct guardian_options own = *options;

		close(orders[1]);
		close(reports[0]);
		guardian_main(&own, orders[0], reports[1]);
	}
	sigprocmask(SIG_SETMASK, &before, NULL);
	close(orders[0]);
	close(reports[1]);
	if (pid < 0) {
		close(orders[1]);
		close(reports[0]);
		return ERROR_SYSTEM;
	}
	if (options->host_lock)
		local_lock_close(options->host_lock);
	*out = (struct guardian){.pid = pid, .orders = orders[1], .reports = reports[0]};
	return OK;
}
