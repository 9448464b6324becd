/* commands.c - see commands.h. */
#include "cmd/mosaik-consume/commands.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cmd/mosaik-consume/printer.h"
#include "cmd/mosaik-consume/provenance.h"
#include "program/lease/record_argument.h"
#include "program/options/notice.h"

static struct command_slot *slot_of(void *self, size_t slot)
{
	return &((struct consume_program *)self)->slot[slot].command;
}

void commands_open(struct consume_program *program, char *const *argv)
{
	notice_never_block(); /* the commands can fill our stderr */
	program->command = (struct slot_command){program->session.runtime, argv, &program->settings.style, MEMBER_LEASE_GRACE};
	program->slot = memory_new(program->settings.parallel * sizeof *program->slot);
	for (size_t i = 0; i < program->settings.parallel; i++) {
		command_slot_init(slot_of(program, i), &program->command);
		if (program->settings.parallel <= PERSISTENT_COMMANDS_MAX)
			command_slot_reuse_guardian(slot_of(program, i));
	}
}

static void close_all(void *self)
{
	struct consume_program *program = self;

	for (size_t i = 0; i < program->settings.parallel; i++)
		command_slot_stop(slot_of(program, i));
	for (size_t i = 0; i < program->settings.parallel; i++)
		command_slot_fini(slot_of(program, i));
}

static struct batch_format describe(void *self, const struct streams_fact *batch)
{
	const struct consume_program *program = self;

	return (struct batch_format){program->framing,
		provenance_new(&program->session, batch, consume_source_of(&program->machine, batch)->name)};
}

static struct record_origin origin_of(const struct consume_record *record)
{
	struct record_origin origin = ((const struct provenance *)record->format->metadata)->record;

	origin.sequence = record->offset;
	return origin;
}

static bool frame(void *self, const struct consume_record *record, struct buffer *out)
{
	const struct command_style *style = ((const struct consume_program *)self)->command.style;
	enum framing framing = command_style_framing(style, (enum framing)record->format->framing, record->data);
	struct record_origin origin = origin_of(record);
	bool is_bare = style->protocol != WORKER_NONE || style->argument;

	if (style->protocol == WORKER_JSON)
		origin.again = 0; /* the request has that member already */
	if (record_frame(framing, record->data, &origin, out) == OK) {
		out->size -= is_bare && framing == FRAMING_JSON; /* the line feed */
		return true;
	}
	report("framing", NULL, "a record contains a NUL byte: it cannot be given to the command with framing null");
	return false;
}

static const char *frame_batched(void *self, const struct consume_record *record, struct buffer *out)
{
	const struct consume_settings *settings = &((const struct consume_program *)self)->settings;
	struct record_origin origin = origin_of(record);

	return command_style_frame_batched(&settings->style, settings->common.framing, record->data, &origin, out);
}

static bool follow_output(void *self)
{
	return printer_follow_rotation(self) != CONSUME_IO_FAILED;
}

static struct worker_job job_of(const struct consume_run *run)
{
	return (struct worker_job){run->offset, run->is_redelivered, run->input};
}

static struct consume_start start(void *self, size_t number, const struct consume_run *run)
{
	const struct consume_settings *settings = &((const struct consume_program *)self)->settings;
	struct command_slot *slot = slot_of(self, number);
	struct consume_start started = {.reply = -1};

	if (run->format == NULL)
		provenance_export_batch(run->is_redelivered);
	else if (settings->style.protocol == WORKER_NONE)
		provenance_export(run->format->metadata, run->offset);
	started.status = command_slot_start(slot,
		&(struct slot_job){.work = job_of(run),
			.stop_at = run->stop_at,
			.may_spare = run->may_spare,
			.output = settings->reply && run->format != NULL ? &started.reply : NULL});
	started.is_refused = slot->refusal != NULL;
	if (started.is_refused)
		warn("an attempt at record %" PRIu64 " has failed: %s", run->offset, slot->refusal);
	return started;
}

static void append(void *self, size_t slot, const struct consume_run *run)
{
	struct worker_job job = job_of(run);

	command_slot_append(slot_of(self, slot), &job);
}

static void refuse(void *self, size_t slot, const char *reason)
{
	command_slot_refuse(slot_of(self, slot), reason);
}

static bool poll_run(void *self, size_t number, msec stop_at, struct consume_run_end *out)
{
	struct consume_slot *slot = &((struct consume_program *)self)->slot[number];

	if (!command_slot_turn(&slot->command, stop_at, &slot->end))
		return false;
	*out = (struct consume_run_end){slot->end.status, slot->end.was_not_started, slot->end.lease_was_over};
	return true;
}

static bool sweep(void *self, size_t number, bool spares)
{
	struct consume_program *program = self;
	struct consume_slot *slot = &program->slot[number];

	if (!command_slot_sweep(&slot->command, spares))
		return false;
	if (!slot->end.lease_was_over)
		record_argument_check_read(program->command.argv, &slot->end);
	return true;
}

static void renew(void *self, size_t slot, msec stop_at)
{
	command_slot_renew(slot_of(self, slot), stop_at);
}

static void poll_idle(void *self, size_t slot)
{
	command_slot_idle_turn(slot_of(self, slot));
}

static void send_signal(void *self, size_t slot, int number)
{
	command_slot_signal(slot_of(self, slot), number);
}

static msec deadline(void *self, size_t slot)
{
	return command_slot_deadline(slot_of(self, slot));
}

static struct work_failure failure(void *self, size_t slot, int status)
{
	return command_slot_failure(slot_of(self, slot), status);
}

static bool read_file(int file, struct buffer *out)
{
	struct stat about;

	if (fstat(file, &about) != 0)
		return false;
	size_t size = (size_t)about.st_size;

	return size == 0 || pread(file, buffer_extend(out, size), size, 0) == (ssize_t)size;
}

static bool take_reply(void *, int reply, struct buffer *out)
{
	bool is_whole = out == NULL || read_file(reply, out);

	close(reply);
	return is_whole;
}

static bool has_lost_reader(void *)
{
	return stdio_has_lost_reader();
}

static msec boot_time(void *)
{
	return guardian_clock();
}

static msec loop_time(void *)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (msec)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

const struct consume_command_ops commands_ops = {.describe = describe,
	.frame = frame,
	.frame_batched = frame_batched,
	.follow_output = follow_output,
	.start = start,
	.append = append,
	.refuse = refuse,
	.poll = poll_run,
	.sweep = sweep,
	.renew = renew,
	.poll_idle = poll_idle,
	.signal = send_signal,
	.deadline = deadline,
	.failure = failure,
	.take_reply = take_reply,
	.has_lost_reader = has_lost_reader,
	.close = close_all,
	.boot_time = boot_time,
	.loop_time = loop_time};
