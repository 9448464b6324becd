/* journal_edit.h - changes to a journal whose offsets and deletions are decided elsewhere, as in a replicated stream. */
#ifndef JOURNAL_JOURNAL_EDIT_H
#define JOURNAL_JOURNAL_EDIT_H

#include "disk/journal/journal.h"

/*
 * Makes this offset the synced end, and blocks until that is stored. Later records are deleted, and skipped offsets count as
 * damaged. Batches that wait for disk space are dropped. No read may be open if the end moves back.
 */
void journal_edit_set_end(struct journal *journal, uint64_t end);
uint64_t journal_edit_first(const struct journal *journal); /* the offset of the oldest segment */
/* Deletes the segments that end at `first` or earlier. The retention only determines the size of new segments. */
void journal_edit_trim(struct journal *journal, uint64_t first, struct journal_retention retention);
/*
 * Rewrites a segment with these batches in place of its unreadable records. Intact batches are never replaced. It runs in the
 * order of the reads, and changes nothing on a full disk. batches: struct journal_batch, consecutive and synced; taken.
 */
void journal_edit_patch(struct journal *journal, struct queue *batches);
/* Like journal_read, with this size in place of JOURNAL_PART_MAX. wants_plain: decompresses the batches, if all are valid. */
void journal_edit_read(struct journal *journal, uint64_t sequence, size_t size, bool wants_plain);

#endif
