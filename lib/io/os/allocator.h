/*
 * allocator.h - settings of glibc's malloc. With another C library, these functions do nothing.
 */
#ifndef OS_ALLOCATOR_H
#define OS_ALLOCATOR_H

#include <stdbool.h>
#include <stddef.h>

#include "core/base/time.h"

void allocator_tune(void); /* keeps freed pages for reuse; call it once, before any thread starts */

/* Finds the end of a burst of work, which may have left much free memory. Zero-initialise it. */
struct allocator_load {
	msec seen;    /* CPU time at the last call */
	msec trimmed; /* CPU time at the last trim */
};

msec allocator_cpu_time(void); /* of this process */
/*
 * Call it about once a second. Returns true, once, when the process has become idle after work.
 * From the first call on, only allocator_trim_step shrinks the heap.
 */
bool allocator_should_trim(struct allocator_load *load, msec cpu_time);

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
void allocator_trim_fini(struct allocator_trim *trim);

#endif
