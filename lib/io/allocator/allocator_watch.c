/*
 * allocator_watch.c - see allocator_watch.h.
 */
#include "io/allocator/allocator_watch.h"

#include <sys/prctl.h>

#include "core/base/minmax.h"
#include "io/allocator/allocator.h"

/* In bytes. */
#define SMALL_HEAP (UINT64_C(256) << 20) /* malloc_trim needs a few tens of msec for it */
#define SMALL_LIMIT (UINT64_C(1) << 30)
#define GROWTH_MAX (UINT64_C(2) << 20) /* of the resident size in one msec */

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

/* The steps of a trim make other allocations extend the heap, so they are used only where one pause would be too long. */
void allocator_watch_trim(struct allocator_watch *watch, struct allocator_trim *trim)
{
	disable_huge_pages();
	if (watch->lowest > SMALL_HEAP) {
		allocator_trim_begin(trim);
		return;
	}
	allocator_trim_at_once(trim);
	watch->lowest = allocator_resident();
}
