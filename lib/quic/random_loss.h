/*
 * random_loss.h - decides when a sender restarts its congestion control because of random packet loss. No I/O.
 *
 * From ngtcp2 1.11 on, BBR lowers its limit on the data in flight whenever it probes and more than 2% are lost. Where the loss
 * does not depend on the rate, the rate therefore keeps falling. A restart measures the bandwidth again.
 *
 * Loss counts as random only if the round trip shows no queue. Congestion at a very short queue looks the same; the sender then
 * competes like a series of new connections.
 */
#ifndef QUIC_RANDOM_LOSS_H
#define QUIC_RANDOM_LOSS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/time.h"

struct random_loss {           /* starts as all zeros */
	msec since;            /* when the current sample began */
	uint64_t sent, resent; /* large packets in that sample */
	bool is_steady;        /* false: the sample includes slow start, which causes loss of its own */
};

struct random_loss_rtt {
	msec min, smoothed;
};

/* Counts a packet of `size` bytes, of which `fresh` are stream data that was not sent before. */
void random_loss_sent(struct random_loss *loss, msec now, size_t size, size_t fresh);
/* Call while data waits to be sent. Returns whether to restart now. */
bool random_loss_check(struct random_loss *loss, msec now, struct random_loss_rtt rtt);

#endif
