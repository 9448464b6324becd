/*
 * udp.h - one UDP socket for everything: batches in (recvmmsg, GRO), batches out (GSO, sendmmsg).
 *
 * A socket bound to a wildcard is dual stack where the host has IPv6. Every received packet says to which of our
 * addresses it was sent, and every packet to send says from which address it must leave (PKTINFO). So a host with
 * several addresses answers from the one that was asked. If the kernel refuses GRO or GSO, we do without.
 *
 * Nothing is copied on the way out: the caller writes each packet into the arena (udp_room), then says where it goes
 * (udp_commit). Consecutive packets of one size between the same two addresses leave as one segmented message.
 */
#ifndef NET_UDP_H
#define NET_UDP_H

#include "core/base/address.h"

#define UDP_PAYLOAD_MAX 65507   /* of one message; RFC 768 length field less IPv4 and UDP headers */

struct udp;

struct udp_options {
	struct address bind;
	bool plain;              /* no GSO, no GRO, as with an old kernel */
};

struct udp_packet {              /* one datagram, borrowed */
	struct address from;
	struct address to;       /* ours; the port is the socket's */
	struct bytes data;
	uint8_t ecn;             /* RFC 3168, two bits */
	uint64_t queued_at;      /* when it entered the socket's queue, in nsec since 1970; 0: unknown */
};

struct udp_target {
	struct address to;
	struct address from;     /* wildcard: the kernel's choice */
	uint8_t ecn;
};

struct udp_counters {            /* datagrams, and the bytes of their payloads */
	uint64_t bytes_received, bytes_sent, packets_received, packets_sent;
};

struct udp_ops {
	void (*packet)(void *self, const struct udp_packet *packet);
	/* ICMP reported that `to` cannot be reached. quoted: as much of our packet as came back, perhaps nothing. */
	void (*undelivered)(void *self, const struct address *to, enum error reason, struct bytes quoted);
};

/* ERROR_SYSTEM, errno says why. */
MUST_CHECK enum error udp_open(const struct udp_options *options, const struct udp_ops *ops, void *self, struct udp **out);
void udp_close(struct udp *udp);   /* NULL is fine */

int udp_descriptor(const struct udp *udp);
const struct udp_counters *udp_count(const struct udp *udp);
struct address udp_address(const struct udp *udp);   /* a wildcard stays a wildcard */

/* Finds out from which of our addresses packets to `to` leave. ERROR_UNREACHABLE. */
MUST_CHECK enum error udp_source(const struct udp *udp, const struct address *to, struct address *out);

/* Is this still an address of ours? */
bool udp_has(const struct udp *udp, const struct address *ours);

/* The largest packet that the loopback device takes, headers included; 0: unknown. */
size_t udp_loopback_mtu(const struct udp *udp);

/* Reads one batch. True: more may be waiting. */
bool udp_receive(struct udp *udp);
/* Empties the error queue. Until then the socket stays "readable with an error". */
void udp_receive_errors(struct udp *udp);

/* Room for one packet, valid until the next udp call; NULL while the socket is blocked. */
uint8_t *udp_room(struct udp *udp, size_t size);
void udp_commit(struct udp *udp, const struct udp_target *target, size_t size);
/* Sends one datagram from another port, which nobody has heard of. false: it did not leave. */
bool udp_send_apart(const struct udp *udp, const struct address *to, struct bytes data);
/* Hands everything to the kernel. False: the socket is blocked; call again when the descriptor is writable. */
bool udp_flush(struct udp *udp);

/* Turns udp_packet.queued_at on or off. It is off at first, because it costs a control message with every packet. */
void udp_set_timestamps(struct udp *udp, bool is_on);

#endif
