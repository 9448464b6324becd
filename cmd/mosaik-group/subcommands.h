/*
 * subcommands.h - the functions in the table of settings.c. Each takes its operands, of which the first is the group, and
 * returns the exit status.
 */
#ifndef GROUP_SUBCOMMANDS_H
#define GROUP_SUBCOMMANDS_H

#include "program/kinds/repair.h"
#include "cmd/mosaik-group/settings.h"

struct invocation {
	const struct group_settings *settings;
	const char *group;
	char **operand;                /* after the group; ends with NULL */
	int count;
};

/* Calls remote_find for the invocation's group. wanted: what differs from the command line; the settings fill in the rest. */
struct remote *invocation_find(const struct invocation *invocation, struct remote_wanted wanted);
struct repair invocation_repair(const struct invocation *invocation);   /* borrows from the invocation */

typedef int subcommand_run(const struct invocation *invocation);

struct group_row {
	struct subcommand row;
	subcommand_run *run;
	enum { GROUP_ALONE, GROUP_AND_MORE, GROUP_NOT_NAMED } operands;   /* NOT_NAMED: invocation.group is NULL, or a mistake */
	bool endless;                  /* no deadline unless -W says so */
};

subcommand_run join_run;
subcommand_run propose_run;
subcommand_run query_run;
subcommand_run log_run;
subcommand_run status_run;         /* status, members, leader */
subcommand_run members_run;
subcommand_run leader_run;
subcommand_run wait_run;
subcommand_run lock_run;
subcommand_run lock_free_run;      /* declare-dead without a PEER */
subcommand_run declare_dead_run;
subcommand_run recover_run;
subcommand_run drop_run;
subcommand_run resolve_run;
subcommand_run dump_run;
subcommand_run locks_run;

/* Exits with status 64 unless the operands after "lock" are a name and a command. */
void lock_check_usage(const struct common *common, int count, char **operand);

#endif
