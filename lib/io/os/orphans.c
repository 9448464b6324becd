/*
 * orphans.c - see orphans.h.
 *
 * Who ended is looked at before it is collected: the status of a command that we started belongs to child.c.
 */
#include "io/os/orphans.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/os/child.h"
#include "io/os/handle_owner.h"

#define OWN_MAX 64

struct orphans {
	uv_signal_t watcher;
};

/* Children that other threads wait for; 0: none. A process has one set of them. */
static struct {
	uv_once_t once;
	uv_mutex_t mutex;
	pid_t child[OWN_MAX];
} own = {.once = UV_ONCE_INIT};

static void make_own(void)
{
	uv_mutex_init(&own.mutex);
}

static void lock_own(void)
{
	uv_once(&own.once, make_own);
	uv_mutex_lock(&own.mutex);
}

static size_t own_place(pid_t child)
{
	size_t at = 0;

	while (at < OWN_MAX && own.child[at] != child)
		at++;
	return at;
}

pid_t orphans_fork(void)
{
	size_t at;
	pid_t child;

	lock_own();
	at = own_place(0);
	ASSERT(at < OWN_MAX);
	child = fork();
	if (child == 0)
		return 0;
	own.child[at] = child > 0 ? child : 0;
	uv_mutex_unlock(&own.mutex);
	return child;
}

/* Others may have ended behind this one, and nobody has looked at them. */
void orphans_waited(pid_t child)
{
	lock_own();
	own.child[own_place(child)] = 0;
	uv_mutex_unlock(&own.mutex);
	(void)kill(getpid(), SIGCHLD);
}

static bool is_own(pid_t child)
{
	bool is_there;

	lock_own();
	is_there = own_place(child) < OWN_MAX;
	uv_mutex_unlock(&own.mutex);
	return is_there;
}

static bool is_heir(void)
{
	int subreaper = 0;

	return getpid() == 1 || (prctl(PR_GET_CHILD_SUBREAPER, &subreaper) == 0 && subreaper);
}

static void on_sigchld(uv_signal_t *watcher, int number)
{
	(void)watcher;
	(void)number;
	for (;;) {
		siginfo_t ended = {.si_pid = 0};

		if (waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0)
			return;
		if (is_own(ended.si_pid))
			return;                  /* its thread collects it, and then we look again */
		if (!child_collect(ended.si_pid))
			(void)waitpid(ended.si_pid, NULL, WNOHANG);
	}
}

struct orphans *orphans_open(uv_loop_t *loop)
{
	struct orphans *orphans;

	if (!is_heir())
		return NULL;
	orphans = memory_new(sizeof *orphans);
	uv_signal_init(loop, &orphans->watcher);
	uv_signal_start(&orphans->watcher, on_sigchld, SIGCHLD);
	orphans->watcher.data = orphans;
	on_sigchld(&orphans->watcher, SIGCHLD);   /* some may have ended before */
	return orphans;
}

void orphans_close(struct orphans *orphans)
{
	if (orphans)
		uv_close((uv_handle_t *)&orphans->watcher, handle_owner_free);
}
