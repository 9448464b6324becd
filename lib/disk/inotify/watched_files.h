/*
 * watched_files.h - implements the file system of a follower (logfiles/file_system.h), and reports changes with inotify(7).
 *
 * It watches every open file, and every directory on the way to a pattern. It asks for frequent polling only on a network file
 * system, or if a watch cannot be added.
 */
#ifndef WATCH_WATCHED_FILES_H
#define WATCH_WATCHED_FILES_H

#include "client/logfiles/follower.h"

struct uv_loop_s;
struct watched_files;

extern const struct file_system_ops watched_files_ops;

/* Events go to *follower, which must be set before the loop runs. Raises the limit of open files to the hard limit. */
struct watched_files *watched_files_open(struct uv_loop_s *loop, struct follower *const *follower);
/* Hides a file, or the content of a directory, from listings. `path` is copied, and is resolved again for each listing. */
void watched_files_exclude(struct watched_files *files, const char *path);
void watched_files_close(struct watched_files *files); /* free the follower first; the loop must run once more */

#endif
