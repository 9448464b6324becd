/*
 * lock_founding.c - see lock_founding.h.
 */
#include "stores/locks/lock_founding.h"

#include "consensus/member/group_role.h"

static enum bootstrap_mode requested_mode(const struct founding_options *options)
{
	if (options->replicas > 0)
		return BOOTSTRAP_REQUESTED;
	return options->requires_expect ? BOOTSTRAP_NEVER : BOOTSTRAP_UNREQUESTED;
}

static bool is_veto(enum founding_verdict verdict)
{
	return verdict != FOUNDING_CLEAR && verdict != FOUNDING_AWAITS_REQUEST;
}

enum founding_verdict lock_founding_judge(enum founding_stage stage, const struct founding_evidence *evidence)
{
	if (stage == FOUNDING_OVER)
		return FOUNDING_CLEAR;
	if (stage == FOUNDING_SUSPENDED)
		return evidence->has_silent_peer && !evidence->has_rival ? FOUNDING_AWAITS_PEER : FOUNDING_CLEAR;
	if (evidence->has_silent_peer)
		return FOUNDING_AWAITS_PEER;
	if (evidence->has_unreached_server)
		return FOUNDING_AWAITS_SERVER;
	if (evidence->nodes < evidence->options.replicas)
		return FOUNDING_AWAITS_NODES;
	if (evidence->options.only_discovers && !evidence->has_met_other)
		return FOUNDING_AWAITS_DISCOVERY;
	return requested_mode(&evidence->options) == BOOTSTRAP_NEVER ? FOUNDING_AWAITS_REQUEST : FOUNDING_CLEAR;
}

void lock_founding_init(struct lock_founding *founding, struct lock_server *server, struct group *group)
{
	struct group_status status;

	*founding = (struct lock_founding){.server = server, .group = group};
	group_status_unhashed(group, &status);
	if (status.voters == 1 && group_role(group).is_voter && server->record.is_founder && !server->record.is_named)
		lock_server_suspend(server);
}

enum founding_stage lock_founding_stage(const struct lock_founding *founding)
{
	const struct group_role role = group_role(founding->group);

	if (id_is_zero(&role.lineage))
		return FOUNDING_NEW;
	return founding->server->is_suspended ? FOUNDING_SUSPENDED : FOUNDING_OVER;
}

void lock_founding_check(struct lock_founding *founding, msec now, const struct founding_evidence *evidence)
{
	enum founding_verdict verdict = lock_founding_judge(lock_founding_stage(founding), evidence);
	bool only_joins = founding->server->record.has_left || evidence->options.has_other_secret;

	/* A suspended server whose directory was removed is also new. */
	if (founding->server->is_suspended && lock_founding_judge(FOUNDING_SUSPENDED, evidence) == FOUNDING_CLEAR)
		lock_server_resume(founding->server, now, evidence->has_rival);
	group_role_set_bootstrap(founding->group, now, only_joins ? BOOTSTRAP_NEVER : requested_mode(&evidence->options));
	if (is_veto(verdict) != is_veto(founding->verdict))
		group_role_veto_bootstrap(founding->group, now, is_veto(verdict));
	founding->verdict = verdict;
}
