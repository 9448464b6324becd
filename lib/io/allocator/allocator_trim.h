/*
 * allocator_trim.h - returns the free pages of the heap to the kernel, after a burst of work.
 */
#ifndef ALLOCATOR_ALLOCATOR_TRIM_H
#define ALLOCATOR_ALLOCATOR_TRIM_H

#include <stddef.h>

#include "core/base/time.h"

/* Finds the end of a burst of work, which may have left much free memory. Zero-initialise it. */
struct allocator_load {
	msec seen;    /* CPU time at the last call */
	msec trimmed; /* CPU time at the last trim */
	msec used;    /* CPU time between the last two calls */
	msec peak;    /* the largest such time since the last trim */
};

msec allocator_trim_clock(void); /* the CPU time of this process */
/*
 * Call it about once a second. Returns true, once, when the process has become idle after work.
 * From the first call on, only allocator_trim_step shrinks the heap.
 */
bool allocator_trim_is_due(struct allocator_load *load, msec cpu_time);

/* Returns free pages to the kernel in steps. Zero-initialise it. */
struct allocator_trim {
	bool is_running;
	void *heap_end;    /* at the start of the trim; NULL: the heap is small enough for a single step */
	size_t block_size; /* bytes of the next block to take from the allocator */
	void **blocks;     /* those taken, each of which starts with a pointer to the next */
};

void allocator_trim_begin(struct allocator_trim *trim); /* does nothing during a trim */
/* Returns whether another step is needed. The last step updates `load`, so that a trim does not cause the next one. */
bool allocator_trim_step(struct allocator_trim *trim, struct allocator_load *load);
void allocator_trim_at_once(struct allocator_trim *trim); /* in one pause; it ends a running trim */
void allocator_trim_fini(struct allocator_trim *trim);

#endif
