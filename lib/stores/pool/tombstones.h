/* tombstones.h - the generations of the most recently destroyed stores, each with the wall time of its destruction. */
#ifndef POOL_TOMBSTONES_H
#define POOL_TOMBSTONES_H

#include "stores/pool/pool_record.h"
#include "stores/tree/tree.h"

#define TOMBSTONES_MAX 10000
#define TOMBSTONE_SIZE 16 /* bytes: the time and the generation, big-endian. Optional fields may follow */

struct tombstone {
	uint64_t generation;
	msec time;
	/* Optional fields (core/wire/fields.h). */
	enum pool_destruction destruction;
};

/* Zero-initialised: empty. */
struct tombstones {
	struct tree by_generation; /* its values are whole tombstones */
	struct tree by_time; /* its keys are the first TOMBSTONE_SIZE bytes of each, and its values the rest */
};

void tombstones_fini(struct tombstones *set); /* leaves it empty and valid */
size_t tombstones_count(const struct tombstones *set);
struct tombstone tombstones_at(const struct tombstones *set, size_t n); /* the oldest first */
bool tombstones_have(const struct tombstones *set, uint64_t generation);
bool tombstones_get(const struct tombstones *set, uint64_t generation, struct tombstone *out);
bool tombstones_have_prefix(const struct tombstones *set, struct bytes prefix); /* of a big-endian generation */
/* Whether tombstones_add would change the set. A full set refuses a tombstone that is older than all its own. */
bool tombstones_lack(const struct tombstones *set, struct tombstone tombstone);
bool tombstones_add(struct tombstones *set, struct tombstone tombstone); /* returns whether the set has changed */
/* Returns the time for a new tombstone. It is later than all others, even if the clock is wrong. */
msec tombstones_next_time(const struct tombstones *set, msec wall);

/* Whether the set may lack tombstones that `other` has dropped: that one is full, and begins after our newest. */
bool tombstones_have_gap(const struct tombstones *set, const struct tombstones *other);
uint64_t tombstones_digest(const struct tombstones *set); /* 0: it is empty */

/* A set is a sequence of CBOR byte strings. The first one appends. The second one adds to *out, even if it then fails. */
void tombstones_encode(const struct tombstones *set, struct buffer *out);
MUST_CHECK enum error tombstones_decode(struct bytes encoded, struct tombstones *out);

bool tombstone_has_fields(struct tombstone tombstone);
void tombstone_encode(struct tombstone tombstone, struct buffer *out); /* appends */
bool tombstone_decode(struct bytes encoded, struct tombstone *out);

#endif
