/*
 * pqueue_internal.h - shared by pqueue.c and pqueue_lease.c.
 */
#ifndef COLLECTIONS_PQUEUE_INTERNAL_H
#define COLLECTIONS_PQUEUE_INTERNAL_H

#include "collections/collection_internal.h"
#include "collections/pqueue_wire.h"

extern command_function *const pqueue_hold_commands[HOLD_OPS_END - HOLD_PUT];          /* pqueue_lease.c */
void pqueue_pushes_jobs(struct call *call);                                            /* the complete command */
void pqueue_query_held(const struct collection *self, struct cbor *in, struct buffer *answer);
void pqueue_query_claimed(const struct collection *self, struct cbor *in, struct buffer *answer);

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
