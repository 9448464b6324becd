/*
 * persisted_log.h - a producer whose owner keeps its records on a disk, and starts it again where it was.
 *
 *      disk      first [ .......................................... ) producer_written
 *      memory                                    [ ............... )    the backlog, for those who are nearly there
 *
 * Who needs something older is sent it from the disk. The machine asks (PRODUCER_WANTED), its owner reads and answers with
 * producer_supply. Numbers go on from one start to the next, so a reader that was at 17 gets 18, whatever happened between.
 */
#ifndef STREAMS_PAST_H
#define STREAMS_PAST_H

#include "streams/producer.h"

#define STREAM_RUNS_MAX 1024

/* The number of a run whose producer goes on: starts counted in the high half, drawn in the low one. */
static inline bool stream_run_goes_on(uint64_t run)
{
	return run >> 32 > 0 && run >> 32 < 1u << 20;
}

struct stream_run {
	uint64_t number;                       /* stream_run_goes_on */
	uint64_t first;   /* its first record */
};

/* For producer_new; everything is copied. */
struct past {
	uint64_t first, next;                  /* numbers of the records that are there: first <= n < next */
	const struct stream_run *run;          /* the last one begins now, with `next` */
	size_t runs;
	struct bytes places;                   /* from producer_remember; see past_places_are_valid */
	bool was_clean; /* they were stored after producer_shut_down; otherwise unfinished records are marked */
};

/* Appends the ledger for the next start. It changes with every acknowledgement. */
void producer_remember(const struct producer *producer, struct buffer *out);
bool past_places_are_valid(struct bytes places);
/* Looks for a group with the id *name, or else with this label, whose id is then stored in *name. Returns false if there is none. */
bool past_find_group(struct bytes places, const char *label, struct id *name);

enum deletion_rule {
	DELETE_FINISHED, /* a spool */
	DELETE_BY_SIZE,
	DELETE_BY_AGE
};

struct deletion_limits {
	uint64_t needed; /* records from this offset on must stay */
	uint64_t wanted; /* those from here on should stay while there is room; wanted <= needed */
};

/* now: MSEC_NEVER when the producer is about to stop, so that no consumer can still arrive. */
struct deletion_limits producer_deletion_limits(const struct producer *producer, msec now, enum deletion_rule rule);
void producer_kept_from(struct streams *streams, msec now, struct producer *producer, uint64_t first, struct outbox *out);
/* These records cannot be read. They count as lost; report each range once. */
void producer_note_damage(struct producer *producer, uint64_t first, uint64_t count);

/* Answers PRODUCER_WANTED: a batch with the record that is wanted. */
struct supply {
	struct blob *blob; /* as for producer_write, and taken; NULL: these records cannot be read */
	uint64_t count;
	uint64_t sequence; /* of the first */
	const struct queue *stamps; /* borrowed; struct stamp_span, ascending. NULL: none */
};
void producer_supply(struct streams *streams, msec now, struct producer *producer, struct supply batch, struct outbox *out);

/*
 * Answers PRODUCER_SOUGHT with the first record of that age, or a somewhat older one. Answers PRODUCER_END_SOUGHT with the offset
 * after all records that the owner has accepted, including those that it has not written yet. A link that is gone is fine.
 */
void producer_sought(struct streams *streams, msec now, link_id link, uint64_t sequence, struct outbox *out);

/* Fewer records were written than an answer to PRODUCER_END_SOUGHT counted. Ends those subscriptions at the current end. */
void producer_reach_end(struct streams *streams, msec now, struct producer *producer, struct outbox *out);

#endif
