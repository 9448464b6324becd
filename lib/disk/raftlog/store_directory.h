/*
 * store_directory.h - the directory of a store: creating, locking it and moving it away.
 *
 * All functions block, and return 0 or errno.
 */
#ifndef STORE_STORE_DIRECTORY_H
#define STORE_STORE_DIRECTORY_H

#include "disk/raftlog/store.h"

/* Creates `parent` and "<parent>/<id>" unless they exist, and syncs `parent`. */
int store_directory_create(const char *parent, const struct id *id, char path[STORE_PATH_MAX]);
/* Makes the name of a new directory durable. A parent that we may not read is no error. */
int store_directory_sync_parent(const char *path);
/* The stem of the names of a group's quarantined stores. reason: "damaged" or "replaced". */
void store_directory_stem(const char *reason, const struct id *group, char out[ID_TEXT_SIZE]);
/*
 * Locks the directory for this process until the descriptor *out is closed. A process that was killed a moment ago
 * may still hold the lock, so this tries for a second before it returns EBUSY. ENOLCK: the file system has no locks.
 */
int store_directory_lock(const char *path, int *out);
/* Closes the descriptor. That alone would leave the lock with any child that is checking another store. */
void store_directory_unlock(int lock);
/* Moves `path` to "<directory>/<stem>-<number>", with the first number that is free. */
int store_directory_set_aside(const char *directory, const char *path, const char *stem, char out[STORE_PATH_MAX]);
/* Finds the newest "<directory>/<stem>-<number>". Sets errno: 0, or why the directory cannot be opened. */
bool store_directory_find_aside(const char *directory, const char *stem, char out[STORE_PATH_MAX]);
/* What an error of this file, of store_judge.h or store_file.h means to who opens a store. Sets errno. */
enum store_trouble store_trouble_of(int error);

#endif
