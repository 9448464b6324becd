/*
 * relay_backlog.h - handshake packets that wait for a connection: ours for a relay that is being dialled, and, in a relay,
 * those of other nodes for a member that is being dialled.
 *
 * QUIC would retransmit a dropped packet, but with exponential backoff, which can double the time that a dial takes.
 */
#ifndef QUIC_RELAY_BACKLOG_H
#define QUIC_RELAY_BACKLOG_H

#include "core/base/bytes.h"
#include "io/os/timers.h"

#define RELAY_BACKLOG_MAX 128                      /* packets; beyond that, the oldest is dropped */
#define RELAY_BACKLOG_PER_PAIR 8                   /* the same, for one next hop and one `other` */
#define RELAY_BACKLOG_SIZE_MAX 1500                /* bytes; a larger packet is dropped */
#define RELAY_BACKLOG_LIFETIME (6 * NSEC_PER_SEC)  /* longer than a dial */

/* Peers are the first 8 bytes of their ids, big-endian. */
struct relay_route {
	uint64_t next_hop;
	uint64_t other;      /* the destination of a packet of ours; otherwise the sender */
	bool is_ours;
};

struct relay_waiting {
	struct relay_route route;
	nsec since;
	size_t size;
	uint8_t data[];
};

/* Zero-initialised, it is empty and valid. */
struct relay_backlog {
	struct relay_waiting *packet[RELAY_BACKLOG_MAX];   /* oldest first */
	size_t count;
};

void relay_backlog_fini(struct relay_backlog *backlog);
void relay_backlog_push(struct relay_backlog *backlog, nsec now, struct relay_route route, struct bytes packet); /* copied */
/* Removes the oldest unexpired packet for this next hop; the caller frees it with memory_free. NULL: there is none. */
struct relay_waiting *relay_backlog_pop(struct relay_backlog *backlog, nsec now, uint64_t next_hop);

#endif
