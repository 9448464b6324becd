/*
 * bare_loop.h - an event loop that hears signals and has no node, for programs that only wait for a command.
 */
#ifndef RUNTIME_BARE_LOOP_H
#define RUNTIME_BARE_LOOP_H

struct uv_loop_s;
struct bare_loop;

/* heard: called for SIGINT, SIGTERM, SIGHUP and SIGUSR1, unless they were ignored when the program started. */
struct bare_loop *bare_loop_open(void (*heard)(void *self, int signal_number), void *self);
struct uv_loop_s *bare_loop_of(struct bare_loop *loop);
void bare_loop_wait(struct bare_loop *loop);     /* until something has happened */
void bare_loop_close(struct bare_loop *loop);    /* after all that used it is closed */

#endif
