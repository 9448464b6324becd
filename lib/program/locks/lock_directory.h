/*
 * lock_directory.h - the directory of a lock server: the store of the lock group, and the server's record (lock_record.h).
 *
 * All functions block.
 */
#ifndef CMD_MEMBER_LOCK_DIRECTORY_H
#define CMD_MEMBER_LOCK_DIRECTORY_H

#include <time.h>

#include "program/options/state_directory.h"
#include "stores/locks/lock_record.h"

#define LOCK_DIRECTORY_PREFIX "locks-"
#define LOCK_DIRECTORY_RECORD "lock-server"
#define LOCK_DIRECTORY_MARK "unsure" /* an empty file; see lock_server.h */

/* Writes the path of the directory of this server below `above`. false: the path is too long. */
bool lock_directory_path(const char *above, const struct id *peer, char out[STATE_PATH_SIZE]);

/* Returns 0, or errno: ENOENT if there is no record, EBADMSG if it is damaged. After 0, release *out with lock_record_fini. */
int lock_directory_read(const char *directory, struct lock_record *out);
/* Replaces the record atomically and syncs it. Returns 0 or errno. */
int lock_directory_write(const char *directory, const struct lock_record *record);

bool lock_directory_is_marked(const char *directory); /* also true if that cannot be determined */
/* Creates the mark and syncs it. Returns 0 or errno. After 0, *changed_at is its change time. */
int lock_directory_mark(const char *directory, struct timespec *changed_at);
/* Removes the mark, unless it has another change time: then the files were restored while the server ran. */
void lock_directory_unmark(const char *directory, const struct timespec *changed_at);

#endif
