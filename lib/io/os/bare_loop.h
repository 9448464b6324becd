/*
 * bare_loop.h - an event loop with signal handling but no node, for programs that only wait for a child command.
 */
#ifndef OS_BARE_LOOP_H
#define OS_BARE_LOOP_H

struct uv_loop_s;
struct bare_loop;

/* Calls `callback` for SIGINT, SIGTERM, SIGHUP and SIGUSR1, unless the signal was ignored when the program started. */
struct bare_loop *bare_loop_open(void (*callback)(void *self, int signal_number), void *self);
struct uv_loop_s *bare_loop_of(struct bare_loop *loop);
void bare_loop_wait(struct bare_loop *loop);     /* blocks for one iteration of the loop */
void bare_loop_close(struct bare_loop *loop);    /* close all other handles on the loop first */

#endif
