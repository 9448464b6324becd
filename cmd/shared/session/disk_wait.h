/*
 * disk_wait.h - warns when a start or a stop waits for a disk.
 *
 * The event loop does not run then, so the node cannot report the fault. A thread prints one warning when the process has done
 * almost no work for HEALTH_PATIENCE. Reading a large store is work, and causes none.
 */
#ifndef CMD_SESSION_DISK_WAIT_H
#define CMD_SESSION_DISK_WAIT_H

/*
 * Until disk_wait_end, the caller may block only on the disk of `path`, which is borrowed. NULL: nothing is watched. Only the
 * main thread may call these, and the pairs must not nest.
 */
void disk_wait_begin(const char *path);
void disk_wait_end(void);

#endif
