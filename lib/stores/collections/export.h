/*
 * export.h - reads a collection in several requests that all see one version: snapshot reads (`read` in state/state.h).
 *
 * A snapshot answers every query of its kind, and those below. It is released after the last page of a list, so a list of one
 * page keeps nothing.
 */
#ifndef COLLECTIONS_EXPORT_H
#define COLLECTIONS_EXPORT_H

#include "stores/collections/collection.h"
#include "stores/outcomes/job_record.h"

enum entry_phase {
	ENTRY_PLAIN,     /* pqueue: ready */
	ENTRY_LEASED,    /* map, set: it lasts as long as a process. pqueue: running */
	ENTRY_DELAYED,   /* pqueue: delayed, or in a backoff */
	ENTRY_FAILED,    /* pqueue, as is the next */
	ENTRY_DONE
};

/* What a store records about an entry besides its parts. All zero: nothing. */
struct entry_state {
	enum entry_phase phase;
	uint32_t attempts;   /* pqueue: those that have started */
	uint64_t left;       /* msec until a key expires or a delayed job is ready; 0: no TTL or delay */
	struct job_record record;   /* pqueue: of a done job, or of one with a plan */
};

/*
 * Wraps a query that lists whole entries of a map, set or pqueue, including jobs in any state. The result has a second value: a
 * sequence (sequence.h) with one state per entry, or nothing if no entry has a state. The page may be shorter than without the
 * wrapper. The snapshot of a pqueue is kept after the last page, because a queue has several lists.
 */
void export_with_states(struct buffer *out, struct bytes list);
/* Takes the next state from that second value. Returns false if it is malformed. */
bool export_next_state(struct bytes *rest, struct entry_state *out);

#define EXPORT_LOOKUPS_MAX 4096 /* that one result answers */

/*
 * Reads many entries at one version, with or without a snapshot. lookups: a sequence of queries for one entry each, such as
 * map_get. DONE with one value: a sequence of the results of the first lookups, as many as fit, but at least one. count: 1 if
 * some are left. The member needs SKILL_V0_8.
 */
void export_lookups(struct buffer *out, struct bytes lookups);

#define EXPORT_PART_MAX (512u << 10)   /* bytes */

/*
 * Reads the content as `items` in state/state.h encodes it. offset: the number of bytes received so far. DONE with one value,
 * the next part; count: 1 if more follows. NOTHING: the snapshot is not at this offset, usually because the link is new.
 */
void export_items(struct buffer *out, uint64_t offset);

/* The operations `read` and `read_end` of every collection. */
MUST_CHECK enum error export_read(const struct state *state, void **view, struct bytes query, struct buffer *answer);
void export_read_end(void *view);

#endif
