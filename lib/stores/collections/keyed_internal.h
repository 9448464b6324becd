/*
 * keyed_internal.h - what map and set share: entries found by key.
 */
#ifndef COLLECTIONS_KEYED_INTERNAL_H
#define COLLECTIONS_KEYED_INTERNAL_H

#include "stores/collections/collection_internal.h"

/* Puts an entry. *old: the entry that was replaced, which the caller must drop, or NULL. */
void keyed_put(struct call *call, const struct parts *parts, struct tree_entry **old);
/* Removes an entry. Returns it to the caller, who must drop it, or NULL. */
struct tree_entry *keyed_take(struct call *call, struct bytes key);
/* Complete commands. */
void keyed_put_many(struct call *call);      /* count: keys that were new */
void keyed_remove(struct call *call);
void keyed_remove_many(struct call *call);   /* count: keys that were present */
void map_apply_revised(struct call *call);   /* REVISION_TRANSACTION */
void map_apply_increment(struct call *call);
void map_apply_exact_increment(struct call *call);
void map_apply_expiring_increment(struct call *call);
/* Appends what a member proposes in place of a MAP_INCREMENT that could round an integer. Otherwise appends nothing. */
void map_prepare_increment(const struct collection *self, uint64_t capabilities, struct bytes command, struct buffer *out);

extern command_function *const keyed_hold_commands[HOLD_OPS_END - HOLD_PUT];
extern query_function *const keyed_queries[KEYED_REVISION + 1];

#endif
