/* pool_readiness.c - see pool_readiness.h. */
#include "cmd/mosaik-bootstrap/pool_readiness.h"

#include <stdio.h>

#include "core/wire/advice.h"

#define LINE_SIZE (ADVICE_SIZE + 512)

static struct rollout_group count_members(const struct group *group)
{
	struct rollout_group count = {0};
	struct group_member member;

	for (size_t n = 0; group && group_member_at(group, n, &member); n++) {
		count.up += member.up && member.preference != PREFER_OBSERVER;
		if (member.voter && !member.up)
			(void)id_set_add(&count.silent_voters, &member.member.peer);
	}
	return count;
}

void pool_readiness_review(struct pool_rollout *rollout, msec now, struct pool_network *network, const struct group *registry)
{
	const struct pool_options *options = network->options;
	struct rollout_input input = {.registry = registry_of(group_state(registry)),
		.self = &options->session->identity.public_key,
		.repair_after = options->repair_after,
		.group = {[ROLLOUT_REGISTRY] = count_members(registry),
			[ROLLOUT_LOCKS] = count_members(lock_service_member(options->locks))},
		.is_joining = group_role_readiness(registry) != READINESS_READY ||
			lock_service_readiness(options->locks) != READINESS_READY};

	pool_rollout_judge(rollout, now, &input);
	for (size_t i = 0; i < rollout->replaced.count; i++)
		pool_network_announce_gone(network, &rollout->replaced.id[i]);
	for (size_t i = 0; i < ROLLOUT_GROUPS; i++)
		id_set_fini(&input.group[i].silent_voters);
}

void pool_readiness_explain(const struct pool_rollout *rollout, struct buffer *out)
{
	const struct pool_spec *store = &rollout->store;
	char line[LINE_SIZE];

	switch (rollout->verdict) {
	case ROLLOUT_CLEAR:
	case ROLLOUT_JOINING:
		snprintf(line, sizeof line, "the node is joining the pool\n");
		break;
	case ROLLOUT_PROBING:
		snprintf(line, sizeof line, "the node is checking whether the pool can replace a missing host\n");
		break;
	case ROLLOUT_AWAITS_DEPARTURE:
		snprintf(line, sizeof line, "a replaced host is still a voter of the registry or the lock group\n");
		break;
	case ROLLOUT_AWAITS_REPAIR:
		snprintf(line, sizeof line, "the pool is repairing %s '%s'\n", store->kind, store->name);
		break;
	case ROLLOUT_IS_PAUSED:
	case ROLLOUT_NEVER_REPAIRS:
		snprintf(line, sizeof line, "%s '%s' is not repaired, because %s; start %s, or run %s\n", store->kind,
			store->name,
			rollout->verdict == ROLLOUT_IS_PAUSED ? "a third of the pool is down" : "--repair-after is never",
			rollout->host, ADVICE("mosaik node remove %s", rollout->host));
		break;
	}
	buffer_append(out, bytes_of_text(line));
}
