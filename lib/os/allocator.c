/*
 * allocator.c - see allocator.h.
 */
#include "os/allocator.h"

#include <malloc.h>

/* 64 KiB blobs come and go at a high rate. By default, glibc would return their pages and fault them in again. */
void allocator_tune(void)
{
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, 4 * 1024 * 1024);
	mallopt(M_TRIM_THRESHOLD, 16 * 1024 * 1024);
	/* A thread loads a store. With an arena of its own, the loop could not reuse the memory of replaced entries. */
	mallopt(M_ARENA_MAX, 1);
#endif
}

void allocator_trim(void)
{
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}
