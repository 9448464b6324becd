/*
 * netmon.h - network monitor: reports changes of this host's links, addresses or routes, as after a Wi-Fi or DHCP change.
 *
 * The callback carries no data; the caller must read the addresses again.
 */
#ifndef RUNTIME_BELL_H
#define RUNTIME_BELL_H

struct uv_loop_s;
struct bell;

/* Calls `on_change` once for each burst of changes. Returns NULL if netlink is unavailable. */
struct bell *bell_open(struct uv_loop_s *loop, void (*ring)(void *self), void *self);
void bell_close(struct bell *bell);   /* the loop must then run until the handles are closed; accepts NULL */

#endif
