/*
 * participant_data.c - see participant_data.h.
 */
#include "program/host/participant_data.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/host/data_key.h"
#include "program/options/group_identity.h"
#include "program/options/key_file.h"
#include "io/keys/key.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_survey.h"

uint64_t participant_random(void)
{
	struct keypair pair;
	uint64_t number;

	do {
		key_random(&pair);
		memcpy(&number, pair.seed, sizeof number);
	} while (number == 0);
	memory_wipe(&pair, sizeof pair);
	return number;
}

static struct group_identity identity_of(const struct participant_options *options)
{
	return (struct group_identity){options->kind, options->name, options->key_path, options->policy, options->timing,
		options->copies_min, options->generation};
}

struct group_terms participant_terms(const struct common *common, const struct participant_options *options)
{
	const struct group_identity identity = identity_of(options);

	return group_identity_terms(common, &identity);
}

struct id participant_group(const struct common *common, const struct participant_options *options)
{
	const struct group_identity identity = identity_of(options);

	return group_identity_id(common, &identity, options->state(options->self));
}

/* Builds the path DATA/<group id><tail>. */
static void path_of(const struct participant_options *options, const struct id *group, const char *tail, char out[STORE_PATH_MAX])
{
	char hex[ID_TEXT_SIZE];

	id_format(group, hex);
	if (snprintf(out, STORE_PATH_MAX, "%s/%s%s", options->data, hex, tail) >= STORE_PATH_MAX)
		fail(EXIT_CONFIG, "storage", NULL, "the path '%s' is too long", options->data);
}

/* What cannot be looked at may be there, so only a path that leads to nothing counts as absent. */
static bool exists(const struct participant_options *options, const struct id *group, const char *tail)
{
	char path[STORE_PATH_MAX];
	struct stat there;

	path_of(options, group, tail, path);
	if (stat(path, &there) == 0)
		return true;
	if (errno != ENOENT && errno != ENOTDIR)
		participant_trouble(options, STORE_FAILED);
	return false;
}

bool participant_has_data(const struct participant_options *options, const struct id *group)
{
	return exists(options, group, "");
}

/* Finds the key file of the store's owner. A store that cannot be read has no known owner. */
static bool find_key(const struct participant_options *options, const struct id *group, char out[STORE_PATH_MAX])
{
	struct store_summary summary;

	/* The usual case needs no look into the store. */
	snprintf(out, STORE_PATH_MAX, "%s/" DATA_KEY_DAEMON, options->data);
	if (access(out, F_OK) != 0 && exists(options, group, ".key")) {
		path_of(options, group, ".key", out);
		return true;
	}
	return store_survey_summary(options->data, group, &summary) &&
		(data_key_of_daemon(options->data, &summary.peer, out) || data_key_of_serve(options->data, &summary.peer, out));
}

static _Noreturn void refuse_without_key(const struct participant_options *options, const struct id *group)
{
	static const char *const hints[] = {"use the same -i FILE as before, or another --data DIR", NULL};
	char path[STORE_PATH_MAX];
	int lock = -1, error;

	path_of(options, group, "", path);
	error = store_directory_lock(path, &lock);
	if (error != 0)
		participant_trouble(options, store_trouble_of(error));
	fail(EXIT_CONFIG, "identity", hints,
		"the data in '%s' belongs to a node key that is not stored with it: give that key with -i, "
		"or see 'The node key was lost' in mosaik-recovery(7)", options->data);
}

void participant_keep_identity(const struct participant_options *options, const struct id *group, struct keypair *out, int *lock)
{
	char key[STORE_PATH_MAX];

	if (!participant_has_data(options, group)) {
		path_of(options, group, ".key", key);
	} else if (!find_key(options, group, key)) {
		if (!exists(options, group, ".key"))
			refuse_without_key(options, group);
		path_of(options, group, ".key", key);
	}
	if (key_file_keep(key, out, lock))
		return;
	if (errno == EWOULDBLOCK)
		participant_trouble(options, STORE_IN_USE);
	if (errno == ENOLCK)
		participant_trouble(options, STORE_NO_LOCKS);
	if (errno == EPERM)
		fail(EXIT_IO, "storage", key_file_hints(errno), "cannot store a node key in '%s': %s",
			options->data, strerror(errno));
	participant_trouble(options, STORE_FAILED);
}

/* ---- why the data cannot be used ---- */

/*
 * Nothing of this is damage. What is there may be all that there is, so it is left as it is, and the user is told what
 * stands in the way.
 */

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
			"the data in '%s' belongs to another node key; see 'The node key was lost' in mosaik-recovery(7)", data);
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
	case STORE_WRONG_LMDB:
		report("storage", NULL, "cannot open '%s': the installed LMDB has the file format of 1.0; install LMDB 0.9", data);
		return EXIT_CONFIG;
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
