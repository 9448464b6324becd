/*
 * netmon.h - rings when the addresses or the routes of this host have changed: another Wi-Fi, a cable, a lease of DHCP that ended.
 *
 * It only rings. What is true then, its owner asks the system.
 */
#ifndef RUNTIME_BELL_H
#define RUNTIME_BELL_H

struct uv_loop_s;
struct bell;

/* Rings once for changes that come together. Returns NULL if the system does not tell. */
struct bell *bell_open(struct uv_loop_s *loop, void (*ring)(void *self), void *self);
void bell_close(struct bell *bell);   /* then the loop must run until the handles are closed; NULL is fine */

#endif
