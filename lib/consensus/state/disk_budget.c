/* disk_budget.c - see disk_budget.h. */
#include "consensus/state/disk_budget.h"

#include "core/base/minmax.h"

#define PARTS 3
#define FIXED_SIZE (UINT64_C(2) << 20) /* the write-ahead log and the sessions */
/* For commands in flight, and for freed pages, which LMDB reuses only two transactions later. A small store needs less. */
#define TRANSIT_MAX (UINT64_C(16) << 20)
#define TRANSIT_PARTS 2
#define LOG_COST 3 /* an entry may take twice its size in pages, and a freed page may not fit a chunk */
#define LOG_MIN (UINT64_C(512) << 10)
#define LOG_MIN_SHARE 8 /* of the snapshot */

uint64_t disk_budget_need(uint64_t snapshot)
{
	return FIXED_SIZE + u64_min(TRANSIT_PARTS * snapshot, TRANSIT_MAX) + PARTS * snapshot;
}

uint64_t disk_budget_snapshot_max(uint64_t space)
{
	uint64_t rest = u64_less(space, FIXED_SIZE);

	return u64_max(rest / (PARTS + TRANSIT_PARTS), u64_less(rest, TRANSIT_MAX) / PARTS);
}

uint64_t disk_budget_log_max(uint64_t space, uint64_t snapshot)
{
	uint64_t for_log = u64_less(space, disk_budget_need(snapshot) - snapshot);

	return u64_max(for_log / LOG_COST, u64_max(LOG_MIN, snapshot / LOG_MIN_SHARE));
}

uint64_t disk_budget_claim(struct disk_budget *budget, struct disk_claim *claim, struct disk_claim wanted)
{
	uint64_t to_others = budget->promised - u64_less(claim->need, claim->files);

	*claim = wanted;
	budget->promised = to_others + u64_less(claim->need, claim->files);
	return claim->files + u64_less(budget->free, to_others);
}

bool disk_budget_is_full(const struct disk_budget *budget, bool was_full)
{
	return budget->free < (was_full ? 2 : 1) * disk_budget_need(0);
}
