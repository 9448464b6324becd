/*
 * memory_overflow.c - see memory_overflow.h.
 */
#include "consensus/service/memory_overflow.h"

#include "consensus/member/group_overflow.h"
#include "consensus/service/groups_internal.h"
#include "consensus/service/memory_budget.h"
#include "core/base/minmax.h"

uint64_t memory_overflow_room(const struct memory_account *account, uint64_t limit, uint64_t freed)
{
	uint64_t kept = memory_account_part(account, MEMORY_STATES) + memory_account_part(account, MEMORY_FIXED) +
		memory_account_part(account, MEMORY_CONNECTIONS);

	if (limit == UINT64_MAX)
		return limit;
	uint64_t most = u64_max(u64_less(limit, MEMORY_PROGRAM + MEMORY_HEADROOM),
		memory_budget_of(limit) + 2 * OVERFLOW_TOLERATED);

	return u64_less(most, u64_less(kept, freed));
}

/* A replica that has halted stays the largest until it is closed, so no second one halts for the same memory. */
void memory_overflow_review(struct hosted *hosted)
{
	struct groups *groups = hosted->groups;
	struct hosted *largest = hosted;
	uint64_t sum = 0;

	if (groups->memory_limit == 0 || group_overflow(hosted->group) == 0 ||
		memory_overflow_room(groups->account, groups->memory_limit, 0) > 0)
		return;
	TABLE_EACH (struct hosted, other, &groups->hosted) {
		sum += group_overflow(other->group);
		if (group_overflow(other->group) > group_overflow(largest->group))
			largest = other;
	}
	if (sum > OVERFLOW_TOLERATED && group_overflow_halt(largest->group))
		groups_timer_set(groups, &largest->timer, 0);
}
