/*
 * lock_probe.h - finds out whether a file is locked with flock(2), without waiting.
 */
#ifndef OS_LOCK_PROBE_H
#define OS_LOCK_PROBE_H

/* Returns false if there is no exclusive lock on DIRECTORY/NAME, or if that file cannot be opened. */
bool lock_probe_is_held(const char *directory, const char *name);

#endif
