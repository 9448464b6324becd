/*
 * detour.h - other ways than our socket by which the packets of an endpoint travel: a pipe to another host, for example.
 *
 * An address with the number of a detour (address.detour) is reached there, and connections see no difference. Such addresses mean
 * nothing in other processes.
 */
#ifndef NET_DETOUR_H
#define NET_DETOUR_H

#include "net/udp.h"

struct quic;

#define DETOURS_MAX 64

/* Called while the endpoint writes: no function of net may be called. */
struct detour_ops {
	void (*send)(void *self, const struct udp_target *target, struct bytes packet); /* borrowed; may be lost, like any */
	void (*flush)(void *self);       /* that was all for now; also called if there was nothing. NULL: not needed */
};

/* Returns the number of the detour. 0: there are DETOURS_MAX. self: borrowed for the life of the endpoint. */
uint16_t detour_open(struct quic *quic, const struct detour_ops *ops, void *self);
/* Nothing comes through any more, for now: ends the connections that went there. */
void detour_cut(struct quic *quic, uint16_t detour);

/*
 * A packet came by a detour: its `from` has the number, and the endpoint fills in `to`. After a batch of packets, detour_taken lets the
 * layers above look at what they said.
 */
void detour_take(struct quic *quic, const struct udp_packet *packet);
/* `to` refuses packets, or there is no way to it. quoted: the beginning of ours that was refused. */
void detour_refuse(struct quic *quic, const struct address *to, enum error reason, struct bytes quoted);
void detour_taken(struct quic *quic);

#endif
