/*
 * status.h - prints a group's status for the `status`, `members` and `leader` subcommands, or waits for a condition on it.
 */
#ifndef CMD_CLIENT_STATUS_H
#define CMD_CLIENT_STATUS_H

#include "program/client/remote.h"

enum status_shown { STATUS_WHOLE, STATUS_MEMBERS, STATUS_LEADER };

struct status_options {
	const struct common *common;
	enum status_shown shown;
	bool is_local;                   /* skip the linearizable read that confirms that the member is up to date */
	bool follows;                    /* print it again whenever it changes */
};

/* Exits with status 64 if -o names an unknown column. Call it before contacting the network. */
void status_check(const struct status_options *options);
/* remote: found with is_local and is_persistent. Returns the exit status, which is 1 if the group has no leader. */
int status_show(const struct status_options *options, struct remote *remote);

struct status_condition {     /* all conditions must hold */
	bool leader;
	const char *leader_is; /* host name, id prefix or address of the leader; NULL: any */
	uint64_t members;     /* minimum number of members that are up; 0: any */
	uint64_t committed;   /* minimum index or version; 0: any */
};

/* remote: found with is_persistent and without is_local. Returns the exit status. */
int status_await(const struct status_condition *condition, struct remote *remote);

#endif
