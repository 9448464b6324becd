/*
 * resume_cursor.h - an offset to resume at, with a checksum of the record before it. Its text is OFFSET@CHECKSUM.
 *
 * The checksum covers the record's offset and bytes, and the time at which its batch was produced. It omits the rest of the
 * batch, because a source may split batches, and the name of the stream, because a backup may be restored under another one.
 * Scripts store cursors, so neither the text nor the checksum may change.
 */
#ifndef RECORDS_RESUME_CURSOR_H
#define RECORDS_RESUME_CURSOR_H

#include "core/base/bytes.h"

#define RESUME_CURSOR_TEXT_SIZE 38 /* with the NUL */

struct resume_cursor {
	uint64_t offset; /* of the next record, so at least 1 */
	uint64_t checksum;
};

/* produced: msec since 1970; 0: unknown. */
struct resume_cursor resume_cursor_after(uint64_t offset, uint64_t produced, struct bytes record);
void resume_cursor_format(struct resume_cursor cursor, char out[RESUME_CURSOR_TEXT_SIZE]);
bool resume_cursor_parse(struct bytes text, struct resume_cursor *out);

#endif
