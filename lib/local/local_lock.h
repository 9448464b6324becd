/*
 * local_lock.h - a lock among all processes of one user on this host. The kernel decides, so nobody has to be asked, and it is
 * free as soon as its holder is gone, however that ended.
 *
 * Who has it holds a lock on a file in the network's folder (flock; who waits sleeps in the kernel, which wakes one at a time),
 * and an abstract socket name. The name keeps others out when the file was cleaned away, or when they see another /tmp
 * (PrivateTmp). Where processes of an earlier release look, their files are locked, too.
 *
 * Any user can bind an abstract name. A name that another user holds is ignored, and the file alone is the lock.
 */
#ifndef RUNTIME_LOCAL_LOCK_H
#define RUNTIME_LOCAL_LOCK_H

#include "local/local.h"

#define LOCAL_LOCK_EARLIER 3

struct local_lock {
	int file;      /* -1: none. A child that is to hold the lock inherits it */
	int name;      /* -1: others have taken the name, and they are not us */
	int earlier[LOCAL_LOCK_EARLIER];    /* -1: none */
	struct id network, lock;
};
#define LOCAL_LOCK_NONE {.file = -1, .name = -1, .earlier = {-1, -1, -1}}

/*
 * waits: until it is free, or until a signal handler has run (ERROR_SYSTEM, EINTR). ERROR_BUSY: somebody has it. ERROR_SYSTEM
 * (errno), ERROR_NOT_ALLOWED: as for local_publish.
 */
MUST_CHECK enum error local_lock_take(const struct id *network, const struct id *name, bool waits, struct local_lock *out);
/* Gives it back, even if other processes still have its descriptors. Does nothing if there is no lock. */
void local_lock_release(struct local_lock *lock);
void local_lock_close(struct local_lock *lock);     /* our descriptors: a child has them */
bool local_lock_has(const struct local_lock *lock, int fd);

/*
 * Counts on: returns a number that is greater than any that this user got on this host for the network, and at least `least`.
 * Only where the folder was cleaned away does it depend on `least` alone.
 */
MUST_CHECK enum error local_count_on(const struct id *network, uint64_t least, uint64_t *out);

#endif
