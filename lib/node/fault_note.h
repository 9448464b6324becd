/*
 * fault_note.h - a node's latest fault of each store, as a note in its catalog entry (node_card.h).
 * A write that waits for its disk outranks later warnings.
 *
 * It is for clients that must explain a failure at once, and so cannot request reports.
 */
#ifndef NODE_FAULT_NOTE_H
#define NODE_FAULT_NOTE_H

#include "node/node.h"

#define FAULT_NOTE_SIZE (ENTRY_HOST_MAX + ENTRY_NAME_MAX + 3)

/* Call it when the faults of this store have changed. Does nothing if `kind` or `name` is NULL, or the node hides names. */
void fault_note_publish(struct node *node, const char *kind, const char *name);
/* Writes "HOST: FAULT" for one node that has a fault of this store. Returns false if there is none. */
bool fault_note_find(const struct catalog *catalog, const char *kind, const char *name, char out[FAULT_NOTE_SIZE]);

#endif
