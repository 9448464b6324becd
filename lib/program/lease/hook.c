/*
 * hook.c - see hook.h.
 */
#include "program/lease/hook.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "program/lease/lease_supervisor.h"
#include "program/options/options.h"
#include "io/os/stdio.h"

#define VARIABLES_MAX 8
#define PENDING_MAX (1u << 20)   /* bytes of input at which a burst accepts no more events */
#define SETTLE_ROUNDS_MAX 10     /* CMD runs after at most this many times --settle, even if the burst continues */
#define STOP_WITHIN 1000         /* msec from SIGTERM to SIGKILL */

static const struct backoff retry_backoff = {.min = 250, .max = 30000, .growth_percent = 100};

/* The events for one run of CMD. */
struct hook_run {
	uint64_t events;             /* 0: none */
	struct buffer input;
	char *value[VARIABLES_MAX];  /* parallel to options.variables; NULL: not set */
};

struct hook {
	struct hook_options options;
	struct hook_run pending;   /* for the next run */
	msec first_at, last_at;    /* when the first and the last pending event were added */
	struct hook_run current;   /* for the CMD that is running or will be retried */
	struct lease_supervisor command;
	uint64_t tries;            /* retries so far for the current events */
	msec retry_at;             /* when the next retry is due */
	struct reader_watch *reader;
	bool has_lost_reader;
	bool is_stopped;
};

static void clear_run(struct hook_run *hook_run)
{
	buffer_fini(&hook_run->input);
	for (size_t i = 0; i < VARIABLES_MAX; i++)
		memory_free(hook_run->value[i]);
	*hook_run = (struct hook_run){.events = 0};
}

static bool is_running(const struct hook *hook)
{
	return hook->command.phase != LEASE_SUPERVISOR_IDLE;
}

void hook_check(msec settle)
{
	if (settle == MSEC_NEVER)
		usage_error("--settle cannot be inf: CMD would never run");
}

static void on_reader_gone(void *self)
{
	struct hook *hook = self;

	hook->has_lost_reader = true;
	runtime_again(hook->options.runtime);
}

struct hook *hook_new(const struct hook_options *options)
{
	struct hook *hook = memory_new(sizeof *hook);
	size_t count = 0;

	while (options->variables[count])
		count++;
	ASSERT(count <= VARIABLES_MAX);
	*hook = (struct hook){.options = *options};
	hook->reader = reader_watch_open(runtime_loop(options->runtime), STDOUT_FILENO, on_reader_gone, hook);
	return hook;
}

void hook_free(struct hook *hook)
{
	if (!hook)
		return;
	lease_supervisor_close(&hook->command);
	reader_watch_close(hook->reader);
	clear_run(&hook->pending);
	clear_run(&hook->current);
	memory_free(hook);
}

bool hook_has_room(const struct hook *hook)
{
	if (hook->options.settle > 0)
		return hook->pending.input.size < PENDING_MAX;
	return hook_is_idle(hook);
}

void hook_add(struct hook *hook, msec now, struct bytes input)
{
	struct hook_run *hook_run = &hook->pending;

	ASSERT(hook_has_room(hook));
	if (hook_run->events++ == 0)
		hook->first_at = now;
	hook->last_at = now;
	buffer_append(&hook_run->input, input);
	for (size_t i = 0; hook->options.variables[i]; i++) {
		const char *value = getenv(hook->options.variables[i]);

		memory_free(hook_run->value[i]);
		hook_run->value[i] = value ? memory_copy_text(value) : NULL;
	}
}

static void set_variables(const struct hook *hook)
{
	char events[24];

	for (size_t i = 0; hook->options.variables[i]; i++) {
		if (hook->current.value[i])
			setenv(hook->options.variables[i], hook->current.value[i], 1);
		else
			unsetenv(hook->options.variables[i]);
	}
	snprintf(events, sizeof events, "%llu", (unsigned long long)hook->current.events);
	setenv("MOSAIK_EVENTS", events, 1);
}

/* Schedules a retry. Returns false if none is left. */
static bool on_failure(struct hook *hook, msec now, int status)
{
	const char *name = hook->options.argv[0];
	uint64_t retries = hook->options.retries == HOOK_RETRY_NEVER ? 0 : hook->options.retries;

	if (hook->tries < retries) {
		hook->retry_at = now + backoff_after(&retry_backoff, ++hook->tries);
		warn("'%s' exited with status %d; retrying (%llu of %llu)", name, status, (unsigned long long)hook->tries,
			(unsigned long long)retries);
		return true;
	}
	report("command", NULL, "'%s' exited with status %d, so the watch stops; %sto ignore failures, run sh -c 'CMD || true'",
		name, status, retries == 0 ? "--retry N repeats the command; " : "");
	clear_run(&hook->current);
	return false;
}

/* Returns false, and sets *status, if the program must exit. */
static bool reap(struct hook *hook, msec now, int *status)
{
	if (!lease_supervisor_turn(&hook->command))
		return true;
	const int ended = hook->command.end.status;
	const bool has_started = !hook->command.end.was_not_started;

	if (!lease_supervisor_dismiss(&hook->command, ended == 0)) /* a run that succeeds may leave a daemon */
		return true;
	lease_supervisor_close(&hook->command);
	if (ended != 0 && !hook->is_stopped && stdio_has_lost_reader()) {
		*status = 128 + SIGPIPE;
		return false;
	}
	if (ended != 0 && !hook->is_stopped && (!has_started || !on_failure(hook, now, ended))) {
		*status = ended;
		return false;
	}
	if (ended == 0 || hook->is_stopped)
		clear_run(&hook->current);
	return true;
}

static msec settled_at(const struct hook *hook)
{
	return msec_min(hook->last_at + hook->options.settle, hook->first_at + SETTLE_ROUNDS_MAX * hook->options.settle);
}

msec hook_due(const struct hook *hook)
{
	if (is_running(hook) || hook->is_stopped)
		return MSEC_NEVER;
	if (hook->current.events > 0)
		return hook->retry_at;
	return hook->pending.events > 0 ? settled_at(hook) : MSEC_NEVER;
}

bool hook_turn(struct hook *hook, msec now, int *status)
{
	bool was_running = is_running(hook);
	struct bytes input;

	if (!reap(hook, now, status))
		return false;
	if (hook->has_lost_reader && was_running && hook_is_idle(hook)) {
		runtime_again(hook->options.runtime); /* if that was the last run of -c, the caller now ends normally */
		return true;
	}
	if (hook->has_lost_reader && !is_running(hook)) {
		*status = 128 + SIGPIPE;
		return false;
	}
	if (now < hook_due(hook))
		return true;
	if (hook->current.events == 0) {
		hook->current = hook->pending;
		hook->pending = (struct hook_run){.events = 0};
		hook->tries = 0;
	}
	set_variables(hook);
	input = buffer_bytes(&hook->current.input);
	lease_supervisor_start(&hook->command, runtime_loop(hook->options.runtime),
		&(struct guardian_options){.argv = hook->options.argv,
			.input = &input,
			.lease_until = MSEC_NEVER,
			.grace = STOP_WITHIN,
			.may_spare = true});
	runtime_again(hook->options.runtime); /* for the supervisor's first turn */
	return true;
}

bool hook_is_idle(const struct hook *hook)
{
	return hook->current.events == 0 && hook->pending.events == 0;
}

void hook_stop(struct hook *hook, int signal_number)
{
	int status;

	hook->is_stopped = true;
	hook->command.signal = signal_number;
	while (reap(hook, 0, &status) && is_running(hook))
		runtime_wait(hook->options.runtime);
}
