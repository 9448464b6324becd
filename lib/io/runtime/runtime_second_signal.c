/* runtime_second_signal.c - lets a second signal end a process whose event loop waits for a disk. */
#include <signal.h>
#include <unistd.h>

#include "io/runtime/runtime_internal.h"

static volatile sig_atomic_t has_signal;
static void (*loop_handler)(int number); /* of libuv; the same for every signal */

static void on_signal(int number)
{
	if (!has_signal) {
		has_signal = 1;
		loop_handler(number);
		return;
	}
	signal(number, SIG_DFL);
	raise(number);
	_exit(128 + number); /* process 1 ignores the default action */
}

static void intercept(int number)
{
	struct sigaction action;

	if (sigaction(number, NULL, &action) != 0 || action.sa_handler == SIG_IGN || action.sa_handler == SIG_DFL ||
		action.sa_handler == on_signal)
		return;
	loop_handler = action.sa_handler;
	action.sa_handler = on_signal;
	action.sa_flags |= SA_NODEFER;
	sigdelset(&action.sa_mask, number);
	sigaction(number, &action, NULL);
}

void runtime_prepare_to_block(const struct runtime *runtime)
{
	if (runtime->signals > 0)
		has_signal = 1;
	intercept(SIGINT);
	intercept(SIGTERM);
}
