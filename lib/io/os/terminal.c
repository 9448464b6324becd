/*
 * terminal.c - see terminal.h.
 */
#include "io/os/terminal.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

static volatile sig_atomic_t was_continued;

bool terminal_is_ours(void)
{
	return isatty(STDIN_FILENO) && tcgetpgrp(STDIN_FILENO) == getpgrp();
}

/* The kernel stops a process that calls tcsetpgrp from the background, unless the process ignores SIGTTOU. */
void terminal_give(pid_t group)
{
	void (*before)(int) = signal(SIGTTOU, SIG_IGN);

	(void)tcsetpgrp(STDIN_FILENO, group);
	signal(SIGTTOU, before);
}

void terminal_return(pid_t from, pid_t to)
{
	pid_t holder = isatty(STDIN_FILENO) ? tcgetpgrp(STDIN_FILENO) : -1;

	if (holder == from || (holder > 0 && kill(-holder, 0) != 0 && errno == ESRCH))
		terminal_give(to);
}

static void on_continued(int signal_number)
{
	(void)signal_number;
	was_continued = 1;
}

/*
 * Stops the job as the terminal would: SIGTSTP goes to everybody in our group, and to ourselves last. If no shell
 * looks after our group, the kernel ignores the signal, and we return at once without a SIGCONT. Returns whether
 * SIGCONT came.
 */
static bool stop_job(void)
{
	struct sigaction notes = {.sa_handler = on_continued, .sa_flags = SA_RESTART}, before;

	was_continued = 0;
	sigaction(SIGCONT, &notes, &before);
	signal(SIGTSTP, SIG_IGN);
	(void)kill(0, SIGTSTP);
	signal(SIGTSTP, SIG_DFL);
	(void)raise(SIGTSTP);
	sigaction(SIGCONT, &before, NULL);
	return was_continued != 0;
}

bool terminal_command_stopped(pid_t group, int signal_number)
{
	/*
	 * The command was stopped because it wanted the terminal. If we are in the foreground by now, `fg` brought us
	 * there, without a signal because we were running.
	 */
	bool goes_on = (signal_number == SIGTTIN || signal_number == SIGTTOU) && terminal_is_ours();

	if (!goes_on) {
		terminal_return(group, getpgrp());
		goes_on = stop_job() || signal_number == SIGTSTP;
	}
	if (terminal_is_ours())
		terminal_give(group);
	return goes_on;
}
