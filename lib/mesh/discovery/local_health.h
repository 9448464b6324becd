/*
 * local_health.h - how much a node stretches the timers of failure detection and repair, because it sees signs of overload.
 *
 * Every node verifies the refutation of a false suspicion. In a large network, that work delays pings and causes further
 * suspicions. The local health multiplier of Lifeguard (Dadgar, Phillips and Currey, 2018, section IV-A) breaks this loop.
 *
 * Deviations: the score also follows late timers, open suspicions and fast growth of the network. Nodes that only receive a
 * suspicion need it too, and a crowd of new nodes overloads only their contact. The score decays with time, because busy links
 * have no pings. Its limit grows with the network, as does the cost of a false suspicion.
 */
#ifndef DISCOVERY_LOCAL_HEALTH_H
#define DISCOVERY_LOCAL_HEALTH_H

#include <stddef.h>

#include "core/base/time.h"

#define LOCAL_HEALTH_MULTIPLIER_MAX 32
#define LOCAL_HEALTH_LATE 80 /* msec; a shorter delay of a timer is ignored */

/* Zero-initialised is healthy. */
struct local_health {
	unsigned score;
	unsigned score_max;
	msec decay_at;   /* meaningless while the score is 0 */
	size_t nodes; /* listed nodes, without the growth that has not yet raised the score */
	msec overloaded_until;
};

/* Sets the number of listed nodes, and lets the score decay. Call it before the functions that report signs. */
void local_health_advance(struct local_health *health, msec now, size_t nodes);

/* One of our timers fired `delay` msec late. */
void local_health_note_delay(struct local_health *health, msec now, msec delay);
/* A peer that missed a ping or was suspected has turned out to be alive. */
void local_health_note_false_alarm(struct local_health *health, msec now);
/* A new suspicion has raised the number of open ones to `count`. */
void local_health_note_suspicions(struct local_health *health, msec now, size_t count);

/* Returns 1 for a healthy node, and at most LOCAL_HEALTH_MULTIPLIER_MAX. */
unsigned local_health_multiplier(const struct local_health *health);
/* Whether this node of a large network has lately lacked CPU time, and should do less repair work. */
bool local_health_is_overloaded(const struct local_health *health, msec now);

#endif
