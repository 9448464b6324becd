/*
 * local_lock.h - a kernel lock among the processes of one user on this host. It needs no server, and it is released as soon as
 * its holder exits or crashes.
 *
 * The holder has an flock on a file in the network's directory; waiters sleep in the kernel, which wakes one at a time. It also
 * binds an abstract socket name, which preserves exclusion if the file is deleted or processes see different /tmp directories
 * (PrivateTmp).
 *
 * Any user can bind an abstract name. A name that another user holds is ignored, and the file alone is the lock.
 */
#ifndef LOCAL_LOCAL_LOCK_H
#define LOCAL_LOCAL_LOCK_H

#include "io/local/local.h"

struct local_lock {
	int file;   /* -1: none, as on a full disk. A child that must hold the lock inherits it */
	int name;   /* -1: another user has bound the name */
	struct id network, lock;
};
#define LOCAL_LOCK_NONE {.file = -1, .name = -1}

/* blocking: wait until the lock is free or a signal handler has run (ERROR_SYSTEM, EINTR). ERROR_BUSY: the lock is held.
 * ERROR_SYSTEM (errno), ERROR_NOT_ALLOWED: as for local_publish. */
MUST_CHECK enum error local_lock_acquire(const struct id *network, const struct id *name, bool blocking,
	struct local_lock *out);
/* Releases the lock, even if other processes still have its descriptors. Does nothing if it is not held. */
void local_lock_release(struct local_lock *lock);
void local_lock_close(struct local_lock *lock);     /* closes our descriptors only; a child keeps the lock */
bool local_lock_owns_fd(const struct local_lock *lock, int fd);

/* Returns a number that is at least `minimum` and greater than any returned before for this user, host and network. If the
 * directory was deleted, the counter restarts at `minimum`. */
MUST_CHECK enum error local_next_counter(const struct id *network, uint64_t minimum, uint64_t *out);

#endif
