/*
 * journal_survey.h - reads the bounds of a journal without its lock, so a producer may be running.
 */
#ifndef JOURNAL_JOURNAL_SURVEY_H
#define JOURNAL_JOURNAL_SURVEY_H

#include "disk/journal/journal.h"

struct journal_survey {
	uint64_t first, next; /* stored offsets: first <= n < next. The last batch may be unsynced */
	uint64_t since;       /* the first offset written at `wall` or later; `next` if there is none */
};

/* Blocks. wall: msec since 1970, or MSEC_NEVER. Returns 0 or errno. */
MUST_CHECK int journal_survey(const char *directory, const struct id *stream, msec wall, struct journal_survey *out);

#endif
