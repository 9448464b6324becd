/*
 * allocator.c - see allocator.h.
 */
#include "io/os/allocator.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "io/os/file.h"
#include "io/os/memory_limit.h"
#include "io/os/thread_pool.h"

#define IDLE_MAX 20  /* msec of CPU time between two calls */
#define IDLE_SHARE 4 /* a process with many stores is never quiet, so this fraction of its peak, twice in a row, is idle too */
#define WORK_MIN 50 /* msec of CPU time between two trims */
#define STEP_TIME 5 /* msec of CPU time */
#define STEP_FREES 512 /* blocks */
#define TURN_PATIENCE UINT64_C(500000000) /* nanoseconds */

/* In bytes. */
#define BLOCK_MAX ((size_t)2 << 20) /* less than M_MMAP_THRESHOLD */
#define HEADER_SIZE 16 /* between two blocks */
#define STEP_SIZE ((size_t)32 << 20)
#define MAPPED_MIN (4 << 20) /* M_MMAP_THRESHOLD */
#define SPARSE_MIN (1 << 20) /* the same after allocator_sparse_begin */
#define SMALL_HEAP (UINT64_C(256) << 20) /* malloc_trim needs a few tens of msec for it */
#define SMALL_LIMIT (UINT64_C(1) << 30)
#define GROWTH_MAX (UINT64_C(2) << 20) /* of the resident size in one msec */

static void set_mapping_threshold(int size)
{
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, size);
#else
	(void)size;
#endif
}

/*
 * LMDB starts a thread for each copy of a store. The default stack has 8 MiB, and glibc retains up to 40 MiB of unused stacks,
 * all of which count against a resource limit.
 */
static void shrink_default_stack(void)
{
	pthread_attr_t defaults;

	ASSERT(pthread_attr_init(&defaults) == 0);
	if (pthread_attr_setstacksize(&defaults, THREAD_POOL_STACK) == 0)
		(void)pthread_setattr_default_np(&defaults);
	pthread_attr_destroy(&defaults);
}

/* 64 KiB blobs come and go at a high rate. By default, glibc would return their pages and fault them in again. */
void allocator_tune(void)
{
	shrink_default_stack();
	set_mapping_threshold(MAPPED_MIN);
#ifdef __GLIBC__
	mallopt(M_TRIM_THRESHOLD, 16 * 1024 * 1024);
	/* A thread loads a store. With an arena of its own, the loop could not reuse the memory of replaced entries. */
	mallopt(M_ARENA_MAX, 1);
#endif
}

/* free() would return all of the heap's free end in one call, which takes 0.3 s after a store of 2 GiB was cleared. */
static void disable_automatic_trims(void)
{
#ifdef __GLIBC__
	mallopt(M_TRIM_THRESHOLD, -1);
#endif
}

/* Returns a size from the status of the process in bytes, or 0 if it is unknown. */
static size_t status_size(const char *name)
{
	struct buffer status = {0};
	const char *field = NULL;
	size_t size;

	if (file_read_path("/proc/self/status", 65536, &status) == 0) {
		buffer_append(&status, bytes_of("", 1));
		field = strstr((const char *)status.data, name);
	}
	size = field ? strtoul(field + strlen(name), NULL, 10) * 1024 : 0;
	buffer_fini(&status);
	return size;
}

uint64_t allocator_resident(void)
{
	return status_size("RssAnon:");
}

bool allocator_can_double(void)
{
	uint64_t limit = memory_limit_of_resources();

	return limit == UINT64_MAX || status_size("VmData:") < limit / 2;
}

/* The heap follows the program, but not its libraries. */
static bool is_in_heap(const void *block, size_t size, const void *heap_end)
{
	return (uintptr_t)block >= getauxval(AT_ENTRY) && (uintptr_t)block + size <= (uintptr_t)heap_end;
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

	if (!block || !is_in_heap(block, size, trim->heap_end)) {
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
	const msec until = allocator_cpu_time() + STEP_TIME;

	for (size_t size = 0; trim->block_size > 0 && size < STEP_SIZE && allocator_cpu_time() < until;)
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
	load->trimmed = allocator_cpu_time();
	return false;
}

void allocator_trim_fini(struct allocator_trim *trim)
{
	free_blocks(trim, SIZE_MAX);
	trim->is_running = false;
}

msec allocator_cpu_time(void)
{
	struct timespec used = {0};

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	return (msec)used.tv_sec * 1000 + used.tv_nsec / 1000000;
}

bool allocator_should_trim(struct allocator_load *load, msec cpu_time)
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

/* ---- trims under load ---- */

/* A huge page is resident as a whole, and the kernel fills trimmed areas again to form one. */
static void disable_huge_pages(void)
{
	(void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
}

void allocator_watch_set_limit(struct allocator_watch *watch, uint64_t limit)
{
	if (limit == watch->limit)
		return;
	*watch = (struct allocator_watch){.limit = limit};
	if (limit <= SMALL_LIMIT)
		disable_huge_pages();
}

/* The memory that a trim leaves is in use, so the next trim waits until the process has grown again. */
static uint64_t trim_threshold(const struct allocator_watch *watch)
{
	uint64_t growth = u64_max(u64_less(watch->limit, watch->lowest) / 4, watch->lowest / 32);

	return u64_max(watch->limit / 3 * 2, watch->lowest + growth);
}

bool allocator_watch_update(struct allocator_watch *watch, msec now, uint64_t resident)
{
	bool is_due = resident >= trim_threshold(watch);

	watch->lowest = is_due ? resident : u64_min(watch->lowest, resident);
	watch->due = now + 1 + (is_due ? 0 : (msec)(u64_less(trim_threshold(watch), resident) / GROWTH_MAX));
	return is_due;
}

bool allocator_watch_is_due(struct allocator_watch *watch, msec now)
{
	return watch->limit > 0 && now >= watch->due && allocator_watch_update(watch, now, allocator_resident());
}

bool allocator_has_heap(void)
{
	void *block = malloc(1);
	bool has_heap = is_in_heap(block, 1, sbrk(0));

	free(block);
	return has_heap;
}

/* The steps of a trim make other allocations extend the heap, so they are used only where one pause would be too long. */
void allocator_watch_trim(struct allocator_watch *watch, struct allocator_trim *trim)
{
	disable_huge_pages();
	if (watch->lowest > SMALL_HEAP) {
		allocator_trim_begin(trim);
		return;
	}
	allocator_trim_fini(trim);
	shrink_heap(&(struct allocator_trim){0});
	watch->lowest = allocator_resident();
}

/* ---- turns ---- */

static struct turn_state {
	uv_mutex_t mutex;
	uv_cond_t ended;
	uint64_t overdue_at; /* of the current turn, as uv_hrtime; 0: there is none */
} states[TURNS];

/* Also for a forked child, which opens stores too. */
static void reset_turns(void)
{
	for (struct turn_state *state = states; state < states + TURNS; state++) {
		state->overdue_at = 0;
		ASSERT(uv_mutex_init(&state->mutex) == 0 && uv_cond_init(&state->ended) == 0);
	}
}

static void init_turns(void)
{
	reset_turns();
	ASSERT(pthread_atfork(NULL, NULL, reset_turns) == 0);
}

bool allocator_take_turn(enum allocator_turn turn)
{
	static uv_once_t once = UV_ONCE_INIT;
	struct turn_state *state = &states[turn];
	uint64_t now;

	uv_once(&once, init_turns);
	uv_mutex_lock(&state->mutex);
	while ((now = uv_hrtime()) < state->overdue_at)
		(void)uv_cond_timedwait(&state->ended, &state->mutex, state->overdue_at - now);
	bool is_free = state->overdue_at == 0;

	if (is_free)
		state->overdue_at = now + TURN_PATIENCE;
	uv_mutex_unlock(&state->mutex);
	return is_free;
}

void allocator_end_turn(enum allocator_turn turn)
{
	struct turn_state *state = &states[turn];

	uv_mutex_lock(&state->mutex);
	state->overdue_at = 0;
	uv_cond_signal(&state->ended);
	uv_mutex_unlock(&state->mutex);
}

/* ---- large free areas ---- */

/* Allocates blocks into a list until one has to be mapped, so the heap does not grow. Returns their bytes. */
static uint64_t hold_areas(void ***held)
{
	const void *heap_end = sbrk(0);
	uint64_t size = 0;
	void **block;

	set_mapping_threshold(SPARSE_MIN);
	while ((block = malloc(SPARSE_MIN)) != NULL && is_in_heap(block, SPARSE_MIN, heap_end)) {
		*block = (void *)*held;
		*held = block;
		size += SPARSE_MIN;
	}
	free((void *)block);
	return size;
}

static void release_areas(void **held)
{
	free_blocks(&(struct allocator_trim){.blocks = held}, SIZE_MAX);
	set_mapping_threshold(MAPPED_MIN);
}

/*
 * glibc maps a block only if no free area fits it, so all such areas are held meanwhile. Threads take turns, because one would
 * otherwise free those areas just before the other allocates.
 */
struct allocator_sparse allocator_sparse_begin(void)
{
	struct allocator_sparse sparse = {.is_active = allocator_can_double() && allocator_take_turn(TURN_SPARSE)};

	if (sparse.is_active)
		(void)hold_areas(&sparse.held);
	return sparse;
}

void allocator_sparse_end(struct allocator_sparse sparse)
{
	if (!sparse.is_active)
		return;
	release_areas(sparse.held);
	allocator_end_turn(TURN_SPARSE);
}
