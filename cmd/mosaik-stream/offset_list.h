/*
 * offset_list.h - the offsets on stdin, for `retry` and `dismiss` with -.
 */
#ifndef MOSAIK_STREAM_OFFSET_LIST_H
#define MOSAIK_STREAM_OFFSET_LIST_H

#include "core/base/bytes.h"

/*
 * Reads stdin to its end: one offset per line, or a blank line. Fills an empty buffer as group_operation.offsets.
 * After invalid input, prints an error and exits.
 */
void offset_list_read(struct buffer *out);

#endif
