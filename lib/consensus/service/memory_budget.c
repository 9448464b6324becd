/*
 * memory_budget.c - see memory_budget.h.
 */
#include "consensus/service/memory_budget.h"

#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "consensus/service/groups_internal.h"
#include "consensus/service/memory_overflow.h"
#include "core/base/memory_shares.h"
#include "core/base/minmax.h"

/* In bytes. */
#define PROGRAM_SIZE (UINT64_C(64) << 20) /* code, stacks and buffers */
#define DRIFT_MAX (512u << 10) /* the shares are computed again after this much change */
#define LOG_MIN (256u << 10)
#define STORE_SIZE (192u << 10) /* an open store with its links and files */
#define FIXED_INCLUDED (UINT64_C(16) << 20) /* the part of PROGRAM_SIZE for open stores, consumer groups and connections */
#define FIXED_STEP (UINT64_C(4) << 20) /* each change of the budget is announced to the peers of all stores */
#define CLIENT_SIZE (sizeof(struct served) + 2048) /* with its link */
#define REQUEST_SIZE (sizeof(struct request) + 256) /* with its entries in the group */

#define WARNING_FROM 80 /* percent */
#define WARNING_STEP 5
#define WARNING_MAX 1000000000
#define WARNING_FULL 99 /* writes are refused just below 100, so this is always shown as 100 */

struct memory_account *memory_budget_account(const struct groups *groups)
{
	return groups->account;
}

uint64_t memory_budget_of(uint64_t limit)
{
	if (limit == UINT64_MAX)
		return limit;
	return u64_max((limit + 3) / 4, (limit - u64_min(limit, PROGRAM_SIZE)) / 3 * 2);
}

static uint64_t budget_of(const struct groups *groups)
{
	uint64_t fixed = u64_less(memory_account_part(groups->account, MEMORY_FIXED) +
			memory_account_part(groups->account, MEMORY_CONNECTIONS),
		FIXED_INCLUDED);

	if (groups->memory_limit == 0 || groups->memory_limit == UINT64_MAX)
		return UINT64_MAX;
	return u64_max(memory_budget_of(u64_less(groups->memory_limit, fixed - fixed % FIXED_STEP)), 1);
}

static uint64_t logs_within(const struct groups *groups, uint64_t log_max)
{
	uint64_t sum = 0;

	TABLE_EACH (const struct hosted, hosted, &groups->hosted)
		sum += u64_min(hosted->memory.log, log_max);
	return sum;
}

/* If the logs hold more than their share, the largest shrink first. */
static uint64_t choose_log_max(const struct groups *groups)
{
	uint64_t all_max = groups->memory_pool / MEMORY_LOGS_SHARE, log_max = all_max;

	while (log_max > LOG_MIN && logs_within(groups, log_max) > all_max)
		log_max -= log_max / 4;
	return u64_max(log_max, LOG_MIN);
}

static uint64_t size_of(const struct hosted *hosted)
{
	return hosted->memory.state + hosted->memory.pending;
}

/* A voter that lags or is down will have to hold what our replicas hold. sums: a uint64_t for each voter. */
static void charge_voters(const struct hosted *hosted, struct id_table *sums)
{
	const struct voter_budgets *voters = group_memory_voters(hosted->group);

	for (size_t i = 0; i < voters->count; i++) {
		uint64_t *sum = id_table_get(sums, &voters->peer[i]);

		if (sum == NULL) {
			sum = memory_new(sizeof *sum);
			id_table_put(sums, &voters->peer[i], sum);
		}
		*sum += size_of(hosted);
	}
}

/* Returns what the other groups leave of a budget. used: includes this group. */
static uint64_t left_for(const struct hosted *hosted, uint64_t budget, uint64_t used)
{
	return budget - u64_min(budget, used - size_of(hosted));
}

static uint64_t left_at_voters(const struct hosted *hosted, const struct id_table *sums)
{
	const struct voter_budgets *voters = group_memory_voters(hosted->group);
	uint64_t least = UINT64_MAX;

	for (size_t i = 0; i < voters->count; i++) {
		const uint64_t *sum = id_table_get(sums, &voters->peer[i]);

		ASSERT(sum != NULL);
		least = u64_min(least, left_for(hosted, voters->budget[i], *sum));
	}
	return least;
}

/* The quota of a placed or edited store is the same at every replica, so none announces it as its ceiling. */
static uint64_t own_quota(const struct hosted *hosted)
{
	return hosted->quota > 0 && group_settings_has_own_quota(hosted->group) ? hosted->quota : UINT64_MAX;
}

void memory_budget_divide(struct groups *groups)
{
	struct memory_share share = {.budget = budget_of(groups)};
	struct id_table used_at_voters = {0};
	uint64_t used = 0;

	if (groups->memory_limit == 0)
		return;
	groups->memory_drift = 0;
	TABLE_EACH (const struct hosted, hosted, &groups->hosted) {
		used += size_of(hosted);
		charge_voters(hosted, &used_at_voters);
	}
	groups->memory_pool = memory_account_pool(groups->account);
	share.log_max = choose_log_max(groups);
	served_memory_limit_views(groups,
		u64_max(share.budget - u64_min(share.budget, used), groups->memory_pool / MEMORY_VIEWS_SHARE));
	TABLE_EACH (struct hosted, hosted, &groups->hosted) {
		share.ceiling = u64_min(left_for(hosted, share.budget, used), left_at_voters(hosted, &used_at_voters));
		share.ceiling = u64_min(share.ceiling, own_quota(hosted));
		bool has_work = group_memory_set_share(hosted->group, &share);

		if (history_set_limit(&hosted->history, share.log_max / 4) || has_work)
			groups_timer_set(groups, &hosted->timer, 0);
	}
	id_table_free_all(&used_at_voters);
}

static uint64_t distance(uint64_t a, uint64_t b)
{
	return u64_max(a, b) - u64_min(a, b);
}

void memory_budget_init(struct groups *groups)
{
	groups->account = memory_account_new();
	groups->memory_pool = UINT64_MAX;
	memory_claim_init(&groups->views_claim, groups->account, CLAIM_VIEWS, NULL);
	memory_claim_init(&groups->requests_claim, groups->account, CLAIM_TABLES, NULL);
	list_init(&groups->queued);
}

void memory_budget_fini(struct groups *groups)
{
	memory_claim_fini(&groups->views_claim);
	memory_claim_fini(&groups->requests_claim);
	memory_account_drop(groups->account);
}

void memory_budget_add(struct hosted *hosted)
{
	struct groups *groups = hosted->groups;

	memory_claim_init(&hosted->state_claim, groups->account, CLAIM_STATES, NULL);
	memory_claim_init(&hosted->fixed_claim, groups->account, CLAIM_FIXED, NULL);
	memory_claim_init(&hosted->images_claim, groups->account, CLAIM_VIEWS, NULL);
	memory_claim_init(&hosted->tables_claim, groups->account, CLAIM_TABLES, NULL);
	memory_claim_set(&hosted->fixed_claim, STORE_SIZE);
	list_init(&hosted->queued_place);
	group_memory_attach(hosted->group, groups->account);
	groups->memory_drift = DRIFT_MAX + 1;
	memory_budget_update(hosted);
}

void memory_budget_remove(struct hosted *hosted)
{
	memory_claim_fini(&hosted->state_claim);
	memory_claim_fini(&hosted->fixed_claim);
	memory_claim_fini(&hosted->images_claim);
	memory_claim_fini(&hosted->tables_claim);
	list_remove(&hosted->queued_place);
	hosted->groups->memory_drift += hosted->memory.state + STORE_SIZE;
}

struct hosted *memory_budget_next_due(const struct groups *groups)
{
	LIST_EACH_OF (struct hosted, hosted, queued_place, &groups->queued)
		if (group_memory_wait(hosted->group) == MEMORY_WAIT_OVER)
			return hosted;
	return NULL;
}

/* The last event can exceed every share. A watcher that is connected keeps the events that it still needs. */
static void release_history(struct hosted *hosted, uint64_t idle_max)
{
	struct history *history = &hosted->history;
	uint64_t size = idle_max;

	if (history->bytes > HISTORY_BYTES_MAX - history->withheld && memory_account_room(hosted->groups->account) == 0)
		size = 0;
	history_shrink(history, history->bytes > size && !follow_needs_history(hosted) ? size : UINT64_MAX);
}

static void charge(struct hosted *hosted, const struct memory_use *use)
{
	struct groups *groups = hosted->groups;

	memory_claim_set(&hosted->state_claim, state_memory(group_state(hosted->group)));
	memory_claim_set(&hosted->images_claim, use->images);
	memory_claim_set(&hosted->tables_claim, use->tables + hosted->history.capacity * sizeof *hosted->history.event);
	memory_claim_set(&groups->requests_claim,
		groups->client_count * CLIENT_SIZE + groups->requests.count * REQUEST_SIZE +
			groups->facts.capacity * sizeof(struct groups_fact));
	if (group_memory_wait(hosted->group) == MEMORY_WAIT_NONE)
		list_remove(&hosted->queued_place);
	else if (!list_is_linked(&hosted->queued_place))
		list_append(&groups->queued, &hosted->queued_place);
}

void memory_budget_update(struct hosted *hosted)
{
	struct groups *groups = hosted->groups;
	struct memory_use use = group_memory_use(hosted->group), *old = &hosted->memory;
	bool have_voters_changed = use.voters_version != old->voters_version;

	release_history(hosted, use.idle_max);
	use.log += hosted->history.bytes;
	groups->memory_drift += distance(use.state + use.pending, old->state + old->pending);
	groups->memory_drift += use.log - u64_min(use.log, old->log);
	hosted->replaced += u64_max(old->state + hosted->written, use.state) - use.state;
	hosted->written = 0;
	*old = use;
	charge(hosted, &use);
	memory_overflow_review(hosted);
	bool is_overridden = hosted->quota > 0 && !group_settings_has_own_quota(hosted->group);

	if (is_overridden) /* the ceiling may still be the quota of its serve line */
		hosted->quota = 0;
	if (groups->memory_drift > DRIFT_MAX || have_voters_changed || is_overridden)
		memory_budget_divide(groups);
}

void memory_budget_set_limit(struct groups *groups, uint64_t limit)
{
	ASSERT(limit > 0);
	if (limit == groups->memory_limit && groups->memory_drift == 0)
		return;
	groups->memory_limit = limit;
	memory_account_set_limit(groups->account, limit);
	memory_budget_divide(groups);
}

void memory_budget_repack(struct groups *groups)
{
	TABLE_EACH (struct hosted, hosted, &groups->hosted) {
		const struct state *state = group_state(hosted->group);

		if (state->ops->repack == NULL)
			continue;
		state->ops->repack(state->self);
		groups_timer_set(groups, &hosted->timer, 0);
	}
}

void memory_budget_set_quota(struct groups *groups, const struct id *group, uint64_t quota)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	hosted->quota = quota;
	memory_budget_divide(groups);
}

uint64_t memory_budget_quota(const struct groups *groups, const struct id *group)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);
	uint64_t quota = u64_min(own_quota(hosted), group_settings_quota(hosted->group));

	return quota < UINT64_MAX ? quota : 0;
}

struct memory_totals memory_budget_totals(const struct groups *groups)
{
	uint64_t limit = groups->memory_limit > 0 ? groups->memory_limit : UINT64_MAX, most = 0;
	struct memory_totals totals = {.limit = limit, .budget = budget_of(groups)};

	TABLE_EACH (const struct hosted, hosted, &groups->hosted) {
		totals.used += hosted->memory.state;
		if (hosted->memory.state > most) {
			most = hosted->memory.state;
			totals.largest = hosted->id;
		}
	}
	return totals;
}

uint64_t memory_budget_buffers(const struct groups *groups)
{
	return groups->memory_pool / MEMORY_CLIENTS_SHARE;
}

unsigned memory_budget_warning(uint64_t used, uint64_t most, unsigned previous)
{
	unsigned percent = most > 0 ? (unsigned)u64_min(used * 100 / most, WARNING_MAX) : 0;

	if (previous > 0 && distance(percent, previous) < WARNING_STEP && (percent < WARNING_FULL || previous >= 100))
		return previous;
	return percent >= WARNING_FROM ? (percent + WARNING_STEP / 2) / WARNING_STEP * WARNING_STEP : 0;
}
