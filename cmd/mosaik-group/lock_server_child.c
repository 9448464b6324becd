/*
 * lock_server_child.c - see lock_server_child.h.
 */
#include "cmd/mosaik-group/lock_server_child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "program/locks/lock_service.h"
#include "program/options/state_directory.h"
#include "io/os/host.h"

static pid_t child;                  /* 0: no lock server was started */

struct server_child {
	struct session session;
	struct lock_service *lock_service;
};

static void turn(void *self, msec now)
{
	struct server_child *run = self;
	struct node_fact fact;

	while (node_next_fact(runtime_node(run->session.runtime), &fact))
		if (!lock_service_on_fact(run->lock_service, now, &fact) && session_hear(&run->session, &fact))
			session_leave(&run->session, EXIT_REFUSED);
	lock_service_turn(run->lock_service, now);
}

static msec deadline(void *self)
{
	const struct server_child *run = self;

	return lock_service_deadline(run->lock_service);
}

static void on_signal(void *self, int number)
{
	struct server_child *run = self;

	if (number != SIGUSR1)
		session_leave(&run->session, EXIT_YES);
}

static void closing(void *self)
{
	struct server_child *run = self;

	lock_service_close(run->lock_service);
}

/* Returns --data, or a directory below the user's home. The bind address separates several servers on one host. */
static const char *data_of(const struct lock_request *lock, char path[STATE_PATH_SIZE])
{
	char name[80];

	if (lock->settings->data)
		return lock->settings->data;
	if (state_directory_create(&lock->common.network, path) != 0)
		return NULL;
	snprintf(name, sizeof name, "locks-%.64s", lock->common.bind_text);
	return state_path(&lock->common.network, name, path) && state_directory_lock(path) >= 0 ? path : NULL;
}

_Noreturn static void serve(const struct lock_request *lock, int ready)
{
	static const struct program program = {turn, deadline, on_signal};
	char path[STATE_PATH_SIZE];
	struct server_child run = {.lock_service = NULL};
	struct common common = lock->common;
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	setpgid(0, 0);               /* Ctrl-C is for CMD */
	if (null >= 0) {
		dup2(null, STDIN_FILENO);
		dup2(null, STDOUT_FILENO);
	}
	common.timeout = common.stats = MSEC_NEVER;
	run.lock_service = lock_service_open(&run.session,
		&(struct session_options){.common = &common, .program = &program, .self = &run, .closing = closing},
		&(struct lock_service_options){.data = data_of(lock, path), .expect = (uint8_t)lock->settings->expect});
	(void)!write(ready, "", 1);
	close(ready);
	exit(session_run(&run.session));
}

/* The child now has our port. Binds the client to a free port, and names the child as its peer if -p is absent. */
static void rebind_client(struct lock_request *lock)
{
	static char own_bind[ADDRESS_TEXT_SIZE + 8], own_peer[ADDRESS_TEXT_SIZE + 16], *peers[] = {own_peer};
	const char *bind = lock->common.bind_text, *port = strrchr(bind, ':');
	size_t host = port ? (size_t)(port - bind) : 0;
	struct address address;

	if (host_parse_bind(bind, &address) == OK && address_is_wildcard(&address))
		snprintf(own_peer, sizeof own_peer, "127.0.0.1:%u", (unsigned)address.port);
	else
		snprintf(own_peer, sizeof own_peer, "%s", bind);
	snprintf(own_bind, sizeof own_bind, "%.*s:0", (int)host, bind);
	lock->common.bind_text = own_bind;
	if (lock->common.peers.count == 0)
		lock->common.peers = (struct texts){peers, 1};
}

bool lock_server_child_is_wanted(const struct lock_request *lock)
{
	return lock->settings->expect != 0 && lock_service_has_port(&lock->common);
}

void lock_server_child_start(struct lock_request *lock)
{
	int ready[2], status;
	char byte;

	if (!lock_server_child_is_wanted(lock))
		return;
	if (pipe2(ready, O_CLOEXEC) != 0 || (child = fork()) < 0)
		fail(EXIT_SYSTEM, "keeper", NULL, "cannot start a lock server process: %s", strerror(errno));
	if (child == 0) {
		close(ready[0]);
		serve(lock, ready[1]);
	}
	close(ready[1]);
	if (read(ready[0], &byte, 1) != 1) {
		waitpid(child, &status, 0);
		exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SYSTEM);   /* the child has printed the error */
	}
	close(ready[0]);
	rebind_client(lock);
}

void lock_server_child_stop(void)
{
	if (child <= 0)
		return;
	(void)kill(child, SIGTERM);
	(void)waitpid(child, NULL, 0);
}
