/*
 * allocator.c - see allocator.h.
 */
#include "os/allocator.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define IDLE_MAX 20  /* msec of CPU time between two calls */
#define WORK_MIN 50  /* msec of CPU time between two trims */
#define BLOCK_SIZE ((size_t)512 << 10) /* bytes; less than M_MMAP_THRESHOLD */
#define STEP_BLOCKS 32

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

void allocator_trim_begin(struct allocator_trim *trim)
{
	if (trim->remaining > 0)
		return;
#ifdef __GLIBC__
	trim->remaining = mallinfo2().fordblks;
#endif
}

/* Allocates a block and releases its pages. Returns false if the heap had no free block of that size. */
static bool release_block(struct allocator_trim *trim)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);
	const void *heap_end = sbrk(0);
	char *block = malloc(BLOCK_SIZE);

	if (!block)
		return false;
	(void)madvise(block + page - (uintptr_t)block % page, BLOCK_SIZE - page, MADV_DONTNEED);
	*(void **)block = trim->blocks;
	trim->blocks = (void **)block;
	trim->remaining -= BLOCK_SIZE;
	return sbrk(0) == heap_end;
}

/*
 * malloc_trim takes about 0.3 s for each resident GiB, and holds the allocator's lock, so another thread would not help. The
 * large free areas are therefore released first, and stay allocated until the last step so that each is visited once.
 */
bool allocator_trim_step(struct allocator_trim *trim)
{
	if (trim->remaining == 0)
		return false;
	for (size_t count = 1; trim->remaining > STEP_BLOCKS * BLOCK_SIZE && release_block(trim); count++)
		if (count == STEP_BLOCKS)
			return true;
	allocator_trim_fini(trim);
#ifdef __GLIBC__
	malloc_trim(0);
#endif
	return false;
}

void allocator_trim_fini(struct allocator_trim *trim)
{
	while (trim->blocks) {
		void *block = trim->blocks;

		trim->blocks = *trim->blocks;
		free(block);
	}
	trim->remaining = 0;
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
