/*
 * directory_move.h - moves a directory of regular files and directories, also to another file system.
 */
#ifndef OS_DIRECTORY_MOVE_H
#define OS_DIRECTORY_MOVE_H

#include <stdint.h>

/*
 * `to` must be absent or empty, and its parent must exist. After a crash, `to` is either complete and synced, or unchanged.
 * Blocks. Returns 0, or errno, and then `from` is unchanged.
 */
int directory_move(const char *from, const char *to);
/* Returns the latest modification time of any file below the directory, in msec since 1970; 0: it has no file. */
int64_t directory_written_at(const char *path);
void directory_remove(const char *path);   /* recursive, best effort */

#endif
