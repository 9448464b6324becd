/* criterion_text.h - parses a condition as --where takes it, such as level!=debug. */
#ifndef STREAMS_CRITERION_TEXT_H
#define STREAMS_CRITERION_TEXT_H

#include "streams/records/criteria.h"

/*
 * A text with an = is split at the first one, and any other text at its first <, > or ~. *out borrows from the text.
 * Returns NULL, or why the text is no condition.
 */
const char *criterion_parse(struct bytes text, struct criterion *out);

#define CRITERION_MISTAKE_SIZE 512

/*
 * Checks a parsed filter for the syntax of other languages, for a value that lacks its quotes, and for conditions that exclude
 * each other. A consumer group with such a filter would finish every record unread. If it returns false, `out` has the cause
 * and, if possible, the correction.
 *
 * Double quotes are required around an empty value, and around a bound that is neither a number nor an ISO date. They are
 * refused elsewhere. This function removes them.
 */
bool criterion_accept(struct criterion *criterion, size_t count, char out[CRITERION_MISTAKE_SIZE]);

#endif
