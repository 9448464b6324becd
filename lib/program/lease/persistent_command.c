/*
 * persistent_command.c - see persistent_command.h.
 */
#include "program/lease/persistent_command.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/queue.h"
#include "core/base/text.h"
#include "program/lease/lease_supervisor.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "program/stdio/command.h"
#include "io/os/stdio.h"

#define FIRST_REPLY_WITHIN 5000   /* msec until the warning */
#define READ_SIZE 4096
#define REPLY_MAX (4u << 20)      /* bytes */
#define SHOWN_MAX 200             /* bytes of a reply in a message */

struct pending_job {
	uint64_t id;
	bool again;
	struct blob *data;
	bool was_sent_early;   /* before the reply to its predecessor */
	size_t request_size;   /* bytes, once it is sent */
};

struct persistent_command {
	struct uv_loop_s *loop;
	char *const *argv;
	enum worker_protocol protocol;
	msec grace;
	const int *errors;
	struct buffer *result;

	struct lease_supervisor process;
	int to, from;
	struct output *output;   /* NULL: its stdin is closed */
	struct input *input;
	struct buffer received;
	bool is_readable;
	bool has_replied;
	msec retire_at;          /* it gets no more jobs, and SIGTERM at this time; MSEC_NEVER: it is in service */

	struct queue jobs;       /* struct pending_job, the oldest first */
	size_t sent;             /* the first jobs, which this process has got */
	int stop_signal;         /* since the last start; 0: none */
	/* Of the oldest job. ANSWERED: it is decided by a valid reply, and the process has more jobs. */
	enum { STAGE_IDLE, STAGE_UNSENT, STAGE_SENT, STAGE_ANSWERED, STAGE_DECIDED } stage;
	struct buffer request;
	msec lease_until, warn_at;
	struct guardian_end end;
	char failure[SHOWN_MAX + 160];
	struct worker_failure reply;
};

static bool may_warn = true;   /* until any process has replied, or the warning was printed */

/* ---- jobs ---- */

static size_t job_count(const struct persistent_command *self)
{
	return self->jobs.count - self->jobs.first;
}

static struct pending_job *job_at(const struct persistent_command *self, size_t n)
{
	ASSERT(n < job_count(self));
	return (struct pending_job *)self->jobs.item + self->jobs.first + n;
}

static void drop_oldest(struct persistent_command *self)
{
	struct pending_job job;

	if (queue_take(&self->jobs, &job, sizeof job))
		blob_drop(job.data);
	self->sent -= self->sent > 0;
}

static void send_jobs(struct persistent_command *self, size_t count)
{
	for (; self->sent < count; self->sent++) {
		struct pending_job *job = job_at(self, self->sent);

		worker_protocol_request(self->protocol, &(struct worker_job){job->id, job->again, blob_bytes(job->data)},
			&self->request);
		output_put(self->output, buffer_bytes(&self->request));
		job->request_size = self->request.size;
		job->was_sent_early = self->sent > 0;
	}
}

static bool are_requests_unread(const struct persistent_command *self)
{
	size_t size = 0;

	for (size_t n = 0; n < self->sent; n++)
		size += job_at(self, n)->request_size;
	return output_pending(self->output) + output_unread(self->output) >= size;
}

/* The oldest job has ended. */
static void begin_next(struct persistent_command *self)
{
	drop_oldest(self);
	if (job_count(self) == 0) {
		self->stage = STAGE_IDLE;
	} else if (self->sent > 0) {
		self->stage = STAGE_SENT;
		self->lease_until = MSEC_NEVER; /* that of the previous job must not fail this one */
	} else if (self->stop_signal != 0) {
		self->stage = STAGE_DECIDED;
		self->end = (struct guardian_end){.status = 128 + self->stop_signal, .was_not_started = true};
	} else {
		self->stage = self->end.was_not_started && !self->end.lease_was_over ? STAGE_DECIDED : STAGE_UNSENT;
	}
}

/* ---- replies ---- */

static void retire(struct persistent_command *self, msec within)
{
	self->retire_at = msec_min(self->retire_at, msec_after(guardian_clock(), within));
	lease_supervisor_renew(&self->process, msec_min(self->process.lease_until, self->retire_at));
}

static void forget_reply(struct persistent_command *self)
{
	self->reply = (struct worker_failure){.error_size = 0};
}

static void on_reply(struct persistent_command *self, struct bytes line)
{
	uint64_t id = job_at(self, 0)->id;
	enum worker_reply reply = line.size > REPLY_MAX ? WORKER_REPLY_WRONG
							: worker_protocol_parse(self->protocol, line, id, &self->reply);
	char shown[SHOWN_MAX + 1] = "", expected[WORKER_EXAMPLE_SIZE];

	may_warn = false;
	self->has_replied = true;
	self->stage = STAGE_DECIDED;
	self->end = (struct guardian_end){.lease_was_over = guardian_clock() >= self->lease_until};
	if (reply == WORKER_REPLY_WRONG || self->end.lease_was_over) {
		forget_reply(self);
		retire(self, 0);
	} else if (self->sent > 1) {
		self->stage = STAGE_ANSWERED;
	}
	if (reply == WORKER_REPLY_OK && self->result != NULL) {
		buffer_clear(self->result);
		worker_protocol_result(self->protocol, line, self->result);
	}
	if (reply == WORKER_REPLY_OK)
		return;
	text_escape_into(line, ESCAPE_MESSAGE, shown, sizeof shown);
	self->end.status = reply == WORKER_REPLY_FAILED ? EXIT_NO : EXIT_PROTOCOL;
	worker_protocol_example(self->protocol, id, expected);
	if (reply == WORKER_REPLY_FAILED)
		snprintf(self->failure, sizeof self->failure, "the command replied '%s'", shown);
	else
		snprintf(self->failure, sizeof self->failure,
			"the command printed '%s' instead of '%s' (other output belongs on stderr)", shown, expected);
}

/* Returns whether more may be readable. After an exit, input_read is bypassed, because it can defer a read to the next turn. */
static bool read_more(struct persistent_command *self)
{
	uint8_t chunk[READ_SIZE];
	size_t size = 0;

	if (self->process.phase == LEASE_SUPERVISOR_ENDED) {
		ssize_t got = read(self->from, chunk, sizeof chunk);

		size = got > 0 ? (size_t)got : 0;
	} else if (self->is_readable) {
		enum stdio_status status = input_read(self->input, chunk, sizeof chunk, &size);

		self->is_readable = status == STDIO_OK;
		if (status == STDIO_END || status == STDIO_FAILED)
			retire(self, self->grace);
	}
	buffer_append(&self->received, bytes_of(chunk, size));
	return size > 0;
}

static void exchange(struct persistent_command *self)
{
	struct buffer *received = &self->received;

	if (output_flush(self->output) == STDIO_END)
		retire(self, self->grace);
	do {
		struct bytes rest = buffer_bytes(received), line = text_take(&rest, "\n");

		if (line.size < received->size || line.size > REPLY_MAX) {
			on_reply(self, line);
			buffer_drop_front(received, received->size - rest.size);
		}
	} while (self->stage == STAGE_SENT && read_more(self));
}

/* ---- the process ---- */

static void on_ready(void *command)
{
	struct persistent_command *self = command;

	self->is_readable = true;
}

static bool spawn(struct persistent_command *self)
{
	int to[2] = {-1, -1}, from[2];

	if (pipe2(to, O_CLOEXEC) != 0 || pipe2(from, O_CLOEXEC) != 0) {
		self->end = (struct guardian_end){.status = command_failed(self->argv[0]), .was_not_started = true};
		for (size_t i = 0; i < 2 && to[i] >= 0; i++)
			close(to[i]);
		return false;
	}
	lease_supervisor_start(&self->process, self->loop,
		&(struct guardian_options){.argv = self->argv,
			.pipes = (int[]){to[0], from[1]},
			.errors = self->errors,
			.lease_until = self->lease_until,
			.grace = self->grace,
			.has_strict_grace = true});
	close(to[0]);
	close(from[1]);
	self->to = to[1];
	self->from = from[0];
	(void)fcntl(self->from, F_SETFL, O_NONBLOCK);
	self->output = output_open(self->loop, self->to, on_ready, self);
	self->input = input_open(self->loop, self->from, on_ready, self);
	self->is_readable = true;
	self->has_replied = false;
	self->warn_at = guardian_clock() + FIRST_REPLY_WITHIN;
	return true;
}

static void release_process(struct persistent_command *self)
{
	if (self->output && self->sent > 0 && !are_requests_unread(self))
		for (size_t n = 0; n < self->sent; n++)
			job_at(self, n)->again = true;
	self->sent = 0;
	persistent_command_close(self);
	lease_supervisor_close(&self->process);
	input_close(self->input);
	close(self->from);
	buffer_clear(&self->received);
	self->retire_at = MSEC_NEVER;
}

/* A new process that reads nothing fails its job, or else it would be restarted forever. */
static void on_exit_without_reply(struct persistent_command *self)
{
	bool may_be_unstarted = job_at(self, 0)->was_sent_early && guardian_clock() < self->lease_until;

	if (self->has_replied && self->process.forwarded == 0 && (may_be_unstarted || are_requests_unread(self))) {
		self->stage = STAGE_UNSENT;
		return;
	}
	self->stage = STAGE_DECIDED;
	self->end = self->process.end;
	forget_reply(self);
	if (self->end.lease_was_over && self->retire_at <= msec_min(guardian_clock(), self->lease_until)) {
		self->end = (struct guardian_end){.status = EXIT_PROTOCOL};
		snprintf(self->failure, sizeof self->failure, "the command closed its stdin or stdout without a reply");
	} else if (!self->end.was_not_started) {
		snprintf(self->failure, sizeof self->failure, "the command exited with status %d without a reply",
			self->end.status);
		self->end.status = self->end.status != 0 ? self->end.status : EXIT_PROTOCOL;
	}
}

/* Returns whether the process has been released. */
static bool advance(struct persistent_command *self)
{
	bool has_ended;

	if (self->stage == STAGE_UNSENT && self->retire_at == MSEC_NEVER) {
		self->stage = self->output || spawn(self) ? STAGE_SENT : STAGE_DECIDED;
		if (self->stage == STAGE_SENT)
			send_jobs(self, 1);
	}
	if (self->stage == STAGE_SENT && self->retire_at == MSEC_NEVER && self->stop_signal == 0)
		send_jobs(self, job_count(self));
	has_ended = lease_supervisor_turn(&self->process);
	if (self->stage == STAGE_SENT)
		exchange(self);
	if (self->stage == STAGE_ANSWERED)
		return false; /* the pipe may hold more replies */
	if (has_ended && self->stage == STAGE_SENT)
		on_exit_without_reply(self);
	if (has_ended)
		release_process(self);
	return has_ended;
}

struct persistent_command *persistent_command_new(struct uv_loop_s *loop, char *const *argv, enum worker_protocol protocol,
	msec grace)
{
	struct persistent_command *self = memory_new(sizeof *self);

	ASSERT(protocol != WORKER_NONE && grace != MSEC_NEVER);
	*self = (struct persistent_command){.loop = loop,
		.argv = argv,
		.protocol = protocol,
		.grace = grace,
		.retire_at = MSEC_NEVER};
	return self;
}

void persistent_command_capture(struct persistent_command *self, const int *errors, struct buffer *result)
{
	self->errors = errors;
	self->result = result;
}

void persistent_command_close(struct persistent_command *self)
{
	if (!self || !self->output)
		return;
	output_close(self->output);
	self->output = NULL;
	close(self->to);
	retire(self, self->grace);
	if (self->stage == STAGE_SENT)
		self->stage = STAGE_IDLE;
}

void persistent_command_free(struct persistent_command *self)
{
	siginfo_t info;

	if (!self)
		return;
	persistent_command_close(self);
	while (self->process.phase == LEASE_SUPERVISOR_RUNNING &&
		waitid(P_PID, (id_t)self->process.guardian.pid, &info, WEXITED | WNOWAIT) != 0 && errno == EINTR)
		continue;
	if (self->process.phase != LEASE_SUPERVISOR_IDLE)
		release_process(self);
	while (job_count(self) > 0)
		drop_oldest(self);
	queue_fini(&self->jobs);
	buffer_fini(&self->received);
	buffer_fini(&self->request);
	memory_free(self);
}

void persistent_command_start(struct persistent_command *self, const struct worker_job *job, msec lease_until)
{
	ASSERT(self->stage == STAGE_IDLE);
	self->stage = STAGE_UNSENT;
	self->stop_signal = 0;
	snprintf(self->failure, sizeof self->failure, "the command could not be started");
	persistent_command_append(self, job);
	persistent_command_renew(self, lease_until);
}

void persistent_command_append(struct persistent_command *self, const struct worker_job *job)
{
	ASSERT(self->stage != STAGE_IDLE);
	*(struct pending_job *)queue_put(&self->jobs, sizeof(struct pending_job)) = (struct pending_job){.id = job->id,
		.again = job->again,
		.data = blob_copy(job->data)};
}

void persistent_command_renew(struct persistent_command *self, msec lease_until)
{
	bool has_expired = self->output && guardian_clock() >= self->lease_until;

	if (has_expired && self->stage == STAGE_SENT)
		return;
	if (has_expired)
		retire(self, 0);
	self->lease_until = lease_until;
	lease_supervisor_renew(&self->process, msec_min(lease_until, self->retire_at));
}

void persistent_command_signal(struct persistent_command *self, int signal_number)
{
	self->process.signal = self->stop_signal = signal_number;
}

bool persistent_command_turn(struct persistent_command *self, struct guardian_end *end)
{
	while (advance(self))
		continue;
	if (may_warn && guardian_clock() >= persistent_command_deadline(self)) {
		may_warn = false;
		warn("'%s' has not replied to its first job yet; it must print %s, and flush its output", self->argv[0],
			self->protocol == WORKER_JSON ? "one line of JSON" : "'ok ID' or 'err ID'");
	}
	if (self->stage != STAGE_ANSWERED && (self->stage != STAGE_DECIDED || self->retire_at != MSEC_NEVER))
		return false;
	*end = self->end;
	begin_next(self);
	return true;
}

const char *persistent_command_failure(const struct persistent_command *self)
{
	return self->failure;
}

const struct worker_failure *persistent_command_reply(const struct persistent_command *self)
{
	return &self->reply;
}

msec persistent_command_deadline(const struct persistent_command *self)
{
	return may_warn && self->stage == STAGE_SENT ? self->warn_at : MSEC_NEVER;
}
