/*
 * runtime_heap.c - keeps the gaps of the heap from taking the process beyond its memory limit.
 *
 * A trim returns only whole pages. If much more than the account stays resident after one, that waste is charged as a fixed
 * cost, which lowers the budget, and the stores move their entries together. Further trims then measure what is left.
 *
 * A trim returns no address space. Under a resource limit, the gaps therefore shrink the buffer pool.
 */
#include "io/runtime/runtime_internal.h"

#include "core/base/backoff.h"
#include "core/base/minmax.h"
#include "io/allocator/allocator.h"
#include "io/os/memory_left.h"
#include "node/node_memory.h"

/* Fractions of the limit. */
#define TOLERATED_SHARE 8 /* but at least MEMORY_HEADROOM */
#define REPACK_SHARE 32 /* further waste that is worth another copy of all entries */

#define GROWTH_MAX (UINT64_C(4) << 20) /* bytes of address space in one msec */
#define MEASURE_EVERY 10000 /* msec, at least; a resource limit can change */
#define REVIEW_SHARE 8 /* the stores get new shares after the pool has changed by this fraction */

static const struct backoff trim_backoff = {.min = 250, .max = 30000, .growth_percent = 100};

static void measure_waste(struct runtime *runtime, msec now)
{
	struct runtime_heap *heap = &runtime->memory.heap;
	uint64_t limit = heap->watch.limit, before = heap->waste.bytes;
	uint64_t counted = memory_account_total(node_memory_account(runtime->node)) - before;
	uint64_t tolerated = MEMORY_PROGRAM + u64_max(limit / TOLERATED_SHARE, MEMORY_HEADROOM);
	uint64_t waste = allocator_has_heap() ? u64_less(allocator_resident(), counted + tolerated) : 0;

	memory_claim_set(&heap->waste, waste);
	heap->repacked_at = u64_min(heap->repacked_at, waste);
	if (waste > heap->repacked_at + limit / REPACK_SHARE) {
		heap->repacked_at = waste;
		heap->trim_span = 0;
		node_memory_repack(runtime->node);
	}
	if (waste != before)
		node_memory_review(runtime->node);
	heap->trim_span = waste > 0 ? backoff_next(&trim_backoff, heap->trim_span) : 0;
	heap->trim_at = now + heap->trim_span;
}

static void measure_address_space(struct runtime *runtime, msec now)
{
	struct runtime_heap *heap = &runtime->memory.heap;
	struct memory_account *account = node_memory_account(runtime->node);
	uint64_t left = memory_left(UINT64_MAX);

	heap->measure_at = now + 1 + (msec)u64_min(left / GROWTH_MAX, MEASURE_EVERY);
	memory_account_set_address_space(account, left);
	uint64_t pool = memory_account_pool(account);

	if (u64_max(pool, heap->reviewed_pool) - u64_min(pool, heap->reviewed_pool) > pool / REVIEW_SHARE) {
		heap->reviewed_pool = pool;
		node_memory_review(runtime->node);
	}
}

void runtime_heap_turn(struct runtime *runtime)
{
	struct runtime_heap *heap = &runtime->memory.heap;
	msec now = (msec)(uv_hrtime() / NSEC_PER_MSEC);
	bool is_trimming = heap->is_trimming || runtime->trim.is_running;

	if (allocator_watch_is_due(&heap->watch, now) || (heap->waste.bytes > 0 && now >= heap->trim_at && !is_trimming)) {
		allocator_watch_trim(&heap->watch, &runtime->trim);
		is_trimming = true;
	}
	heap->is_trimming = is_trimming && runtime->trim.is_running;
	if (is_trimming && !runtime->trim.is_running)
		measure_waste(runtime, now);
	if (now >= heap->measure_at)
		measure_address_space(runtime, now);
}
