/* criterion_text.h - parses a condition as --where takes it, such as level!=debug. */
#ifndef STREAMS_CRITERION_TEXT_H
#define STREAMS_CRITERION_TEXT_H

#include "streams/records/criteria.h"

/*
 * A text with an = is split at the first one, and any other text at its first <, > or ~. *out borrows from the text.
 * Returns NULL, or why the text is no condition.
 */
const char *criterion_parse(struct bytes text, struct criterion *out);

/* Returns NULL, or a warning about a part that is taken literally although other languages treat it as syntax. */
const char *criterion_warning(const struct criterion *criterion);

#endif
