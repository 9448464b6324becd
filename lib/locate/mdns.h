/*
 * mdns.h - nodes of one network find each other on their LAN, by multicast DNS (RFC 6762, RFC 6763): --discover mdns.
 *
 * A node says that there is a _mosaik._udp service, under a random name, with a text that only members can read (wire/beacon.h). It
 * dials what others say so, on this LAN only, a few a minute. libavahi-core does the talking, beside an mDNS daemon if there is one. It is
 * loaded when it is needed, and nothing is sent before that.
 */
#ifndef RUNTIME_LAN_H
#define RUNTIME_LAN_H

#include "base/address.h"
#include "base/log.h"
#include "base/time.h"

struct uv_loop_s;
struct lan;

struct lan_options {
	struct uv_loop_s *loop;      /* borrowed */
	const struct log *log;       /* borrowed */
	struct id network;
	struct address bound;        /* our own, as host_addresses takes it; not loopback */
	bool is_silent;              /* it only looks for others */
	void (*found)(void *self, const struct address *at);   /* a member is probably there */
	void *self;
};

/* NULL: *why says what is missing, as dlerror does. */
struct lan *lan_open(const struct lan_options *options, const char **why);
void lan_close(struct lan *lan);     /* then the loop must run until the handles are closed; NULL is fine */

void lan_refresh(struct lan *lan);   /* to be called every second or so, and when our addresses have changed */

/*
 * Looks for others for two seconds, on a loop of its own, and says nothing. Fills in where members say that they are; returns how many,
 * at most `most`. SIZE_MAX: it cannot look, and *why says why not.
 */
size_t lan_search(const struct id *network, const struct address *bound, struct address *out, size_t most, const char **why);

#endif
