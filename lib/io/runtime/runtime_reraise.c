/*
 * runtime_reraise.c - re-raises a signal with its default action, so that the parent sees the signal in the wait status.
 */
#include <signal.h>
#include <unistd.h>

#include "io/os/log_queue.h"
#include "io/runtime/runtime.h"

void runtime_die_of(int signal_number)
{
	sigset_t set;

	log_queue_finish();
	signal(signal_number, SIG_DFL);
	sigemptyset(&set);
	sigaddset(&set, signal_number);
	sigprocmask(SIG_UNBLOCK, &set, NULL);
	raise(signal_number);
	_exit(128 + signal_number);
}
