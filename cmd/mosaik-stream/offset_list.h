/*
 * offset_list.h - the offsets on stdin, for `retry` and `dismiss` with -.
 */
#ifndef MOSAIK_STREAM_OFFSET_LIST_H
#define MOSAIK_STREAM_OFFSET_LIST_H

#include "core/base/bytes.h"

struct offset_list {
	uint64_t *offset; /* ascending and distinct, each below UINT64_MAX; the caller frees it with memory_free */
	size_t count;
};

/* Reads stdin to its end: one offset per line, or a blank line. After invalid input, prints an error and exits. */
struct offset_list offset_list_read(void);

#endif
