/*
 * avahi_loop.h - lets libavahi wait on a libuv loop.
 */
#ifndef RUNTIME_AVAHI_LOOP_H
#define RUNTIME_AVAHI_LOOP_H

#include <avahi-common/watch.h>
#include <uv.h>

/* What to give to libavahi. loop is borrowed, and must run on after libavahi is gone, until its handles are closed. */
AvahiPoll avahi_loop(uv_loop_t *loop);

#endif
