/* tombstones.h - the generations of the most recently destroyed stores, each with the wall time of its destruction. */
#ifndef POOL_TOMBSTONES_H
#define POOL_TOMBSTONES_H

#include "core/base/time.h"
#include "stores/tree/tree.h"

#define TOMBSTONES_MAX 10000
#define TOMBSTONE_SIZE 16 /* bytes: the time and the generation, big-endian */

struct tombstone {
	uint64_t generation;
	msec time;
};

/* Zero-initialised: empty. */
struct tombstones {
	struct tree by_generation;
	struct tree by_time; /* its keys are the encoded tombstones */
};

void tombstones_fini(struct tombstones *set); /* leaves it empty and valid */
size_t tombstones_count(const struct tombstones *set);
struct tombstone tombstones_at(const struct tombstones *set, size_t n); /* the oldest first */
bool tombstones_have(const struct tombstones *set, uint64_t generation);
bool tombstones_have_prefix(const struct tombstones *set, struct bytes prefix); /* of a big-endian generation */
/* Whether tombstones_add would change the set. A full set refuses a tombstone that is older than all its own. */
bool tombstones_lack(const struct tombstones *set, struct tombstone tombstone);
bool tombstones_add(struct tombstones *set, struct tombstone tombstone); /* returns whether the set has changed */
/* Returns the time for a new tombstone. It is later than all others, even if the clock is wrong. */
msec tombstones_next_time(const struct tombstones *set, msec wall);

struct bytes tombstones_encoded_at(const struct tombstones *set, size_t n); /* borrowed until the set changes */
bool tombstone_decode(struct bytes encoded, struct tombstone *out);

#endif
