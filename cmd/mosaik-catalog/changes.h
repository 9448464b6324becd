/*
 * changes.h - the differences between two listings: peers that came, changed or left.
 */
#ifndef CATALOG_CHANGES_H
#define CATALOG_CHANGES_H

#include "cmd/mosaik-catalog/settings.h"
#include "core/base/queue.h"
#include "node/node.h"

struct peer_change {
	enum catalog_event_kind kind;
	struct entry *entry;           /* the newest one; for a peer that left, its last match; the caller drops it with the change */
};

/* Starts as all zeros: nobody was there, and nothing happened. */
struct changes {
	struct id_table seen;          /* id -> struct entry */
	struct queue queue;            /* struct peer_change */
};

void changes_fini(struct changes *changes);
/*
 * Compares the catalog with the last one. A peer that the filter rejects (filter.h) counts as absent. Changes are in the
 * order of ids; peers that left come first.
 */
void changes_compare(struct changes *changes, const struct catalog *catalog, const struct catalog_settings *filter);
void changes_all_gone(struct changes *changes);
bool changes_waiting(const struct changes *changes);
bool changes_next(struct changes *changes, struct peer_change *change);   /* false: all are taken */

#endif
