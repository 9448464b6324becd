/*
 * store_commit.h - the file `commit` of a store: the 16-byte hash chain value (raft/persist.h) of a committed entry.
 *
 * The file is a hint. It is not synced, and it may be missing, stale or damaged: a value that matches no entry is ignored. Both
 * functions block. path: the directory of the store.
 */
#ifndef STORE_STORE_COMMIT_H
#define STORE_STORE_COMMIT_H

#include "consensus/raft/persist.h"

struct chain store_commit_read(const char *path);                       /* zero if the file cannot be read */
void store_commit_write(const char *path, const struct chain *chain);   /* errors are ignored */

#endif
