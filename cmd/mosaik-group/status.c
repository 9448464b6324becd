/*
 * status.c - status, members and leader print a member's view of its group, once or on every change (--follow). wait blocks
 * until there is a leader, enough members or a committed index, even if the group does not exist yet.
 */
#include "program/client/status.h"
#include "program/locks/lock_service.h"
#include "cmd/mosaik-group/subcommands.h"

static int show(const struct invocation *invocation, enum status_shown shown)
{
	const struct group_settings *settings = invocation->settings;
	const struct status_options request = {.common = &settings->common,
		.shown = shown,
		.is_local = settings->local,
		.follows = settings->follow};

	if (!settings->locks)
		return repair_status(invocation_repair(invocation), shown);
	status_check(&request);
	struct remote *remote = remote_find(&(struct remote_wanted){.common = &settings->common,
		.kind = LOCK_GROUP_KIND,
		.name = LOCK_GROUP_NAME,
		.history = settings->history,
		.missing = "no lock server can be reached",
		.target = TARGET_SEED,
		.is_brief = true,
		.waiting = WAITS_FOR_FAILOVER});

	return remote_free(remote, status_show(&request, remote));
}

int status_run(const struct invocation *invocation)
{
	return show(invocation, STATUS_WHOLE);
}

int members_run(const struct invocation *invocation)
{
	return show(invocation, STATUS_MEMBERS);
}

int leader_run(const struct invocation *invocation)
{
	return show(invocation, STATUS_LEADER);
}

int wait_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	const struct status_condition awaited = {.leader = settings->leader,
		.leader_is = settings->leader_is,
		.members = settings->members,
		.committed = settings->committed};
	struct remote *remote;

	if (!settings->leader && !settings->leader_is && settings->members == 0 && settings->committed == 0)
		usage_error("wait needs a condition: --leader, --leader-is PEER, --members N or --committed INDEX");
	remote = invocation_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_GROUP, .is_brief = true});
	return remote_free(remote, status_await(&awaited, remote));
}
