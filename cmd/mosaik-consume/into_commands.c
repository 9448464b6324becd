/* into_commands.c - runs the command of a stage, and divides its output into records. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/mosaik-consume/into_internal.h"
#include "cmd/mosaik-consume/provenance.h"
#include "core/base/minmax.h"
#include "program/options/notice.h"

/* Bytes that one command may print. JSON needs up to six for a byte of a record. */
static constexpr size_t OUTPUT_MAX = (size_t)8 * STREAM_BATCH_MAX;

void into_commands_open(struct into_program *program, char *const *argv)
{
	notice_never_block(); /* the commands can fill our stderr */
	program->style = program->settings->style;
	program->style.batch.size = u64_max(program->style.batch.size, 1); /* a command must read all of a batch */
	program->command = (struct slot_command){remote_runtime(program->remote[STAGE_SOURCE]), argv, &program->style,
		MEMBER_LEASE_GRACE};
	program->slot = memory_new(program->settings->parallel * sizeof *program->slot);
	for (size_t i = 0; i < program->settings->parallel; i++) {
		command_slot_init(&program->slot[i].command, &program->command);
		program->slot[i].output = -1;
	}
}

static void close_output(struct into_slot *slot)
{
	if (slot->output >= 0)
		close(slot->output);
	record_reader_free(slot->reader);
	buffer_fini(&slot->records);
	slot->output = -1;
	slot->reader = nullptr;
	slot->divided = 0;
	slot->count = 0;
}

void into_commands_close(struct into_program *program)
{
	for (size_t i = 0; program->slot && i < program->settings->parallel; i++)
		command_slot_stop(&program->slot[i].command);
	for (size_t i = 0; program->slot && i < program->settings->parallel; i++) {
		command_slot_fini(&program->slot[i].command);
		close_output(&program->slot[i]);
	}
	memory_free(program->slot);
}

msec into_commands_deadline(struct into_program *program, msec now)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; program->slot && i < program->settings->parallel; i++) {
		if (program->stage.slot[i].state == STAGE_SLOT_FREE)
			command_slot_idle_turn(&program->slot[i].command);
		due = msec_min(due, command_slot_deadline(&program->slot[i].command));
	}
	return due == MSEC_NEVER ? due : now + msec_max(due - guardian_clock(), 0);
}

static void *describe(void *self, const struct streams_fact *batch)
{
	const struct into_program *program = self;

	if (program->settings->common.framing != FRAMING_JSON)
		return nullptr;
	return provenance_new(remote_session(program->remote[STAGE_SOURCE]), batch, program->stream[STAGE_SOURCE]);
}

static const char *frame(void *self, const struct stage_record *record, struct buffer *input)
{
	const struct into_program *program = self;
	struct provenance *provenance = record->metadata;

	if (provenance)
		provenance->record.sequence = record->offset;
	return command_style_frame_batched(&program->style, program->settings->common.framing, record->data,
		provenance ? &provenance->record : nullptr, input);
}

static int start(void *self, size_t number, struct bytes input)
{
	struct into_program *program = self;
	struct into_slot *slot = &program->slot[number];
	int output = -1;
	int status = command_slot_start(&slot->command,
		&(struct slot_job){.work = {.data = input},
			.stop_at = MSEC_NEVER,
			.output = &output,
			.output_max = OUTPUT_MAX});

	slot->output = status == 0 ? output : -1;
	slot->reader = status == 0 ? record_reader_new(program->settings->common.framing, STREAM_RECORD_MAX) : nullptr;
	runtime_again(program->command.runtime);
	return status;
}

static struct stage_run_end bad_output(struct into_program *program, int status, const char *why)
{
	struct work_failure failure = WORK_FAILURE(status);

	snprintf(program->output_fault, sizeof program->output_fault, "its output is unreadable: %s", why);
	failure.error = bytes_of_text(program->output_fault);
	return (struct stage_run_end){STAGE_RUN_FAILED, .failure = failure};
}

/* Moves the reader's complete records to the slot. */
static enum error take_records(struct into_slot *slot)
{
	while (slot->records.size <= STREAM_BATCH_MAX) {
		struct blob *batch;
		uint64_t count;
		enum error error = record_reader_batch(slot->reader, &batch, &count);

		if (error != OK || !batch)
			return error;
		buffer_append(&slot->records, blob_bytes(batch));
		blob_drop(batch);
		slot->count += count;
	}
	return ERROR_FRAME_TOO_LARGE;
}

/* Returns the result of pread. */
static ssize_t feed_reader(struct into_slot *slot)
{
	size_t room;
	uint8_t *space = record_reader_space(slot->reader, &room);
	ssize_t size = pread(slot->output, space, room, slot->divided);

	if (size > 0) {
		slot->divided += size;
		record_reader_filled(slot->reader, (size_t)size);
	}
	return size;
}

/* Shortens the gap before the next command. Only full reads keep raw records independent of timing. Errors recur at the end. */
static void divide_early(struct into_slot *slot)
{
	off_t end = lseek(slot->output, 0, SEEK_END);
	size_t room;

	while (end > slot->divided && take_records(slot) == OK) {
		(void)record_reader_space(slot->reader, &room);
		if (end - slot->divided < (off_t)room || feed_reader(slot) <= 0)
			return;
	}
}

static struct stage_run_end divide_rest(struct into_program *program, struct into_slot *slot, struct buffer *records)
{
	enum error error;

	for (ssize_t size = 1; (error = take_records(slot)) == OK && size > 0;) {
		if ((size = feed_reader(slot)) < 0)
			return bad_output(program, EXIT_IO, strerror(errno));
		if (size == 0)
			record_reader_end(slot->reader);
	}
	if (error == ERROR_FRAME_TOO_LARGE)
		return (struct stage_run_end){.result = STAGE_RUN_OVERFLOWED};
	if (error != OK)
		return bad_output(program, EXIT_DATA, record_reader_where(slot->reader));
	ASSERT(records->size == 0);
	buffer_fini(records);
	*records = slot->records;
	slot->records = (struct buffer){};
	return (struct stage_run_end){STAGE_RUN_SUCCEEDED, .count = slot->count};
}

static bool poll_run(void *self, size_t number, struct buffer *records, struct stage_run_end *out)
{
	struct into_program *program = self;
	struct into_slot *slot = &program->slot[number];
	struct guardian_end end;

	if (!command_slot_turn(&slot->command, MSEC_NEVER, &end) || !command_slot_sweep(&slot->command, false)) {
		divide_early(slot);
		return false;
	}
	if (records && lseek(slot->output, 0, SEEK_END) > (off_t)OUTPUT_MAX) {
		*out = (struct stage_run_end){.result = STAGE_RUN_OVERFLOWED};
	} else if (end.status != 0 || !records) {
		*out = (struct stage_run_end){end.was_not_started ? STAGE_RUN_NOT_STARTED : STAGE_RUN_FAILED,
			.failure = command_slot_failure(&slot->command, end.status)};
	} else {
		*out = divide_rest(program, slot, records);
	}
	close_output(slot);
	return true;
}

static void send_signal(void *self, size_t slot, int number)
{
	struct into_program *program = self;

	command_slot_signal(&program->slot[slot].command, number);
	runtime_again(program->command.runtime); /* a guardian gets it at the next poll */
}

const struct stage_command_ops into_command_ops = {describe, frame, start, poll_run, send_signal};
