/*
 * journal_internal.h - the state that the parts of the journal share.
 *
 *      journal.c          opening, closing, notices
 *      journal_table.c    the list of segments, and estimates from it
 *      journal_recover.c  crash recovery
 *      journal_write.c    appending; plans the writer thread's next job
 *      journal_job.c      the writer thread's system calls
 *      journal_aux.c      see journal_aux.h
 *      journal_trim.c     retention
 *      journal_read.c     reading, in another thread
 *      journal_edit.c     see journal_edit.h
 *      journal_patch.c    rewrites a damaged segment, in the thread that reads
 *
 * Only the loop touches `struct journal`. A thread uses its own job and nothing else; synced bytes never change.
 */
#ifndef JOURNAL_JOURNAL_INTERNAL_H
#define JOURNAL_JOURNAL_INTERNAL_H

#include <uv.h>

#include "client/publish/spool_journal.h"
#include "disk/journal/journal.h"
#include "disk/journal/journal_aux.h"
#include "disk/journal/journal_offsets.h"
#include "disk/journal/journal_positions.h"
#include "disk/journal/journal_scan.h"
#include "io/os/sync_set.h"
#include "io/os/thread_pool.h"

#define JOURNAL_CURSORS 16       /* cached read positions, so that sequential reads need no search */
#define JOURNAL_AGE_PARTS 8      /* a segment spans at most this fraction of the retention */
#define JOURNAL_CLEAN_NAME "clean"
#define JOURNAL_PATCH_NAME "patch" /* a segment while it is rewritten */
#define JOURNAL_MARKER ".first"  /* suffix of the file that records a deletion if `places` cannot be written */
#define JOURNAL_MARKER_SIZE (JOURNAL_NAME_SIZE + sizeof JOURNAL_MARKER)

/* One round of the writer thread. */
struct journal_job {
	int directory;
	struct journal_file tail;   /* the last segment; fd -1: not open yet, and to be created if `size` is 0 */
	uint64_t marker;            /* the offset in the name of the marker file; 0: there is none */
	bool has_positions;         /* the file `positions` has entries */
	uint64_t offsets_successes; /* see journal_offsets_write */

	struct buffer offsets;    /* the encoded offsets file to write; empty: none */
	struct queue to_delete;   /* uint64_t: segments to delete */
	uint64_t first;           /* the first offset that remains after that */
	struct queue batches;     /* struct journal_batch, borrowed from `waiting` */
	struct buffer positions;  /* encoded entries, which are synced before the batches */
	struct sync_set inputs; /* synced before the positions */
	uint64_t compact_below;   /* see journal_positions_compact; UINT64_MAX: no compaction is due */
	bool needs_offsets;       /* batches may be written only after the offsets file */

	msec elapsed; /* in the thread */
	size_t written; /* batches that were synced */
	size_t positions_written; /* bytes */
	int offsets_error, batches_error, input_error;
	size_t offsets_capacity; /* after the offsets file was written; see journal_offsets_capacity */
};

struct journal_request {
	uint64_t sequence;
	struct queue patch; /* struct journal_batch; empty: it is a read */
	size_t size; /* of a read, in place of JOURNAL_PART_MAX */
	bool wants_plain; /* see journal_edit_read */
};

struct journal_patch {
	struct queue batches;
	struct journal_segment segment; /* as it was rewritten */
	uint64_t end; /* offset after its last batch */
};

struct journal_reading {
	int directory;
	struct id stream;
	struct journal_segment segment;
	uint64_t end;      /* offset after the segment's last record */
	uint64_t sequence; /* the requested offset */
	size_t size;
	bool wants_plain;
	struct journal_cursor cursor;
	struct journal_patch patch;

	struct journal_cursor sought; /* of the part, if many batches were skipped to reach it; otherwise zero */
	struct journal_part part; /* without records: the whole damaged range, which may begin before `sequence` */
	bool has_bad_header;
	int error;
};

/* Work in the thread pool that journal_close can wait for without running the loop. */
struct journal_task {
	struct thread_pool_task work;
	uv_sem_t done;
	bool is_running; /* its result was not collected yet */
	bool is_queued;  /* the pool has not called back yet */
};

/* The requests of one enum aux_order. */
struct aux_queue {
	struct queue waiting;
	struct queue running; /* belongs to the thread */
};

/* A notice without its long path. */
struct journal_event {
	enum journal_notice_kind kind;
	uint64_t segment;
	uint64_t first, count, bytes;
};

struct journal_range {
	uint64_t first, end;
};

/* An entry of the sparse time index: when the batch at this offset was written. */
struct journal_mark {
	uint64_t sequence;
	msec wall;
};

struct journal {
	struct journal_options options;
	int directory;
	int lock;
	int error;
	struct journal_offsets state;   /* the next version of the offsets file; it always has a segment */
	struct queue marks;             /* struct journal_mark, ascending */
	struct queue events;            /* struct journal_event */
	struct queue damaged;           /* struct journal_range: reported in this run */
	struct id boot_id;
	struct journal_clock clock_file; /* its last or next content; the writer thread reads it */
	msec observed_at;               /* of the last journal_put_clock; MSEC_NEVER: none in this run */
	msec deleted_until;             /* see time_gap.h */

	uint64_t next;                    /* offset of the next record to be appended */
	struct queue waiting;             /* struct journal_batch: not synced yet */
	size_t pending;                   /* bytes of memory that `waiting` uses */
	struct queue stored;              /* struct journal_batch: synced, not returned yet */
	struct queue to_delete;           /* uint64_t: segments that are still to be deleted */
	uint64_t offsets_version, offsets_in_job, offsets_synced;
	size_t offsets_capacity;
	bool is_dirty;                    /* the offsets file is out of date, and is written when `checkpoint` fires */
	bool is_urgent;                   /* the offsets file is written with the next job */
	bool is_run_stored;               /* the stored offsets file lists this run */
	bool is_deleting;
	int offsets_full, batches_full;   /* ENOSPC or EDQUOT if the last attempt did not fit, else 0 */
	bool may_retry;
	bool has_lost_positions;
	struct buffer recovered_positions;
	struct buffer positions;          /* encoded entries that are not synced yet */
	struct sync_set inputs; /* the files that they describe */
	int input_error;
	uint64_t snapshot_end;            /* of a snapshot of positions that awaits a compaction; UINT64_MAX: none */
	struct journal_job job;
	struct aux_queue aux[AUX_ORDERS];
	struct journal_task writer, aux_writer;
	struct spool_writes writes;
	uv_timer_t retry, checkpoint;

	struct queue requests;   /* struct journal_request */
	struct queue parts;      /* struct journal_part */
	struct {
		uint64_t segment;
		struct journal_cursor at;
	} cursor[JOURNAL_CURSORS];
	size_t next_cursor;
	struct queue seeks; /* struct journal_cursor, ascending: the batches that reads had to search for */
	struct queue readings; /* struct journal_reading: one patch, or some reads; they belong to the thread while it runs */
	struct journal_task reader;

	bool is_closed;
	int open_timers;
	void (*on_detached)(void *self); /* set until journal_detach has called it */
	void *detached_self;
};

/* journal.c */
void journal_finish_job(struct journal *journal); /* blocks until the writer thread is idle */
void journal_notify(struct journal *journal, struct journal_event event);
/* Queues notices for the parts of the range that were not reported before. */
void journal_report_damage(struct journal *journal, uint64_t segment, struct journal_range range);
void journal_report_header(struct journal *journal, struct journal_segment *segment);
void journal_task_start(struct journal *journal, struct journal_task *task, thread_pool_step *work, thread_pool_step *after);
void journal_task_wait(struct journal_task *task); /* blocks until its thread has finished */
/* For the callback of a task. false: the journal was closed meanwhile, and may be freed now. */
bool journal_task_end(struct journal *journal, struct journal_task *task);
/* Completes a close or a detach if no task or timer remains. The journal must not be used afterwards. */
void journal_settle(struct journal *journal);

/* journal_table.c */
size_t journal_table_count(const struct journal *journal);
struct journal_segment *journal_table_at(const struct journal *journal, size_t n);
struct journal_segment *journal_table_last(const struct journal *journal);
uint64_t journal_table_end(const struct journal *journal, size_t n);           /* offset after the records of segment n */
size_t journal_table_find(const struct journal *journal, uint64_t sequence);   /* the segment that holds it, or the nearest */
uint64_t journal_table_bytes(const struct journal *journal, size_t n);         /* of segment n and all later ones */
uint64_t journal_table_segment_max(const struct journal *journal);             /* bytes after which a segment is complete */
struct dated_records journal_table_records(const struct journal *journal, size_t n);
void journal_table_add(struct journal *journal, struct journal_segment entry);
void journal_table_add_time(struct journal *journal, uint64_t sequence, msec wall); /* indexes a batch of the last segment */

/* journal_recover.c: compares the stored list of segments with the files, and corrects it. Returns 0 or errno. */
int journal_recover(struct journal *journal, bool has_lost_offsets);

/* journal_write.c */
void journal_write_start(struct journal *journal);   /* starts a job if there is work and none is running */
void journal_write_collect(struct journal *journal); /* applies the result of a finished job */
void journal_write_now(struct journal *journal);     /* runs jobs in this thread for as long as they make progress */
void journal_write_roll(struct journal *journal);    /* starts a new segment at the synced end */

/* journal_aux.c */
void journal_aux_prepare(struct aux_queue *aux);
void journal_aux_run(const struct aux_queue *aux);
void journal_aux_finish(struct aux_queue *aux);

/* journal_trim.c */
void journal_trim_save_clock(struct journal *journal); /* in the background */
void journal_trim_oldest(struct journal *journal);

/* journal_read.c */
void journal_read_forget_positions(struct journal *journal); /* after batches have moved or were removed */
void journal_read_start(struct journal *journal); /* starts the next request if none is running */
void journal_read_request(struct journal *journal, struct journal_request request);
bool journal_read_is_damage(int error);

/* journal_patch.c */
void journal_patch_prepare(struct journal *journal, uint64_t sequence); /* lists a segment for an offset before the first */
void journal_patch_run(struct journal_reading *reading);
void journal_patch_collect(struct journal *journal, struct journal_reading *reading);

/* journal_job.c */
void journal_job_run(struct journal_job *job);
void journal_job_marker_name(uint64_t first, char out[JOURNAL_MARKER_SIZE]);
bool journal_job_is_full(int error);

#endif
