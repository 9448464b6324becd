/*
 * job_text.c - see job_text.h.
 */
#include "program/verbs/job_text.h"

#include <time.h>

#include "io/os/date_text.h"
#include "program/formats/json_put.h"
#include "program/values/values.h"
#include "stores/collections/lease.h"
#include "stores/collections/sequence.h"

#define CELL_SIZE 32 /* bytes of a number or a date */

static const char *const state_names[PQUEUE_PHASES] = {[PQUEUE_IS_READY] = "ready",
	[PQUEUE_IS_RUNNING] = "running",
	[PQUEUE_IS_DELAYED] = "delayed",
	[PQUEUE_HAS_FAILED] = "failed",
	[PQUEUE_IS_DONE] = "done"};

static const char *const column_names[JOB_COLUMNS] = {[PART_PRIORITY] = "priority",
	[PART_KEY] = "key",
	[PART_VALUE] = "value",
	[JOB_COLUMN_HOST] = "host",
	[JOB_COLUMN_TRY] = "try",
	[JOB_COLUMN_STATE] = "state",
	[JOB_COLUMN_READY_AT] = "ready_at",
	[JOB_COLUMN_STATUS] = "status",
	[JOB_COLUMN_FAILED_AT] = "failed_at",
	[JOB_COLUMN_LAST_ERROR] = "last_error",
	[JOB_COLUMN_FINISHED_AT] = "finished_at",
	[JOB_COLUMN_RESULT] = "result"};

/* ---- views ---- */

static enum pqueue_phase phase_of_page(const struct collection_pages *pages)
{
	if (pages->list != PAGES_TAKEN)
		return pages->list == PAGES_DONE ? PQUEUE_IS_DONE : PQUEUE_HAS_FAILED;
	return pages->selection == PQUEUE_DELAYED_JOBS || pages->state.phase == ENTRY_DELAYED ? PQUEUE_IS_DELAYED
											      : PQUEUE_IS_RUNNING;
}

struct job_view job_view_of_page(const struct collection_pages *pages, const struct bytes part[PARTS])
{
	const struct lease_failure failure = lease_failure_unpack(pages->failure);
	struct job_view job = {.shape = pages->shape,
		.part = {part[PART_PRIORITY], part[PART_KEY], part[PART_VALUE]},
		.status = {phase_of_page(pages), (msec)pages->ready_at},
		.is_listed = true,
		.host = pages->host,
		.attempts = type_get_u64(pages->tries.data),
		.record = pages->state.record,
		.last_run = pages->state.record.ending};

	if (failure.wall != 0 || pages->error.size > 0) {
		job.record.ending = JOB_ENDED_FAILED;
		job.record.ended_at = failure.wall;
		job.record.status = failure.status;
		job.record.text = pages->error;
	}
	return job;
}

bool job_view_read(const struct collection_shape *shape, const struct result *result, struct job_view *out)
{
	struct bytes rest = result->value[0];
	bool has_record = result->values == 2;

	*out = (struct job_view){.shape = shape};
	if (has_record ? !job_record_read(result->value[1], &out->record) : result->values != PARTS)
		return false;
	for (unsigned i = 0; i < PARTS; i++) {
		out->part[i] = has_record ? bytes_of(NULL, 0) : result->value[i];
		if ((has_record && !sequence_next(&rest, &out->part[i])) || !type_holds(shape->type[i], out->part[i]))
			return false;
	}
	out->last_run = out->record.ending;
	return pqueue_status_read(result, &out->status);
}

enum job_ending job_view_ending(const struct job_view *job)
{
	if (job->record.every > 0)
		return job->last_run;
	if (job->status.phase == PQUEUE_HAS_FAILED)
		return JOB_ENDED_FAILED;
	return job->status.phase == PQUEUE_IS_DONE ? JOB_ENDED_DONE : JOB_HAS_NOT_ENDED;
}

/* ---- JSON ---- */

static void put_time(const char *name, msec time, struct buffer *output)
{
	if (time != 0)
		json_put_number(output, name, (uint64_t)time);
	else
		json_put_null(output, name);
}

static void put_bytes(const char *name, struct bytes text, struct buffer *output)
{
	json_put_name(output, NULL);
	values_member(name, TYPE_BYTES, text, output);
}

static void put_failure(const struct job_record *record, struct buffer *output)
{
	bool has_failed = record->ending == JOB_ENDED_FAILED;

	if (has_failed && record->status != JOB_NO_STATUS)
		json_put_number(output, "status", (uint64_t)record->status);
	else
		json_put_null(output, "status");
	put_time("failed_at", has_failed ? record->ended_at : 0, output);
	if (has_failed && record->text.size > 0)
		put_bytes("last_error", record->text, output);
	else
		json_put_null(output, "last_error");
}

void job_text_put_json(const struct job_view *job, struct buffer *output)
{
	static const char *const endings[] = {[JOB_ENDED_DONE] = "done", [JOB_ENDED_FAILED] = "failed"};
	const struct job_record *record = &job->record;
	bool is_delayed = job->is_listed && job->status.phase == PQUEUE_IS_DELAYED;

	values_entry_open(job->shape, job->part, output);
	if (job->is_listed) {
		put_bytes("host", job->host, output);
		json_put_number(output, "try", job->attempts);
	} else {
		json_put_text(output, "state", state_names[job->status.phase]);
		put_time("ready_at", job->status.ready_at, output);
	}
	if (is_delayed || job->status.phase == PQUEUE_HAS_FAILED || record->ending == JOB_ENDED_FAILED)
		put_failure(record, output);
	if (is_delayed)
		put_time("ready_at", job->status.ready_at, output);
	if (record->every > 0) {
		json_put_number(output, "every_ms", (uint64_t)record->every);
		json_put_text(output, "last_run", endings[job->last_run]);
	}
	if (record->ending == JOB_ENDED_DONE) {
		put_time("finished_at", record->ended_at, output);
		put_bytes("result", record->text, output);
	}
	json_put_close(output, "}\n");
}

/* ---- columns ---- */

bool job_text_columns_read(const char *text, struct columns *out, char problem[COLUMNS_PROBLEM_SIZE])
{
	return columns_read(text, column_names, JOB_COLUMNS, out, problem);
}

bool job_text_has_details(const struct columns *columns)
{
	for (size_t i = 0; i < columns->count; i++)
		if (columns->one[i] >= JOB_COLUMN_HOST)
			return true;
	return false;
}

static struct row_field number_field(bool is_there, uint64_t number, uint8_t cell[CELL_SIZE])
{
	type_put_u64(number, cell);
	return (struct row_field){.is_there = is_there, .type = TYPE_U64, .stored = bytes_of(cell, TYPE_NUMBER_SIZE)};
}

static struct row_field text_field(bool is_there, struct bytes text)
{
	return (struct row_field){.is_there = is_there, .type = TYPE_BYTES, .stored = text};
}

static struct row_field time_field(enum verb_form form, msec time, uint8_t cell[CELL_SIZE])
{
	time_t seconds = time / 1000;
	struct tm utc;

	if (form == VERB_JSON || time == 0 || !gmtime_r(&seconds, &utc))
		return number_field(time != 0, (uint64_t)time, cell);
	return text_field(true, bytes_of(cell, strftime((char *)cell, CELL_SIZE, "%Y-%m-%dT%H:%M:%SZ", &utc)));
}

void job_text_put_row(const struct job_view *job, enum verb_form form, const struct columns *columns, struct buffer *output)
{
	const struct job_record *record = &job->record;
	bool has_failed = record->ending == JOB_ENDED_FAILED, is_done = record->ending == JOB_ENDED_DONE;
	struct buffer room[PARTS] = {{0}};
	uint8_t cell[JOB_COLUMNS][CELL_SIZE];
	struct row_field field[JOB_COLUMNS] = {[JOB_COLUMN_HOST] = text_field(job->is_listed, job->host),
		[JOB_COLUMN_TRY] = number_field(job->is_listed || has_failed || is_done,
			job->is_listed ? job->attempts : record->attempts, cell[JOB_COLUMN_TRY]),
		[JOB_COLUMN_STATE] = text_field(true, bytes_of_text(state_names[job->status.phase])),
		[JOB_COLUMN_READY_AT] = time_field(form, job->status.ready_at, cell[JOB_COLUMN_READY_AT]),
		[JOB_COLUMN_STATUS] = number_field(has_failed && record->status != JOB_NO_STATUS, (uint64_t)record->status,
			cell[JOB_COLUMN_STATUS]),
		[JOB_COLUMN_FAILED_AT] = time_field(form, has_failed ? record->ended_at : 0, cell[JOB_COLUMN_FAILED_AT]),
		[JOB_COLUMN_LAST_ERROR] = text_field(has_failed && record->text.size > 0, record->text),
		[JOB_COLUMN_FINISHED_AT] = time_field(form, is_done ? record->ended_at : 0, cell[JOB_COLUMN_FINISHED_AT]),
		[JOB_COLUMN_RESULT] = text_field(is_done, record->text)};

	for (unsigned i = 0; i < PARTS; i++)
		field[i] = (struct row_field){.is_there = true,
			.type = job->shape->type[i],
			.stored = values_shown((enum part)i, job->shape->type[i], job->part[i], &room[i])};
	for (unsigned i = 0; i < JOB_COLUMNS; i++)
		field[i].name = column_names[i];
	verb_put_row(form, columns, field, output);
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&room[i]);
}

/* Of two readings of a local time, the later one never starts a job early. */
msec job_text_read_time(const char *text)
{
	struct date_readings date;

	if (date_text_parse(text, &date) != DATE_VALID || date.later < 0 || date.later >= JOB_TIME_MAX)
		return 0;
	return msec_max(date.later, 1);
}
