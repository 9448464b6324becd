/*
 * fair_queue.h - what a relay carries when more comes than it may send: each sender has a line, and they take turns.
 *
 *      at once      nobody waits, and what was sent before is paid for by the rate
 *      in a line    for RELAY_WAIT at most: a sender's part of the room, which all who wait share evenly. What is above it is dropped
 *
 * So a sender that floods delays itself, and one that sends little has its packet in the next round.
 */
#ifndef NET_RELAY_LINES_H
#define NET_RELAY_LINES_H

#include "base/bytes.h"
#include "base/list.h"
#include "net/routes.h"
#include "os/timers.h"

#define RELAY_NAME_SIZE 8                  /* the beginning of a peer's id */
#define RELAY_WAIT (50 * NSEC_PER_MSEC)

struct relay_parcel {        /* one packet */
	struct list node;
	uint8_t from[RELAY_NAME_SIZE], to[RELAY_NAME_SIZE];
	uint8_t ecn;
	size_t size;
	uint8_t data[];
};

struct relay_lines {
	uint64_t rate;                     /* bytes a second; 0: nothing is carried */
	nsec free_at;                      /* when all that was sent is paid for */
	size_t waiting;                    /* bytes */
	struct list busy;                  /* struct relay_line, the next one first */
	struct routes by_name;             /* the same ones */
};

void relay_lines_init(struct relay_lines *lines, uint64_t secret);
void relay_lines_fini(struct relay_lines *lines);

/* May a packet of this size leave at once? Then it is counted. */
bool relay_lines_pass(struct relay_lines *lines, nsec now, size_t size);
/* Puts a copy of the packet into the line of `from`, or drops it. ecn, data: of `packet`. */
void relay_lines_join(struct relay_lines *lines, const uint8_t *from, const uint8_t *to, uint8_t ecn, struct bytes data);
/* The next one that may leave, to be freed with memory_free; NULL: none does yet. */
struct relay_parcel *relay_lines_next(struct relay_lines *lines, nsec now);
/* When to ask for the next one; 0: nobody waits. */
nsec relay_lines_due(const struct relay_lines *lines, nsec now);

#endif
