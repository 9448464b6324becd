/*
 * allowance.c - a short array, searched from end to end: whatever spends an allowance costs a handshake.
 *
 * One time for each key stands for all that it spent (the generic cell rate algorithm, ITU-T I.371).
 */
#include "io/udp/allowance.h"

#include "core/base/check.h"
#include "core/base/memory.h"

void allowances_init(struct allowances *allowances, const struct allowance_rule *rule, size_t capacity)
{
	ASSERT(capacity > 0 && rule->most > 0);
	*allowances = (struct allowances){.rule = *rule, .capacity = capacity};
}

void allowances_fini(struct allowances *allowances)
{
	memory_free(allowances->allowance);
	*allowances = (struct allowances){0};
}

static struct allowance *find(const struct allowances *allowances, uint64_t key)
{
	for (size_t i = 0; i < allowances->count; i++)
		if (allowances->allowance[i].key == key)
			return &allowances->allowance[i];
	return NULL;
}

static struct allowance *soonest_whole(const struct allowances *allowances)
{
	struct allowance *soonest = &allowances->allowance[0];

	for (size_t i = 1; i < allowances->count; i++)
		if (allowances->allowance[i].whole_at < soonest->whole_at)
			soonest = &allowances->allowance[i];
	return soonest;
}

static struct allowance *place_for(struct allowances *allowances, nsec now)
{
	struct allowance *soonest = allowances->count > 0 ? soonest_whole(allowances) : NULL;

	if (soonest && (soonest->whole_at <= now || allowances->count == allowances->capacity))
		return soonest;
	if (!allowances->allowance)
		allowances->allowance = memory_new(allowances->capacity * sizeof *allowances->allowance);
	return &allowances->allowance[allowances->count++];
}

void allowances_spend(struct allowances *allowances, uint64_t key, nsec now)
{
	const struct allowance_rule *rule = &allowances->rule;
	struct allowance *allowance = find(allowances, key);
	nsec latest = now + rule->most * rule->pace + rule->debt_max;

	if (!allowance) {
		allowance = place_for(allowances, now);
		*allowance = (struct allowance){.key = key, .whole_at = now};
	}
	if (allowance->whole_at < now)
		allowance->whole_at = now;
	allowance->whole_at += rule->pace;
	if (allowance->whole_at > latest)
		allowance->whole_at = latest;
}

bool allowances_are_spent(const struct allowances *allowances, uint64_t key, nsec now)
{
	const struct allowance *allowance = find(allowances, key);

	return allowance && allowance->whole_at > now + (allowances->rule.most - 1) * allowances->rule.pace;
}

void allowances_restore(struct allowances *allowances, uint64_t key)
{
	struct allowance *allowance = find(allowances, key);

	if (allowance)
		*allowance = allowances->allowance[--allowances->count];
}
