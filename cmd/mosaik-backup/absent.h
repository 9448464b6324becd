/*
 * absent.h - warns of stores that nodes remember (node/known_stores.h), but that no node serves now.
 */
#ifndef BACKUP_ABSENT_H
#define BACKUP_ABSENT_H

#include "cmd/shared/client/view.h"
#include "cmd/mosaik-backup/stores.h"

/*
 * Warns once of each store in the reports that is not among `served`. With --force, it then notes the time in the user's state
 * directory, and later calls skip the stores that have been absent since before that time.
 */
void absent_warn(const struct backup_settings *settings, msec now, const struct network_view *view,
	const struct listed_stores *served);

#endif
