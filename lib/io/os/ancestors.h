/* ancestors.h - the processes that started this one, and the pipeline that they built, according to /proc. */
#ifndef OS_ANCESTORS_H
#define OS_ANCESTORS_H

#include <stdbool.h>
#include <sys/types.h>

bool ancestors_include(pid_t pid);
/* Whether this command is a job of an interactive shell, or has its own terminal session, as with `ssh -t`, and stderr or
 * stdin is that terminal. Wrappers such as sudo or `sh -c` are skipped. In case of doubt, the result is false. */
bool ancestors_are_interactive(void);
/* The first of `programs`, a list that ends with NULL, that reads this process's stdout, directly or through other filters.
 * NULL: there is none, or /proc does not show it. A tee(1) ends the search. */
const char *ancestors_find_reader(const char *const *programs);

#endif
