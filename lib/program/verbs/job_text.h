/*
 * job_text.h - a job with its state and its outcome, as JSON or in columns.
 */
#ifndef CMD_JOB_TEXT_H
#define CMD_JOB_TEXT_H

#include "program/verbs/verbs.h"
#include "stores/collections/pqueue_control.h"

/* They continue enum verb_column. */
enum job_column {
	JOB_COLUMN_HOST = VERB_COLUMNS,
	JOB_COLUMN_TRY,
	JOB_COLUMN_STATE,
	JOB_COLUMN_READY_AT,
	JOB_COLUMN_STATUS,
	JOB_COLUMN_FAILED_AT,
	JOB_COLUMN_LAST_ERROR,
	JOB_COLUMN_FINISHED_AT,
	JOB_COLUMN_RESULT,
	JOB_COLUMNS
};

struct job_view { /* borrowed from an answer */
	const struct collection_shape *shape;
	struct bytes part[PARTS];
	struct pqueue_status status;
	bool is_listed; /* only then are these two known */
	struct bytes host;
	uint64_t attempts;
	struct job_record record; /* its ending is that of the last attempt that is known, or else of the last run */
	enum job_ending last_run; /* of a repeating job */
};

struct job_view job_view_of_page(const struct collection_pages *pages, const struct bytes part[PARTS]); /* in pages->entry */
/* result: DONE, of pqueue_get_status or outcome_get_job. Returns false if it is malformed. */
bool job_view_read(const struct collection_shape *shape, const struct result *result, struct job_view *out);
/* Returns how the job has ended for good, or the last run of a repeating one. */
enum job_ending job_view_ending(const struct job_view *job);

bool job_text_columns_read(const char *text, struct columns *out, char problem[COLUMNS_PROBLEM_SIZE]); /* see columns.h */
bool job_text_has_details(const struct columns *columns); /* any of enum job_column */

/* Each appends one line. */
void job_text_put_json(const struct job_view *job, struct buffer *output);
void job_text_put_row(const struct job_view *job, enum verb_form form, const struct columns *columns, struct buffer *output);

/* Returns the time of `--at` in msec since 1970, or 0 if the text is not a time from 1970 to 2254. */
msec job_text_read_time(const char *text);
#define JOB_TEXT_TIMES "a time from 1970 to 2254, such as 2026-01-31, 2026-01-31T12:00:00+01:00 or @SECONDS"

#endif
