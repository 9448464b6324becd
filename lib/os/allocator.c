/*
 * allocator.c - see allocator.h.
 */
#include "os/allocator.h"

#include <malloc.h>
#include <time.h>

#define IDLE_MAX 20  /* msec of CPU time between two calls */
#define WORK_MIN 50  /* msec of CPU time between two trims */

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

msec allocator_cpu_time(void)
{
	struct timespec used = {0};

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	return (msec)used.tv_sec * 1000 + used.tv_nsec / 1000000;
}

bool allocator_should_trim(struct allocator_load *load, msec cpu_time)
{
	bool is_due = cpu_time - load->seen <= IDLE_MAX && cpu_time - load->trimmed >= WORK_MIN;

	load->seen = cpu_time;
	if (is_due)
		load->trimmed = cpu_time;
	return is_due;
}
