/* missing.h - restore --create: creates the requested stores that the network lacks. */
#ifndef BACKUP_MISSING_H
#define BACKUP_MISSING_H

#include "cmd/mosaik-backup/stores.h"
#include "core/base/table.h"

/* Adds the saved id of each missing store to *created or *failed. Prints an error for each failure. Returns the exit status. */
int missing_create(const struct backup_settings *settings, const struct backup_request *request, struct id_table *created,
	struct id_table *failed);

#endif
