/*
 * subcommands.h - the subcommands of mosaik-access.
 */
#ifndef ACCESS_SUBCOMMANDS_H
#define ACCESS_SUBCOMMANDS_H

#include "cmd/mosaik-access/settings.h"

/* operand: those after the subcommand, as many as its row allows, followed by NULL. Returns the exit status. */
typedef int subcommand_run(const struct access_settings *settings, char **operand);

struct access_row {
	struct subcommand row;
	subcommand_run *run;
	int operands_min, operands_max;
	const char *needs; /* for the error if they are missing */
};

subcommand_run init_run, issue_run;
subcommand_run invite_run, join_run;
subcommand_run hosts_run, enforce_run, revoke_run;

#endif
