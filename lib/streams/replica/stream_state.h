/*
 * stream_state.h - the replicated state machine of a stream. It assigns offsets to records, but does not hold them.
 *
 * Its items start with one byte for their type:
 *
 *      0  [history, backup, checksum, evicted, retention, runs, extents]
 *      1  [publisher, next number, offset after its last record]             least recently used first
 *      2  [name, version, checkpoint]                                         consumer groups, by name
 *      3  [publisher, [form, first, end, start, done]]                        only after DECLARE, and not in backups
 *      4  a mark, as in stream_mark.h                                         marks, by key; they precede type 3
 *      5  a list of ids                                                       see stream_ids.h; last, and not in backups
 *      6  the ages of the ids                                                 likewise
 */
#ifndef REPLICATED_STREAM_STATE_H
#define REPLICATED_STREAM_STATE_H

#include "consensus/state/state.h"
#include "streams/records/record_form.h"
#include "streams/replica/stream_extents.h"
#include "streams/replica/stream_ids.h"
#include "streams/replica/stream_query.h"

#define STREAM_KIND "stream" /* of the group, which is listed as "stream NAME" */

/* The state without its publishers, marks and consumer groups. */
struct stream_summary {
	struct id history; /* in which the current run started */
	struct id backup; /* that is being restored; zero: none */
	struct id checksum; /* of all batches so far */
	uint64_t evicted; /* see stream_result */
	struct stream_retention retention;
	size_t runs;
	struct stream_run *run; /* at most STREAM_RUNS_MAX */
	struct stream_extents extents;
};

/* What one replica knows when it accepts a batch. It is not replicated. */
struct stream_gate {
	enum stream_intake intake;
	msec clock_ahead; /* the time for new records, minus `now` */
	uint64_t quota; /* retained bytes from which no further batch is admitted; 0: none */
	bool lacks_id_memory; /* no new id is admitted */
	bool is_cut_off; /* it has no leader, or is far behind; a client should try another replica */
};

struct state stream_state_new(void);

uint64_t stream_state_memory(const struct state *state); /* bytes, without the blobs of checkpoints and marks */
size_t stream_state_mark_count(const struct state *state);
struct form_span stream_state_forms(const struct state *state);
/* The results are borrowed until the next command. */
const struct stream_summary *stream_state_summary(const struct state *state);
const struct stream_ids *stream_state_ids(const struct state *state);
bool stream_state_group_at(const struct state *state, size_t n, struct stream_checkpoint *out); /* false: there are fewer */
bool stream_state_find_group(const struct state *state, const struct id *name, struct stream_checkpoint *out);

/*
 * The first offset that `deletes_finished` retains; the first retained one without that retention. After an edit or a restore,
 * the records before it remain until the leader's next EXPIRE.
 */
uint64_t stream_state_floor(const struct state *state);
/* The first offset from `first` on that the group with this checkpoint still needs. */
uint64_t stream_state_floor_of(struct bytes stored, uint64_t first);

/*
 * Writes the runs as clients must see them. After a rollback, both histories have the earlier runs, but with different records,
 * so the present run then replaces all offsets.
 */
void stream_state_client_runs(const struct stream_summary *summary, struct stream_run out[STREAM_RUNS_MAX]);

/* Returns NULL unless the item is a valid summary. */
struct stream_summary *stream_state_decode_summary(struct bytes item);
void stream_state_free_summary(struct stream_summary *summary); /* a decoded one; accepts NULL */
bool stream_state_decode_group(struct bytes item, struct stream_checkpoint *out); /* false: it is no valid item of a group */
void stream_state_encode_group(const struct stream_checkpoint *group, struct buffer *out); /* appends that item */
/* The capabilities that the items of STREAM_RESTORE_ITEMS need. */
uint64_t stream_state_items_needs(struct bytes items);

void stream_state_set_gate(const struct state *state, struct stream_gate gate);
/* Returns whether a spool has queried this replica, since the last call, while it holds back for a restore. */
bool stream_state_take_held_spool(const struct state *state);

#endif
