/* retry_policy.c - see retry_policy.h. */
#include "core/work/retry_policy.h"

#include "core/base/backoff.h"
#include "core/base/check.h"

#define UTF8_TAIL_MAX 3 /* bytes of a character after its first */

const struct retry_policy retry_policy_of_queues = {RETRY_UNLIMITED, {1000, 300000}};
const struct retry_policy retry_policy_of_groups = {5, {1000, 60000}};

bool backoff_range_is_valid(struct backoff_range range)
{
	return range.first > 0 && range.first <= range.last && range.last <= RETRY_DELAY_MAX;
}

bool backoff_range_equal(struct backoff_range a, struct backoff_range b)
{
	return a.first == b.first && a.last == b.last;
}

struct retry_policy retry_policy_merge(struct retry_policy specific, struct retry_policy general)
{
	if (specific.attempts == 0)
		specific.attempts = general.attempts;
	if (specific.backoff.first == 0)
		specific.backoff = general.backoff;
	return specific;
}

struct retry_decision retry_decide(const struct retry_policy *policy, uint64_t attempts_used,
	const struct work_failure *failure)
{
	const struct backoff backoff = {.min = policy->backoff.first, .max = policy->backoff.last, .growth_percent = 100};

	ASSERT(policy->attempts > 0 && backoff_range_is_valid(policy->backoff));
	if (failure->is_rejected || attempts_used >= policy->attempts)
		return (struct retry_decision){.verdict = RETRY_GIVE_UP};
	if (failure->delay == MSEC_NEVER)
		return (struct retry_decision){RETRY_LATER, backoff_after(&backoff, attempts_used)};
	return (struct retry_decision){RETRY_LATER, msec_min(msec_max(failure->delay, 0), RETRY_DELAY_MAX)};
}

struct bytes work_error_cut(struct bytes error)
{
	size_t size = WORK_ERROR_MAX;

	if (error.size <= size)
		return error;
	while (size > WORK_ERROR_MAX - UTF8_TAIL_MAX && (error.data[size] & 0xc0) == 0x80)
		size--;
	return bytes_of(error.data, size);
}
