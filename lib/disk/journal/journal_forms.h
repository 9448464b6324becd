/*
 * journal_forms.h - the file DIR/ID/framing, which has the latest range of records that were sent with -F raw, whole or null.
 *
 *      form [8], first offset [8], end offset [8], run [8], start [8], done [8], checksum [16]
 *
 * Version 0.4 appends without updating the file, and a crash can cut the journal. So the range ends with its run at the
 * latest. The next start stores that end, with run 0. After an error, the form is unknown.
 */
#ifndef JOURNAL_JOURNAL_FORMS_H
#define JOURNAL_JOURNAL_FORMS_H

#include "disk/journal/journal.h"
#include "disk/journal/journal_label.h"
#include "streams/records/record_form.h"

struct journal_forms {
	struct journal *journal;
	struct journal_label label;
	struct form_span span;
	struct form_span storing; /* the writer thread's copy */
	uint64_t run;
};

/* Blocks. After the first note, the result must stay in place until the journal is closed. */
struct journal_forms journal_forms_open(struct journal *journal, struct journal_label label, const struct journal_found *found);
void journal_forms_note(struct journal_forms *forms, struct form_span part); /* before each append; part.end is unused */

#endif
