/*
 * journal_rekey.h - gives a journal another id, which its offsets file and the checksums of its batches contain.
 *
 * All functions block. `path` is the journal's own directory.
 */
#ifndef JOURNAL_JOURNAL_REKEY_H
#define JOURNAL_JOURNAL_REKEY_H

#include "disk/journal/journal_label.h"
#include "disk/raftlog/store.h"

/*
 * Rewrites the offsets file, the segments and the inbox, one file at a time and each atomically. Damaged bytes are kept.
 * It needs free space for the largest file, and a second call continues an interrupted one. The caller holds the journal's lock
 * and renames the directory. Returns 0 or errno. ENOTSUP: a file has a newer format.
 */
int journal_rekey(const char *path, const struct id *from, const struct id *to);

struct id journal_rekey_id(const struct id *network, const struct id *stream); /* of a producer's journal; does no I/O */
bool journal_rekey_read_stream(const char *path, struct id *stream);           /* from the label; false: it has none */
/* Creates the empty file "first-id.ID" and syncs its name, unless the journal has such a file. Returns 0 or errno. */
int journal_rekey_keep_first_id(const char *path, const struct id *id);
/* Returns the id with which the journal was created. A collector derives the name of its consumer group from it. */
struct id journal_rekey_first_id(const struct journal_label *label);

bool journal_rekey_is_enqueuing(const char *path); /* a process is writing to the inbox */
/* Returns false only if the journal DIRECTORY/ID is absent, or never had a record and has none in its inbox. */
bool journal_rekey_has_writes(const char *directory, const struct id *id);
/* Searches for the journal of this stream of another secret that has writes and is not in use. Writes its path to `out`. */
bool journal_rekey_find_other(const struct journal_label *label, char out[STORE_PATH_MAX]);

#endif
