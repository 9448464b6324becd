/*
 * record_id_set.h - a set of ids in the order of their arrival, which can be shortened at either end.
 *
 * It takes about 28 bytes for each id. It grows by one hash chain at a time (linear hashing, Litwin 1980), so no insertion
 * pauses for a rehash. A chain runs from new to old, so removing the oldest ids does not touch the chains.
 */
#ifndef STREAMS_RECORD_ID_SET_H
#define STREAMS_RECORD_ID_SET_H

#include "core/base/queue.h"
#include "streams/records/record_id.h"

/* All zero is empty, and an empty set owns no memory. It holds fewer than 2^32 ids. */
struct record_id_set {
	uint64_t first, end; /* the positions of its ids */
	struct queue pages; /* struct id_page *, from the page of `first` on */
	struct queue heads; /* uint64_t *: a segment of the chains; each has the position of its newest id plus 1, or 0 */
	uint64_t chains;
	uint64_t steps; /* the links that insertions have followed, as a measure of their work */
};

void record_id_set_fini(struct record_id_set *set); /* leaves it empty */
size_t record_id_set_count(const struct record_id_set *set);
uint64_t record_id_set_memory(const struct record_id_set *set); /* bytes */
struct record_id record_id_set_at(const struct record_id_set *set, size_t n); /* 0 is the oldest */

bool record_id_set_has(const struct record_id_set *set, struct record_id id);
bool record_id_set_add(struct record_id_set *set, struct record_id id); /* false: it has that id already */
/* Adds the ids of a list, and sets the bit in *known of each that it has already. */
void record_id_set_add_all(struct record_id_set *set, struct bytes list, struct buffer *known);
void record_id_set_drop_oldest(struct record_id_set *set, size_t count);
void record_id_set_drop_newest(struct record_id_set *set, size_t count); /* no view may have them */

/* Returns the present ids, unaffected by later changes. A view shares their pages, and supports `count`, `at` and `fini`. */
struct record_id_set record_id_set_view(const struct record_id_set *set);

#endif
