/*
 * detour.h - alternative transports for the packets of an endpoint, such as a relay or a pipe to another host.
 *
 * Packets for an address with a detour number (address.detour) use that transport instead of the UDP socket. This is
 * transparent to connections. Such an address is valid only in this process.
 */
#ifndef QUIC_DETOUR_H
#define QUIC_DETOUR_H

#include "io/udp/udp.h"

struct quic;

#define DETOURS_MAX 64

/* Called while the endpoint is writing; the callbacks must not call back into the network code. */
struct detour_ops {
	void (*send)(void *self, const struct udp_target *target, struct bytes packet); /* borrowed; may be dropped */
	void (*flush)(void *self);   /* end of a batch, which may be empty; optional */
};

/* Returns the detour number, or 0 if DETOURS_MAX are open. self: borrowed for the lifetime of the endpoint. */
uint16_t detour_open(struct quic *quic, const struct detour_ops *ops, void *self);
/* Reports that the transport is down, and closes the connections that use it. */
void detour_cut(struct quic *quic, uint16_t detour);

/* Delivers a received packet. packet->from holds the detour number; the endpoint fills in `to`. Call detour_batch_done after
 * each batch, so that the upper layers process the input. */
void detour_receive(struct quic *quic, const struct udp_packet *packet);
/* Reports that `to` refused a packet or has no route. quoted: the start of that packet, as in an ICMP error. */
void detour_unreachable(struct quic *quic, const struct address *to, enum error reason, struct bytes quoted);
void detour_batch_done(struct quic *quic);

/* Writes a packet that every QUIC endpoint answers without a connection, by version negotiation (RFC 9000 section 6). */
#define DETOUR_PROBE_SIZE 1200
void detour_make_probe(uint8_t out[DETOUR_PROBE_SIZE]);

#endif
