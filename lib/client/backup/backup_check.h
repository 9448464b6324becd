/* backup_check.h - checks every item of a saved collection, in memory that does not depend on its size. */
#ifndef BACKUP_BACKUP_CHECK_H
#define BACKUP_BACKUP_CHECK_H

#include "client/backup/backup_file.h"

#define BACKUP_CHECK_WINDOW 4096 /* items that are in memory together, unless they are large */

/* store: not a stream. */
bool backup_check_collection(const struct backup_store *store);

#endif
