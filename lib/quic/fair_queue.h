/*
 * fair_queue.h - the rate limit of a relay. Each sender has its own flow, and the flows are served round-robin.
 *
 *      sent at once   if the queue is empty and the token bucket allows it
 *      queued         up to FAIR_QUEUE_DELAY of traffic, shared equally among the flows; the excess is dropped
 *
 * A sender that floods delays only itself. A light sender's packet leaves in the next round.
 */
#ifndef NET_RELAY_LINES_H
#define NET_RELAY_LINES_H

#include "base/bytes.h"
#include "base/list.h"
#include "net/routes.h"
#include "os/timers.h"

#define RELAY_NAME_SIZE 8                  /* leading bytes of a peer id */
#define RELAY_WAIT (50 * NSEC_PER_MSEC)

struct relay_parcel {
	struct list node;
	uint8_t from[RELAY_NAME_SIZE], to[RELAY_NAME_SIZE];
	uint8_t ecn;
	size_t size;
	uint8_t data[];
};

struct relay_lines {
	uint64_t rate;                     /* bytes per second; 0: relaying is off */
	nsec free_at;                      /* earliest time for the next packet */
	size_t waiting;                    /* queued bytes */
	struct list busy;                  /* struct fair_queue_flow, in service order */
	struct routes by_name;             /* index of the same flows */
};

void relay_lines_init(struct relay_lines *lines, uint64_t secret);
void relay_lines_fini(struct relay_lines *lines);

/* Returns whether a packet of this size may be sent at once. If so, it is charged against the rate. */
bool relay_lines_pass(struct relay_lines *lines, nsec now, size_t size);
/* Copies the packet into the flow of `from`, or drops it if that flow is full. */
void relay_lines_join(struct relay_lines *lines, const uint8_t *from, const uint8_t *to, uint8_t ecn, struct bytes data);
/* Returns the next packet to send, or NULL if none is due. Free it with memory_free. */
struct relay_parcel *relay_lines_next(struct relay_lines *lines, nsec now);
/* Returns when to call fair_queue_pop next, or 0 if the queue is empty. */
nsec relay_lines_due(const struct relay_lines *lines, nsec now);

#endif
