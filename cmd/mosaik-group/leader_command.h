/*
 * leader_command.h - join --while-leader: runs a command while this member is the leader.
 *
 * A guardian (program/lease/guardian.h) runs the command, so it is also stopped if this process hangs or is killed. This is not
 * mutual exclusion: a new leader does not wait for the command of the old one.
 */
#ifndef GROUP_LEADER_COMMAND_H
#define GROUP_LEADER_COMMAND_H

#include "program/lease/lease_supervisor.h"
#include "program/host/participant.h"

struct leader_command {            /* the owner sets the first two members, and zeroes the others */
	char *const *argv;         /* borrowed; NULL: there is no command, and all functions do nothing */
	msec grace;                /* from SIGTERM to SIGKILL */
	struct lease_supervisor command;
	msec renew_at;
	bool is_over;              /* it is not started again */
};

/* Starts or stops the command. Returns true, with the exit status, if it has exited by itself or cannot be started. */
bool leader_command_turn(struct leader_command *self, const struct participant *participant, msec now, int *status);
/* Returns whether leadership has changed since the last turn. */
bool leader_command_is_due(const struct leader_command *self, const struct participant *participant);
msec leader_command_deadline(const struct leader_command *self);
/* Stops the command for good. Returns whether it has ended; otherwise a turn follows when it has. */
bool leader_command_stop(struct leader_command *self);
void leader_command_close(struct leader_command *self); /* blocks until it has ended */

#endif
