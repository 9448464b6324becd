/*
 * skew.h - decides whether a peer's wall clock differs from ours. No I/O.
 *
 * An entry carries the time at which it was signed, but its age is unknown: a node hands out its own entry with age 0.
 * Entries therefore give only a lower bound of the skew. The peer's start time plus its uptime gives a second estimate,
 * which is exact unless the clock was set or the host was suspended since the start.
 */
#ifndef CLIENT_SKEW_H
#define CLIENT_SKEW_H

#include <stddef.h>

#include "core/base/time.h"

#define SKEW_MAX 10000   /* msec */

/* Skews are in msec, and positive if the peer's clock is ahead. */
struct skew_evidence {
	msec by_entry;     /* the highest skew that any copy of the peer's entry shows */
	msec by_uptime;
	bool has_uptime;
};

/* Returns whether the uptime could change the result of skew_judge. peers: the size of the network. */
bool skew_needs_uptime(const struct skew_evidence *evidence, size_t peers);
/* Returns the skew if it is known to exceed SKEW_MAX, otherwise 0. */
msec skew_judge(const struct skew_evidence *evidence, size_t peers);

#endif
