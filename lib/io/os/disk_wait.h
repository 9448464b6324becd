/*
 * disk_wait.h - warns when a start or a stop waits for a disk.
 *
 * The event loop does not run then, so the node cannot report the fault. A thread prints one warning when the process has done
 * almost no work for 6 seconds. Reading a large store is work, and causes none.
 */
#ifndef OS_DISK_WAIT_H
#define OS_DISK_WAIT_H

typedef void disk_wait_warning(const char *format, ...); /* runs in the thread */

/*
 * Until disk_wait_end, the caller may block only on the disk of `path`, which is borrowed. NULL: nothing is watched. Only the
 * main thread may call these, and the pairs must not nest.
 */
void disk_wait_begin(const char *path, disk_wait_warning *warn);
void disk_wait_end(void);

#endif
