/*
 * descendants.h - signals descendants that left a command's process group but not its session, as timeout(1) and shells with
 * job control do. A signal to the group misses these strays. A process in a new session counts as a daemon and is skipped.
 */
#ifndef OS_DESCENDANTS_H
#define OS_DESCENDANTS_H

#include <stddef.h>
#include <sys/types.h>

/*
 * Sends a signal to every descendant of this process that is in its session but not in `group`, and returns how many received
 * it; signal 0 only counts them. The caller must be a subreaper, or it misses orphans. Returns 0 without a usable /proc.
 * Processes that fork meanwhile may be missed, so repeat SIGKILL until the result is 0.
 */
size_t descendants_signal(pid_t group, int signal_number);

#endif
