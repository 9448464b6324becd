/*
 * leader_command.c - see leader_command.h.
 */
#include "cmd/mosaik-group/leader_command.h"

#include "program/host/applier.h"

#define LEASE 3000      /* msec for which the command outlives a member that hangs */
#define RENEW_EVERY 500 /* msec */

static bool should_run(const struct leader_command *self, const struct participant *participant)
{
	return self->argv && !self->is_over && participant->group && group_leads(participant->group) &&
		!group_redirects(participant->group);
}

static bool has_lease(const struct leader_command *self)
{
	return self->command.phase == LEASE_SUPERVISOR_RUNNING && !self->command.is_stopped;
}

static void start(struct leader_command *self, const struct participant *participant, msec now)
{
	const struct bytes no_input = bytes_of_text("");
	const struct guardian_options options = {.argv = self->argv,
		.input = &no_input,
		.lease_until = guardian_clock() + LEASE,
		.grace = self->grace};

	applier_set_environment(participant);
	self->renew_at = now + RENEW_EVERY;
	lease_supervisor_start(&self->command, runtime_loop(participant->session->runtime), &options);
}

bool leader_command_turn(struct leader_command *self, const struct participant *participant, msec now, int *status)
{
	struct lease_supervisor *command = &self->command;

	if (command->phase == LEASE_SUPERVISOR_IDLE && should_run(self, participant))
		start(self, participant, now);
	if (lease_supervisor_turn(command)) {
		lease_supervisor_close(command);
		if (!command->is_stopped && !command->end.lease_was_over) {
			*status = command->end.status;
			self->is_over = true;
			return true;
		}
		if (!self->is_over)
			warn("'%s' was stopped, because this member lost its leadership or was suspended", self->argv[0]);
	}
	if (!should_run(self, participant)) {
		lease_supervisor_stop(command);
	} else if (has_lease(self) && now >= self->renew_at) {
		lease_supervisor_renew(command, guardian_clock() + LEASE);
		self->renew_at = now + RENEW_EVERY;
	}
	return false;
}

bool leader_command_is_due(const struct leader_command *self, const struct participant *participant)
{
	return should_run(self, participant) ? self->command.phase == LEASE_SUPERVISOR_IDLE : has_lease(self);
}

msec leader_command_deadline(const struct leader_command *self)
{
	return has_lease(self) ? self->renew_at : MSEC_NEVER;
}

bool leader_command_stop(struct leader_command *self)
{
	self->is_over = true;
	lease_supervisor_stop(&self->command);
	return self->command.phase == LEASE_SUPERVISOR_IDLE;
}

void leader_command_close(struct leader_command *self)
{
	lease_supervisor_close(&self->command);
}
