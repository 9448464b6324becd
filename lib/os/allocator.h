/*
 * allocator.h - settings of glibc's malloc. With another C library, these functions do nothing.
 */
#ifndef OS_ALLOCATOR_H
#define OS_ALLOCATOR_H

#include <stdbool.h>

#include "base/time.h"

void allocator_tune(void); /* keeps freed pages for reuse; call it once, before any thread starts */
void allocator_trim(void); /* returns free pages to the kernel */

/* Finds the end of a burst of work, which may have left much free memory. Zero-initialise it. */
struct allocator_load {
	msec seen;    /* CPU time at the last call */
	msec trimmed; /* CPU time at the last trim */
};

msec allocator_cpu_time(void); /* of this process */
/* Call it about once a second. Returns true, once, when the process has become idle after work. */
bool allocator_should_trim(struct allocator_load *load, msec cpu_time);

#endif
