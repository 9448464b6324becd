/*
 * job_text.h - a taken or failed job as JSON.
 */
#ifndef CMD_JOB_TEXT_H
#define CMD_JOB_TEXT_H

#include "program/verbs/collection_pages.h"
#include "stores/collections/pqueue_control.h"

/* Appends one line. Call it from pages->entry. */
void job_text_put(const struct collection_pages *pages, const struct bytes part[PARTS], struct buffer *output);
/* Appends a job as `get -j` prints it. */
void job_text_put_status(const struct collection_shape *shape, const struct bytes part[PARTS],
	const struct pqueue_status *status, struct buffer *output);

#endif
