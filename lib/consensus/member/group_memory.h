/*
 * group_memory.h - keeps a group within the memory and the disks of its members.
 *
 * The member that accepts a command refuses it with ERROR_NO_CAPACITY if the state would outgrow the ceiling of any member but
 * an observer, or a standby with BINDS_AS_VOTER. It does the same if no quorum of the live voters has the disk space
 * (consensus/state/disk_budget.h). A minority with smaller disks fills up and stops, and the group continues.
 * Nothing is decided at apply, and a command that may already be in a log is never refused. Members exchange their
 * ceilings, and the growth that they have admitted but not yet applied, in MEMORY messages.
 *
 * All sizes are in bytes, as state_ops.size estimates them. UINT64_MAX means no limit.
 */
#ifndef MEMBER_GROUP_MEMORY_H
#define MEMBER_GROUP_MEMORY_H

#include "consensus/member/group.h"
#include "core/base/memory_account.h"

/* What this process can give to the group; see service/memory_budget.h. */
struct memory_share {
	uint64_t budget; /* for the states of all its groups */
	uint64_t ceiling; /* for this state: what the others leave here and at its voters, within its own quota */
	uint64_t log_max; /* for the log since the stored snapshot */
};

struct memory_use {
	uint64_t state;
	uint64_t pending; /* growth that this member has admitted, and not yet applied */
	uint64_t log; /* with the results that sessions retain */
	uint64_t idle_max; /* for the history of an idle group; UINT64_MAX: it is not idle */
	uint64_t images; /* replaced entries that its snapshots retain */
	uint64_t tables; /* see MEMORY_TABLES */
	uint64_t voters_version; /* changes with the result of group_memory_voters */
};

#define BUDGET_VOTERS_MAX ((size_t)2 * VOTERS_MAX) /* in a joint configuration */

/* The budgets that the other voters have announced, whether they are up or down. */
struct voter_budgets {
	size_t count;
	struct id peer[BUDGET_VOTERS_MAX];
	uint64_t budget[BUDGET_VOTERS_MAX];
};

/* When the share of this member limits the writes that the others admit. */
enum memory_binding { BINDS_ALWAYS, BINDS_AS_VOTER /* for a copy that may not stay */ };

void group_memory_set_binding(struct group *group, enum memory_binding binding);
/* Before the first call, this member has no limit and announces none. Returns whether a tick is due now. */
bool group_memory_set_share(struct group *group, const struct memory_share *share);
/* Both as in disk_budget.h. The space is unlimited at first. group_deadline may change. */
void group_memory_set_disk_space(struct group *group, uint64_t space);
uint64_t group_memory_disk_need(const struct group *group);
uint64_t group_memory_state_size(const struct group *group); /* bytes; see state_ops.size */
struct memory_use group_memory_use(const struct group *group); /* O(1) */
const struct voter_budgets *group_memory_voters(const struct group *group); /* borrowed until the next turn */
uint64_t group_memory_own_budget(const struct group *group); /* of the share; UINT64_MAX before it is set */
uint64_t group_memory_log_max(const struct group *group); /* of the share; a stream scales its buffers by it */
uint64_t group_memory_room(const struct group *group); /* the growth that would be admitted now */
uint64_t group_memory_growth(const struct group *group, struct bytes command); /* what admission would charge now */
bool group_memory_fits(const struct group *group, struct bytes command); /* group_propose would admit it */
/* The outcome of a command whose session was refused. If it adds no data, ERROR_GRACEFUL makes its client retry. */
enum error group_memory_outcome(const struct group *group, enum error refusal, struct bytes command);

/* Makes bulk data wait for the account of the process; see group_flow.c. Call it at most once. */
void group_memory_attach(struct group *group, struct memory_account *account);
struct memory_account *group_memory_account(const struct group *group); /* NULL: none is attached */
/* For the data that all groups have in transit in one queue of the account. It suits the smallest member. */
uint64_t group_memory_transfer_max(const struct group *group);

enum memory_wait { MEMORY_WAIT_NONE, MEMORY_WAIT_QUEUED, MEMORY_WAIT_OVER };
/* Any other user of the account can end a wait, without an input to this group. The owner must then call group_tick. */
enum memory_wait group_memory_wait(const struct group *group);

/*
 * Lets the owner delay answers that it cannot send yet. A delayed query keeps its deadline and the barrier that it has passed.
 * Its answer is computed later, so it takes no memory. The functions run during a turn, and must not call the group.
 */
struct group_pacing {
	/* OK: answer the query now. ERROR_FULL: try again in the next turn. Another error fails the query. */
	enum error (*admit)(void *owner, uint64_t ticket);
	/* The state has answered with `size` bytes. If this returns false, they are discarded and the query waits. */
	bool (*charge)(void *owner, uint64_t ticket, size_t size);
};

/* Both pointers must outlive the group. Without this call, no answer is delayed. */
void group_pacing_set(struct group *group, const struct group_pacing *pacing, void *owner);
/* There is room again. The group takes a turn when its owner next reads effects or facts. */
void group_pacing_resume(struct group *group);
/*
 * Like group_answer with OK, for a GROUP_QUESTION that has no effect. If the answer cannot be sent yet, it is discarded, and
 * the question is repeated once room is reserved for an answer of that size.
 */
void group_offer_answer(struct group *group, msec now, uint64_t ticket, struct bytes answer);

#endif
