/*
 * policy.c - see policy.h.
 */
#include "mesh/tickets/policy.h"

#include "core/base/check.h"
#include "mesh/discovery/id_set.h"

#include <stdio.h>

#define PART_SIZE (ENTRY_NAME_MAX + 32)

void ticket_policy_fini(struct ticket_policy *policy)
{
	for (size_t i = 0; i < policy->count; i++)
		ticket_rule_free(policy->rule[i]);
	*policy = (struct ticket_policy){0};
}

struct id ticket_policy_digest(const struct ticket_policy *policy)
{
	struct id_set sorted = {0};
	struct id digest = {{0}};

	for (size_t i = 0; i < policy->count; i++) {
		struct id one = ticket_rule_digest(policy->rule[i]);

		id_set_add(&sorted, &one);
	}
	if (sorted.count > 0)
		digest = id_hash(bytes_of(sorted.id, sorted.count * sizeof *sorted.id));
	id_set_fini(&sorted);
	return digest;
}

size_t ticket_policy_keys(const struct ticket_policy *policy, struct id *digest)
{
	struct id_set keys = {0};
	size_t count;

	for (size_t i = 0; i < policy->count; i++)
		ticket_rule_list_keys(policy->rule[i], &keys);
	count = keys.count;
	*digest = count > 0 ? id_hash(bytes_of(keys.id, count * sizeof *keys.id)) : (struct id){{0}};
	id_set_fini(&keys);
	return count;
}

enum admission_state admission_review(struct admission *admission, const struct ticket_policy *policy, const struct id *peer,
	msec wall)
{
	bool was_granted = admission->state == ADMISSION_GRANTED && wall < admission->until;
	bool is_pending = false;
	msec until = MSEC_NEVER;

	for (size_t i = 0; i < policy->count; i++) {
		struct ticket_verdict verdict = ticket_rule_judge_set(policy->rule[i], peer, &admission->tickets, wall);

		until = msec_min(until, verdict.until);
		if (verdict.fault == JWT_FINE)
			continue;
		admission->rule = i;
		admission->fault = verdict.fault;
		if (!verdict.is_pending) {
			admission->until = verdict.until;
			return admission->state = ADMISSION_REFUSED;
		}
		is_pending = true;
	}
	admission->until = is_pending && was_granted ? msec_min(until, admission->until) : until;
	return admission->state = is_pending && !was_granted ? ADMISSION_PENDING : ADMISSION_GRANTED;
}

void admission_fini(struct admission *admission)
{
	ticket_set_fini(&admission->tickets);
	*admission = (struct admission){0};
}

/* Leaves out a name that is not safe to print. */
static void describe(const char *label, const char *name, char out[PART_SIZE])
{
	*out = '\0';
	if (name != NULL && card_is_name(bytes_of_text(name)))
		snprintf(out, PART_SIZE, " %s '%s'", label, name);
}

void admission_words(const struct admission *admission, const struct ticket_policy *policy, const char *whose,
	char out[POLICY_WORDS_SIZE])
{
	char name[PART_SIZE], issuer[PART_SIZE], audience[PART_SIZE], key[ID_SHORT_SIZE];
	const struct ticket_rule *rule;
	const struct jwt_rule *jwt;

	ASSERT(admission->state != ADMISSION_GRANTED && admission->rule < policy->count);
	rule = policy->rule[admission->rule];
	jwt = ticket_rule_jwt(rule);
	describe("under rule", ticket_rule_name(rule), name);
	if (ticket_rule_name(rule) == NULL && jwt->algorithm == JWT_EDDSA) {
		id_format_short(&jwt->key, key);
		snprintf(name, sizeof name, " signed by key %s", key);
	}
	describe("from issuer", jwt->issuer, issuer);
	describe("for audience", jwt->audience, audience);
	snprintf(out, POLICY_WORDS_SIZE, "a ticket%s%s%s is required, and %s ticket %s", name, issuer, audience, whose,
		admission->state == ADMISSION_PENDING ? "has not been validated yet" : jwt_fault_text(admission->fault));
}
