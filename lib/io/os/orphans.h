/*
 * orphans.h - process 1 of a container inherits every process whose parent ends before it. Unless it collects them, they
 * stay as zombies and use up the process ids of the host.
 */
#ifndef RUNTIME_ORPHANS_H
#define RUNTIME_ORPHANS_H

#include <sys/types.h>

struct uv_loop_s;
struct orphans;

/* From now on they are collected as they end. NULL: we inherit nobody. */
struct orphans *orphans_open(struct uv_loop_s *loop);
void orphans_close(struct orphans *orphans);   /* the loop must run once more; NULL is fine */

/* fork(2) for a thread that waits for this child itself: it is not taken for an orphan until orphans_waited. */
pid_t orphans_fork(void);
void orphans_waited(pid_t child);

#endif
