/*
 * leader_command.c - see leader_command.h.
 */
#include "cmd/mosaik-group/leader_command.h"

#include "cmd/io/command.h"
#include "cmd/lease/guardian.h"
#include "cmd/machine/applier.h"

#define LEASE 3000      /* msec for which the command outlives a member that hangs */
#define RENEW_EVERY 500 /* msec */

static bool should_run(const struct leader_command *self, const struct participant *participant)
{
	return self->argv && !self->is_over && participant->group && group_leads(participant->group) &&
		!group_redirects(participant->group);
}

static void revoke_lease(struct leader_command *self)
{
	if (self->guardian && !self->is_revoked)
		guardian_renew(self->guardian, 0);
	self->is_revoked = true;
}

static bool start(struct leader_command *self, const struct participant *participant, msec now)
{
	const struct bytes no_input = bytes_of_text("");
	const struct guardian_options options = {.argv = self->argv,
		.input = &no_input,
		.lease_until = guardian_clock() + LEASE,
		.grace = self->grace};

	applier_set_environment(participant);
	self->is_revoked = false;
	self->renew_at = now + RENEW_EVERY;
	return guardian_start(runtime_loop(participant->session->runtime), &options, &self->guardian) == OK;
}

bool leader_command_turn(struct leader_command *self, const struct participant *participant, msec now, int *status)
{
	struct guardian_end end;

	if (self->guardian && guardian_has_ended(self->guardian, &end)) {
		leader_command_close(self);
		if (!self->is_revoked && !end.lease_was_over) {
			*status = end.unknown ? EXIT_WRAPPER : end.status;
			self->is_over = true;
			return true;
		}
		if (!self->is_over)
			warn("'%s' was stopped, because this member lost its leadership or was suspended", self->argv[0]);
	}
	if (!should_run(self, participant)) {
		revoke_lease(self);
	} else if (!self->guardian && !start(self, participant, now)) {
		*status = command_failed(self->argv[0]);
		self->is_over = true;
		return true;
	} else if (!self->is_revoked && now >= self->renew_at) {
		guardian_renew(self->guardian, guardian_clock() + LEASE);
		self->renew_at = now + RENEW_EVERY;
	}
	return false;
}

bool leader_command_is_due(const struct leader_command *self, const struct participant *participant)
{
	return should_run(self, participant) ? !self->guardian : self->guardian && !self->is_revoked;
}

msec leader_command_deadline(const struct leader_command *self)
{
	return self->guardian && !self->is_revoked ? self->renew_at : MSEC_NEVER;
}

bool leader_command_stop(struct leader_command *self)
{
	self->is_over = true;
	revoke_lease(self);
	return !self->guardian;
}

void leader_command_close(struct leader_command *self)
{
	guardian_free(self->guardian);
	self->guardian = NULL;
}
