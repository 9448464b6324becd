/*
 * api_lines.h - checks the body of `append.lines`, and divides it into parts that each fit in one log command.
 */
#ifndef CMD_API_LINES_H
#define CMD_API_LINES_H

#include "program/api/api_error.h"

/*
 * Refuses a body whose Content-Type declares that a line feed byte does not end a line. type: NULL if the header is absent.
 * is_inflated: the body had Content-Encoding: gzip, which some senders declare in both headers.
 */
bool api_lines_check_type(const char *type, bool is_inflated, struct bytes body, struct api_error *error);
/* Fails unless the body has a line, and each line fits in a record. */
bool api_lines_count(struct bytes body, uint64_t *count, struct api_error *error);
/*
 * Moves lines from *rest to an empty buffer, in the form of records/records.h, and returns their number, which is at least 1.
 * *rest: the nonempty end of a body that api_lines_count accepts. Equal bodies have equal parts.
 */
uint64_t api_lines_take_part(struct bytes *rest, struct buffer *records);

#endif
