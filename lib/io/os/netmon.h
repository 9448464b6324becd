/*
 * netmon.h - network monitor: reports changes of this host's links, addresses or routes, as after a Wi-Fi or DHCP change.
 *
 * The callback carries no data; the caller must read the addresses again.
 */
#ifndef OS_NETMON_H
#define OS_NETMON_H

struct uv_loop_s;
struct netmon;

/* Calls `on_change` once for each burst of changes. Returns NULL if netlink is unavailable. */
struct netmon *netmon_open(struct uv_loop_s *loop, void (*on_change)(void *self), void *self);
void netmon_close(struct netmon *netmon);   /* the loop must then run until the handles are closed; accepts NULL */

#endif
