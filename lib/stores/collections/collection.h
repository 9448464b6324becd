/*
 * collection.h - the collections that a group replicates: six kinds, each a state (state/state.h).
 *
 *      map      keys to values                          set      keys
 *      vec      a sequence of values                    cell     one value or none
 *      once     one value, set once for ever            pqueue   keys with a priority and a value, from both ends
 *
 * For commands, queries and their results see map_wire.h, vec_wire.h, ...; for the changes that watchers see, change.h.
 * Content is canonical: equal content has equal items, equal bytes and an equal hash, however it came about.
 */
#ifndef COLLECTIONS_COLLECTION_H
#define COLLECTIONS_COLLECTION_H

#include "stores/values/type.h"
#include "consensus/state/state.h"

enum collection_kind {
	COLLECTION_MAP,
	COLLECTION_VEC,
	COLLECTION_SET,
	COLLECTION_CELL,
	COLLECTION_ONCE,
	COLLECTION_PQUEUE,
	COLLECTION_KINDS
};

/* The parts that an entry can have. Wherever several occur together, they are in this order. */
enum part { PART_PRIORITY, PART_KEY, PART_VALUE, PARTS };

/* All members must agree on this. */
struct collection_shape {
	enum collection_kind kind;
	enum type type[PARTS];           /* of the parts that the kind has; the rest is ignored */
	uint64_t capacity;               /* pqueue: entries, when it was founded; 0: no bound. Others: 0 */
};

const char *collection_kind_name(enum collection_kind kind);                                     /* "map" */
MUST_CHECK enum error collection_kind_from_name(struct bytes name, enum collection_kind *out);   /* ERROR_BAD_TEXT */
bool collection_has(enum collection_kind kind, enum part part);

/*
 * The types of a shape as text, like "str:u64": one for each part that its kind has. ERROR_BAD_TEXT: an unknown
 * type, or a wrong number of them.
 */
MUST_CHECK enum error collection_types_from_text(struct bytes text, struct collection_shape *shape);
void collection_types_print(const struct collection_shape *shape, struct buffer *out);

struct state collection_new(const struct collection_shape *shape);   /* empty; released by its ops */
void collection_check(const struct state *state);                    /* asserts every invariant; O(n) */

/* Whether the queue has had no job since a `clear`. Snapshots do not store that, so it is false after one was loaded. */
bool pqueue_is_cleared(const struct state *state);

#endif
