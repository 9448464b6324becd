/*
 * local_lock.c - see local_lock.h.
 *
 *     lock file  ->  abstract socket name
 *
 * The lock order is fixed, which prevents deadlock. Release removes the file, unless a process is waiting for any lock in the
 * directory: a woken waiter must find its file still in place. Waiters therefore hold a shared flock on the directory, and
 * removal takes an exclusive one.
 */
#include "io/local/local_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "io/local/local_internal.h"
#include "io/os/socket_owner.h"

#define LOCK_PATH_SIZE (LOCAL_PATH_SIZE + ID_TEXT_SIZE + 8)
#define COUNT_SIZE 24
#define DELETION_TRIES 10        /* ENOENT is permanent if the parent of the base directory is missing */
#define NAME_RETRY 10            /* msec, when the owner of a name is unknown */
#define NAME_TRIES 100           /* after this many, the owner is not a lock holder: holders listen right after bind */
#define NAME_RETRY_OURS 100      /* msec, when a holder of our user accepts no connection */

static void close_one(int *fd)
{
	int reason = errno;

	if (*fd >= 0)
		close(*fd);
	*fd = -1;
	errno = reason;
}

/* ---- files ---- */

static void path_in(const char *directory, const struct id *name, char out[LOCK_PATH_SIZE])
{
	char hex[ID_TEXT_SIZE];

	id_format(name, hex);
	snprintf(out, LOCK_PATH_SIZE, "%s/lock.%s", directory, hex);
}

/* A cleaner of /tmp may delete the directory at any step, also during a wait. The operation then starts again. */
static bool should_retry(enum error error, unsigned tries)
{
	return error == ERROR_SYSTEM && errno == ENOENT && tries < DELETION_TRIES;
}

/* Locks the file at `path`. Retries if the previous holder removed it while we waited. */
static enum error lock_file(const char *path, bool blocking, int *out)
{
	for (;;) {
		int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

		if (fd < 0)
			return ERROR_SYSTEM;
		if (flock(fd, LOCK_EX | (blocking ? 0 : LOCK_NB)) != 0) {
			close_one(&fd);
			return errno == EWOULDBLOCK ? ERROR_BUSY : ERROR_SYSTEM;
		}
		if (local_is_same_file(fd, AT_FDCWD, path)) {
			*out = fd;
			return OK;
		}
		close(fd);
	}
}

static enum error wait_for_file(const char *directory, const char *path, int *out)
{
	int waiters = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	enum error error = waiters >= 0 && flock(waiters, LOCK_SH) == 0 ? lock_file(path, true, out) : ERROR_SYSTEM;

	close_one(&waiters);
	return error;
}

static void remove_file(const struct local_lock *lock)
{
	char directory[LOCAL_PATH_SIZE], path[LOCK_PATH_SIZE];
	int waiters;

	local_path(&lock->network, directory);
	path_in(directory, &lock->lock, path);
	waiters = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (waiters >= 0 && flock(waiters, LOCK_EX | LOCK_NB) == 0 && local_is_same_file(lock->file, AT_FDCWD, path))
		(void)unlink(path);
	close_one(&waiters);
}

/* ---- abstract socket name ---- */

/* All users can list abstract names, so the name reveals neither the network nor the lock. */
static socklen_t name_of(const struct local_lock *lock, struct sockaddr_un *out)
{
	const char *own = getenv("MOSAIK_RUNTIME_DIR");
	struct id mixed = id_derive(&lock->network, bytes_of(lock->lock.byte, sizeof lock->lock.byte));
	struct id place = id_derive(&mixed, bytes_of_text(own ? own : ""));
	char hex[ID_TEXT_SIZE];
	int size;

	id_format(&place, hex);
	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	size = snprintf(out->sun_path + 1, sizeof out->sun_path - 1, "mosaik-%u-%s", (unsigned)geteuid(), hex);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

enum name_owner { OWNER_LISTENS, OWNER_IS_US, OWNER_IS_OTHER, OWNER_IS_GONE, OWNER_IS_UNKNOWN };

/* A holder of any version listens and never accepts. Another user may also bind the name without listening, or with a full
 * backlog. The backlog of our own holder can be full too, so the owner of such a socket must be queried from the kernel. */
static enum name_owner find_owner(int fd, const struct sockaddr_un *name, socklen_t size)
{
	struct ucred peer = {.uid = geteuid()};
	socklen_t peer_size = sizeof peer;
	enum error error;
	bool is_full;
	uid_t owner;

	if (connect(fd, (const struct sockaddr *)name, size) == 0) {
		(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size);
		return peer.uid == geteuid() ? OWNER_LISTENS : OWNER_IS_OTHER;
	}
	is_full = errno == EAGAIN;
	error = socket_owner_find(bytes_of(name->sun_path, size - offsetof(struct sockaddr_un, sun_path)), &owner);
	if (error == OK)
		return owner == geteuid() ? OWNER_IS_US : OWNER_IS_OTHER;
	if (error == ERROR_STALE)
		return OWNER_IS_GONE;
	return is_full ? OWNER_IS_US : OWNER_IS_UNKNOWN;
}

/* ERROR_BUSY: the name is in use. */
static enum error bind_name(struct local_lock *lock, const struct sockaddr_un *name, socklen_t size)
{
	lock->name = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (lock->name < 0)
		return ERROR_SYSTEM;
	if (bind(lock->name, (const struct sockaddr *)name, size) == 0)
		return listen(lock->name, SOMAXCONN) == 0 ? OK : ERROR_SYSTEM;
	close_one(&lock->name);
	return errno == EADDRINUSE ? ERROR_BUSY : ERROR_SYSTEM;
}

/* Also returns OK, without the name, if another user has it. The file alone is the lock then. */
static enum error acquire_name(struct local_lock *lock, bool blocking)
{
	struct sockaddr_un name;
	socklen_t size = name_of(lock, &name);
	unsigned unexplained = 0;
	enum error error;

	while ((error = bind_name(lock, &name, size)) == ERROR_BUSY) {
		struct pollfd link = {.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), .events = POLLIN};
		enum name_owner owner;
		bool is_ours;
		int woken = 0;

		if (link.fd < 0)
			return ERROR_SYSTEM;
		owner = find_owner(link.fd, &name, size);
		is_ours = owner == OWNER_LISTENS || owner == OWNER_IS_US;
		unexplained = is_ours ? 0 : unexplained + 1;
		if (owner == OWNER_LISTENS && blocking)
			woken = poll(&link, 1, -1);   /* until the holder is gone */
		else if (is_ours ? blocking : owner != OWNER_IS_OTHER)
			woken = poll(NULL, 0, is_ours ? NAME_RETRY_OURS : NAME_RETRY);
		close_one(&link.fd);
		if (woken < 0)
			return ERROR_SYSTEM;
		if (owner == OWNER_IS_OTHER || unexplained == NAME_TRIES)
			return OK;
		if (is_ours && !blocking)
			return ERROR_BUSY;
	}
	return error;
}

/* ---- acquire and release ---- */

static enum error acquire_once(const struct id *network, const struct id *name, bool blocking, struct local_lock *out)
{
	char directory[LOCAL_PATH_SIZE], path[LOCK_PATH_SIZE];
	enum error error = local_make_directory(network, directory);

	*out = (struct local_lock)LOCAL_LOCK_NONE;
	out->network = *network;
	out->lock = *name;
	if (error == OK) {
		path_in(directory, name, path);
		error = lock_file(path, false, &out->file);
	}
	if (error == ERROR_BUSY && blocking)
		error = wait_for_file(directory, path, &out->file);
	if (error == OK || (error == ERROR_SYSTEM && (errno == ENOSPC || errno == EDQUOT)))
		error = acquire_name(out, blocking);
	if (error != OK) {
		int reason = errno;

		local_lock_release(out);
		errno = reason;
	}
	return error;
}

enum error local_lock_acquire(const struct id *network, const struct id *name, bool blocking, struct local_lock *out)
{
	for (unsigned tries = 1;; tries++) {
		enum error error = acquire_once(network, name, blocking, out);

		if (!should_retry(error, tries))
			return error;
	}
}

void local_lock_release(struct local_lock *lock)
{
	close_one(&lock->name);
	if (lock->file >= 0) {
		remove_file(lock);
		(void)flock(lock->file, LOCK_UN);
	}
	local_lock_close(lock);
}

void local_lock_close(struct local_lock *lock)
{
	close_one(&lock->file);
	close_one(&lock->name);
}

bool local_lock_owns_fd(const struct local_lock *lock, int fd)
{
	return fd == lock->file || fd == lock->name;
}

/* ---- counter ---- */

static enum error lock_counter(const struct id *network, int *out)
{
	for (unsigned tries = 1;; tries++) {
		char directory[LOCAL_PATH_SIZE], path[LOCAL_PATH_SIZE + 8];
		enum error error = local_make_directory(network, directory);

		if (error == OK) {
			snprintf(path, sizeof path, "%s/count", directory);
			error = lock_file(path, true, out);
		}
		if (!should_retry(error, tries))
			return error;
	}
}

enum error local_next_counter(const struct id *network, uint64_t minimum, uint64_t *out)
{
	char text[COUNT_SIZE] = "";
	int fd = -1, size;
	enum error error = lock_counter(network, &fd);
	uint64_t last;

	if (error != OK)
		return error;
	(void)!pread(fd, text, sizeof text - 1, 0);
	last = strtoull(text, NULL, 10);
	*out = last < minimum ? minimum : last + 1;
	size = snprintf(text, sizeof text, "%llu\n", (unsigned long long)*out);
	if (pwrite(fd, text, (size_t)size, 0) != (ssize_t)size)
		error = ERROR_SYSTEM;
	close_one(&fd);
	return error;
}
