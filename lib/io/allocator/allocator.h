/*
 * allocator.h - settings and measurements of glibc's malloc. With another C library, the settings have no effect.
 */
#ifndef ALLOCATOR_ALLOCATOR_H
#define ALLOCATOR_ALLOCATOR_H

#include <stddef.h>
#include <stdint.h>

#define ALLOCATOR_MAPPED_MIN (4 << 20) /* bytes */

/* Keeps freed pages for reuse, and gives the threads of libraries small stacks. Call it once, before any thread starts. */
void allocator_tune(void);
/* Blocks of this many bytes get their own mappings, unless a free area of the heap fits them. */
void allocator_map_from(int size);

bool allocator_has_heap(void); /* false: another malloc is in use, such as that of a sanitizer */
bool allocator_is_in_heap(const void *block, size_t size, const void *heap_end); /* heap_end: from sbrk(0) */
uint64_t allocator_resident(void); /* anonymous bytes of this process; 0: unknown */

/* Whether the data of the process could double within RLIMIT_DATA and RLIMIT_AS, which also count untouched pages. */
bool allocator_can_double(void);

#endif
