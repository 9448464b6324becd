/*
 * pqueue_internal.h - shared by the files of the pqueue.
 */
#ifndef COLLECTIONS_PQUEUE_INTERNAL_H
#define COLLECTIONS_PQUEUE_INTERNAL_H

#include "stores/collections/collection_internal.h"
#include "stores/collections/pqueue_wire.h"

extern command_function *const pqueue_hold_commands[HOLD_OPS_END - HOLD_PUT];          /* pqueue_lease.c */
void pqueue_pushes_jobs(struct call *call);                                            /* the complete command */
void pqueue_query_held(const struct collection *self, struct cbor *in, struct buffer *answer);
void pqueue_query_claimed(const struct collection *self, struct cbor *in, struct buffer *answer);
query_function pqueue_query_failures;
command_function pqueue_stamps, pqueue_pushes_with, pqueue_adds, pqueue_fails;         /* enum job_op */

uint64_t pqueue_next_serial(struct collection *self);   /* advances the counter of pqueue_stamp.h */
bool pqueue_is_push(uint64_t op);                       /* whether pqueue_push_with can wrap it */
/* Reads a job of pqueue_job_put. Returns false at the end, or if the rest is malformed; walk->broken tells which. */
bool pqueue_walk_job(struct walk *walk, struct parts *parts, struct pqueue_job_state *state);

enum pushed { PUSHED_NEW, PUSHED_OVER, PUSHED_NOT };
/*
 * Pushes one entry. If the queue is full, a new key evicts the lowest entry, unless the new entry would itself be the
 * lowest. *out: the entry that was replaced or evicted, which the caller must drop, or NULL.
 */
enum pushed pqueue_push_one(struct call *call, const struct parts *parts, const struct pqueue_job_state *state,
	struct tree_entry **out);

/* The result DONE with all parts of an entry; borrowed. */
struct result pqueue_found(const struct tree_entry *entry, uint64_t count);

/* Appends the prefix that all keys of the order with this priority have. */
void pqueue_order_prefix(const struct collection *self, struct bytes priority, struct buffer *out);
/* Returns the entry with this rank in the order. */
const struct tree_entry *pqueue_at(const struct collection *self, uint64_t rank);

void pqueue_range_read(struct cbor *in, struct pqueue_range *out);
/* Converts a range of priorities to ranks in the order: from *from up to *to, excluded. */
void pqueue_range_ranks(const struct collection *self, const struct pqueue_range *range, uint64_t *from, uint64_t *to);

#endif
