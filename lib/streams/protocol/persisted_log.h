/*
 * persisted_log.h - a producer whose owner stores the records on disk, so that the stream continues after a restart.
 *
 *      disk      first [ .......................................... ) producer_written
 *      memory                                    [ ............... )    the backlog, for readers that are nearly up to date
 *
 * Older records are replayed from disk: the machine emits PRODUCER_WANTED, and the owner reads them and calls producer_supply.
 * Offsets continue across restarts, so a reader that last received 17 gets 18 next.
 */
#ifndef STREAMS_PERSISTED_LOG_H
#define STREAMS_PERSISTED_LOG_H

#include "streams/protocol/producer.h"

#define STREAM_RUNS_MAX 1024

/* A run is one start of a producer. A persistent run's number has the start count in its high half and a random low half. */
static inline uint64_t stream_run_count(uint64_t run)
{
	return run >> 32;
}

static inline bool stream_run_is_persistent(uint64_t run)
{
	return run >> 32 > 0 && run >> 32 < 1u << 20;
}

struct stream_run {
	uint64_t number;   /* satisfies stream_run_is_persistent */
	uint64_t first;    /* its first offset */
};

struct cbor;

/* A list of runs as one CBOR item. stream_runs_get returns their number. */
void stream_runs_put(struct buffer *out, const struct stream_run *run, size_t count);
size_t stream_runs_get(struct cbor *in, struct stream_run out[STREAM_RUNS_MAX]);

/* The persisted log at startup, for producer_new. Everything is copied. */
struct past {
	uint64_t first, next;   /* the stored offsets: first <= n < next */
	const struct stream_run *run; /* the last run is the one that starts now, at `next` */
	size_t runs;
	struct bytes offsets;   /* from producer_encode_offsets; see persisted_offsets_are_valid */
	struct bytes filters;   /* from producer_encode_filters; may be damaged or out of date */
	bool was_clean;         /* `places` was stored after producer_shut_down; otherwise unfinished records are marked */
	bool is_spool;          /* there is no retention, so finished records are deleted */
};

/* Appends the ledger for the next start. It changes with every acknowledgement. */
void producer_encode_offsets(const struct producer *producer, struct buffer *out);
void producer_encode_filters(const struct producer *producer, struct buffer *out); /* see ledger_filters.h */
/* A new group that would make that output longer than `bytes` is refused with ERROR_NO_CAPACITY. 0: no limit, as at first. */
void producer_limit_offsets(struct producer *producer, size_t bytes);
/* With options.stores_groups: the number of groups that this run has created. When offsets that include the first `count` of
 * them are synced, the owner calls producer_groups_stored. So a crash cannot forget a group that has received records. */
uint64_t producer_groups_created(const struct producer *producer);
void producer_groups_stored(struct streams *streams, msec now, struct producer *producer, uint64_t count, struct outbox *out);
bool persisted_offsets_are_valid(struct bytes offsets);
/* Finds the group with the id *name, or else with this label, and stores its id in *name. Returns false if there is none. */
bool persisted_log_find_group(struct bytes offsets, const char *label, struct id *name);

enum deletion_rule {
	DELETE_FINISHED, /* a spool */
	DELETE_BY_SIZE,
	DELETE_BY_AGE
};

struct deletion_limits {
	uint64_t needed; /* records from this offset on must stay */
	uint64_t wanted; /* records from this offset on should stay while there is room; wanted <= needed */
};

/* now: MSEC_NEVER when the producer is about to stop, so that no consumer can still arrive. */
struct deletion_limits producer_deletion_limits(const struct producer *producer, msec now, enum deletion_rule rule);
void producer_retained_from(struct streams *streams, msec now, struct producer *producer, uint64_t first, struct outbox *out);
/* These records cannot be read. They count as lost; report each range once. They stay unfinished until a consumer has
 * seen the gap. first: UINT64_MAX if they never got offsets. */
void producer_note_damage(struct producer *producer, uint64_t first, uint64_t count);

/* Answers PRODUCER_WANTED with a batch that contains the requested record. */
struct supply {
	struct blob *blob; /* as for producer_write; ownership is transferred. NULL: these records cannot be read */
	uint64_t count;
	uint64_t sequence; /* offset of the first record */
	const struct queue *stamps; /* borrowed; struct stamp_span, ascending. NULL: none */
	struct blob *compressed; /* borrowed; as in record_cursor. NULL: none */
};
void producer_supply(struct streams *streams, msec now, struct producer *producer, struct supply batch, struct outbox *out);

/*
 * Answers PRODUCER_SOUGHT with the first record of that age, or a somewhat older one; a deleted one reports a gap (time_gap.h).
 * Answers PRODUCER_END_SOUGHT with the offset after all records that the owner has accepted, including those that it has not
 * written yet. A closed link is ignored.
 */
void producer_sought(struct streams *streams, msec now, link_id link, uint64_t sequence, struct outbox *out);

/* Fewer records were written than an answer to PRODUCER_END_SOUGHT counted. Ends those subscriptions at the current end. */
void producer_reach_end(struct streams *streams, msec now, struct producer *producer, struct outbox *out);

#endif
