/* missing.h - restore --create: creates the requested stores that the network lacks. */
#ifndef BACKUP_MISSING_H
#define BACKUP_MISSING_H

#include "cmd/mosaik-backup/stores.h"

/* Prints an error for each store that it cannot create, and returns the exit status. */
int missing_create(const struct backup_settings *settings, const struct backup_request *request);

#endif
