/*
 * key_file.c - see key_file.h.
 */
#include "program/options/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "io/keys/key.h"

/* Kubernetes' fsGroup adds g+rw to every file of a volume, and g+rwxs to every directory, whenever it mounts the volume. */
static bool has_volume_mode(const char *path)
{
	char *copy = memory_copy_text(path);
	struct stat file, directory;
	bool is_known = lstat(path, &file) == 0 && stat(dirname(copy), &directory) == 0;

	memory_free(copy);
	return is_known && file.st_mode == (S_IFREG | 0660) && file.st_uid == geteuid() && file.st_gid == directory.st_gid &&
		(directory.st_mode & (S_ISGID | S_IRWXG)) == (S_ISGID | S_IRWXG);
}

enum error key_file_read(const char *path, struct keypair *out)
{
	enum error error = key_load(path, out);

	if (error != ERROR_NOT_ALLOWED || !has_volume_mode(path) || chmod(path, 0600) != 0)
		return error;
	warn("key file '%s' was accessible to the group of its volume; its mode is 600 again", path);
	return key_load(path, out);
}

int key_file_lock(const char *path)
{
	int fd = open(path, O_RDWR | O_CLOEXEC), reason; /* NFS grants an exclusive lock only to a writer */

	if (fd < 0)
		fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0)
		return fd;
	reason = errno == EWOULDBLOCK ? EWOULDBLOCK : ENOLCK; /* file systems report a lack of locks in several ways */
	close(fd);
	errno = reason;
	return -1;
}

/* Returns the exit status for a file that no program can use and, if `wanted`, for errors of the system; else EXIT_YES. */
static int judge(enum error error, const char *path, bool wanted)
{
	static const char *const make_hints[] = {"create a key with: mosaik-key gen FILE", NULL};
	static const char *const mode_hints[] = {"make yourself the file's owner with chown, and run chmod 600 on it", NULL};

	if (error == OK || (error == ERROR_SYSTEM && !wanted))
		return EXIT_YES;
	if (error == ERROR_NOT_ALLOWED)
		report("key-mode", mode_hints, "key file '%s' is readable by other users, or belongs to another user", path);
	else if (error == ERROR_SYSTEM)
		report("key", make_hints, "key file '%s': %s", path, strerror(errno));
	else
		report("key", make_hints, "'%s' is not a key file", path);
	return error == ERROR_NOT_ALLOWED ? EXIT_REFUSED : EXIT_CONFIG;
}

/* Ends the process if there is anything to be said. */
static void check(enum error error, const char *path, bool wanted)
{
	int reason = errno, status = judge(error, path, wanted);

	if (status != EXIT_YES)
		exit(status);
	errno = reason;
}

int key_file_try(const char *path)
{
	struct keypair pair;
	int status = judge(key_file_read(path, &pair), path, true);

	memory_wipe(&pair, sizeof pair);
	return status;
}

const char *const *key_file_hints(int reason)
{
	static const char *const hints[] = {"the file system must support private files; mount FAT with umask=077", NULL};

	return reason == EPERM ? hints : NULL;
}

void key_file_load(const char *path, struct keypair *out)
{
	check(key_file_read(path, out), path, true);
}

bool key_file_keep(const char *path, struct keypair *out, int *lock)
{
	enum error error = key_file_read(path, out);

	if (error == ERROR_SYSTEM && errno == ENOENT) {
		key_random(out);
		error = key_save(path, out);
		if (error == ERROR_SYSTEM && errno == EEXIST)
			error = key_file_read(path, out);   /* another process created it meanwhile */
	}
	check(error, path, false);
	if (error != OK)
		return false;
	*lock = key_file_lock(path);
	return *lock >= 0;
}
