/*
 * participant_trouble.c - why the data of a participant cannot be used: see participant_data.h.
 *
 * Nothing of this is damage. What is there may be all that there is, so it is left as it is, and the user is told what
 * stands in the way.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/member/participant_data.h"

/* A limit of this process or of the system, and not the disk. */
static bool is_short_of_something(int reason)
{
	return reason == ENOMEM || reason == EAGAIN || reason == EMFILE || reason == ENFILE;
}

static const char *const *hints_for(int reason)
{
	static const char *const memory[] = {"the data is mapped into memory: raise ulimit -v, or MemoryMax= of the service",
		NULL};
	static const char *const files[] = {"raise ulimit -n, or LimitNOFILE= of the service", NULL};
	static const char *const processes[] = {
		"a child process checks the data: raise ulimit -u, or TasksMax= of the service", NULL};
	static const char *const owner[] = {
		"restored files may belong to another user: check with ls -ln, and fix with chown -R", NULL};

	switch (reason) {
	case ENOMEM:
		return memory;
	case EMFILE:
	case ENFILE:
		return files;
	case EAGAIN:
		return processes;
	case EACCES:
	case EPERM:
		return owner;
	default:
		return NULL;
	}
}

static int tell_failed(const struct participant_options *options, int reason)
{
	const char *what = reason == EAGAIN ? "cannot start the process that checks the data" : strerror(reason);

	report("storage", hints_for(reason), "cannot open '%s': %s", options->data, what);
	return is_short_of_something(reason) ? EXIT_SYSTEM : EXIT_IO;
}

int participant_tell_trouble(const struct participant_options *options, enum store_trouble trouble)
{
	static const char *const identity[] = {"use the same -i FILE as before, or another --data DIR", NULL};
	static const char *const local[] = {"put the data directory on a local disk", NULL};
	const char *data = options->data;
	int reason = errno;

	switch (trouble) {
	case STORE_IN_USE:
		report("in-use", NULL, "another process uses '%s' for this %s", data, options->kind);
		return EXIT_CONFIG;
	case STORE_FOREIGN:
		report("identity", identity,
			"the data in '%s' belongs to another node key; see 'The node key was lost' in mosaik-operations(7)", data);
		return EXIT_CONFIG;
	case STORE_NEWER:
		report("newer", NULL, "the data in '%s' was written by a newer version of mosaik", data);
		return EXIT_CONFIG;
	case STORE_KILLED:
		report("killed", NULL, "the process that checked the data in '%s' was killed", data);
		return EXIT_SYSTEM;
	case STORE_NO_LOCKS:
		report("storage", local,
			"the file system of '%s' does not support file locks, which prevent two processes from writing there "
			"(flock: %s)", data, strerror(reason));
		return EXIT_IO;
	case STORE_NO_MAPS:
		report("storage", local, "the file system of '%s' cannot map files into memory, which the store needs", data);
		return EXIT_IO;
	case STORE_NO_TROUBLE:
	case STORE_FAILED:
		break;
	}
	return tell_failed(options, reason);
}

void participant_trouble(const struct participant_options *options, enum store_trouble trouble)
{
	exit(participant_tell_trouble(options, trouble));
}
