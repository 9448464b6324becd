/*
 * mosaik-group - consensus from the shell: be a member, ask a member from outside, or run a command under a lock.
 */
#include "program/locks/lock_recover.h"
#include "cmd/mosaik-group/settings.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/options/group_name.h"
#include "stores/locks/lock_carryover.h"

struct remote *invocation_find(const struct invocation *invocation, struct remote_wanted wanted)
{
	const struct group_settings *settings = invocation->settings;

	wanted.common = wanted.common ? wanted.common : &settings->common;
	wanted.kind = "group";
	wanted.name = invocation->group;
	wanted.key_path = settings->key_path;
	wanted.id = settings->id;
	wanted.history = settings->history;
	wanted.target = settings->local ? TARGET_SEED : wanted.target;
	return remote_find(&wanted);
}

static int lock_recover_run(const struct group_settings *settings)
{
	return lock_recover(&(struct lock_recover_options){.common = &settings->common, .data = settings->data,
		.grace = settings->given_grace != GRACE_NOT_GIVEN ? &settings->grace : NULL,
		.from_survivors = settings->from_survivors});
}

static int run(struct group_settings *settings, int count, char **operand)
{
	const struct group_row *route = (const void *)options_subcommand(&command, operand[0]);
	struct invocation invocation = {.settings = settings, .group = operand[1], .operand = operand + 2, .count = count - 2};

	settings->common.json = settings->common.json || settings->common.framing == FRAMING_JSON;
	if (route->operands == GROUP_NOT_NAMED)
		return route->run(&invocation);
	settings->grace = settings->given_grace != GRACE_NOT_GIVEN ? settings->given_grace : LOCK_GRACE_DEFAULT;
	if ((route->endless || settings->follow) && !settings->common.has_timeout)
		settings->common.timeout = MSEC_NEVER;
	if ((settings->locks || settings->subject == SUBJECT_POOL) && count > 1)
		usage_error("unexpected operand '%s': --%s replaces the group name", operand[1], settings->locks ? "locks" : "pool");
	if (settings->subject == SUBJECT_POOL)
		return route->run(&invocation);
	if (settings->locks)
		return route->run == recover_run ? lock_recover_run(settings) : route->run(&invocation);
	if (route->run == lock_run)
		lock_check_usage(&settings->common, count - 1, operand + 1);
	if (count < 2)
		usage_error("%s: missing operand: GROUP", route->row.name);
	group_name_check("group", invocation.group);
	if (route->operands == GROUP_ALONE && count > 2)
		usage_error("unexpected operand '%s'", operand[2]);
	return route->run(&invocation);
}

int main(int argc, char **argv)
{
	struct group_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	int status = run(&settings, argc - first, argv + first);

	options_free(&command, &settings);
	return status;
}
