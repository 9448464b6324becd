/*
 * background_scan.h - runs one follower_turn in the thread pool, because a scan may unpack gigabytes.
 *
 * Until background_scan_finish, the follower and its files belong to that thread, which also calls the follower's `notify`.
 */
#ifndef WATCH_BACKGROUND_SCAN_H
#define WATCH_BACKGROUND_SCAN_H

#include "disk/inotify/watched_files.h"

struct background_scan;

/* The arguments are borrowed until background_scan_finish. The loop wakes up when the scan is done. */
struct background_scan *background_scan_start(struct uv_loop_s *loop, msec now, struct follower *follower,
	struct watched_files *files);
bool background_scan_is_done(const struct background_scan *scan);
/*
 * Frees the scan. Unless it is done, this cancels all unpacking and blocks, and the loop must run once more. Returns false if
 * the scan has missed an archive for that reason: its notices and changes must then be discarded.
 */
MUST_CHECK bool background_scan_finish(struct background_scan *scan);

#endif
