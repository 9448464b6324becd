/*
 * saved_settings.h - gives a store that --create has made its saved settings.
 *
 * A store may exceed a limit that was lowered, so its limits are lifted while its content is loaded. The functions print their
 * errors, and return the exit status.
 */
#ifndef BACKUP_SAVED_SETTINGS_H
#define BACKUP_SAVED_SETTINGS_H

#include "cmd/mosaik-backup/stores.h"

int saved_settings_lift(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target);
/* If it fails, it names the `edit` command that completes it. */
int saved_settings_apply(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target);
/* For a store that existed before: changes nothing, but prints a note if its settings are not the saved ones. */
void saved_settings_compare(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target);

#endif
