/*
 * memory_budget.h - divides the memory limit of a process among its groups, which member/group_memory.h then enforces.
 *
 * memory_shares.h defines the budget, the pool and their shares. Use is computed from the content, because the resident size of
 * a process does not fall promptly after deletes.
 *
 * All sizes are in bytes. UINT64_MAX means no limit, which is the default.
 */
#ifndef SERVICE_MEMORY_BUDGET_H
#define SERVICE_MEMORY_BUDGET_H

#include "consensus/service/groups.h"
#include "core/base/memory_account.h"

struct memory_totals {
	uint64_t limit, budget;
	uint64_t used; /* by all states */
	struct id largest; /* the group with the largest state; zero: all are empty */
};

struct memory_account *memory_budget_account(const struct groups *groups); /* of the whole process; borrowed */
uint64_t memory_budget_of(uint64_t limit);
void memory_budget_set_limit(struct groups *groups, uint64_t limit); /* above 0 */
void memory_budget_divide(struct groups *groups); /* gives every group its share; call it after a change of fixed costs */
void memory_budget_repack(struct groups *groups); /* see state_ops.repack */
/* These two need a hosted group. A quota of 0 means none. It takes effect once a limit has been set. */
void memory_budget_set_quota(struct groups *groups, const struct id *group, uint64_t quota);
uint64_t memory_budget_quota(const struct groups *groups, const struct id *group); /* or that of the store, if it is lower */
struct memory_totals memory_budget_totals(const struct groups *groups); /* O(groups) */
/* Shows a client whose request waits for memory that this member is alive. It ignores the links of others. */
void memory_budget_remind(struct groups *groups, link_id link, struct outbox *out);
/* What all clients together may have in flight. */
uint64_t memory_budget_buffers(const struct groups *groups);

/*
 * Returns the percentage to report as a warning, in steps of 5, or 0 for none. previous: the last result. A warning begins at
 * 80%, and changes only when the use has moved by a whole step. It exceeds 100 after a limit was lowered.
 */
unsigned memory_budget_warning(uint64_t used, uint64_t most, unsigned previous);

#endif
