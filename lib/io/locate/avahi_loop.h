/*
 * avahi_loop.h - runs libavahi on a libuv loop.
 */
#ifndef LOCATE_AVAHI_LOOP_H
#define LOCATE_AVAHI_LOOP_H

#include <avahi-common/watch.h>
#include <uv.h>

/* loop is borrowed. After libavahi is freed, it must keep running until the handles are closed. */
AvahiPoll avahi_loop(uv_loop_t *loop);

#endif
