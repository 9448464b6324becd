/*
 * lease_supervisor.c - see lease_supervisor.h.
 */
#include "program/lease/lease_supervisor.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/check.h"
#include "program/lease/guardian_job.h"
#include "program/stdio/command.h"
#include "program/options/exit.h"
#include "io/os/stdio.h"
#include "io/os/terminal.h"

static void on_readable(void *supervisor)
{
	struct lease_supervisor *self = supervisor;

	self->is_readable = true;
}

void lease_supervisor_start(struct lease_supervisor *self, struct uv_loop_s *loop, const struct guardian_options *options)
{
	ASSERT(self->phase == LEASE_SUPERVISOR_IDLE);
	if (self->is_guardian_idle && !guardian_job_send(self->guardian.orders, options))
		lease_supervisor_close(self);
	*self = (struct lease_supervisor){.phase = LEASE_SUPERVISOR_RUNNING,
		.guardian = self->guardian,
		.reports = self->reports,
		.is_readable = true,
		.lease_until = options->lease_until};
	if (self->reports)
		return;
	if (guardian_start(options, &self->guardian) == OK) {
		self->reports = input_open(loop, self->guardian.reports, on_readable, self);
		return;
	}
	(void)command_failed(options->argv[0]);
	self->phase = LEASE_SUPERVISOR_ENDED;
	self->end = (struct guardian_end){.status = EXIT_WRAPPER, .was_not_started = true};
}

void lease_supervisor_start_unguarded(struct lease_supervisor *self, struct runtime *runtime, char *const *argv)
{
	self->child = command_start(runtime, argv, NULL, &self->end.status);
	self->phase = self->child ? LEASE_SUPERVISOR_RUNNING : LEASE_SUPERVISOR_ENDED;
}

/* The write fails if the guardian has just exited; its report is then already in the pipe. */
static void send_order(const struct lease_supervisor *self, const struct guardian_order *order)
{
	(void)!write(self->guardian.orders, order, sizeof *order);
}

void lease_supervisor_renew(struct lease_supervisor *self, msec lease_until)
{
	if (self->phase == LEASE_SUPERVISOR_RUNNING && self->reports && !self->is_stopped && lease_until != self->lease_until)
		send_order(self, &(struct guardian_order){.lease_until = msec_max(lease_until, 1)});
	self->lease_until = lease_until;
}

void lease_supervisor_stop(struct lease_supervisor *self)
{
	if (self->child && !self->is_stopped)
		child_signal(self->child, SIGTERM);
	lease_supervisor_renew(self, 0);
	self->is_stopped = true;
}

static void handle_report(struct lease_supervisor *self, struct guardian_report *report)
{
	switch (report->event) {
	case GUARDIAN_STARTED:
		self->group = report->detail;
		break;
	case GUARDIAN_EXEC_FAILED:
		self->end.was_not_started = true;
		break;
	case GUARDIAN_STOPPED:
		if (terminal_command_stopped(self->group, report->detail))
			send_order(self, &(struct guardian_order){.signal = SIGCONT});
		break;
	case GUARDIAN_CANNOT_END:
		self->cannot_end = true;
		break;
	case GUARDIAN_ENDED:
		report->end.was_not_started |= self->end.was_not_started;
		self->phase = LEASE_SUPERVISOR_ENDED;
		self->end = report->end;
		self->is_guardian_idle = report->is_idle;
		break;
	}
}

static void read_report(struct lease_supervisor *self)
{
	struct guardian_report report = {0};
	size_t size = 0;
	enum stdio_status status = input_read(self->reports, (uint8_t *)&report, sizeof report, &size);

	if (status == STDIO_AGAIN) {
		self->is_readable = false;
	} else if (status == STDIO_OK && size == sizeof report) {
		handle_report(self, &report);
	} else {
		/* The guardian has died. Repeat what its kill switch does, for kernels without O_ASYNC on pipes. */
		if (self->group > 0)
			(void)kill(-self->group, SIGKILL);
		self->phase = LEASE_SUPERVISOR_ENDED;
		self->end = (struct guardian_end){.status = EXIT_WRAPPER, .unknown = true};
	}
}

bool lease_supervisor_turn(struct lease_supervisor *self)
{
	while (self->phase == LEASE_SUPERVISOR_RUNNING && self->is_readable)
		read_report(self);
	if (self->child && child_has_ended(self->child, &self->end.status))
		self->phase = LEASE_SUPERVISOR_ENDED;
	if (self->phase == LEASE_SUPERVISOR_RUNNING && self->signal != 0) {
		self->forwarded = self->signal;
		if (self->child)
			child_signal(self->child, self->signal);
		else
			send_order(self, &(struct guardian_order){.signal = self->signal});
	}
	self->signal = 0;
	return self->phase == LEASE_SUPERVISOR_ENDED;
}

void lease_supervisor_run(struct lease_supervisor *self, struct remote *remote, msec (*renew)(void *holder), void *holder)
{
	remote_deadline(remote, MSEC_NEVER);
	remote_set_idempotent(remote, true);
	remote_capture_signals(remote, &self->signal);
	remote_set_supervising(remote, true);
	while (!lease_supervisor_turn(self)) {
		msec due = renew ? renew(holder) : MSEC_NEVER;

		if (remote_is_denied(remote))
			lease_supervisor_stop(self);   /* no renewal can succeed any more */
		(void)remote_wait(remote, true, lease_supervisor_loop_time(remote, due));
	}
	remote_set_supervising(remote, false);
}

bool lease_supervisor_dismiss(struct lease_supervisor *self, bool spares)
{
	enum stdio_status status = STDIO_OK;
	struct guardian_report report;
	size_t size;

	ASSERT(self->phase == LEASE_SUPERVISOR_ENDED);
	if (self->is_guardian_idle)
		return true;
	if (self->reports && self->guardian.orders >= 0) {
		if (spares)
			send_order(self, &(struct guardian_order){.spares = true});
		close(self->guardian.orders);
		self->guardian.orders = -1;
	}
	while (self->reports && status == STDIO_OK)
		status = input_read(self->reports, (uint8_t *)&report, sizeof report, &size);
	return status != STDIO_AGAIN;
}

void lease_supervisor_close(struct lease_supervisor *self)
{
	if (self->reports) {
		input_close(self->reports);
		if (self->guardian.orders >= 0)
			close(self->guardian.orders); /* ends the lease of processes that were not spared */
		close(self->guardian.reports);
		while (waitpid(self->guardian.pid, NULL, 0) < 0 && errno == EINTR)
			continue;
	}
	child_free(self->child);
	self->child = NULL;
	self->reports = NULL;
	self->is_guardian_idle = false;
	self->phase = LEASE_SUPERVISOR_IDLE;
}

void lease_supervisor_release(struct lease_supervisor *self)
{
	if (!self->is_guardian_idle)
		lease_supervisor_close(self);
	self->phase = LEASE_SUPERVISOR_IDLE;
}

msec lease_supervisor_loop_time(const struct remote *remote, msec at)
{
	return at == MSEC_NEVER ? at : remote_now(remote) + msec_max(at - guardian_clock(), 0);
}
