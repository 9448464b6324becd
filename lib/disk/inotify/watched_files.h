/*
 * watched_files.h - implements the file system of a follower (logfiles/file_system.h), and reports changes with inotify(7).
 *
 * It watches every open file, and every directory on the way to a pattern. It asks for frequent polling only on a network file
 * system, or if a watch cannot be added.
 */
#ifndef WATCH_WATCHED_FILES_H
#define WATCH_WATCHED_FILES_H

#include "client/logfiles/follower.h"
#include "io/os/sync_set.h"

struct uv_loop_s;
struct watched_files;

extern const struct file_system_ops watched_files_ops;

/* Events go to *follower, which must be set before the loop runs. Raises the limit of open files to the hard limit. */
struct watched_files *watched_files_open(struct uv_loop_s *loop, struct follower *const *follower);
/* Hides a file, or the content of a directory, from listings. `path` is copied, and is resolved again for each listing. */
void watched_files_exclude(struct watched_files *files, const char *path);
struct sync_set *watched_files_unsynced(struct watched_files *files); /* what `require_sync` has collected; borrowed */
/* While it is paused, events wait in the kernel, and another thread may use the files and their follower. */
void watched_files_pause(struct watched_files *files);
void watched_files_resume(struct watched_files *files);
void watched_files_cancel(struct watched_files *files); /* from any thread: `unpack` fails from now on, even if it is running */
bool watched_files_was_cancelled(const struct watched_files *files); /* an `unpack` has failed for that reason */
void watched_files_close(struct watched_files *files); /* free the follower first; the loop must run once more */

#endif
