/*
 * check.c - the last words of a process.
 *
 * Nothing is freed and nothing is flushed. After a bug the state is no longer trusted, and a debugger should show it as it
 * was; after a refusal every further step might need what was just refused.
 */
#include "core/base/check.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Every program links this file. Stores map more than a 32-bit address space, and would be quarantined at each restart. */
_Static_assert(sizeof(void *) == 8 && sizeof(size_t) == 8, "mosaik needs a 64-bit system");

#define LAST_LINE_WAIT 3 /* seconds; SIGALRM then ends a process whose stderr is not read */

_Noreturn void check_failed(const char *file, int line, const char *text)
{
	alarm(LAST_LINE_WAIT);
	fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, text);
	abort();
}

_Noreturn void check_refused(const char *what, int reason)
{
	alarm(LAST_LINE_WAIT);
	fprintf(stderr, "%s: error[system]: cannot %s: %s\n", program_invocation_short_name, what, strerror(reason));
	_exit(CHECK_REFUSED);
}
