/* intake.c - see intake.h. */
#include "cmd/mosaik-produce/intake.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cmd/mosaik-produce/too_long.h"

#define FINISH_BYTES_MAX ((size_t)256 * 1024)   /* of the rest of a record, in one call of intake_take_rest */
#define BYTE_READ_COST 256              /* a one-byte read counts as this many bytes of work */

static void on_input(void *self)
{
	struct record_intake *intake = self;

	intake->is_readable = true;
}

void intake_close(struct record_intake *intake)
{
	input_close(intake->input);
	intake->input = NULL;
	intake->stop_by = MSEC_NEVER;
}

static void stop_here(struct record_intake *intake)
{
	intake_close(intake);
	intake->has_ended = true;
}

static void reach_end(struct record_intake *intake)
{
	stop_here(intake);
	record_reader_end(intake->reader);
}

static void take_message(struct record_intake *intake, const char *message)
{
	size_t left = strlen(message);

	while (left > 0) {
		size_t room;
		uint8_t *space = record_reader_space(intake->reader, &room);
		size_t part = left < room ? left : room;

		memcpy(space, message, part);
		record_reader_filled(intake->reader, part);
		message += part;
		left -= part;
	}
	reach_end(intake);
}

void intake_open(struct record_intake *intake, struct uv_loop_s *loop, const struct produce_settings *settings,
	struct aside *tee)
{
	*intake = (struct record_intake){.settings = settings,
		.tee = tee,
		.stop_by = MSEC_NEVER,
		.is_readable = !settings->collect && settings->files.count == 0};
	intake->reader = record_reader_new(settings->message ? FRAMING_WHOLE : settings->common.framing, settings->max_record);
	record_reader_on_long(intake->reader, settings->on_long);
	if (settings->message)
		take_message(intake, settings->message);
	else if (intake->is_readable)
		intake->input = input_open(loop, STDIN_FILENO, on_input, intake);
}

void intake_open_routed(struct record_intake *intake, const struct produce_settings *settings)
{
	*intake = (struct record_intake){.settings = settings,
		.stop_by = MSEC_NEVER,
		.is_routed = true,
		.queue_end = STDIO_AGAIN};
	intake->reader = record_reader_new(FRAMING_U32, settings->max_record);
}

void intake_put(struct record_intake *intake, struct bytes record)
{
	bytes_put_be32(buffer_extend(&intake->queue, sizeof(uint32_t)), (uint32_t)record.size);
	buffer_append(&intake->queue, record);
	intake->is_readable = true;
}

void intake_put_end(struct record_intake *intake, bool is_complete)
{
	if (intake->queue_end == STDIO_AGAIN)
		intake->queue_end = is_complete ? STDIO_END : STDIO_FAILED;
}

size_t intake_queued(const struct record_intake *intake)
{
	return intake->queue.size - intake->queue_at;
}

/* A router ends its queues only between two records. */
static bool may_complete_record(const struct record_intake *intake)
{
	if (intake->is_routed)
		return intake->queue_end == STDIO_AGAIN;
	return intake->input && !record_reader_is_at_boundary(intake->reader) &&
		intake->settings->common.framing != FRAMING_WHOLE;
}

enum publisher_input intake_state(const struct record_intake *intake)
{
	if (may_complete_record(intake))
		return PUBLISHER_INPUT_INCOMPLETE;
	if (!record_reader_is_empty(intake->reader))
		return PUBLISHER_INPUT_BUFFERED;
	return intake->queue_end == STDIO_FAILED && intake_queued(intake) == 0 ? PUBLISHER_INPUT_FAILED : PUBLISHER_INPUT_EMPTY;
}

static enum stdio_status read_queue(struct record_intake *intake, size_t most, size_t *work)
{
	size_t size = intake_queued(intake), room;
	uint8_t *space;

	if (size == 0) {
		intake->has_ended = intake->queue_end == STDIO_END;
		return intake->queue_end;
	}
	space = record_reader_space(intake->reader, &room);
	most = room < most ? room : most;
	size = size < most ? size : most;
	memcpy(space, intake->queue.data + intake->queue_at, size);
	record_reader_filled(intake->reader, size);
	intake->queue_at += size;
	if (intake->queue_at >= intake_queued(intake)) {
		buffer_drop_front(&intake->queue, intake->queue_at);
		intake->queue_at = 0;
	}
	intake->is_readable = intake_queued(intake) > 0;
	*work += size;
	return STDIO_OK;
}

void intake_free(struct record_intake *intake)
{
	buffer_fini(&intake->queue);
	record_reader_free(intake->reader);
}

bool intake_take(struct record_intake *intake, uint64_t most, struct blob **batch, uint64_t *count)
{
	record_reader_limit(intake->reader, most);
	return too_long_next_batch(intake->reader, &intake->long_warned, intake->settings, batch, count);
}

enum stdio_status intake_read(struct record_intake *intake, msec now, size_t most, size_t *work)
{
	bool is_stopping = intake->stop_by != MSEC_NEVER;
	enum stdio_status status;
	size_t room, size;
	uint8_t *space;

	if (intake->is_routed)
		return read_queue(intake, most, work);
	if (is_stopping && (record_reader_is_at_boundary(intake->reader) || (now >= intake->stop_by && !intake->is_readable)))
		stop_here(intake);
	if (intake->has_ended)
		return STDIO_END;
	if (!intake->input || !intake->is_readable)
		return STDIO_AGAIN;
	space = record_reader_space(intake->reader, &room);
	most = is_stopping ? 1 : most;
	status = input_read(intake->input, space, room < most ? room : most, &size);
	if (status == STDIO_END && !is_stopping && !input_confirm_end(intake->input))
		status = STDIO_AGAIN;
	if (status == STDIO_OK) {
		if (!intake->has_read)
			settings_check_input(intake->settings, bytes_of(space, size));
		intake->has_read = true;
		if (intake->tee && intake->tee->output)
			output_put(intake->tee->output, bytes_of(space, size));
		record_reader_filled(intake->reader, size);
		*work += is_stopping ? BYTE_READ_COST : size;
	} else if (status == STDIO_AGAIN) {
		intake->is_readable = false;
		if (now >= intake->stop_by)
			return STDIO_OK; /* the next call ends the input */
	} else if (status == STDIO_FAILED) {
		report("stdin", NULL, "cannot read stdin: %s", strerror(errno));
	} else if (is_stopping) {
		stop_here(intake);   /* the same signal may have ended the writer in the middle of the record */
	} else {
		reach_end(intake);
		return STDIO_OK;     /* a last record may lack its separator */
	}
	return status;
}

/* Reads one more byte of the current record, if that is possible without blocking; of a routed input, as much as fits. */
static bool read_next_byte(struct record_intake *intake)
{
	size_t work = 0;

	if (intake->is_routed)
		return read_queue(intake, SIZE_MAX, &work) == STDIO_OK;
	if (!may_complete_record(intake))
		return false;
	intake->stop_by = MSEC_NEVER - 1;
	intake->is_readable = true;
	enum stdio_status status = intake_read(intake, 0, 1, &work);
	if (status == STDIO_FAILED)
		intake_close(intake);
	return status == STDIO_OK;
}

struct blob *intake_take_rest(struct record_intake *intake, uint64_t *count)
{
	struct blob *batch = NULL;

	record_reader_limit(intake->reader, UINT64_MAX);
	for (size_t reads = 0;; reads++) {
		if (record_reader_batch(intake->reader, &batch, count) != OK) {
			intake_close(intake);
			return NULL;
		}
		if (batch || reads == FINISH_BYTES_MAX || !read_next_byte(intake))
			break;
	}
	return batch;
}

void intake_warn_of_cut(const struct record_intake *intake)
{
	if (!record_reader_is_at_boundary(intake->reader))
		report("unfinished", NULL,
			"stopped inside a record: the part that was read is not sent, and the rest stays in the input");
}

bool intake_is_exhausted(struct record_intake *intake)
{
	if (!record_reader_is_empty(intake->reader))
		return false;
	if (intake->is_routed)
		return intake_queued(intake) == 0 && intake->queue_end == STDIO_END;
	if (intake->input && input_is_at_end(intake->input) && input_confirm_end(intake->input))
		reach_end(intake);
	return intake->has_ended;
}

static enum input_extent extent_of(const struct record_intake *intake)
{
	if (!intake->input)
		return EXTENT_ENDLESS;
	if (!input_is_at_end(intake->input))
		return EXTENT_OPEN;
	return lseek(STDIN_FILENO, 0, SEEK_CUR) >= 0 ? EXTENT_FILE_END : EXTENT_PIPE_END;
}

void intake_stop(struct record_intake *intake, msec now)
{
	const struct produce_settings *settings = intake->settings;

	if (!intake->input && !settings->collect && settings->files.count == 0) {
		intake->has_ended |= !intake->is_routed;
		return;
	}
	enum publisher_fed fed = publisher_judge_stop(settings->form, extent_of(intake));

	intake->is_cut = fed != PUBLISHER_FED_ALL;
	if (intake->is_cut && settings->form == RECORD_FORM_RAW && intake->has_read && (settings->data || settings->replicated))
		warn("the raw input is incomplete, and its stored part precedes any new input");
	if (fed == PUBLISHER_FED_SOME)
		intake->stop_by = now + PUBLISHER_FINISH_WITHIN;
	else if (intake->is_cut)
		stop_here(intake);
	else
		reach_end(intake);
}
