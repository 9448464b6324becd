/*
 * api_selection.h - the members `from`, `to`, `prefix` and `where` of a stream's `read`, which are those of mosaik-consume.
 */
#ifndef CMD_API_SELECTION_H
#define CMD_API_SELECTION_H

#include "program/api/api_body.h"
#include "program/options/stream_offset.h"
#include "streams/records/resume_cursor.h"

struct api_selection {
	struct given_position from, to; /* ORIGIN_USUAL: absent */
	struct resume_cursor cursor; /* if `from` is one, and otherwise zero; `from` then has its offset */
	struct criteria *criteria; /* NULL: all records */
};

/* *out must be zeroed. The caller frees out->criteria. Ages count from `wall`. */
bool api_selection_read(const struct api_value member[API_MEMBERS], msec wall, struct api_selection *out,
	struct api_error *error);

#endif
