/*
 * journal_filters.h - the file DIR/ID/filters; see streams/ledger/ledger_filters.h. Version 0.6 ignores it.
 *
 * It exists only while there are such filters, and is replaced before the offsets that refer to it. An error is not fatal,
 * because each reader brings its filter again; the write is repeated with the next offsets, and at the close.
 */
#ifndef JOURNAL_JOURNAL_FILTERS_H
#define JOURNAL_JOURNAL_FILTERS_H

#include "disk/journal/journal.h"

/* Zero-initialised is empty and valid. */
struct journal_filters {
	struct journal *journal;
	struct buffer content;
	struct buffer storing; /* the writer thread's copy */
	int result; /* of that thread: 0 or errno */
	int error; /* of the last finished write; 0 while another is requested */
};

/* Blocks. After the first put, the result must stay in place until the journal is closed. */
struct journal_filters journal_filters_open(struct journal *journal);
void journal_filters_put(struct journal_filters *filters, struct bytes content); /* copied */
void journal_filters_retry(struct journal_filters *filters); /* if the last write has failed */
void journal_filters_fini(struct journal_filters *filters); /* after journal_close */

#endif
