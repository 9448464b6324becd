/* disk_budget.c - see disk_budget.h. */
#include "consensus/state/disk_budget.h"

#include "core/base/minmax.h"

#define PARTS 3
#define FIXED_SIZE (UINT64_C(2) << 20) /* the write-ahead log, sessions, and commands in flight */
#define LOG_COST 3 /* an entry may take twice its size in pages, and a freed page may not fit a chunk */
#define LOG_MIN (UINT64_C(512) << 10)
#define LOG_MIN_SHARE 8 /* of the snapshot */

uint64_t disk_budget_need(uint64_t snapshot)
{
	return FIXED_SIZE + PARTS * snapshot;
}

uint64_t disk_budget_snapshot_max(uint64_t space)
{
	return u64_less(space, FIXED_SIZE) / PARTS;
}

uint64_t disk_budget_log_max(uint64_t space, uint64_t snapshot)
{
	return u64_max(u64_less(space, FIXED_SIZE + 2 * snapshot) / LOG_COST, u64_max(LOG_MIN, snapshot / LOG_MIN_SHARE));
}

uint64_t disk_budget_claim(struct disk_budget *budget, struct disk_claim *claim, struct disk_claim wanted)
{
	uint64_t to_others = budget->promised - u64_less(claim->need, claim->files);

	*claim = wanted;
	budget->promised = to_others + u64_less(claim->need, claim->files);
	return claim->files + u64_less(budget->free, to_others);
}
