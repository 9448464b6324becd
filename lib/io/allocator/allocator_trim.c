/*
 * allocator_trim.c - see allocator_trim.h.
 */
#include "io/allocator/allocator_trim.h"

#include <malloc.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "io/allocator/allocator.h"

#define IDLE_MAX 20  /* msec of CPU time between two calls */
#define IDLE_SHARE 4 /* a process with many stores is never quiet, so this fraction of its peak, twice in a row, is idle too */
#define WORK_MIN 50 /* msec of CPU time between two trims */
#define STEP_TIME 5 /* msec of CPU time */
#define STEP_FREES 512 /* blocks */

/* In bytes. */
#define BLOCK_MAX ((size_t)2 << 20) /* less than ALLOCATOR_MAPPED_MIN */
#define HEADER_SIZE 16 /* between two blocks */
#define STEP_SIZE ((size_t)32 << 20)

msec allocator_trim_clock(void)
{
	struct timespec used = {0};

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	return (msec)used.tv_sec * 1000 + used.tv_nsec / 1000000;
}

/* free() would return all of the heap's free end in one call, which takes 0.3 s after a store of 2 GiB was cleared. */
static void disable_automatic_trims(void)
{
#ifdef __GLIBC__
	mallopt(M_TRIM_THRESHOLD, -1);
#endif
}

/* mallinfo2 could tell how much is free, but it visits every free chunk, which takes 0.1 s in a large heap. */
void allocator_trim_begin(struct allocator_trim *trim)
{
	if (trim->is_running)
		return;
#ifdef __GLIBC__
	*trim = (struct allocator_trim){.is_running = true};
	/* The steps hold all free areas, so other allocations extend the heap meanwhile. A resource limit must allow that. */
	if (allocator_resident() > STEP_SIZE && allocator_can_double()) {
		trim->block_size = BLOCK_MAX;
		trim->heap_end = sbrk(0);
	}
#endif
}

/*
 * Allocates a block and releases its pages, or lowers the block size if the heap has no such free area. The size falls by
 * single pages, so that one block covers nearly all of an area. Returns the bytes that it has allocated.
 */
static size_t release_block(struct allocator_trim *trim)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE), size = trim->block_size;
	char *block = malloc(size);
	const uintptr_t at = (uintptr_t)block;

	if (!block || !allocator_is_in_heap(block, size, trim->heap_end)) {
		free(block);
		trim->block_size -= page;
		return 0;
	}
	if (size > page)
		(void)madvise(block + page - at % page, size - page, MADV_DONTNEED);
	if (at - (uintptr_t)trim->blocks <= size + HEADER_SIZE)
		trim->block_size = BLOCK_MAX; /* it adjoins the previous block, so a larger area was freed meanwhile */
	*(void **)block = (void *)trim->blocks;
	trim->blocks = (void **)block;
	return size;
}

static void release_blocks(struct allocator_trim *trim)
{
	const msec until = allocator_trim_clock() + STEP_TIME;

	for (size_t size = 0; trim->block_size > 0 && size < STEP_SIZE && allocator_trim_clock() < until;)
		size += release_block(trim);
}

static void free_blocks(struct allocator_trim *trim, size_t most)
{
	for (; trim->blocks && most > 0; most--) {
		void *block = trim->blocks;

		trim->blocks = *trim->blocks;
		free(block);
	}
}

/* The next large allocation sorts all freed blocks into bins, so each step pays for its own. */
static void sort_free_blocks(void)
{
	void *volatile block = malloc(BLOCK_MAX);

	free(block);
}

/* Without a threshold, freeing a large block makes glibc return the free end of the heap, and visit no other area. */
static void shrink_heap(const struct allocator_trim *trim)
{
#ifdef __GLIBC__
	if (!trim->heap_end) {
		malloc_trim(0);
		return;
	}
	mallopt(M_TRIM_THRESHOLD, 0);
	sort_free_blocks();
	disable_automatic_trims();
#else
	(void)trim;
#endif
}

/*
 * malloc_trim makes a system call for each free area, and holds the allocator's lock, so another thread would not help. In a
 * large heap, the areas are therefore released here, from large to small. They stay allocated until the end, so each is visited
 * once.
 */
bool allocator_trim_step(struct allocator_trim *trim, struct allocator_load *load)
{
	if (!trim->is_running)
		return false;
	if (trim->block_size > 0) {
		release_blocks(trim);
		return true;
	}
	if (trim->blocks) {
		free_blocks(trim, STEP_FREES);
		sort_free_blocks();
		return true;
	}
	trim->is_running = false;
	shrink_heap(trim);
	load->trimmed = allocator_trim_clock();
	return false;
}

void allocator_trim_at_once(struct allocator_trim *trim)
{
	allocator_trim_fini(trim);
	shrink_heap(&(struct allocator_trim){0});
}

void allocator_trim_fini(struct allocator_trim *trim)
{
	free_blocks(trim, SIZE_MAX);
	trim->is_running = false;
}

bool allocator_trim_is_due(struct allocator_load *load, msec cpu_time)
{
	msec used = cpu_time - load->seen;
	bool is_idle = used <= IDLE_MAX || msec_max(used, load->used) <= load->peak / IDLE_SHARE;
	bool is_due = is_idle && cpu_time - load->trimmed >= WORK_MIN;

	if (load->seen == 0)
		disable_automatic_trims();
	load->seen = cpu_time;
	load->used = used;
	load->peak = is_due ? 0 : msec_max(load->peak, used);
	if (is_due)
		load->trimmed = cpu_time;
	return is_due;
}
