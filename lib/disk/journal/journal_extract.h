/* journal_extract.h - copies the end of a journal to a new one, which journal_walk can read. */
#ifndef JOURNAL_JOURNAL_EXTRACT_H
#define JOURNAL_JOURNAL_EXTRACT_H

#include "core/base/id.h"

/*
 * Copies the intact batches that have records from offset `first` on, syncs them and reads them back. `from` and `to` are
 * directories as in journal_options; earlier files in `to` are deleted. The source must not change meanwhile. Blocks.
 * Returns 0 or errno. After a failure, `to` has no segment.
 */
int journal_extract(const char *from, const char *to, const struct id *stream, uint64_t first);

#endif
