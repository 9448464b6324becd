/*
 * load_guard.h - stops the load of a stored state before the system kills the process for its memory.
 *
 * It uses measured memory, because an estimate must refuse no data that is already on disk.
 */
#ifndef CMD_LOAD_GUARD_H
#define CMD_LOAD_GUARD_H

#include "consensus/raft/persist.h"
#include "consensus/state/state.h"

/* In bytes. Zero-initialised, it stops nothing. */
struct load_guard {
	uint64_t resident_max; /* the least of the limits of the cgroup, the host and the caller */
	uint64_t checked; /* the size of the state at the last measurement */
	uint64_t left; /* the result of that measurement */
};

void load_guard_init(struct load_guard *guard, uint64_t limit); /* bytes; 0: only the system's limits apply */
/* Call it as the state grows, in any one thread. Returns false if the load must stop. */
bool load_guard_allows(struct load_guard *guard, uint64_t state_size);

/* The restore of a stored snapshot. */
struct guarded_load {
	struct load_guard guard;
	struct state state; /* borrowed */
	struct image inner; /* borrowed */
	uint64_t charged; /* bytes; see runtime_loads.h */
	uint64_t stopped_at; /* the size of the state in bytes; 0: the guard has not stopped it */
};

/* Returns a view of the image that charges the state as it is filled. If the guard stops the load, image_chunk fails. */
struct image guarded_load_begin(struct guarded_load *load, const struct image *image, const struct state *state);
void guarded_load_end(struct guarded_load *load); /* the state was freed, or is charged elsewhere; may be repeated */

#endif
