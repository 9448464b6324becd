/*
 * directory.h - creates and syncs directories. New ones have mode 0700. All functions block, and return 0 or errno.
 */
#ifndef OS_DIRECTORY_H
#define OS_DIRECTORY_H

#include <limits.h>

/* Writes "directory/name", or returns ENAMETOOLONG. Cheaper than snprintf, for checks before each write. */
int directory_join(const char *directory, const char *name, char out[PATH_MAX]);
int directory_make(const char *path); /* succeeds if it exists */
/* Also creates missing parents, and syncs each new name. A parent that cannot be synced is no error. */
int directory_make_all(const char *path);
/* The same, but root acts as the owner of the nearest existing parent, such as the service's /var/lib/mosaik. */
int directory_make_in_home(const char *path);
int directory_sync(const char *path);
int directory_sync_parent(const char *path); /* makes the directory's own name durable */

#endif
