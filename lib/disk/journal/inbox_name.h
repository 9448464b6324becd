/*
 * inbox_name.h - the files of an inbox. Their names hold all state, so each change is one atomic rename.
 *
 *      RANDOM.tmp                                 being written; its writer holds a flock(2) on it
 *      ORDER.RANDOM.COUNT.records                 COUNT records, as a segment that begins at offset 0 (journal_segment.h)
 *      ORDER.RANDOM.COUNT.INDEX.OFFSET.claimed    the same during the import: its record INDEX gets OFFSET in the journal
 *      ORDER.RANDOM.COUNT.damaged                 quarantined after its intact batches were imported
 *      ORDER.RANDOM.KIND.VALUE.GROUP.command      empty
 *
 * ORDER has 20 digits and rises with each file. GROUP is hexadecimal; the other fields are decimal.
 */
#ifndef JOURNAL_INBOX_NAME_H
#define JOURNAL_INBOX_NAME_H

#include "disk/journal/inbox.h"

#define INBOX_NAME_SIZE 192
#define INBOX_TEMPORARY ".tmp"

enum inbox_file_kind { INBOX_FILE_RECORDS, INBOX_FILE_CLAIMED, INBOX_FILE_DAMAGED, INBOX_FILE_COMMAND };

struct inbox_name {
	enum inbox_file_kind kind;
	uint64_t order, random;
	uint64_t count;
	uint64_t index, offset; /* index > 0 only after damaged records were skipped */
	struct inbox_command command;
};

void inbox_name_format(const struct inbox_name *name, char out[INBOX_NAME_SIZE]);
bool inbox_name_parse(const char *text, struct inbox_name *out); /* accepts only what inbox_name_format returns */

/* These return 0 or errno. */
MUST_CHECK int inbox_name_directory(const char *directory, const struct id *stream, char out[STORE_PATH_MAX]);
/* Fills an empty queue with the struct inbox_name of each file, in their order. Removes the files of killed writers. */
MUST_CHECK int inbox_name_list(int directory, struct queue *out);

#endif
