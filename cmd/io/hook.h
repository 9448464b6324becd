/*
 * hook.h - runs the CMD of a watcher: for each event, or once for a burst of them; one at a time, and again if it fails.
 *
 *      hook_add --> gathered --(--settle: it was quiet for so long)--> CMD runs --> idle
 *                                                                        ^   | failed
 *                                                                        +---+ a little later, --retry times
 */
#ifndef CMD_HOOK_H
#define CMD_HOOK_H

#include "base/bytes.h"
#include "base/time.h"
#include "runtime/runtime.h"

#define HOOK_RETRY_NEVER UINT64_MAX

struct hook;

struct hook_options {
	struct runtime *runtime;
	char *const *argv;
	const char *const *variables;    /* what the environment tells of an event: names, ending with NULL */
	uint64_t retries;                /* HOOK_RETRY_NEVER: a CMD that fails is warned about, and that is all */
	msec settle;                     /* 0: a run for each event */
};

/* Ends the process unless the options of a hook are right, and are given only with one. argv: NULL if there is no CMD. */
void hook_check(char *const *argv, uint64_t retries, msec settle);
struct hook *hook_new(const struct hook_options *options);   /* options: copied; what they point to is borrowed */
/* If CMD still runs, it gets a SIGTERM, and has a second to end. The loop must run once more. NULL is fine. */
void hook_free(struct hook *hook);

/* Whether an event can be added now. With --settle, it can also while CMD runs. */
bool hook_has_room(const struct hook *hook);
/*
 * Adds an event; its variables stand in our environment, from where they are copied. input: for the stdin of CMD, copied. A run
 * for several events gets the input of all and the variables of the last, and MOSAIK_EVENTS says how many there were.
 */
void hook_add(struct hook *hook, msec now, struct bytes input);

/*
 * To be called once per turn: does what is due. Returns false if the program has to end: *status is 125 to 127 if CMD could not
 * be started, or its own status if it failed too often.
 */
bool hook_turn(struct hook *hook, msec now, int *status);
msec hook_due(const struct hook *hook);          /* when a turn is due; MSEC_NEVER: an event or the end of CMD brings one */
bool hook_is_idle(const struct hook *hook);      /* CMD has run for everything that was added */
/* Nothing is run any more. Passes the signal to a CMD that runs, and waits for its end. */
void hook_stop(struct hook *hook, int signal_number);

/* The status of the last CMD that failed and was not tried again; 0: none did. For the exit status of a program that ends by itself. */
int hook_failure(const struct hook *hook);

#endif
