/* printer.c - see printer.h. */
#include "cmd/mosaik-consume/printer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cmd/mosaik-consume/provenance.h"

static struct output *output_of(void *self)
{
	return ((struct consume_program *)self)->output;
}

static void on_writable(void *self)
{
	consume_on_writable(&((struct consume_program *)self)->machine);
}

void printer_open(struct consume_program *program)
{
	program->framing = program->settings.common.framing;
	program->output = output_open(runtime_loop(program->session.runtime), STDOUT_FILENO, on_writable, program);
	output_require_name(program->output);
	named_file_init(&program->output_file, STDOUT_FILENO, program->framing != FRAMING_RAW);
}

void printer_close(struct consume_program *program)
{
	output_close(program->output);
	program->output = NULL;
	named_file_fini(&program->output_file);
}

void printer_end_torn_record(struct consume_program *program)
{
	enum framing framing = program->framing;
	uint8_t terminator = framing == FRAMING_NULL ? '\0' : '\n';

	if ((framing == FRAMING_LINES || framing == FRAMING_JSON || framing == FRAMING_NULL) &&
		named_file_is_torn(&program->output_file, terminator))
		output_put(program->output, bytes_of(&terminator, 1));
}

enum consume_io printer_follow_rotation(struct consume_program *program)
{
	enum named_file_status status = named_file_follow(&program->output_file, output_sync_state(program->output));

	if (status == NAMED_FILE_RENAMED)
		warn("the file of stdout was renamed and is still written; restart this consumer before the file is "
		     "compressed or deleted, or records are lost");
	if (status != NAMED_FILE_FAILED)
		return status == NAMED_FILE_BUSY ? CONSUME_IO_AGAIN : CONSUME_IO_DONE;
	if (!program->has_reported_output)
		report("stdout", NULL, "cannot reopen '%s' after its rotation: %s", program->output_file.path, strerror(errno));
	program->has_reported_output = true;
	return CONSUME_IO_FAILED;
}

static struct consume_written write_batch(void *self, const struct streams_fact *batch, uint64_t count)
{
	struct consume_program *program = self;
	const struct consume_source *source = consume_source_of(&program->machine, batch);
	struct provenance *provenance = program->framing == FRAMING_JSON
		? provenance_new(&program->session, batch, source->name)
		: NULL;
	enum error error = record_write(program->framing, program->output,
		&(struct record_batch){batch->message, batch->records, count}, provenance ? &provenance->record : NULL);

	if (error != OK)
		report("framing", NULL, "a record contains a NUL byte: it cannot be written with framing null");
	return (struct consume_written){{program->framing, provenance}, .is_cut = error != OK,
		.is_counted = program_notes(program, source)->drains != DRAINS_NOTHING};
}

static size_t framed_size(const struct batch_format *format, struct bytes record, uint64_t offset)
{
	const struct provenance *provenance = format->metadata;
	struct record_origin origin = provenance ? provenance->record : (struct record_origin){};

	origin.sequence = offset;
	return record_framed_size((enum framing)format->framing, record, &origin);
}

static enum consume_io result_of(struct consume_program *program, enum stdio_status status)
{
	static const enum consume_io results[] = {[STDIO_OK] = CONSUME_IO_DONE,
		[STDIO_AGAIN] = CONSUME_IO_AGAIN,
		[STDIO_END] = CONSUME_IO_CLOSED,
		[STDIO_FAILED] = CONSUME_IO_FAILED};

	if (status == STDIO_FAILED && !program->has_reported_output)
		report("stdout", NULL, "cannot write to stdout: %s",
			errno == ENOENT ? "the file was deleted" : strerror(errno));
	program->has_reported_output |= status == STDIO_FAILED;
	return results[status];
}

static enum consume_io flush(void *self)
{
	enum consume_io result = output_pending(output_of(self)) > 0 ? printer_follow_rotation(self) : CONSUME_IO_DONE;

	return result == CONSUME_IO_DONE ? result_of(self, output_flush(output_of(self))) : result;
}

static enum consume_io settle(void *self)
{
	return result_of(self, output_settle(output_of(self)));
}

static void keep_pending(void *self, size_t size)
{
	output_keep_pending(output_of(self), size);
}

static void retract(void *self, size_t size)
{
	output_retract(output_of(self), size);
}

static void release_reserve(void *self)
{
	output_release_reserve(output_of(self));
}

static size_t pending(void *self)
{
	return output_pending(output_of(self));
}

static size_t unread(void *self)
{
	return output_unread(output_of(self));
}

static uint64_t unsynced(void *self)
{
	return output_unsynced(output_of(self));
}

static bool is_settled(void *self)
{
	return output_is_settled(output_of(self));
}

static bool has_lost_reader(void *self)
{
	return output_has_lost_reader(output_of(self));
}

static bool is_byte_stream(void *self)
{
	const struct consume_program *program = self;

	return program->framing == FRAMING_RAW || program->framing == FRAMING_WHOLE;
}

const struct consume_output_ops printer_ops = {.write = write_batch,
	.framed_size = framed_size,
	.flush = flush,
	.settle = settle,
	.keep_pending = keep_pending,
	.retract = retract,
	.release_reserve = release_reserve,
	.pending = pending,
	.unread = unread,
	.unsynced = unsynced,
	.is_settled = is_settled,
	.has_lost_reader = has_lost_reader,
	.is_byte_stream = is_byte_stream};
