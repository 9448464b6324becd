/*
 * criterion_text.h - parses a condition as --where takes it, such as level!=debug.
 *
 * A field or value in double quotes is a JSON string, and may have any content. A bare one is refused where it could be a
 * typing error, because a consumer group with such a filter would finish every record unread.
 */
#ifndef STREAMS_CRITERION_TEXT_H
#define STREAMS_CRITERION_TEXT_H

#include "streams/records/criteria.h"

#define CRITERION_MISTAKE_SIZE 512

/* Replaces the content of *room, from which *out borrows. If it returns false, `mistake` has the cause and any quoted form. */
bool criterion_parse(struct bytes text, struct buffer *room, struct criterion *out, char mistake[CRITERION_MISTAKE_SIZE]);

/* Returns false, with the cause in `out`, if conditions of a filter exclude each other. */
bool criterion_check_together(const struct criterion *criterion, size_t count, char out[CRITERION_MISTAKE_SIZE]);

#endif
