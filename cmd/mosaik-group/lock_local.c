/*
 * lock_local.c - see lock_local.h.
 *
 * A waiter blocks in the kernel without signal handlers, so a signal simply terminates it.
 */
#include "cmd/mosaik-group/lock_local.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>

#include "program/locks/lock_identity.h"
#include "program/options/exit.h"
#include "program/options/options.h"

/* The host lock is unusable. error: from local_lock_acquire; errno is set for ERROR_SYSTEM. */
_Noreturn static void fail_local(const struct common *common, enum error error)
{
	static const char remedy[] = "set MOSAIK_RUNTIME_DIR to another directory, the same for all clients on this host";
	int reason = errno;
	char path[LOCAL_PATH_SIZE];
	const char *fault = local_fault(&common->network, path);

	if (error == ERROR_SYSTEM)
		fail(EXIT_SYSTEM, "lock", NULL, "locks need the directory '%s', which cannot be used: %s; %s", path,
			strerror(reason), remedy);
	fail(EXIT_SYSTEM, "lock", NULL, "locks need the directory '%s', which %s; %s", path,
		fault ? fault : "failed a safety check", remedy);
}

/* ---- waiting ---- */

struct id lock_id(const struct group_settings *settings, const char *group, const char *name)
{
	return lock_identity_of_lock(&settings->common, group, name, settings->key_path);
}

static void on_alarm(int number)
{
	(void)number;   /* only interrupts the blocking system call */
}

/* The timer repeats, because the first alarm may fire before the process blocks. */
static void wait_at_most(msec timeout)
{
	struct sigaction action = {.sa_handler = on_alarm};
	struct itimerval timer = {.it_interval = {.tv_usec = 50000}, .it_value = {timeout / 1000, timeout % 1000 * 1000}};

	sigaction(SIGALRM, &action, NULL);
	setitimer(ITIMER_REAL, &timer, NULL);
}

msec lock_time_left(const struct lock_request *lock)
{
	return lock->deadline == MSEC_NEVER ? MSEC_NEVER : msec_max(lock->deadline - guardian_clock(), 1);
}

void lock_fail_timeout(void)
{
	fail(EXIT_DEADLINE, "deadline", NULL, "the lock was not acquired within the timeout");
}

void lock_local_acquire(struct lock_request *lock)
{
	const struct common *common = &lock->common;
	bool is_bounded = lock->deadline != MSEC_NEVER;
	enum error error;

	if (is_bounded)
		wait_at_most(lock_time_left(lock));
	error = local_lock_acquire(&common->network, &lock->id, !lock->settings->try, &lock->here);
	if (error == ERROR_BUSY)
		fail(EXIT_TEMPORARY, "busy", NULL, "another process holds the lock or waits for it");
	if (error == ERROR_SYSTEM && errno == EINTR)
		lock_fail_timeout();
	if (error != OK)
		fail_local(common, error);
	if (is_bounded)
		setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {0}}, NULL);
}

/* ---- running ---- */

void lock_start_command(struct lock_request *lock, struct uv_loop_s *loop, uint64_t token, msec lease_until)
{
	char text[24];
	struct guardian_options options = {.argv = lock->argv,
		.lease_until = lease_until,
		.grace = lock->settings->grace,
		.token = text,
		.host_lock = &lock->here};

	snprintf(text, sizeof text, "%" PRIu64, token);
	lease_supervisor_start(&lock->command, loop, &options);
}
