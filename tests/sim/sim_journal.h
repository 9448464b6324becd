/*
 * sim_journal.h - a journal in memory (publish/spool_journal.h), which can be full, fail, and lose unsynced data in a crash.
 *
 * A record is identified by its number. Appends, offsets and reads complete only in sim_journal_work.
 */
#ifndef TESTS_SIM_SIM_JOURNAL_H
#define TESTS_SIM_SIM_JOURNAL_H

#include "core/base/queue.h"
#include "client/publish/spool_journal.h"

#define SIM_JOURNAL_RECORDS 1024 /* limit for numbers and offsets */
#define SIM_JOURNAL_RECORD_SIZE 256 /* bytes, encoded */

/* Zero-initialised is a new journal. */
struct sim_journal {
	/* The test sets these at any time. */
	uint64_t capacity; /* bytes */
	int error;
	uint64_t inbox_first, inbox_end; /* numbers of the enqueued records; the journal advances the first */

	/* These survive a crash. */
	uint64_t first, synced; /* offsets */
	uint32_t number[SIM_JOURNAL_RECORDS]; /* by offset */
	struct buffer offsets;
	struct stream_run run[STREAM_RUNS_MAX];
	size_t runs;
	bool is_dirty;

	uint64_t written, deletable; /* offsets */
	uint64_t inbox_imported, inbox_scanned; /* numbers */
	struct queue waiting, stored; /* struct spool_batch */
	struct queue reads, answers; /* uint64_t: offsets */
	struct buffer new_offsets;
	uint64_t offsets_put, offsets_synced;
	bool is_full;
	struct form_span forms; /* zero until the raw input of this run is complete */
};

extern const struct spool_journal_ops sim_journal_ops;

struct spool_batch sim_journal_batch(uint64_t first_number, uint64_t count); /* the caller owns the records */
/* Discards what the last run had not synced, and starts a run. The result borrows from the journal. */
struct past sim_journal_open(struct sim_journal *journal);
bool sim_journal_has_work(const struct sim_journal *journal);
void sim_journal_work(struct sim_journal *journal);
void sim_journal_fini(struct sim_journal *journal);

#endif
