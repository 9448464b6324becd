/*
 * mdns.h - peer discovery on the LAN with multicast DNS (RFC 6762, RFC 6763; --discover mdns).
 *
 * A node publishes a _mosaik._udp service under a random name, with a TXT record that only members can verify (wire/beacon.h).
 * It dials the nodes that it finds, only on this LAN and only a few per minute. libavahi-core implements the protocol and can
 * run beside an mDNS daemon. Packets from the LAN can abort it, so it runs in a child process (mdns_child.h), which is
 * restarted with backoff. The child receives neither the network secret nor the node key. If an upgrade has removed its
 * library, that is reported once, and the restarts end.
 */
#ifndef LOCATE_MDNS_H
#define LOCATE_MDNS_H

#include "core/base/address.h"
#include "core/base/log.h"
#include "core/base/time.h"

struct uv_loop_s;
struct mdns;

struct mdns_options {
	struct uv_loop_s *loop;    /* borrowed */
	const struct log *log;     /* borrowed */
	struct id network;
	struct address bound;      /* our address, as for host_addresses; not loopback */
	bool browse_only;          /* publish nothing */
	void (*found)(void *self, const struct address *at);   /* a probable member address */
	bool (*is_alone)(void *self);                          /* if so, the query is repeated every 10 s; may be NULL */
	void (*failed)(void *self, const char *why);           /* once for a series of failures, even during mdns_open */
	void *self;
};

/* The process must ignore SIGPIPE. */
struct mdns *mdns_open(const struct mdns_options *options);
void mdns_close(struct mdns *mdns);     /* the loop must run until the handles are closed; accepts NULL */

void mdns_refresh(struct mdns *mdns);   /* call when our addresses change */

/* Browses for two seconds on its own loop and publishes nothing. Writes up to `most` member addresses and returns their count.
 * Returns SIZE_MAX on failure, with the reason in *why, which is valid until the next search. */
size_t mdns_search(const struct id *network, const struct address *bound, struct address *out, size_t most, const char **why);

#endif
