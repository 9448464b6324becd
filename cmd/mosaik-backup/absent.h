/*
 * absent.h - reports stores that nodes remember (node/known_stores.h) or the pool has placed, but that no node serves now.
 */
#ifndef BACKUP_ABSENT_H
#define BACKUP_ABSENT_H

#include "program/client/view.h"
#include "cmd/mosaik-backup/stores.h"

/*
 * Adds a struct pool_spec for each live store of the registry, by group id. The caller frees them.
 * Prints an error and returns false if the registry cannot be read.
 */
bool absent_read_registry(const struct common *common, struct id_table *placed);
/* Prints an error for each store in `placed` or in the reports that is not among `served`. Returns their number. */
size_t absent_report(const struct catalog *catalog, const struct network_view *view, const struct listed_stores *served,
	const struct id_table *placed);

#endif
