/*
 * backup_settings.h - the settings of a store that a restore creates, in its three steps: founding, loading, and afterwards.
 */
#ifndef BACKUP_BACKUP_SETTINGS_H
#define BACKUP_BACKUP_SETTINGS_H

#include "client/backup/backup_file.h"

/* The saved settings, with the founding capacity. Of a backup of 0.7: the types, the capacity and the retention. */
struct store_settings backup_settings_founding(const struct backup_store *saved);
/* The edit that removes the limits which could refuse the saved content. It names none if the content always fits. */
struct store_settings backup_settings_lifted(const struct backup_store *saved);
/*
 * The edit that gives a store the saved settings, apart from its placement, which depends on the pool.
 * present: the settings of that store; NULL: unknown.
 */
struct store_settings backup_settings_missing(const struct backup_store *saved, const struct store_settings *present);

#endif
