/*
 * absent.h - warns of stores that nodes remember (node/known_stores.h) or the pool has placed, but that no node serves now.
 */
#ifndef BACKUP_ABSENT_H
#define BACKUP_ABSENT_H

#include "cmd/shared/client/view.h"
#include "cmd/mosaik-backup/stores.h"

/* Adds a struct pool_spec for each live store of the registry, by group id. The caller frees them. */
void absent_read_registry(const struct common *common, struct id_table *placed);
/*
 * Warns once of each store in `placed` or in the reports that is not among `served`. With --force, it then notes the time in
 * the user's state directory, and later calls skip the served stores that have been absent since before that time.
 */
void absent_warn(const struct backup_settings *settings, struct catalog_client *client, const struct network_view *view,
	const struct listed_stores *served, const struct id_table *placed);

#endif
