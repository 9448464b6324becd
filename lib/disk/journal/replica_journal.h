/*
 * replica_journal.h - the files of a stream's replica (replica/stream_disk.h). They are inside the directory of its Raft
 * store, so they are quarantined and dropped with it.
 *
 *      DIR/ID/journal/ID/      the journal (journal.h); its consumer offsets are the owner's incarnation [8]
 *      DIR/ID/extract/         an archive that is being written
 *      DIR/records-ID-N/       archived journals, and archived ends of journals
 *      DIR/reserve             shared by all streams; see disk_reserve.h
 */
#ifndef JOURNAL_REPLICA_JOURNAL_H
#define JOURNAL_REPLICA_JOURNAL_H

#include "disk/journal/journal.h"
#include "streams/replica/stream_disk.h"

#define REPLICA_ARCHIVE_STEM "records" /* see store_directory_stem */

struct replica_journal;

extern const struct stream_disk_ops replica_journal_ops; /* their first argument is the struct replica_journal */

/* Blocks; any thread may call it. The store must be open. Sets errno on failure. */
MUST_CHECK enum store_trouble replica_journal_open(const char *directory, const struct id *group, struct replica_journal **out);
void replica_journal_drop(struct replica_journal *self); /* closes one that was never attached; blocks */
/* The operations and the functions below need a loop. None of them waits for a write to the disk. */
void replica_journal_attach(struct replica_journal *self, struct uv_loop_s *loop);
/* Adds 1 to *closing until the files are written and unlocked. The loop must run, and the counter live, that long. */
void replica_journal_close(struct replica_journal *self, size_t *closing);

/* Call it before each turn of the replica. is_store_full: the Raft store waits for space. */
void replica_journal_turn(struct replica_journal *self, msec now, bool is_store_full);
msec replica_journal_deadline(const struct replica_journal *self);
/* As `is_cutting` in the status. It stays true after a fatal error. */
bool replica_journal_holds_log(const struct replica_journal *self);
int replica_journal_error(const struct replica_journal *self); /* errno of a fatal error; 0: none */
bool replica_journal_is_idle(const struct replica_journal *self); /* no disk operation is unfinished */
uint64_t replica_journal_bytes(const struct replica_journal *self); /* in its segments */

#endif
