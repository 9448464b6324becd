/*
 * mosaik-group - consensus from the shell: be a member, ask a member from outside, or run a command under a lock.
 */
#include <string.h>

#include "cmd/shared/locks/lock_recover.h"
#include "cmd/mosaik-group/settings.h"
#include "cmd/mosaik-group/subcommands.h"
#include "cmd/shared/options/exit.h"
#include "cmd/shared/options/group_name.h"
#include "stores/locks/lock_carryover.h"

static const struct group_route {
	const char *name;
	subcommand_run *run;
	bool endless;            /* no deadline unless -W says so */
	bool only_group;         /* takes no other operand */
} routes[] = {
	{"join", join_run, true, false},
	{"propose", propose_run, false, false},
	{"query", query_run, false, false},
	{"log", log_run, false, true},
	{"status", status_run, false, true},
	{"members", members_run, false, true},
	{"leader", leader_run, false, true},
	{"wait", wait_run, false, true},
	{"lock", lock_run, true, false},
	{"declare-dead", declare_dead_run, false, false},
	{"recover", recover_run, false, false},
	{"drop", drop_run, false, true},
	{"resolve", resolve_run, false, true},
	{"dump", NULL, false, false},
	{"locks", NULL, false, false},
};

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

static const struct group_route *route_of(const char *name)
{
	const struct group_route *route = routes;

	while (strcmp(route->name, name) != 0)
		route++;   /* the name is there: options_subcommand has found it in a table with the same names */
	return route;
}

static int lock_recover_run(const struct group_settings *settings)
{
	if (settings->new_key)
		usage_error("recover --locks: --new-key does not apply, because the lock history starts empty");
	return lock_recover(&(struct lock_recover_options){.common = &settings->common, .data = settings->data,
		.grace = settings->has_grace ? &settings->grace : NULL, .from_survivors = settings->from_survivors});
}

static int run(struct group_settings *settings, int count, char **operand)
{
	const char *name = options_subcommand(&command, &settings->common, count > 0 ? operand[0] : NULL)->name;
	const struct group_route *route = route_of(name);
	struct invocation invocation = {.settings = settings, .group = operand[1], .operand = operand + 2, .count = count - 2};

	if (strcmp(name, "dump") == 0)
		return dump_run(settings, count - 1);
	settings->common.json = settings->common.json || settings->common.framing == FRAMING_JSON;
	if (strcmp(name, "locks") == 0)
		return locks_run(settings, count - 1);
	settings->has_grace = settings->grace != GRACE_NOT_GIVEN;
	if (!settings->has_grace)
		settings->grace = LOCK_GRACE_DEFAULT;
	if (settings->has_grace && route->run == recover_run && !settings->locks)
		usage_error("recover takes --grace only with --locks");
	if ((route->endless || settings->follow) && !settings->common.has_timeout)
		settings->common.timeout = MSEC_NEVER;
	if (settings->locks && count > 1)
		usage_error("unexpected operand '%s': --locks replaces the group name", operand[1]);
	if (settings->locks)
		return route->run == recover_run ? lock_recover_run(settings) : route->run(&invocation);
	if (count < 2)
		usage_error("%s: missing operand: GROUP", route->name);
	group_name_check("group", invocation.group);
	if (route->only_group && count > 2)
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
