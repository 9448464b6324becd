/*
 * hook.h - runs a watcher's CMD for each event, or once for a burst (debouncing). One CMD runs at a time, with retries.
 *
 *       hook_add --> pending --(no new event for --settle)--> CMD runs --> idle
 *                                                              ^   | failed
 *                                                              +---+ backoff, up to --retry times
 *
 * CMD runs under a guardian (guardian.h), so none of its processes outlives a run that is stopped or fails.
 * No event is skipped: when the last attempt fails, the program exits.
 * When the reader of stdout exits, a running CMD finishes, and no other starts.
 */
#ifndef CMD_HOOK_H
#define CMD_HOOK_H

#include "core/base/bytes.h"
#include "core/base/time.h"

#define HOOK_RETRY_NEVER UINT64_MAX

struct hook;
struct runtime;

struct hook_options {
	struct runtime *runtime;
	char *const *argv;
	const char *const *variables;   /* NULL-terminated names of the environment variables that describe an event */
	uint64_t retries;               /* HOOK_RETRY_NEVER: --retry was not given, which counts as 0 */
	msec settle;                    /* debounce interval; 0: one run for each event */
};

/* Exits the process if --settle is invalid. */
void hook_check(msec settle);
struct hook *hook_new(const struct hook_options *options);   /* options: copied; what they point to is borrowed */
/* A running CMD gets SIGTERM, and SIGKILL after a second. The loop must run once more. Accepts NULL. */
void hook_free(struct hook *hook);

/* Returns whether an event can be added now. With --settle, that is also possible while CMD runs. */
bool hook_has_room(const struct hook *hook);
/* Adds an event, and copies its variables from our environment. input: for CMD's stdin, copied. A run for several events gets
 * the input of all of them and the variables of the last; MOSAIK_EVENTS is their number. */
void hook_add(struct hook *hook, msec now, struct bytes input);

/* Call it once per turn. Returns false if the program must exit: *status is 125 to 127 if CMD could not be started, CMD's
 * exit status if the retries are exhausted, or 128 + SIGPIPE if the reader of the output has exited. */
bool hook_turn(struct hook *hook, msec now, int *status);
msec hook_due(const struct hook *hook);          /* MSEC_NEVER: not before the next event or the exit of CMD */
bool hook_is_idle(const struct hook *hook);      /* CMD has run for everything that was added */
/* Starts no more commands. Forwards the signal to a running CMD, and waits for it to exit. */
void hook_stop(struct hook *hook, int signal_number);

#endif
