/*
 * allowance.h - how often something may still happen, for each of many keys.
 *
 * A key may spend `most` at once, and gets one back every `pace`. Only keys that spent something are remembered, and when there
 * is no room for another one, the key that will soonest have everything back is forgotten.
 */
#ifndef NET_ALLOWANCE_H
#define NET_ALLOWANCE_H

#include "io/os/timers.h"

struct allowance_rule {
	unsigned most;
	nsec pace;
	nsec debt_max;       /* who goes on spending when nothing is left waits this much longer at most */
};

struct allowance {
	uint64_t key;
	nsec whole_at;       /* everything is back */
};

struct allowances {
	struct allowance_rule rule;
	struct allowance *allowance;
	size_t count;
	size_t capacity;
};

void allowances_init(struct allowances *allowances, const struct allowance_rule *rule, size_t capacity);
void allowances_fini(struct allowances *allowances);
void allowances_spend(struct allowances *allowances, uint64_t key, nsec now);
bool allowances_are_spent(const struct allowances *allowances, uint64_t key, nsec now);   /* nothing is left */
void allowances_restore(struct allowances *allowances, uint64_t key);                     /* everything is back */

#endif
