/*
 * store_judge_internal.h - shared by store_judge.c and its pool.
 */
#ifndef STORE_STORE_JUDGE_INTERNAL_H
#define STORE_STORE_JUDGE_INTERNAL_H

#include <sys/types.h>

/* Like orphans_fork. The child ignores the parent's signals, dumps no core, and dies with the calling thread. */
pid_t store_judge_fork(void);
/* Reaps the child. Returns 0 or errno. `status` may be NULL. */
int store_judge_wait(pid_t child, int *status);

#endif
