/*
 * fair_queue.h - the rate limit of a relay. Each sender has its own flow, and the flows are served round-robin.
 *
 *      sent at once   if the queue is empty and the token bucket allows it
 *      queued         up to FAIR_QUEUE_DELAY of traffic, shared equally among the flows; the excess is dropped
 *
 * A sender that floods delays only itself. A light sender's packet leaves in the next round.
 */
#ifndef QUIC_FAIR_QUEUE_H
#define QUIC_FAIR_QUEUE_H

#include "core/base/bytes.h"
#include "core/base/list.h"
#include "io/udp/routes.h"
#include "io/os/timers.h"

#define RELAY_PREFIX_SIZE 8                  /* leading bytes of a peer id */
#define FAIR_QUEUE_DELAY (50 * NSEC_PER_MSEC)

struct fair_queue_packet {
	struct list node;
	uint8_t from[RELAY_PREFIX_SIZE], to[RELAY_PREFIX_SIZE];
	uint8_t ecn;
	size_t size;
	uint8_t data[];
};

struct fair_queue {
	uint64_t rate;             /* bytes per second; 0: relaying is off */
	nsec free_at;              /* earliest time for the next packet */
	size_t backlog;            /* queued bytes */
	struct list active;        /* struct fair_queue_flow, in service order */
	struct routes by_prefix;   /* index of the same flows */
};

void fair_queue_init(struct fair_queue *queue, uint64_t secret);
void fair_queue_fini(struct fair_queue *queue);

/* Returns whether a packet of this size may be sent at once. If so, it is charged against the rate. */
bool fair_queue_bypass(struct fair_queue *queue, nsec now, size_t size);
/* Copies the packet into the flow of `from`, or drops it if that flow is full. */
void fair_queue_push(struct fair_queue *queue, const uint8_t *from, const uint8_t *to, uint8_t ecn, struct bytes data);
/* Returns the next packet to send, or NULL if none is due. Free it with memory_free. */
struct fair_queue_packet *fair_queue_pop(struct fair_queue *queue, nsec now);
/* Returns when to call fair_queue_pop next, or 0 if the queue is empty. */
nsec fair_queue_deadline(const struct fair_queue *queue, nsec now);

#endif
